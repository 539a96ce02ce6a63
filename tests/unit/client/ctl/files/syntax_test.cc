// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/syntax.h"

#include <string>

#include "gtest/gtest.h"

namespace client {
namespace {

TEST(SyntaxTest, FilesAsPeopleSaveThemPass) {
  for (const auto& [name, content] : std::initializer_list<std::pair<const char*, std::string>>{
           {"a.json", "\xef\xbb\xbf{\"a\": [1,\r\n 2]}\r\n"},
           {"a.json", ""},
           {"a.yaml", "\xef\xbb\xbfx: &x {b: 1}\r\ny:\r\n  <<: *x\r\n---\r\nz: !Ref y\r\n"},
           {"a.yaml", std::string("\xff\xfex\0:\0 \0y\0", 10)},
           {"a.yml", "# only a comment"},
           {"a.yaml", "base: &db.main {host: a}\nother: *db.main\n"},
           {"a.yaml", "hosts: [::1]\n...\nsecond: document\n"},
           {"a.yaml", "recipe: |\n  \tmake all\n"},
           // The standard wants this list indented, but parsers do not.
           {"a.yaml", "a:\n  b: [\n1,\n]\n"},
           {"a.txt", "{"}}) {
    EXPECT_EQ(CheckSyntax(name, content), absl::OkStatus()) << content;
  }
}

TEST(SyntaxTest, AnErrorNamesFileAndLineButNoContent) {
  for (const auto& [place, content] : std::initializer_list<std::pair<std::string, std::string>>{
           {"a.json:3:", "{\n\"secret\": 1,\n}"},
           {"a.JSON:2:", "{\n\"a\": \"secret\n\"}"},
           {"a.json:1:", std::string("{}\0secret", 9)},
           {"a.json:1:", "1e999999"},
           {"a.json:1:", std::string(100'000, '[')},
           {"a.yaml:2:", "a: 1\n\tsecret: 2\n"},
           {"a.yaml:2:", "a: 1\nb: \"secret"},
           {"a.yaml:3:", "secret: {a: a, b: [a, a]}\nb: 1\nsecret: 2\n"},
           {"a.yaml:2:", std::string("a: 1\n\0secret", 12)},
           {"a.yaml:1:", "a: &x.y 1\na: secret\n"},
           {"a.yml:2:", "a: 1\nb: *secret\n"},
           {"a.yaml:2:", "a: 1\nb: secret\xff\n"},
           {"a.yaml:1:", std::string(100'000, '[')}}) {
    const std::string error(CheckSyntax(place.substr(0, place.find(':')), content).message());
    EXPECT_TRUE(error.starts_with(place)) << place << " " << error;
    EXPECT_EQ(error.find("secret"), std::string::npos) << error;
  }
}

}  // namespace
}  // namespace client

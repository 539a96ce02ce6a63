// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/files/syntax.h"

#include <string>

#include "base/values/check.h"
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
           {"a.json", R"({"//": 1, "//": 2})"},
           {"a.json", std::string(200, '[') + std::string(200, ']')},
           {"a.yaml", "http: {listen: :8080}\n"},
           {"a.yaml", "a: 1\n<<: 2\n"},
           {"a.yaml", "a: 1\n\t\nb: {c:}\n"},
           {"a.properties", "a=\\u12"},
           {"a.yaml", "a:\n[b, c]\n"},
           {"a.yaml", R"(a: "\ud83d\ude00")"},
           {"a.yaml", "{\"" + std::string(1100, 'k') + "\": 1}"},
           {"a.yaml", "'': 1\n'': 2\n"},
           {"a.yaml", "a: b\u0085c\nd: 1\n"},
           {"a.txt", "{"}}) {
    const SyntaxVerdict verdict = CheckSyntax(name, content);
    EXPECT_FALSE(verdict.is_fatal) << verdict.problem;
    EXPECT_EQ(verdict.problem.empty(),
              !values::CheckValue(content, values::LanguageOfName(name), nullptr))
        << content;
  }
}

TEST(SyntaxTest, AnErrorNamesFileAndLineButNoContent) {
  for (const auto& [place, content] : std::initializer_list<std::pair<std::string, std::string>>{
           {"a.json:3:", "{\n\"secret\": 1,\n}"},
           {"a.JSON:2:", "{\n\"a\": \"secret\n\"}"},
           {"a.json:1:", std::string("{}\0secret", 9)},
           {"a.json:1:", "1e999999"},
           {"a.yaml:2:", "a: 1\n\tsecret: 2\n"},
           {"a.yaml:2:", "a: 1\nb: \"secret"},
           {"a.yaml:3:", "c: {a: a, b: [a, a]}\nb: 1\nc: secret\n"},
           {"a.json:1:", R"([{"a": 1, "a": 2}, secret])"},
           {"a.yaml:2:", std::string("a: 1\n\0secret", 12)},
           {"a.yml:2:", "a: 1\nb: *secret\n"},
           {"a.yaml:2:", "a: 1\nb: secret\xff\n"},
           // The forms that only some parsers read excuse no mistake at another place.
           {"a.yaml:3:", "a: 1\nb secret\nc:\n  - d\n"},
           {"a.yaml:3:", "a: 1\n<<<<<<< secret\nb:\n"},
           {"a.yaml:2:", "a: \"\"\na: secret\n"},
           {"a.yaml:2:", "a: '0 * *'\na: secret\n"},
           {"a.yaml:3:", "a:\n  b: 1\n\tc: secret\nd:\n  |\n  text\n"},
           {"a.yaml:2:", "a:\n\t- secret\n"},
           {"a.yaml:2:", "a:\n\t\"b\": secret\n"},
           {"a.yaml:1:", "a: *.secret\n"},
           {"a.yaml:3:", "a: b!\nsecret=1\n"},
           {"a.yaml:5:", "a:\n  - b\n<<<<<<< secret\n  - c\n"},
           {"a.yaml:4:", "a:\n  <<: secret\nb: [1\n"},
           {"a.json:1:", std::string(200, '[') + "secret"},
       }) {
    const auto [error, is_fatal] = CheckSyntax(place.substr(0, place.find(':')), content);
    EXPECT_TRUE(is_fatal) << error;
    EXPECT_TRUE(error.starts_with(place)) << place << " " << error;
    EXPECT_EQ(error.find("secret"), std::string::npos) << error;
  }
}

}  // namespace
}  // namespace client

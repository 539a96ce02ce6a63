// SPDX-License-Identifier: Apache-2.0

#include "base/age/keys.h"

#include <fstream>
#include <string>

#include "absl/strings/ascii.h"
#include "base/age/bech32.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace age {
namespace {

using ::testing::HasSubstr;

std::string KeyFile(const std::string& text) {
  std::string path = ::testing::TempDir() + "/keys.txt";
  std::ofstream(path) << text;
  return path;
}

std::string SecretText() {
  return absl::AsciiStrToUpper(EncodeBech32("age-secret-key-", std::string(32, 'k')));
}

TEST(AgeKeys, ReadsFilesAsEditorsSaveThem) {
  const std::string key = SecretText();
  std::string utf16 = "\xFF\xFE";
  for (const char letter : "# mine\r\n" + key + "\r\n") utf16 += {letter, '\0'};
  Identity wanted;
  wanted.key.fill('k');
  for (const std::string& text :
       {key, "\xEF\xBB\xBF" + key + "\r\n", "# mine\r\r\t" + key + " # old\r", utf16}) {
    const auto read = ReadIdentities(KeyFile(text));
    ASSERT_EQ(read.status(), absl::OkStatus());
    ASSERT_EQ(read->size(), 1);
    EXPECT_EQ(read->front().key, wanted.key);
  }
}

TEST(AgeKeys, SaysWhatIsWrongWithoutTheSecret) {
  const std::string key = TextOf(RecipientOf(Identity{}));
  std::string many;
  for (int i = 0; i < 65; ++i) many += key + "\n";
  const std::pair<std::string, std::string> cases[] = {
      {key + "\r\n" + SecretText(), "line 2: this is a secret key"},
      {"ssh-ed25519 AAAA me@host", "SSH"},
      {"age1yubikey1qqqq", "plugins"},
      {key.substr(0, key.size() - 1), "mistyped"},
      {TextOf(Recipient{}), "refuses"},
      {"# nothing\n", "has no key"},
      {many, "more than 64 keys"},
      {std::string(1 << 20, '#'), "more than 65536 bytes"}};
  for (const auto& [text, wanted] : cases) {
    const std::string error = ReadRecipients(KeyFile(text)).status().ToString();
    EXPECT_THAT(error, HasSubstr(wanted));
    EXPECT_THAT(absl::AsciiStrToUpper(error), Not(HasSubstr(SecretText())));
  }
  EXPECT_THAT(ReadIdentities(KeyFile(key)).status().ToString(), HasSubstr("is a public key"));
  EXPECT_THAT(ReadIdentities(SecretText()).status().ToString(), Not(HasSubstr(SecretText())));
}

}  // namespace
}  // namespace age

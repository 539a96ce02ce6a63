// SPDX-License-Identifier: Apache-2.0

#include "base/password_file.h"

#include <fstream>
#include <string>

#include "absl/strings/strip.h"
#include "gtest/gtest.h"

namespace base {
namespace {

// The password, or the error without the path.
std::string PasswordIn(const std::string& content) {
  const std::string path = testing::TempDir() + "password";
  std::ofstream(path, std::ios::binary) << content;
  const auto password = ReadPasswordFile(path);
  if (password.ok()) return *password;
  return std::string(absl::StripPrefix(password.status().message(), path + " "));
}

TEST(PasswordFile, ReadsWhatEditorsSave) {
  for (const char* content :
       {"p ä?", "p ä?\n", "p ä?\r\n", "p ä?\r", "\xEF\xBB\xBFp ä?\r\n", "\np ä?\n \n\n"}) {
    EXPECT_EQ(PasswordIn(content), "p ä?");
  }
  EXPECT_EQ(PasswordIn({"\xFF\xFEp\0w\0\r\0\n\0", 10}), "pw");
}

TEST(PasswordFile, DoesNotGuess) {
  EXPECT_EQ(PasswordIn(""), "is empty");
  EXPECT_EQ(PasswordIn("\xEF\xBB\xBF\r\n"), "is empty");
  EXPECT_EQ(PasswordIn("# root\npw\n"), "has several lines, but must have only the password");
  EXPECT_EQ(PasswordIn("pw \r\n"), "has a space before or after the password");
  EXPECT_EQ(PasswordIn("pw\x1A"), "has a control character");
  EXPECT_EQ(PasswordIn("p\xE4"), "is not text in UTF-8");
  EXPECT_EQ(PasswordIn({"\xFF\xFEp\0\xE4\0", 6}), "is not text in UTF-8");
  EXPECT_EQ(PasswordIn({"p\0w\0", 4}), "is not text in UTF-8");
  EXPECT_EQ(PasswordIn(std::string(5000, 'p')), "has more than 4096 bytes");
}

}  // namespace
}  // namespace base

// SPDX-License-Identifier: Apache-2.0

#include "store/auth/former_passwords.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/store/text_commands.h"

namespace store {
namespace {

// The user gets the hashes "0" to `last` in one batch.
std::vector<std::string> FormerAfter(base::Format format, const std::string& user, int last) {
  const auto machine = OpenRaised(format);
  std::vector<std::string> commands = {"auth_user_add { name: '" + user + "' }"};
  for (int hash = 0; hash <= last; ++hash) {
    commands.push_back("auth_user_change_password { name: '" + user + "' hashedPassword: '" +
                       std::to_string(hash) + "' }");
  }
  EXPECT_EQ(TryTexts(*machine, commands), absl::OkStatus());
  absl::StatusOr<std::vector<std::string>> former;
  const auto read = [&](const auto& view) {
    return (former = ReadFormerPasswords(*view->reader)).status();
  };
  EXPECT_EQ(machine->WithView(read), absl::OkStatus());
  return former.value();
}

TEST(FormerPasswordsTest, OnlyThoseOfRootAreKeptAndOnlyFromTheirFormatOn) {
  EXPECT_EQ(FormerAfter(kFormatOfFormerPasswords, "root", 2), (std::vector<std::string>{"1", "0"}));
  EXPECT_TRUE(FormerAfter(kFormatOfFormerPasswords, "ann", 2).empty());
  EXPECT_TRUE(FormerAfter(kFormatOfFormerPasswords - 1, "root", 2).empty());
}

TEST(FormerPasswordsTest, TheOldestAreForgotten) {
  const std::vector<std::string> former = FormerAfter(kFormatOfFormerPasswords, "root", 100);
  ASSERT_EQ(former.size(), kFormerPasswordsMax);
  EXPECT_EQ(former.front(), "99");
}

}  // namespace
}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "server/backups/copies.h"

#include <vector>

#include "gtest/gtest.h"

namespace server {
namespace {

TEST(CopiesTest, ACopyThatHasSeenAForkIsNotSupersededByTheLongerBranch) {
  std::vector<Copy> copies = {{.revision = 50, .term = 2, .index = 50, .directories = {"a"}},
                              {.revision = 90, .term = 3, .index = 90, .directories = {"a"}}};
  EXPECT_EQ(NewestCopies(copies), std::vector<const Copy*>{&copies[1]});
  copies[0].has_forked = true;
  EXPECT_EQ(NewestCopies(copies).size(), 2);
}

}  // namespace
}  // namespace server

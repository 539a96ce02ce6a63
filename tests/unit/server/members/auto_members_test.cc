// SPDX-License-Identifier: Apache-2.0

#include <bit>

#include <cstdint>

#include "gtest/gtest.h"
#include "server/members/auto_members.h"

namespace server {
namespace {

// Five voters, as bits: all that leave, all that are connected, and each leader.
TEST(AutoMembersTest, NoRemovalCostsTheQuorum) {
  const auto has_quorum = [](unsigned voters, unsigned up) {
    return 2 * std::popcount(voters & up) > std::popcount(voters);
  };
  for (unsigned choice = 0; choice < 32 * 32 * 5; ++choice) {
    const unsigned leaving = choice % 32;
    const unsigned up = choice / 32 % 32;
    unsigned voters = 31;
    if (!has_quorum(voters, up)) continue;
    Membership membership;
    for (uint64_t id = 1; id < 32; id *= 2) membership.members[id].id = id;
    for (;;) {
      const auto next = NextToRemove(
          membership, [&](const Member& member) { return (member.id & leaving) != 0; },
          [&](uint64_t id) { return (id & up) != 0; }, uint64_t{1} << (choice / 1024));
      if (!next.ok()) break;
      membership.members.erase(*next);
      voters -= *next;
      ASSERT_TRUE(has_quorum(voters, up)) << choice;
    }
    ASSERT_EQ(voters, has_quorum(31 - leaving, up) ? 31 - leaving : 31) << choice;
  }
}

}  // namespace
}  // namespace server

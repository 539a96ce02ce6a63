// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/random.h"
#include "gtest/gtest.h"
#include "server/restoring/agreement.h"

namespace server {
namespace {

using Offers = std::map<std::string, datum::peer::RestoreOffer>;

// Each member reads the others one at a time, and may restart with another rank at any moment.
TEST(AgreementTest, NoTwoMembersRestoreAtOnce) {
  int restores = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    base::Random random(seed);
    Offers shown = {{"a", {}}, {"b", {}}, {"c", {}}};
    std::map<std::string, Offers> seen;
    std::set<std::string> restoring;
    const auto any = [&] { return std::string(1, static_cast<char>('a' + random.Below(3))); };
    for (int step = 0; step < 500; ++step) {
      const std::string self = any();
      if (shown[self].order().empty() || random.Below(20) == 0) {
        shown[self].Clear();
        shown[self].set_order("order");
        shown[self].add_rank(random.Below(9));
        seen.erase(self);
        restoring.erase(self);
      }
      const std::string other = any();
      seen[self].emplace(other, shown[other]);
      if (restoring.contains(self) || seen[self].size() < 3) continue;
      const bool wins = DecideRestore(self, std::exchange(seen[self], {})).kind ==
                        RestoreDecision::Kind::kRestore;
      if (wins && shown[self].restores()) {
        ASSERT_TRUE(restoring.empty()) << "seed " << seed;
        restoring.insert(self);
        ++restores;
      }
      shown[self].set_restores(wins);
    }
  }
  EXPECT_GT(restores, 200);
}

TEST(AgreementTest, TheHighestRankWinsWhenAllHaveOffered) {
  using Kind = RestoreDecision::Kind;
  Offers offers = {{"a", {}}, {"b", {}}};
  offers["a"].set_order("order");
  EXPECT_EQ(DecideRestore("a", offers).kind, Kind::kWaitForRestarts);
  offers["b"].set_order("order");
  EXPECT_EQ(DecideRestore("a", offers).kind, Kind::kNoSource);
  for (const uint64_t part : {2, 90}) offers["a"].add_rank(part);
  for (const uint64_t part : {3, 80}) offers["b"].add_rank(part);
  EXPECT_EQ(DecideRestore("a", offers).kind, Kind::kWaitForSource);
  EXPECT_EQ(DecideRestore("b", offers).kind, Kind::kRestore);
  offers["a"].set_cluster_id(7);
  EXPECT_EQ(DecideRestore("b", offers).kind, Kind::kRestore) << "it is from a later restore";
  offers["a"].set_rank(0, 3);
  EXPECT_EQ(DecideRestore("a", offers).kind, Kind::kAmbiguous);
  offers["a"].set_blocks(true);
  EXPECT_EQ(DecideRestore("b", offers).kind, Kind::kBlocked);
}

}  // namespace
}  // namespace server

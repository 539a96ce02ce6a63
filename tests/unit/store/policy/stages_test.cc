// SPDX-License-Identifier: Apache-2.0

#include "store/policy/stages.h"

#include <array>
#include <bitset>
#include <string>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

// Of 100 applications. A count takes the first ones, and the zones are elsewhere.
std::bitset<100> CanariesOfStage(const std::string& text) {
  if (text.starts_with("zone")) return std::bitset<100>(7) << (text == "zone=a" ? 80 : 90);
  return std::bitset<100>().set() >> (100 - Stage::Of(text).number);
}

// True if each wanted stage bakes before any other application gets the change.
bool Satisfies(const Strategy& run, const Strategy& wanted) {
  std::bitset<100> allowed;
  std::bitset<100> reached;
  int place = 0;
  for (const std::string& text : wanted.stages()) {
    allowed |= CanariesOfStage(text);
    while (reached != allowed && place < run.stages_size())
      reached |= CanariesOfStage(run.stages(place++));
    if (reached != allowed) return false;
  }
  return true;
}

TEST(StagesTest, AnAuthorCanNameWhatAnyPoliciesAskFor) {
  constexpr std::array kStages = {"1", "3", "10%", "50%", "100%", "zone=a", "zone=b"};
  etcdserverpb::TxnRequest plan;
  plan.add_success()->mutable_request_put()->set_key("aaa");
  base::Random random(1);
  int agreements = 0;
  for (int round = 0; round < 500; ++round) {
    std::vector<Policy> policies;
    while (policies.size() < 3) {
      Policy policy;
      policy.set_prefix(std::string(policies.size(), 'a'));
      for (uint64_t i = random.Between(1, 3); i > 0; --i)
        policy.mutable_rollout()->add_stages(kStages[random.Below(kStages.size())]);
      if (CheckStrategy(policy.rollout()).ok()) policies.push_back(policy);
    }
    const Strategy required = StrategyFor(plan, PolicySet(policies));
    ASSERT_GT(required.stages_size(), 0);
    ASSERT_TRUE(CheckStrategy(required).ok()) << required.DebugString();
    if (!CheckStages(plan, PolicySet(policies), required).ok()) {
      ASSERT_NE(required.DebugString().find("zone"), std::string::npos);
      continue;
    }
    ++agreements;
    for (const Policy& policy : policies)
      ASSERT_TRUE(Satisfies(required, policy.rollout()))
          << required.DebugString() << policy.DebugString();
  }
  EXPECT_GT(agreements, 50);
}

}  // namespace
}  // namespace store

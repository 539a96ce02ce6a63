// SPDX-License-Identifier: Apache-2.0

#include "store/policy/stages.h"

#include <array>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"

namespace store {
namespace {

TEST(StagesTest, AnAuthorCanNameWhatAnyPoliciesAskFor) {
  constexpr std::array kStages = {"1", "3", "10%", "50%", "100%", "zone=a"};
  etcdserverpb::TxnRequest plan;
  plan.add_success()->mutable_request_put()->set_key("aaa");
  base::Random random(1);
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
  }
}

}  // namespace
}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// Random clients with random rights: each request is answered if and only if the model says so.

#include "store/auth/rights.h"
#include "base/canary.h"
#include "gtest/gtest.h"
#include "tests/unit/repetitions.h"
#include "tests/unit/server/auth/random_clients.h"

namespace server {
namespace {

constexpr int kSteps = 1'000'000;
constexpr int kSeeds = 10;

TEST(RightsTest, RequestsAreAnsweredAsTheModelSays) {
  for (uint64_t seed = 1; seed <= tests::Repetitions(2, kSeeds); ++seed) {
    RandomClients clients(seed);
    for (int step = 0; step < kSteps / kSeeds; ++step) {
      ASSERT_TRUE(clients.Step()) << "seed " << seed << " step " << step << ": "
                                  << clients.mistake();
    }
    EXPECT_EQ(clients.MethodsNotJudged(), std::vector<std::string>()) << "seed " << seed;
    // Otherwise the test would say little.
    EXPECT_GT(clients.allowed(), kSteps / kSeeds / 10);
    EXPECT_GT(clients.refused(), kSteps / kSeeds / 10);
  }
}

// The linker takes the functions that this file uses from the library with the planted bugs.
TEST(RightsTest, BugsCanBePlanted) {
  store::AuthView view;
  view.enabled = true;
  const store::Caller nobody;
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("k");
  const auto no_keys = [](int64_t) { return std::vector<std::string>(); };
  const store::Access access(view, nobody);
  const store::Rights rights(access, no_keys);
  EXPECT_FALSE(rights.Check(txn).ok());
  base::PlantedCanary() = "right-of-compare-not-checked";
  EXPECT_TRUE(rights.Check(txn).ok());
  base::PlantedCanary() = "";
}

// The test must find these planted bugs.
class PlantedRightsTest : public testing::TestWithParam<const char*> {
  void SetUp() override { base::PlantedCanary() = GetParam(); }
  void TearDown() override { base::PlantedCanary() = ""; }
};

TEST_P(PlantedRightsTest, IsFound) {
  RandomClients clients(1);
  int step = 0;
  while (step < kSteps / kSeeds && clients.Step()) ++step;
  EXPECT_LT(step, kSteps / kSeeds);
}

INSTANTIATE_TEST_SUITE_P(Bugs, PlantedRightsTest,
                         testing::Values("right-of-compare-not-checked", "right-one-key-too-wide",
                                         "stale-token-accepted"));

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "rpc/client_memory.h"

#include <memory>
#include <vector>

#include "gtest/gtest.h"

namespace rpc {
namespace {

constexpr size_t kMiB = 1 << 20;

class ClientMemoryTest : public testing::Test {
 protected:
  const std::shared_ptr<ClientMemory> memory_ = std::make_shared<ClientMemory>(64 * kMiB);
};

TEST_F(ClientMemoryTest, CountsClaimsUntilTheLastOneOfAConnectionEnds) {
  auto claim = std::make_unique<MemoryClaim>(memory_->OpenAccount(1024));
  claim->Set(4096);
  EXPECT_EQ(memory_->bytes(), 1024u + 4096);
  EXPECT_TRUE(claim->TrySet(2048).ok());
  EXPECT_EQ(memory_->bytes(), 1024u + 2048);
  claim.reset();
  EXPECT_EQ(memory_->bytes(), 0u);
}

TEST_F(ClientMemoryTest, OneConnectionLeavesRoomForLargeRequestsOfOthers) {
  MemoryClaim greedy(memory_->OpenAccount(0));
  ASSERT_TRUE(greedy.TrySet(48 * kMiB).ok());
  EXPECT_EQ(MemoryClaim(greedy.account()).TrySet(1).message(),
            "datum: too many requests are being received; try again (--rpc-memory-bytes is "
            "67108864)");
  EXPECT_TRUE(MemoryClaim(memory_->OpenAccount(0)).TrySet(8 * kMiB).ok());
}

TEST_F(ClientMemoryTest, ARequestThatCanNeverFitIsNotToldToTryAgain) {
  constexpr char kFinal[] =
      "datum: the request needs more memory than one client may use; ask for less at once "
      "(--rpc-memory-bytes is 67108864)";
  MemoryClaim received(memory_->OpenAccount(0));
  EXPECT_EQ(received.TrySet(49 * kMiB).message(), kFinal);
  ASSERT_TRUE(received.TrySet(32 * kMiB).ok());
  EXPECT_EQ(MemoryClaim(received.account()).TrySet(17 * kMiB, 32 * kMiB).message(), kFinal);
}

TEST_F(ClientMemoryTest, LargeRequestsLeaveRoomForSmallOnes) {
  MemoryClaim first(memory_->OpenAccount(0));
  MemoryClaim second(memory_->OpenAccount(0));
  ASSERT_TRUE(first.TrySet(28 * kMiB).ok());
  ASSERT_TRUE(second.TrySet(28 * kMiB).ok());
  EXPECT_FALSE(MemoryClaim(second.account()).TrySet(1000).ok());
  MemoryClaim third(memory_->OpenAccount(0));
  EXPECT_FALSE(third.TrySet(kMiB).ok());
  EXPECT_TRUE(third.TrySet(1000).ok());
}

TEST_F(ClientMemoryTest, OneRequestOfHalfTheLimitFits) {
  MemoryClaim claim(memory_->OpenAccount(0));
  EXPECT_EQ(claim.BytesOfRequest(kMiB), 3 * kMiB);
  EXPECT_TRUE(claim.TrySet(claim.BytesOfRequest(33 * kMiB)).ok());
}

TEST_F(ClientMemoryTest, IdleConnectionsLeaveRoomForCalls) {
  std::vector<std::shared_ptr<MemoryAccount>> accounts;
  while (auto account = memory_->OpenAccount(kMiB)) accounts.push_back(account);
  EXPECT_EQ(accounts.size(), 48u);
  accounts.pop_back();
  EXPECT_NE(memory_->OpenAccount(kMiB), nullptr);
}

TEST_F(ClientMemoryTest, ResponsesMakeTheMemoryTightButNotOneAlone) {
  int reports = 0;
  memory_->WhenTight([&reports] { ++reports; });
  MemoryClaim first(memory_->OpenAccount(0));
  MemoryClaim second(memory_->OpenAccount(0));
  first.Set(100 * kMiB);
  EXPECT_EQ(reports, 0);
  second.Set(30 * kMiB);
  second.Set(31 * kMiB);
  EXPECT_EQ(reports, 1);
}

}  // namespace
}  // namespace rpc

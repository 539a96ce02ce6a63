// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/shedding.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/served.h"

namespace rpc {
namespace {

// Returns the claims of the connections that were closed, in KiB.
std::vector<size_t> Closed(const std::vector<size_t>& claims_kib, size_t max_kib,
                           size_t excess_kib = 1 << 20) {
  std::vector<size_t> closed;
  std::vector<MemoryHolder> holders;
  holders.reserve(claims_kib.size());
  for (const size_t kib : claims_kib) {
    holders.push_back({1024, kib << 10, "", [&closed, kib] { closed.push_back(kib); }});
  }
  Shed(holders, max_kib << 10, excess_kib << 10);
  return closed;
}

TEST(SheddingTest, ClosesTheLargestHoldersUntilTheRestFits) {
  EXPECT_EQ(Closed({100, 400, 200, 300}, 400), (std::vector<size_t>{400, 300}));
  EXPECT_TRUE(Closed({100, 200}, 400).empty());
  EXPECT_EQ(Closed({4, 4, 100}, 1), std::vector<size_t>{100});
}

TEST(SheddingTest, ALoopAboveItsShareFreesOnlyWhatTheServerLacks) {
  EXPECT_EQ(Closed({100, 400, 200, 300}, 50, /*excess_kib=*/10), std::vector<size_t>{400});
}

TEST(SheddingTest, AClientThatDoesNotReadIsClosedAndOthersAreServed) {
  Served served({.memory_bytes_max = 8 << 20});
  RawHttp2Client other(served.port());
  RawHttp2Client greedy(served.port());
  std::string calls;
  for (uint32_t stream = 1; stream < 40; stream += 2) {
    calls += Frame(kHeaders, kEndHeaders, stream, Block(GrpcFields("/t.T/Large")));
  }
  for (uint32_t stream = 1; stream < 40; stream += 2) {
    calls += Frame(kData, kEndStream, stream, Message(""));
  }
  // It gives no credit for the responses.
  greedy.raw().Send(calls);
  greedy.raw().ReadToEnd();
  EXPECT_TRUE(greedy.raw().closed());
  // The memory of a connection is free before its socket closes or in the same turn.
  served.Pass(base::Duration::zero());
  other.Call(1, GrpcFields("/t.T/Echo"), "hello");
  EXPECT_EQ(other.ReadResponse(1).body, Message("hello"));
  EXPECT_LT(served.server->usage().memory_bytes, 200'000u);
}

TEST(SheddingTest, SmallIncompleteRequestsAreRefusedAtTheLimit) {
  constexpr size_t kLimit = 1 << 20;
  Served served({.memory_bytes_max = kLimit});
  RawHttp2Client client(served.port());
  constexpr uint32_t kLast = 201;
  for (uint32_t stream = 1; stream <= kLast; stream += 2) {
    client.raw().Send(Frame(kHeaders, kEndHeaders, stream, Block(GrpcFields("/t.T/Echo"))) +
                      Frame(kData, 0, stream, Message(std::string(10'000, 'x')).substr(0, 9000)));
  }
  EXPECT_EQ(client.ReadResponse(kLast).fields["grpc-status"], "8");
  EXPECT_LE(served.server->usage().memory_bytes, kLimit);
}

}  // namespace
}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/missing_streams.h"

#include <chrono>
#include <memory>

#include "gtest/gtest.h"

namespace nacos {
namespace {

TEST(MissingStreamsTest, RemembersOnlySoManyConnectionsAndForgetsThemInTime) {
  using State = MissingStreams::State;
  const auto memory = std::make_shared<rpc::ClientMemory>(1 << 20);
  MissingStreams streams;
  base::TimePoint now;
  const auto first = memory->OpenAccount(0);
  streams.NoteOpening(first, now);
  for (int i = 0; i < 20'000; ++i) streams.NoteOpening(memory->OpenAccount(0), now);
  const auto last = memory->OpenAccount(0);
  streams.NoteOpening(last, now);
  EXPECT_EQ(streams.NoteCall(first, now), State::kOpening);
  EXPECT_EQ(streams.NoteCall(last, now), State::kMustReconnect);

  now += std::chrono::seconds(10);
  EXPECT_EQ(streams.NoteCall(first, now), State::kMustReconnect);
  EXPECT_EQ(streams.NoteCall(first, now), State::kReconnects);
  streams.NoteOpening(last, now);
  EXPECT_EQ(streams.NoteCall(last, now), State::kOpening);
}

}  // namespace
}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "raft/node/sender.h"

#include <utility>

#include "gtest/gtest.h"

namespace raft {
namespace {

class UrgencyNoted final : public Transport {
 public:
  void Send(NodeId, absl::Cord, bool urgent) override { urgent_.push_back(urgent); }
  std::vector<bool> urgent_;
};

TEST(SenderTest, HeartbeatsAndVotesAreSentBeforeEntries) {
  UrgencyNoted transport;
  std::vector<Envelope> envelopes;
  for (Message message :
       {Message(AppendEntries{}), Message(PublishForward{}), Message(AppendEntriesReply{}),
        Message(Heartbeat{}), Message(HeartbeatReply{}), Message(RequestVote{}),
        Message(RequestVoteReply{}), Message(TimeoutNow{})}) {
    envelopes.push_back({NodeId(1), NodeId(2), Term(1), Boot(1), std::move(message)});
  }
  Sender(&transport).Send(envelopes);
  EXPECT_EQ(transport.urgent_,
            (std::vector<bool>{false, false, true, true, true, true, true, true}));
}

}  // namespace
}  // namespace raft

// SPDX-License-Identifier: Apache-2.0

#include "server/api/watch_service.h"

#include "gtest/gtest.h"
#include "rpc/client_memory.h"
#include "server/replica/errors.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

class WatchServiceTest : public testing::Test {
 protected:
  WatchServiceTest()
      : gate_({.cluster_id = 11, .member_id = 22}, &replica_, &clock_),
        hub_({.cluster_id = 11, .member_id = 22}, replica_.machine(), [] { return 4; }),
        watches_(&gate_, &state_, &hub_) {
    replica_.machine()->set_observer(&hub_);
    watches_.Register(&registry_);
  }

  // Starts a call that watches all keys. `stream` is the client's side.
  std::unique_ptr<rpc::StreamHandler> Watch(const std::shared_ptr<LoneStream>& stream) {
    auto handler =
        std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.Watch/Watch"))(stream);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_range_end(std::string(1, '\0'));
    handler->OnMessage(request.SerializeAsString());
    Settle();
    return handler;
  }
  void Settle() {
    while (hub_.Turn(clock_.now)) {
    }
  }
  void Put() {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_put()->set_key("k");
    replica_.ApplyNow(request.SerializeAsString());
    Settle();
  }

  LoneClock clock_;
  LoneReplica replica_;
  MachineState state_{replica_.machine()};
  Gate gate_;
  store::WatchHub hub_;
  WatchService watches_;
  MethodRegistry registry_;
};

TEST_F(WatchServiceTest, AWatchContinuesAfterAHalfClose) {
  const auto stream = std::make_shared<LoneStream>();
  const auto handler = Watch(stream);
  handler->OnHalfClose();
  Put();
  EXPECT_FALSE(stream->finished.has_value());
  ASSERT_EQ(stream->written.size(), 2u) << "the creation response and the put";
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(response.ParseFromString(stream->written[1]));
  EXPECT_EQ(response.events(0).kv().key(), "k");
}

TEST_F(WatchServiceTest, AWatchOpensDuringAnElectionAndEndsWithoutALeader) {
  const base::Duration bound = std::chrono::seconds(5);
  replica_.node.leader = raft::kNobody;
  replica_.node.leader_lost_at = clock_.now;
  const auto stream = std::make_shared<LoneStream>();
  stream->hasleader = true;
  const auto handler = Watch(stream);
  EXPECT_EQ(stream->written.size(), 1u) << "created";
  clock_.now += bound - std::chrono::milliseconds(1);
  watches_.EndStreamsWithoutLeader();
  EXPECT_FALSE(stream->finished.has_value());
  clock_.now += std::chrono::milliseconds(1);
  watches_.EndStreamsWithoutLeader();
  EXPECT_EQ(stream->finished, ErrorStatus(WireError::kNoLeader));

  const auto late = std::make_shared<LoneStream>();
  late->hasleader = true;
  const auto refused = Watch(late);
  EXPECT_EQ(late->finished, ErrorStatus(WireError::kNoLeader));
  const auto patient = std::make_shared<LoneStream>();
  const auto watching = Watch(patient);
  EXPECT_FALSE(patient->finished.has_value()) << "this client does not require a leader";
}

TEST_F(WatchServiceTest, WatchersCountTowardsTheMemoryOfTheirClient) {
  const auto memory = std::make_shared<rpc::ClientMemory>(1 << 20);
  const auto stream = std::make_shared<LoneStream>();
  stream->memory_account = memory->OpenAccount(0);
  const auto handler = Watch(stream);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(std::string(100'000, 'k'));
  for (int i = 0; i < 4; ++i) {
    handler->OnMessage(request.SerializeAsString());
    Settle();
  }
  etcdserverpb::WatchResponse response;
  ASSERT_TRUE(response.ParseFromString(stream->written.back()));
  EXPECT_TRUE(response.canceled());
  EXPECT_NE(response.cancel_reason().find("--rpc-memory-bytes"), std::string::npos);
  EXPECT_GT(memory->bytes(), 600'000u);
  handler->OnDone();
  Settle();
  EXPECT_EQ(memory->bytes(), 0u);
}

}  // namespace
}  // namespace server

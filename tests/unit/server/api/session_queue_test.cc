// SPDX-License-Identifier: Apache-2.0
//
// Tests locks and elections with the real state machine.

#include "server/api/session_queue.h"

#include "gtest/gtest.h"
#include "server/api/election_observer.h"
#include "server/api/election_service.h"
#include "server/api/lock_service.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using LockAsked = Asked<v3lockpb::LockResponse>;

class NoClock final : public LeaseClock {
  void KeepAlive(int64_t, base::TimePoint, KeepAliveDone) override {}
  void TimeToLive(int64_t, bool, base::TimePoint, TimeToLiveDone) override {}
};

// Runs a function right after the next read.
class InterruptedState final : public MachineState {
 public:
  using MachineState::MachineState;
  absl::Status Range(const store::Caller& caller, const etcdserverpb::RangeRequest& request,
                     uint64_t raft_term, etcdserverpb::RangeResponse* response) const override {
    const absl::Status status = MachineState::Range(caller, request, raft_term, response);
    if (const auto happens = std::exchange(behind_next_read, nullptr)) happens();
    return status;
  }
  mutable std::function<void()> behind_next_read;
};

class SessionQueueTest : public testing::Test {
 protected:
  SessionQueueTest()
      : state_(replica_.machine()),
        gate_({.cluster_id = 11, .member_id = 22}, &replica_, &clock_),
        quota_(&state_, 1 << 20),
        space_(&gate_, &state_, &quota_),
        leases_(&gate_, &space_, &state_, &memory_, &no_clock_, [] { return uint64_t{99}; }),
        session_queue_(&gate_, &space_, &state_, &leases_, &waiters_, 128),
        locks_(&session_queue_),
        elections_(&session_queue_, &memory_) {
    replica_.machine()->set_on_commit(
        [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord&) {
          waiters_.OnCommit(batch);
        });
    locks_.Register(&registry_);
    elections_.Register(&registry_);
    for (const int64_t lease : {10, 11, 12, -10}) Grant(lease);
  }

  void Grant(int64_t lease) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_lease_grant()->set_id(lease);
    request.mutable_lease_grant()->set_ttl(60);
    replica_.Publish(request.SerializeAsString(), base::kForever, [](raft::PublishOutcome) {});
  }
  void Revoke(int64_t lease) {
    etcdserverpb::InternalRaftRequest request;
    request.mutable_lease_revoke()->set_id(lease);
    replica_.Publish(request.SerializeAsString(), base::kForever, [](raft::PublishOutcome) {});
  }
  std::unique_ptr<LockAsked> Lock(int64_t lease) {
    v3lockpb::LockRequest request;
    request.set_name("q");
    request.set_lease(lease);
    return std::make_unique<LockAsked>(registry_, "/v3lockpb.Lock/Lock", request);
  }
  absl::Status Unlock(const std::string& key) {
    v3lockpb::UnlockRequest request;
    request.set_key(key);
    return Asked<v3lockpb::UnlockResponse>(registry_, "/v3lockpb.Lock/Unlock", request).result;
  }
  int64_t CountOf(const std::string& key, const std::string& end) {
    etcdserverpb::RangeRequest range;
    range.set_key(key);
    range.set_range_end(end);
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(state_.Range(store::Caller::Server(), range, 0, &response).ok());
    return response.count();
  }

  LoneClock clock_;
  LoneReplica replica_;
  InterruptedState state_;
  Gate gate_;
  Quota quota_;
  SpaceGate space_;
  NoClock no_clock_;
  AnswerMemory memory_{1 << 20, 10};
  LeaseService leases_;
  KeyWaiters waiters_;
  SessionQueue session_queue_;
  LockService locks_;
  ElectionService elections_;
  MethodRegistry registry_;
};

TEST_F(SessionQueueTest, SessionsGetTheLockInOrder) {
  const auto first = Lock(10);
  ASSERT_TRUE(first->ended);
  EXPECT_EQ(first->response.key(), "q/a");
  EXPECT_TRUE(Lock(10)->ended) << "the session already holds the lock";
  const auto second = Lock(11);
  const auto third = Lock(-10);
  EXPECT_FALSE(second->ended);
  EXPECT_TRUE(Unlock("q/a").ok());
  ASSERT_TRUE(second->ended);
  EXPECT_EQ(second->response.key(), "q/b");
  EXPECT_FALSE(third->ended);
  EXPECT_TRUE(Unlock("q/b").ok());
  ASSERT_TRUE(third->ended);
  EXPECT_EQ(third->response.key(), "q/-a");
  EXPECT_EQ(waiters_.size(), 0u);
}

TEST_F(SessionQueueTest, ACancelledCallLeavesTheQueue) {
  const auto first = Lock(10);
  auto second = Lock(11);
  const auto third = Lock(12);
  second->call.Cancel();
  ASSERT_TRUE(second->ended);
  EXPECT_TRUE(absl::IsCancelled(second->result));
  EXPECT_EQ(CountOf("q/", "q0"), 2);
  EXPECT_TRUE(Unlock("q/a").ok());
  EXPECT_TRUE(third->ended);
}

TEST_F(SessionQueueTest, ASessionThatLocksAgainIsBehindTheWaitingOnes) {
  const auto first = Lock(10);
  // The second session finds the key of the first one in the queue. Before it starts to wait for
  // that key, the first session unlocks and locks again.
  state_.behind_next_read = [this] {
    etcdserverpb::InternalRaftRequest unlock, again;
    unlock.mutable_delete_range()->set_key("q/a");
    replica_.ApplyNow(unlock.SerializeAsString());
    again.mutable_put()->set_key("q/a");
    again.mutable_put()->set_lease(10);
    replica_.ApplyNow(again.SerializeAsString());
  };
  const auto second = Lock(11);
  ASSERT_TRUE(second->ended) << "the two sessions wait for each other";
  EXPECT_EQ(second->response.key(), "q/b");
  const auto third = Lock(10);
  EXPECT_FALSE(third->ended);
  EXPECT_TRUE(Unlock("q/b").ok());
  EXPECT_TRUE(third->ended);
  EXPECT_EQ(waiters_.size(), 0u);
}

TEST_F(SessionQueueTest, ASessionThatQueuesAgainGetsALaterPlace) {
  const auto first = Lock(10);
  const auto given_up = Lock(11);
  const auto next = Lock(12);
  EXPECT_TRUE(Unlock("q/b").ok());
  const auto again = Lock(11);
  EXPECT_TRUE(Unlock("q/a").ok());
  ASSERT_TRUE(given_up->ended);
  EXPECT_EQ(given_up->result, absl::UnknownError("mutex: session is expired"));
  EXPECT_TRUE(next->ended);
  EXPECT_FALSE(again->ended) << "two sessions would hold the lock";
  EXPECT_TRUE(Unlock("q/c").ok());
  EXPECT_TRUE(again->ended);
}

TEST_F(SessionQueueTest, ASessionThatExpiresWhileItWaitsGetsAnError) {
  const auto first = Lock(10);
  const auto second = Lock(11);
  Revoke(11);
  EXPECT_FALSE(second->ended) << "the error is reported when the session would have its turn";
  Revoke(10);
  ASSERT_TRUE(second->ended);
  EXPECT_EQ(second->result, absl::UnknownError("mutex: session is expired"));
}

TEST_F(SessionQueueTest, ErrorsEqualThoseOfEtcdsInternalClient) {
  EXPECT_EQ(Lock(77)->result, absl::UnknownError("etcdserver: requested lease not found"));
  EXPECT_EQ(Unlock(""), absl::UnknownError("etcdserver: key is not provided"));
  const auto own = Lock(0);
  ASSERT_TRUE(own->ended);
  EXPECT_EQ(own->response.key(), "q/63") << "the server has granted a lease for the lock";
}

TEST_F(SessionQueueTest, WritesOfElectionsAreCheckedLikeClientTxns) {
  const absl::Status no_key = absl::UnknownError("etcdserver: key is not provided");
  v3electionpb::ProclaimRequest proclaim;
  proclaim.mutable_leader();
  proclaim.set_value("n");
  using Proclaimed = Asked<v3electionpb::ProclaimResponse>;
  EXPECT_EQ(Proclaimed(registry_, "/v3electionpb.Election/Proclaim", proclaim).result, no_key);
  v3electionpb::ResignRequest resign;
  resign.mutable_leader();
  using Resigned = Asked<v3electionpb::ResignResponse>;
  EXPECT_EQ(Resigned(registry_, "/v3electionpb.Election/Resign", resign).result, no_key);
  EXPECT_EQ(CountOf(std::string(1, '\0'), std::string(1, '\0')), 0);
}

TEST_F(SessionQueueTest, AnObserverGetsEachValueAndEachLeader) {
  auto stream = std::make_shared<LoneStream>();
  ElectionObserver observer(&session_queue_, &memory_, stream);
  v3electionpb::LeaderRequest request;
  request.set_name("e");
  observer.OnMessage(request.SerializeAsString());
  EXPECT_TRUE(stream->written.empty());
  const auto values = [&] {
    std::string all;
    for (const std::string& bytes : stream->written) {
      v3electionpb::LeaderResponse response;
      EXPECT_TRUE(response.ParseFromString(bytes));
      all += response.kv().value() + " ";
    }
    return all;
  };
  const auto campaign = [&](int64_t lease, const std::string& value) {
    v3electionpb::CampaignRequest campaign;
    campaign.set_name("e");
    campaign.set_lease(lease);
    campaign.set_value(value);
    return std::make_unique<Asked<v3electionpb::CampaignResponse>>(
        registry_, "/v3electionpb.Election/Campaign", campaign);
  };
  const auto leader = campaign(10, "one");
  EXPECT_EQ(values(), "one ");
  const auto next = campaign(11, "two");
  stream->unread = 2 << 20;
  v3electionpb::ProclaimRequest proclaim;
  *proclaim.mutable_leader() = leader->response.leader();
  for (const std::string value : {"a", "b", "c"}) {
    proclaim.set_value(value);
    EXPECT_TRUE(Asked<v3electionpb::ProclaimResponse>(registry_, "/v3electionpb.Election/Proclaim",
                                                      proclaim)
                    .result.ok());
  }
  EXPECT_EQ(values(), "one a ") << "the client has not read the earlier values";
  stream->unread = 0;
  observer.OnDrained();
  EXPECT_EQ(values(), "one a b c ");
  v3electionpb::ResignRequest resign;
  *resign.mutable_leader() = leader->response.leader();
  EXPECT_TRUE(
      Asked<v3electionpb::ResignResponse>(registry_, "/v3electionpb.Election/Resign", resign)
          .result.ok());
  EXPECT_EQ(values(), "one a b c two ") << "the key of leader 'two' is older than value 'c'";
  EXPECT_TRUE(next->ended);
  observer.OnDone();
  EXPECT_EQ(waiters_.size(), 0u);
}

TEST_F(SessionQueueTest, UnreadObserverValuesCountTowardsTheAnswerMemory) {
  v3electionpb::CampaignRequest campaign;
  campaign.set_name("e");
  campaign.set_lease(10);
  campaign.set_value(std::string(700'000, 'v'));
  const Asked<v3electionpb::CampaignResponse> leader(registry_, "/v3electionpb.Election/Campaign",
                                                     campaign);
  ASSERT_TRUE(leader.result.ok()) << leader.result;
  v3electionpb::LeaderRequest request;
  request.set_name("e");
  std::vector<std::shared_ptr<LoneStream>> streams;
  std::vector<std::unique_ptr<ElectionObserver>> observers;
  for (int i = 0; i < 4; ++i) {
    streams.push_back(std::make_shared<LoneStream>());
    streams.back()->unread = 700'000;
    observers.push_back(
        std::make_unique<ElectionObserver>(&session_queue_, &memory_, streams.back()));
    observers.back()->OnMessage(request.SerializeAsString());
  }
  const auto told = [&] {
    size_t all = 0;
    for (const auto& stream : streams) all += stream->written.size();
    return all;
  };
  EXPECT_EQ(told(), 2u) << "the memory is 1 MiB, and the last response may exceed it";
  EXPECT_TRUE(streams[0]->ends_if_unread);
  observers[0]->OnDrained();
  EXPECT_EQ(told(), 3u) << "a waiting observer gets its value when memory is free";
  observers[1]->OnDone();
  EXPECT_EQ(told(), 4u);
  for (const auto& observer : observers) observer->OnDone();
  EXPECT_EQ(memory_.bytes(), 0u);
}

}  // namespace
}  // namespace server

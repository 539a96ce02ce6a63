// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_keeper.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/random.h"
#include "base/simulated_file.h"
#include "gtest/gtest.h"
#include "proto/membership_change.pb.h"
#include "raft/core/configuration.h"
#include "rpc/client/dialer.h"
#include "server/api/lease_service.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"
#include "store/format/keys.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using datum::peer::LeaseRoundRequest;
using datum::peer::LeaseRoundResponse;
using std::chrono::seconds;

class LeaseKeeperTest : public testing::Test {
 protected:
  LeaseKeeperTest()
      : state_(replica_.machine()),
        gate_({.cluster_id = 11, .member_id = 22}, &replica_, &clock_),
        peers_({.cluster_id = 11, .self = 22}, &clock_, &dialer_, {}),
        keeper_({&replica_, &state_, &peers_, &clock_, std::chrono::milliseconds(400), nullptr,
                 &dialer_}),
        quota_(&state_, 1 << 20),
        space_(&gate_, &state_, &quota_),
        service_(&gate_, &space_, &state_, &memory_, &keeper_, [this] { return next_id_++; }) {
    replica_.machine()->set_on_commit(
        [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers) {
          keeper_.OnCommit(batch, numbers);
        });
    keeper_.Load({}, {});
    keeper_.Register(&peer_registry_);
    service_.Register(&registry_);
    Found();
    Grant(7, 10);
  }

  // Makes the member the only one of its cluster.
  void Found() {
    datum::membership::MembershipChange change;
    auto* member = change.mutable_bootstrap()->add_members();
    member->set_id(22);
    member->add_peer_urls("http://h:1");
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(1);
    entry->term = raft::Term(4);
    entry->kind = raft::EntryKind::kConfiguration;
    entry->command = raft::EncodeConfigurationCommand(raft::Configuration({raft::NodeId(22)}, {}),
                                                      change.SerializeAsString());
    const raft::ApplyItem item{entry, true};
    std::vector<raft::ApplyResult> results;
    replica_.machine()->Apply({&item, 1}, &results);
  }

  etcdserverpb::LeaseGrantResponse Grant(int64_t lease, int64_t ttl) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(lease);
    request.set_ttl(ttl);
    const Asked<etcdserverpb::LeaseGrantResponse> asked(registry_, "/etcdserverpb.Lease/LeaseGrant",
                                                        request);
    EXPECT_TRUE(asked.ended);
    grant_status_ = asked.result;
    return asked.response;
  }
  LeaseRoundResponse Round(const LeaseRoundRequest& request) {
    return Asked<LeaseRoundResponse>(peer_registry_, kLeaseRoundMethod, request,
                                     other_.MetadataFor(22))
        .response;
  }
  LeaseRoundRequest InTerm(uint64_t term) {
    LeaseRoundRequest request;
    request.set_cluster_id(11);
    request.set_to(22);
    request.set_term(term);
    request.set_tell(true);
    return request;
  }
  etcdserverpb::LeaseTimeToLiveResponse TimeToLive(int64_t lease) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(lease);
    request.set_keys(true);
    return Asked<etcdserverpb::LeaseTimeToLiveResponse>(
               registry_, "/etcdserverpb.Lease/LeaseTimeToLive", request)
        .response;
  }

  // A jump of the clock would be a pause of the member.
  void Pass(base::Duration time, LeaseKeeper* keeper) {
    for (const base::TimePoint end = clock_.now + time; clock_.now < end;) {
      clock_.now += LeaseTiming().pulse;
      keeper->RunOnce();
    }
  }

  LoneClock clock_;
  LoneReplica replica_;
  MachineState state_;
  Gate gate_;
  // The dialer has a thread of its own, and only one thread may use clock_.
  const base::SystemClock system_clock_;
  rpc::Dialer dialer_{"dialer", &system_clock_};
  PeerTransport peers_;
  // Another member.
  PeerTransport other_{{.cluster_id = 11, .self = 33}, &clock_, &dialer_, {}};
  LeaseKeeper keeper_;
  uint64_t next_id_ = 7;
  Quota quota_;
  SpaceGate space_;
  AnswerMemory memory_{1 << 20, 1};
  LeaseService service_;
  MethodRegistry registry_;
  rpc::Registry peer_registry_;
  absl::Status grant_status_;
};

TEST_F(LeaseKeeperTest, AMemberAnswersOnlyInTheTermOfItsLastAppliedEntry) {
  EXPECT_EQ(Round(InTerm(4)).outcome(), LeaseRoundResponse::NOTED);
  replica_.node.term = raft::Term(5);
  EXPECT_EQ(Round(InTerm(4)).outcome(), LeaseRoundResponse::REFUSED);
  EXPECT_EQ(Round(InTerm(5)).outcome(), LeaseRoundResponse::NOT_YET)
      << "no entry of term 5 is applied yet";
  EXPECT_EQ(Round(InTerm(6)).outcome(), LeaseRoundResponse::NOT_YET);
  Grant(8, 10);
  EXPECT_EQ(Round(InTerm(5)).outcome(), LeaseRoundResponse::NOTED);
  LeaseRoundRequest other = InTerm(5);
  other.set_to(23);
  EXPECT_EQ(Round(other).outcome(), LeaseRoundResponse::REFUSED);
  other = InTerm(5);
  other.set_cluster_id(12);
  EXPECT_EQ(Round(other).outcome(), LeaseRoundResponse::REFUSED);
}

TEST_F(LeaseKeeperTest, ANewLeaderAnswersOnlyWhenItsBookHasCaughtUpWithTheState) {
  replica_.node.term = raft::Term(5);
  std::optional<int64_t> ttl;
  replica_.machine()->set_on_commit([&](auto batch, const store::AppliedRecord& numbers) {
    keeper_.KeepAlive(7, base::kForever, [&](const auto& answer) { ttl = answer.value_or(-1); });
    Pass(seconds(1), &keeper_);
    EXPECT_EQ(Round(InTerm(5)).outcome(), LeaseRoundResponse::NOT_YET);
    keeper_.OnCommit(batch, numbers);
  });
  etcdserverpb::InternalRaftRequest revoke;
  revoke.mutable_lease_revoke()->set_id(7);
  ASSERT_TRUE(replica_.ApplyNow(revoke.SerializeAsString()).status.ok());
  Pass(seconds(1), &keeper_);
  EXPECT_EQ(ttl, 0);
}

TEST_F(LeaseKeeperTest, OnlyMembersGetAnswersOnThePeerPort) {
  for (const char* method : {kLeaseRoundMethod, kLeaseKeepAliveMethod, kLeaseTimeToLiveMethod}) {
    using Nothing = datum::peer::LeaseKeepAliveAnswers;
    EXPECT_TRUE(absl::IsFailedPrecondition(
        Asked<Nothing>(peer_registry_, method, LeaseRoundRequest()).result))
        << method;
    EXPECT_TRUE(Asked<Nothing>(peer_registry_, method, LeaseRoundRequest(), other_.MetadataFor(22))
                    .result.ok());
  }
}

TEST_F(LeaseKeeperTest, ReportsRenewalsAndAcceptsTheWholeBookOnlyWithItsBookId) {
  clock_.now += std::chrono::milliseconds(300);
  LeaseRoundRequest request = InTerm(4);
  request.add_renewed(7);
  request.add_renewed(404);
  LeaseRoundResponse told = Round(request);
  ASSERT_EQ(told.known().leases_size(), 1);
  EXPECT_EQ(told.known().ages_us(0), 0u);
  EXPECT_TRUE(told.forgetful());
  request = InTerm(4);
  request.mutable_whole()->add_leases(7);
  request.mutable_whole()->add_ages_us(9'000'000);
  request.set_book_id(told.book_id() + 1);
  EXPECT_TRUE(Round(request).forgetful()) << "the book id is that of another boot";
  request.set_book_id(told.book_id());
  told = Round(request);
  EXPECT_FALSE(told.forgetful());
  EXPECT_EQ(told.known().ages_us(0), 0u) << "a renewal that the member has noted itself is kept";
}

TEST_F(LeaseKeeperTest, TheLeaderRenewsLeasesAndExpiresThem) {
  clock_.now += seconds(4);
  int64_t answered = -1;
  keeper_.KeepAlive(7, base::kForever, [&](absl::StatusOr<int64_t> ttl) { answered = *ttl; });
  keeper_.RunOnce();
  EXPECT_EQ(answered, 10);
  Pass(seconds(8), &keeper_);
  EXPECT_EQ(TimeToLive(7).ttl(), 2);
  EXPECT_EQ(TimeToLive(7).grantedttl(), 10);
  EXPECT_EQ(TimeToLive(404).ttl(), -1);
  Pass(seconds(2), &keeper_);
  EXPECT_TRUE(state_.Leases()->empty());
  keeper_.RunOnce();
  keeper_.KeepAlive(7, base::kForever, [&](absl::StatusOr<int64_t> ttl) { answered = *ttl; });
  keeper_.RunOnce();
  keeper_.RunOnce();
  EXPECT_EQ(answered, 0);
}

TEST_F(LeaseKeeperTest, APauseDoesNotCountAndClientsGetTimeToReconnect) {
  Pass(seconds(9), &keeper_);
  clock_.now += seconds(60);
  EXPECT_EQ(TimeToLive(7).ttl(), 1);
  keeper_.RunOnce();
  EXPECT_EQ(TimeToLive(7).ttl(), 1);
  Pass(seconds(4), &keeper_);
  EXPECT_EQ(TimeToLive(7).ttl(), 0);
  Pass(seconds(1), &keeper_);
  EXPECT_EQ(TimeToLive(7).ttl(), -1);
}

// The member stops and starts again, with its state, log and file.
class LeaseRestartTest : public LeaseKeeperTest {
 protected:
  LeaseRestartTest() { Begin(0); }
  ~LeaseRestartTest() override { replica_.machine()->set_on_commit(nullptr); }

  // The first `flushed` entries are in the state. The others are applied again from the log.
  void Begin(uint64_t flushed) {
    file_ = std::make_unique<LeaseFile>(&disk_, "d");
    next_ = std::make_unique<LeaseKeeper>(LeaseKeeper::Parts{
        &replica_, &state_, &peers_, &clock_, std::chrono::milliseconds(400), file_.get()});
    const raft::LogPosition applied = replica_.machine()->applied();
    const store::LeaseTtls leases = replica_.machine()->Leases().value();
    const bool all = flushed >= applied.index.value();
    next_->Load(all ? leases : store::LeaseTtls(), {applied.term, raft::Index(flushed)});
    next_->FileOnce();
    for (const auto& [id, ttl_seconds] : leases) {
      if (all) break;
      const std::string key = store::LeaseKey(id);
      std::string ttl;
      store::AppendFixed64(&ttl, static_cast<uint64_t>(ttl_seconds));
      const store::WriteOperation grant{.family = store::Family::kLease, .key = key, .value = ttl};
      next_->OnCommit({&grant, 1}, {.applied = applied});
    }
    next_->OnCommit({}, {.applied = applied});
    replica_.machine()->set_on_commit(
        [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers) {
          next_->OnCommit(batch, numbers);
        });
    Work();
  }
  void Work() {
    next_->RunOnce();
    next_->FileOnce();
    next_->RunOnce();
  }
  void Live(int for_seconds) {
    for (int i = 0; i < for_seconds; ++i) {
      Pass(seconds(1), next_.get());
      Work();
    }
  }
  int64_t Left(int64_t lease) {
    int64_t left = -2;
    next_->TimeToLive(lease, false, base::kForever,
                      [&](const auto& answer) { left = answer->found() ? answer->ttl() : -1; });
    return left;
  }
  uint64_t applied() { return replica_.machine()->applied().index.value(); }

  base::SimulatedFileSystem disk_;
  std::unique_ptr<LeaseFile> file_;
  std::unique_ptr<LeaseKeeper> next_;
};

TEST_F(LeaseRestartTest, ACleanStopKeepsTheRemainingTime) {
  Live(3);
  Pass(std::chrono::milliseconds(900), next_.get());
  for (int restart = 0; restart < 5; ++restart) {
    next_->Stop();
    next_->FileLast();
    clock_.now += std::chrono::hours(1);
    Begin(applied());
    EXPECT_EQ(Left(7), 6);
  }
  Live(6);
  EXPECT_EQ(Left(7), 0);
  Live(1);
  EXPECT_EQ(Left(7), -1);
}

TEST_F(LeaseRestartTest, AKilledMemberKeepsTheRemainingTimeWithinASecond) {
  Live(3);
  for (int restart = 0; restart < 3; ++restart) {
    clock_.now += std::chrono::milliseconds(990);
    disk_.KillProcess();
    Begin(restart == 1 ? applied() : 0);
    EXPECT_EQ(Left(7), 7 - restart);
    Live(1);
  }
}

TEST_F(LeaseRestartTest, ARenewalJustBeforeTheEndIsNotForgotten) {
  Live(5);
  int64_t answered = -1;
  next_->KeepAlive(7, base::kForever, [&](absl::StatusOr<int64_t> ttl) { answered = *ttl; });
  next_->RunOnce();
  EXPECT_EQ(answered, -1) << "the file still has the old renewal";
  next_->FileOnce();
  next_->RunOnce();
  EXPECT_EQ(answered, 10);
  base::Random random(1);
  disk_.LosePower(&random);
  Begin(0);
  EXPECT_EQ(Left(7), 10);
}

TEST_F(LeaseRestartTest, ADamagedOrOutdatedFileIsIgnored) {
  Live(5);
  Grant(8, 10);
  disk_.KillProcess();
  Begin(applied());
  EXPECT_EQ(Left(7), 10) << "lease 7 may have been granted again since then";
  Live(5);
  disk_.KillProcess();
  disk_.Corrupt("d/leases", 9, "x");
  Begin(applied());
  EXPECT_EQ(Left(7), 10);
}

TEST_F(LeaseRestartTest, AFailedWriteRemovesTheFileAndLosesNoRenewal) {
  Live(5);
  disk_.set_on_operation([](base::DiskOperation operation, const std::string&) {
    return operation == base::DiskOperation::kWrite ? absl::ResourceExhaustedError("full")
                                                    : absl::OkStatus();
  });
  int64_t answered = -1;
  next_->KeepAlive(7, base::kForever, [&](absl::StatusOr<int64_t> ttl) { answered = *ttl; });
  Work();
  EXPECT_EQ(answered, 10);
  disk_.KillProcess();
  Begin(0);
  EXPECT_EQ(Left(7), 10);
}

// When the server stops, the services that wait for the answer are destroyed before the keeper.
TEST_F(LeaseKeeperTest, NoCallbackRunsAfterDisconnect) {
  // This leader accepts connections, but never answers.
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof(address);
  ASSERT_EQ(bind(listener, reinterpret_cast<sockaddr*>(&address), length), 0);
  ASSERT_EQ(listen(listener, 8), 0);
  ASSERT_EQ(getsockname(listener, reinterpret_cast<sockaddr*>(&address), &length), 0);
  peers_.SetPeers({{33, {"b", {"http://127.0.0.1:" + std::to_string(ntohs(address.sin_port))}}}});
  replica_.node.leader = raft::NodeId(33);
  replica_.node.role = raft::Role::kFollower;
  absl::StatusOr<int64_t> answer = -1;
  keeper_.KeepAlive(7, base::kForever, [&](absl::StatusOr<int64_t> ttl) { answer = ttl; });
  keeper_.RunOnce();
  keeper_.Stop();
  keeper_.Disconnect();
  EXPECT_EQ(answer.status(), ErrorStatus(WireError::kStopped));
  peers_.Disconnect();
  close(listener);
}

TEST_F(LeaseKeeperTest, AnExpiryOfAnotherTermHasNoEffect) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_lease_revoke()->set_id(7);
  request.set_in_term(3);
  replica_.Publish(request.SerializeAsString(), base::kForever, [](raft::PublishOutcome outcome) {
    EXPECT_EQ(store::ErrorOf(outcome.result.status), store::Error::kOtherTerm);
  });
  EXPECT_EQ(state_.Leases()->size(), 1u);
}

TEST_F(LeaseKeeperTest, GrantsChooseFreeIdsAndRaiseShortTtls) {
  EXPECT_EQ(Grant(0, -5).ttl(), 2) << "id 7 is in use, so the lease gets id 8";
  EXPECT_EQ(state_.Leases().value(), (std::vector<int64_t>{7, 8}));
  Grant(7, 100);
  EXPECT_EQ(grant_status_, ErrorStatus(WireError::kLeaseExists));
  Grant(9, store::kLeaseTtlMax + 1);
  EXPECT_EQ(grant_status_, ErrorStatus(WireError::kLeaseTtlTooLarge));
  EXPECT_EQ(LeaseTtlMin(std::chrono::milliseconds(400)), 2);
  EXPECT_EQ(LeaseTtlMin(std::chrono::milliseconds(3000)), 5);
}

TEST_F(LeaseKeeperTest, AStreamEndsAfterAllItsAnswers) {
  const auto& opener =
      std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.Lease/LeaseKeepAlive"));
  auto stream = std::make_shared<LoneStream>();
  const auto handler = opener(stream);
  etcdserverpb::LeaseKeepAliveRequest request;
  for (const int64_t lease : {7, 404, 7}) {
    request.set_id(lease);
    handler->OnMessage(request.SerializeAsString());
  }
  handler->OnHalfClose();
  EXPECT_FALSE(stream->finished.has_value());
  for (int i = 0; i < 3; ++i) keeper_.RunOnce();
  EXPECT_EQ(stream->written.size(), 3u);
  ASSERT_TRUE(stream->finished.has_value());
  EXPECT_TRUE(stream->finished->ok());
}

TEST_F(LeaseKeeperTest, AStreamEndsAfterAFloodUnreadAnswersOrGarbage) {
  const auto& opener =
      std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.Lease/LeaseKeepAlive"));
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(7);
  const std::string bytes = request.SerializeAsString();
  auto flood = std::make_shared<LoneStream>();
  const auto flooding = opener(flood);
  for (int i = 0; i < 70'000 && !flood->finished; ++i) flooding->OnMessage(bytes);
  ASSERT_TRUE(flood->finished.has_value());
  EXPECT_EQ(*flood->finished, ErrorStatus(WireError::kTooManyRequests));
  EXPECT_TRUE(flood->aborted) << "the stream must end even if the client does not read";

  auto unread = std::make_shared<LoneStream>();
  unread->unread = 9 << 20;
  const auto silent = opener(unread);
  silent->OnMessage(bytes);
  for (int i = 0; i < 30 && !unread->finished; ++i) keeper_.RunOnce();
  EXPECT_EQ(unread->finished, ErrorStatus(WireError::kTooManyRequests));

  auto garbage = std::make_shared<LoneStream>();
  opener(garbage)->OnMessage("\xff\xff");
  EXPECT_EQ(garbage->finished->code(), absl::StatusCode::kInternal);
  EXPECT_TRUE(garbage->aborted);
}

TEST_F(LeaseKeeperTest, PendingCallsFailWhenTheServerStops) {
  replica_.node.leader = raft::kNobody;
  replica_.node.role = raft::Role::kFollower;
  std::vector<absl::Status> ended;
  const auto note = [&](const absl::StatusOr<int64_t>& ttl) { ended.push_back(ttl.status()); };
  keeper_.KeepAlive(7, clock_.now + seconds(1), note);
  keeper_.KeepAlive(7, base::kForever, note);
  keeper_.RunOnce();
  EXPECT_TRUE(ended.empty());
  clock_.now += seconds(1);
  keeper_.RunOnce();
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(ended[0], ErrorStatus(WireError::kTimeout));
  keeper_.Stop();
  keeper_.KeepAlive(7, base::kForever, note);
  ASSERT_EQ(ended.size(), 3u);
  EXPECT_EQ(ended[1], ErrorStatus(WireError::kStopped));
  EXPECT_EQ(ended[2], ErrorStatus(WireError::kStopped));
}

}  // namespace
}  // namespace server

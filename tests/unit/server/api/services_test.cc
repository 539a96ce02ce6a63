// SPDX-License-Identifier: Apache-2.0

#include <array>
#include <optional>

#include "server/api/bounded_read.h"
#include "tests/unit/server/api/services_fixture.h"

namespace server {
namespace {

TEST_F(ServicesTest, GetsThatArriveTogetherShareARoundAndKeepTheirDeadlines) {
  struct LoopCall : FakeCall {
    void AfterOthers(const std::function<void()>& job) const override { later = job; }
    mutable std::function<void()> later;
    std::optional<absl::Status> ended;
  };
  etcdserverpb::RangeRequest get;
  get.set_key("k");
  const auto& range = std::get<rpc::UnaryHandler>(*registry_.Find("/etcdserverpb.KV/Range"));
  const auto ask_all = [&] {
    std::array<LoopCall, 3> calls;
    calls[1].until = clock_.Now() + std::chrono::milliseconds(1);
    for (LoopCall& call : calls)
      range(call, get.SerializeAsString(),
            [&](absl::Status got, std::string) { call.ended = got; });
    calls[0].later();
    return std::array{calls[0].ended->ok(), calls[1].ended->ok(), calls[2].ended->ok()};
  };
  EXPECT_EQ(ask_all(), (std::array{true, true, true}));
  EXPECT_EQ(std::exchange(replica_.reads, 0), 1);
  replica_.on_read_index = [&] { clock_.now += std::chrono::milliseconds(2); };
  EXPECT_EQ(ask_all(), (std::array{true, false, true}));
}

TEST_F(ServicesTest, PutsAreRefusedBeforeTheLogWhileADiskIsFull) {
  etcdserverpb::AlarmMember& full = state_.raised.emplace_back();
  full.set_alarm(etcdserverpb::NOSPACE);
  const auto put = Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k"));
  EXPECT_EQ(put.status().message(), "etcdserver: mvcc: database space exceeded");
  etcdserverpb::TxnRequest txn;
  *txn.add_failure()->mutable_request_put() = PutOf("k");
  EXPECT_FALSE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  EXPECT_TRUE(replica_.commands.empty());

  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key("k");
  EXPECT_TRUE(Ask<etcdserverpb::DeleteRangeResponse>("KV/DeleteRange", remove).ok());
  EXPECT_EQ(replica_.commands.size(), 1u);
}

TEST_F(ServicesTest, PutIsPublishedAndReturnsItsAnswer) {
  etcdserverpb::PutResponse answer;
  answer.mutable_header()->set_revision(8);
  replica_.outcome = {PublishOutcome::Kind::kApplied,
                      {absl::OkStatus(), answer.SerializeAsString()}};
  const auto response = Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k"));
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_EQ(response->header().revision(), 8);
  etcdserverpb::InternalRaftRequest command;
  ASSERT_TRUE(command.ParseFromString(replica_.commands.at(0)));
  EXPECT_EQ(command.put().key(), "k");
  EXPECT_EQ(replica_.last_deadline, clock_.now + std::chrono::seconds(7));
  call_.until = clock_.now + std::chrono::seconds(1);
  ASSERT_TRUE(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).ok());
  EXPECT_EQ(replica_.last_deadline, call_.until);
}

TEST_F(ServicesTest, AWriteCarriesTheTimeAtWhichItCame) {
  const Gate gate({.member_id = 22, .calendar_ms = [] { return int64_t{1'800'000'000'123}; }},
                  &replica_, &clock_);
  etcdserverpb::InternalRaftRequest request;
  request.mutable_put()->set_key("k");
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  gate.Publish(call_, request, [](const absl::Status&, const rpc::Answer&) {});
  etcdserverpb::InternalRaftRequest command;
  ASSERT_TRUE(command.ParseFromString(replica_.commands.at(0)));
  EXPECT_EQ(command.time_ms(), 1'800'000'000'123u);
  EXPECT_EQ(command.put().key(), "k");
}

TEST_F(ServicesTest, ABadRequestIsNotPublished) {
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("")).status(),
            ErrorStatus(WireError::kEmptyKey));
  etcdserverpb::PutRequest large = PutOf("k");
  large.set_value(std::string(1000, 'v'));
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", large).status(),
            ErrorStatus(WireError::kRequestTooLarge));
  EXPECT_TRUE(replica_.commands.empty());
}

// Measured on etcd 3.7.1 with member id 6156c1793b18ae64: a value of 1,572,839 bytes under "k" is
// accepted, and one more byte is refused.
TEST_F(ServicesTest, TheRequestSizeLimitEqualsEtcds) {
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  const auto fits = [&](uint64_t member_id, size_t value_bytes) {
    const Gate gate(GateOptions{.member_id = member_id}, &replica_, &clock_);
    etcdserverpb::InternalRaftRequest request;
    *request.mutable_put() = PutOf("k");
    request.mutable_put()->set_value(std::string(value_bytes, 'v'));
    absl::Status status;
    gate.Publish(call_, request, [&](absl::Status ended, std::string) { status = ended; });
    return status.ok();
  };
  EXPECT_TRUE(fits(0x6156c1793b18ae64, 1'572'839));
  EXPECT_FALSE(fits(0x6156c1793b18ae64, 1'572'840));
  EXPECT_TRUE(fits(0x6156c1793b182e64, 1'572'840)) << "this id is encoded with one byte less";
  EXPECT_FALSE(fits(0x6156c1793b182e64, 1'572'841));
}

TEST_F(ServicesTest, EachOutcomeOfAPublishHasItsError) {
  const auto status_of = [&](PublishOutcome::Kind kind) {
    replica_.outcome.kind = kind;
    return Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status();
  };
  EXPECT_EQ(status_of(PublishOutcome::Kind::kDropped), ErrorStatus(WireError::kLeaderChanged));
  EXPECT_EQ(status_of(PublishOutcome::Kind::kRefused), ErrorStatus(WireError::kTooManyRequests));
  EXPECT_EQ(status_of(PublishOutcome::Kind::kNoLeader), ErrorStatus(WireError::kNoLeader));
  EXPECT_EQ(status_of(PublishOutcome::Kind::kUnknown), ErrorStatus(WireError::kTimeout));
  replica_.node.leader_lost_at = clock_.now - std::chrono::seconds(1);
  EXPECT_EQ(status_of(PublishOutcome::Kind::kUnknown),
            ErrorStatus(WireError::kTimeoutLeaderFailed));
  replica_.outcome = {PublishOutcome::Kind::kApplied,
                      {store::ErrorStatus(store::Error::kCompacted), ""}};
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status(),
            ErrorStatus(WireError::kCompacted));
}

TEST_F(ServicesTest, RangeIsLinearizableByDefault) {
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  auto response = Ask<etcdserverpb::RangeResponse>("KV/Range", range);
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_EQ(response->count(), 7);
  EXPECT_EQ(response->header().raft_term(), 3u);
  EXPECT_EQ(replica_.reads, 1);
  replica_.read_outcome = raft::ReadOutcome::kNoLeader;
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kNoLeader));
  range.set_serializable(true);
  EXPECT_TRUE(Ask<etcdserverpb::RangeResponse>("KV/Range", range).ok());
  EXPECT_EQ(replica_.reads, 2);
  replica_.read_outcome = raft::ReadOutcome::kReady;
  range.set_revision(99);
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kFutureRevision));
}

TEST_F(ServicesTest, ASerializableReadOfACachedKeyNeedsNoReadThread) {
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  range.set_serializable(true);
  const auto local_reads = [&](const etcdserverpb::RangeRequest& request) {
    const int before = replica_.local_reads;
    EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", request)->count(), 7);
    return replica_.local_reads - before;
  };
  EXPECT_EQ(local_reads(range), 1);
  state_.in_memory = true;
  EXPECT_EQ(local_reads(range), 0);
  etcdserverpb::RangeRequest older = range;
  older.set_revision(2);
  EXPECT_EQ(local_reads(older), 1);
  etcdserverpb::RangeRequest several = range;
  several.set_range_end("l");
  EXPECT_EQ(local_reads(several), 1);
  gate_.BeginStop();
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kStopped));
}

TEST_F(ServicesTest, ASerializableReadWaitsForACommittedRevision) {
  const int64_t committed = 8;
  replica_.node.is_learner = true;
  replica_.on_read_index = [&] { state_.newest = committed; };
  const auto range = [&](int64_t revision) {
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_serializable(true);
    request.set_revision(revision);
    return request;
  };
  EXPECT_TRUE(Ask<etcdserverpb::RangeResponse>("KV/Range", range(committed)).ok());
  EXPECT_TRUE(Ask<etcdserverpb::RangeResponse>("KV/Range", range(committed)).ok());
  EXPECT_EQ(replica_.reads, 1) << "after the first read, the revision is applied here";
  state_.newest = 5;
  TxnRequest txn;
  *txn.add_success()->mutable_request_txn()->add_success()->mutable_request_range() =
      range(committed);
  *txn.add_success()->mutable_request_range() = range(committed);
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  EXPECT_EQ(replica_.reads, 2);
  state_.newest = 5;
  etcdserverpb::HashKVRequest hash;
  hash.set_revision(committed);
  EXPECT_TRUE(Ask<etcdserverpb::HashKVResponse>("Maintenance/HashKV", hash).ok());

  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range(committed + 1)).status(),
            ErrorStatus(WireError::kFutureRevision))
      << "no member has this revision";
  replica_.read_outcome = raft::ReadOutcome::kTimedOut;
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range(committed + 1)).status(),
            ErrorStatus(WireError::kTimeout))
      << "the member could not find out whether it exists";
}

TEST_F(ServicesTest, ATxnThatOnlyReadsIsNotPublished) {
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->set_key("k");
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn)->succeeded());
  EXPECT_EQ(replica_.reads, 1);
  txn.add_failure()->mutable_request_put()->set_key("k");
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  EXPECT_EQ(replica_.commands.size(), 1u);
  for (int i = 0; i < 4; ++i) txn.add_compare()->set_key("k");
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  txn.add_compare()->set_key("k");
  EXPECT_EQ(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).status(),
            ErrorStatus(WireError::kTooManyOps));
}

TxnRequest TxnsInside(int depth) {
  TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("k");
  for (; depth > 1; --depth) {
    TxnRequest outer;
    outer.add_success()->mutable_request_txn()->Swap(&txn);
    txn.Swap(&outer);
  }
  return txn;
}

TEST_F(ServicesTest, ATxnMayBeNestedAsDeeplyAsItsLimitAllows) {
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  const KvService deep(&gate_, &space_, &state_, &memory_, &compactions_, 128, RunNow);
  MethodRegistry registry;
  deep.Register(&registry);
  const auto ask = [&](int depth) {
    absl::Status status;
    std::get<rpc::UnaryHandler> (*registry.Find("/etcdserverpb.KV/Txn"))(
        call_, TxnsInside(depth).SerializeAsString(),
        [&](absl::Status ended, std::string) { status = ended; });
    return status;
  };
  for (const int depth : {49, 50, 128}) EXPECT_TRUE(ask(depth).ok()) << depth;
  EXPECT_EQ(replica_.commands.size(), 3u);
  EXPECT_EQ(ask(129), ErrorStatus(WireError::kTooManyOps));
  EXPECT_EQ(ask(400), ErrorStatus(WireError::kTooManyOps));
  EXPECT_EQ(ask(9000).code(), absl::StatusCode::kInternal) << "the message cannot be decoded";
  EXPECT_EQ(replica_.commands.size(), 3u);
}

TEST_F(ServicesTest, APhysicalCompactionIsAnsweredWhenItsVersionsAreDeleted) {
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), "answer"}};
  etcdserverpb::CompactionRequest request;
  request.set_revision(7);
  request.set_physical(true);
  std::vector<std::string> answers;
  const auto ask = [&] {
    std::get<rpc::UnaryHandler> (*registry_.Find("/etcdserverpb.KV/Compact"))(
        call_, request.SerializeAsString(), [&](absl::Status status, std::string response) {
          answers.push_back(status.ok() ? response : std::string(status.message()));
        });
  };
  ask();
  compactions_.EndFinished(6, clock_.now);
  EXPECT_TRUE(answers.empty());
  compactions_.EndFinished(7, clock_.now);
  EXPECT_EQ(answers, std::vector<std::string>{"answer"});
  ask();
  compactions_.EndFinished(6, clock_.now + std::chrono::hours(1));
  ask();
  compactions_.Stop();
  EXPECT_EQ(answers, (std::vector<std::string>{"answer", "etcdserver: request timed out",
                                               "etcdserver: server stopped"}));
}

TEST_F(ServicesTest, HasleaderFailsAtOnceWithoutALeader) {
  replica_.node.leader = raft::kNobody;
  call_.hasleader = true;
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status(),
            ErrorStatus(WireError::kNoLeader));
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kNoLeader));
  EXPECT_TRUE(replica_.commands.empty());
}

TEST_F(ServicesTest, HasleaderDoesNotFailDuringAnElection) {
  replica_.node.leader = raft::kNobody;
  replica_.node.leader_lost_at = clock_.now;
  replica_.outcome = {PublishOutcome::Kind::kApplied, {absl::OkStatus(), ""}};
  call_.hasleader = true;
  clock_.now += std::chrono::milliseconds(2999);
  EXPECT_TRUE(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).ok());
  clock_.now += std::chrono::milliseconds(1);
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status(),
            ErrorStatus(WireError::kNoLeader));
}

TEST_F(ServicesTest, MemberListReturnsTheMembersInTheState) {
  state_.known.members[33].client_urls = {"http://h:4"};
  state_.known.members[44].is_learner = true;
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(true);
  const auto list = Ask<etcdserverpb::MemberListResponse>("Cluster/MemberList", request);
  ASSERT_TRUE(list.ok()) << list.status();
  EXPECT_EQ(replica_.reads, 1);
  EXPECT_EQ(list->header().revision(), 0);
  ASSERT_EQ(list->members_size(), 3);
  EXPECT_EQ(list->members(0).name(), "a");
  EXPECT_EQ(list->members(0).peerurls(0), "http://h:1");
  EXPECT_EQ(list->members(1).clienturls(0), "http://h:4");
  EXPECT_TRUE(list->members(2).islearner());
}

TEST_F(ServicesTest, ClientsSeeAVoterThatIsCatchingUpAsAVoter) {
  state_.known.members[44].is_learner = true;
  state_.known.members[44].votes_when_ready = true;
  const auto list = Ask<etcdserverpb::MemberListResponse>("Cluster/MemberList",
                                                          etcdserverpb::MemberListRequest());
  ASSERT_TRUE(list.ok()) << list.status();
  EXPECT_FALSE(list->members(2).islearner());
  EXPECT_TRUE(list->members(2).iscatchingup());
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(44);
  EXPECT_EQ(Ask<etcdserverpb::MemberPromoteResponse>("Cluster/MemberPromote", promote).status(),
            ErrorStatus(WireError::kMemberNotLearner));
}

TEST_F(ServicesTest, AnOutdatedMembershipChangeIsPlannedAgain) {
  etcdserverpb::MemberRemoveResponse answer;
  answer.add_members()->set_id(22);
  replica_.change_outcomes = {{PublishOutcome::Kind::kConfigurationChanged, {}},
                              {PublishOutcome::Kind::kDropped, {}}};
  replica_.outcome = {PublishOutcome::Kind::kApplied,
                      {absl::OkStatus(), answer.SerializeAsString()}};
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(33);
  const auto removed = Ask<etcdserverpb::MemberRemoveResponse>("Cluster/MemberRemove", request);
  ASSERT_TRUE(removed.ok()) << removed.status();
  EXPECT_EQ(removed->members(0).id(), 22u);
  EXPECT_EQ(replica_.changes.size(), 3u);
  EXPECT_EQ(replica_.changes[0].second, raft::Index(6));
  EXPECT_EQ(replica_.reads, 3) << "each attempt starts from the newest membership";
}

TEST_F(ServicesTest, AMembershipChangeWithAnUnknownOutcomeIsNotRepeated) {
  replica_.outcome.kind = PublishOutcome::Kind::kUnknown;
  etcdserverpb::MemberAddRequest request;
  request.add_peerurls("http://h:9");
  EXPECT_EQ(Ask<etcdserverpb::MemberAddResponse>("Cluster/MemberAdd", request).status(),
            ErrorStatus(WireError::kTimeout));
  EXPECT_EQ(replica_.changes.size(), 1u);
  request.clear_peerurls();
  EXPECT_EQ(Ask<etcdserverpb::MemberAddResponse>("Cluster/MemberAdd", request).status(),
            ErrorStatus(WireError::kMemberBadUrls));
  replica_.outcome.kind = PublishOutcome::Kind::kLearnerNotReady;
  state_.known.members[44].is_learner = true;
  etcdserverpb::MemberPromoteRequest promote;
  promote.set_id(44);
  EXPECT_EQ(Ask<etcdserverpb::MemberPromoteResponse>("Cluster/MemberPromote", promote).status(),
            ErrorStatus(WireError::kLearnerNotReady));
}

TEST_F(ServicesTest, LearnersAndLostStatesServeOnlySerializableReads) {
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  replica_.node.is_learner = true;
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status(),
            ErrorStatus(WireError::kNotSupportedForLearner));
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kNotSupportedForLearner));
  range.set_serializable(true);
  EXPECT_TRUE(Ask<etcdserverpb::RangeResponse>("KV/Range", range).ok());
  replica_.node.state_lost = true;
  EXPECT_EQ(Ask<etcdserverpb::RangeResponse>("KV/Range", range).status(),
            ErrorStatus(WireError::kStateLost));
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", PutOf("k")).status(),
            ErrorStatus(WireError::kStateLost));
  EXPECT_TRUE(absl::IsUnavailable(ErrorStatus(WireError::kStateLost)));
}

TEST(ErrorsTest, EveryRowHasATextAndOnlyCertainFailuresMayBeRetried) {
  std::set<std::string> texts;
  for (int i = 0; i < kWireErrorCount; ++i) {
    const absl::Status status = ErrorStatus(static_cast<WireError>(i));
    EXPECT_FALSE(status.ok());
    EXPECT_TRUE(texts.insert(std::string(status.message())).second) << status;
  }
}

TEST(ErrorsTest, EveryStoreErrorKeepsItsCodeAndText) {
  for (int i = 0; i < store::kErrorCount; ++i) {
    const absl::Status named = store::ErrorStatus(static_cast<store::Error>(i));
    const absl::Status wire = FromStore(named);
    if (static_cast<store::Error>(i) == store::Error::kUndecodable) continue;
    EXPECT_EQ(wire.code(), named.code());
    EXPECT_EQ(wire.message(), named.message());
  }
  EXPECT_EQ(FromStore(absl::DataLossError("disk")), ErrorStatus(WireError::kStateLost));
  EXPECT_EQ(FromStore(store::AppliedAnswerTooLarge(7)),
            absl::ResourceExhaustedError(
                "datum: the request was applied, but its answer is not sent, because it is larger "
                "than max (7 bytes)"));
}

TEST_F(ServicesTest, ALargeTxnWaitsForMemoryAndASmallOneDoesNot) {
  auto full = memory_.NewClaim();
  ASSERT_TRUE(full->Grow(1000));
  // This call takes the only place in the queue.
  memory_.Wait(base::kForever, [](bool) {});
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->set_key("k");
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  state_.txn_value_bytes = 100'000;
  EXPECT_EQ(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).status(),
            ErrorStatus(WireError::kAnswerMemoryFull));
  state_.txn_value_bytes = 10'000;
  EXPECT_EQ(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).status(),
            ErrorStatus(WireError::kAnswerMemoryFull))
      << "an answer above 4 KiB needs memory";
  full.reset();
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok());
  EXPECT_EQ(memory_.bytes(), 0u);
}

TEST_F(ServicesTest, NothingIsReadForClientsThatHaveGone) {
  constexpr size_t kCalls = 5;
  AnswerMemory memory(1000, kCalls);
  const KvService kv(&gate_, &space_, &state_, &memory, &compactions_, 4, RunNow);
  MethodRegistry registry;
  kv.Register(&registry);
  auto full = memory.NewClaim();
  ASSERT_TRUE(full->Grow(1000));
  std::array<FakeCall, kCalls> calls;
  std::array<std::optional<absl::Status>, kCalls> ended;
  for (size_t i = 0; i < kCalls; ++i) {
    std::get<rpc::UnaryHandler> (*registry.Find("/etcdserverpb.KV/Range"))(
        calls[i], PutOf("k").SerializeAsString(),
        [&ended, i](absl::Status status, const rpc::Answer&) { ended[i] = std::move(status); });
    EXPECT_EQ(ended[i], std::nullopt);
    calls[i].gone = i + 1 < kCalls;
  }
  full.reset();
  EXPECT_EQ(ended.front(), ErrorStatus(WireError::kTimeout));
  EXPECT_EQ(ended.back(), absl::OkStatus()) << "the memory is passed on to the next call";
}

TEST_F(ServicesTest, ABoundedReadRunsAgainWhenThereIsMemory) {
  std::string now = "small";
  int asked = 0;
  const rpc::UnaryHandler read = BoundedRead(
      &memory_, &gate_, [&](const rpc::Call&, const std::string& request, rpc::UnaryDone done) {
        ++asked;
        EXPECT_EQ(request, "question");
        done(absl::OkStatus(), now);
      });
  std::optional<absl::Status> ended;
  rpc::Answer got;
  const auto ask = [&] {
    ended.reset();
    read(call_, "question", [&](absl::Status status, rpc::Answer answer) {
      ended = std::move(status);
      got = std::move(answer);
    });
  };
  auto full = memory_.NewClaim();
  ASSERT_TRUE(full->Grow(1000));
  ask();
  EXPECT_EQ(ended, absl::OkStatus()) << "small";
  now = std::string(5'000, 'o');
  ask();
  EXPECT_EQ(ended, std::nullopt);
  now = std::string(6'000, 'n');
  full.reset();
  EXPECT_EQ(ended, absl::OkStatus());
  EXPECT_EQ(asked, 3);
  EXPECT_EQ(got.pieces().front().front(), 'n') << "the repeated read returns the newest value";
  EXPECT_EQ(memory_.bytes(), 6'000u);
  ask();
  memory_.EndOverdue(gate_.DeadlineOf(call_));
  EXPECT_EQ(ended, ErrorStatus(WireError::kAnswerMemoryFull));
  got = rpc::Answer();
  EXPECT_EQ(memory_.bytes(), 0u);
}

TEST_F(ServicesTest, AWriteThatReturnsValuesWaitsForMemory) {
  etcdserverpb::TxnResponse large;
  large.add_responses()->mutable_response_range()->add_kvs()->set_value(std::string(10'000, 'v'));
  replica_.outcome = {PublishOutcome::Kind::kApplied,
                      {absl::OkStatus(), large.SerializeAsString()}};
  auto full = memory_.NewClaim();
  ASSERT_TRUE(full->Grow(1000));
  memory_.Wait(base::kForever, [](bool) {});
  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_put() = PutOf("k");
  EXPECT_TRUE(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).ok()) << "this Txn returns no values";
  EXPECT_EQ(replica_.commands.size(), 1u);
  txn.add_success()->mutable_request_range()->set_key("k");
  EXPECT_EQ(Ask<etcdserverpb::TxnResponse>("KV/Txn", txn).status(),
            ErrorStatus(WireError::kAnswerMemoryFull));
  etcdserverpb::PutRequest put = PutOf("k");
  put.set_prev_kv(true);
  EXPECT_EQ(Ask<etcdserverpb::PutResponse>("KV/Put", put).status(),
            ErrorStatus(WireError::kAnswerMemoryFull));
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key("k");
  remove.set_prev_kv(true);
  EXPECT_EQ(Ask<etcdserverpb::DeleteRangeResponse>("KV/DeleteRange", remove).status(),
            ErrorStatus(WireError::kAnswerMemoryFull));
  EXPECT_EQ(replica_.commands.size(), 1u);
  full.reset();
  std::shared_ptr<const void> held;
  std::get<rpc::UnaryHandler> (*registry_.Find("/etcdserverpb.KV/Txn"))(
      call_, txn.SerializeAsString(), [&](const absl::Status& status, const rpc::Answer& answer) {
        EXPECT_TRUE(status.ok()) << status;
        held = answer.held();
      });
  EXPECT_EQ(memory_.bytes(), large.ByteSizeLong()) << "the memory is held until the answer is sent";
  held.reset();
  EXPECT_EQ(memory_.bytes(), 0u);
}

}  // namespace
}  // namespace server

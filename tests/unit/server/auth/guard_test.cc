// SPDX-License-Identifier: Apache-2.0

#include "server/auth/guard.h"

#include "gtest/gtest.h"
#include "server/replica/errors.h"
#include "tests/unit/server/auth/guarded_member.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

// The state is behind until ReadIndex has an answer.
class LateReplica final : public Replica {
 public:
  explicit LateReplica(Replica* replica) : replica_(*replica) {}
  void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) override {
    replica_.Publish(std::move(command), deadline, std::move(done));
  }
  void ChangeConfiguration(std::string, raft::Index, base::TimePoint, raft::PublishDone) override {}
  void TransferLeadership(raft::NodeId) override {}
  void ReadIndex(base::TimePoint, raft::ReadDone done) override { waiting = std::move(done); }
  void LocalRead(raft::ReadDone done) override { replica_.LocalRead(std::move(done)); }
  raft::NodeStatus status() const override { return replica_.status(); }

  raft::ReadDone waiting;

 private:
  Replica& replica_;
};

// Accepts the token "new.1" once the state has caught up.
class LateCallers final : public Callers {
 public:
  absl::StatusOr<store::Caller> CallerOf(const rpc::Call&) const override {
    if (!caught_up) return ErrorStatus(WireError::kInvalidAuthToken);
    return store::Caller{"root"};
  }
  std::optional<absl::StatusOr<store::Caller>> CallerIfKnown(const rpc::Call& call) const override {
    if (!caught_up) return std::nullopt;
    return CallerOf(call);
  }

  bool knows_rights() const override { return knows; }
  void LearnRights() const override { knows = true; }

  bool caught_up = false;
  mutable bool knows = true;
};

class Echo final : public rpc::StreamHandler {
 public:
  explicit Echo(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override { stream_->Write(std::move(message)); }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  void OnDrained() override { stream_->Write("drained"); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
};

class GuardTest : public testing::Test {
 protected:
  static constexpr char kUnary[] = "/etcdserverpb.KV/Put";
  static constexpr char kStream[] = "/etcdserverpb.Lease/LeaseKeepAlive";

  GuardTest() : late_(&member_.replica), gate_({}, &late_, &member_.clock, &callers_) {
    member_.Enable();
    registry_.AddUnary(OpenMethod(kUnary),
                       [this](const rpc::Call&, std::string, rpc::UnaryDone done) {
                         ++handled_;
                         done(absl::OkStatus(), "");
                       });
    registry_.AddStream(OpenMethod(kStream), [](std::shared_ptr<rpc::Stream> stream) {
      return std::make_unique<Echo>(std::move(stream));
    });
    GuardMethods(&gate_, &callers_, &member_.state, &registry_);
  }
  void CatchUp() {
    callers_.caught_up = true;
    late_.waiting(raft::ReadOutcome::kReady);
  }

  GuardedMember member_;
  LateReplica late_;
  LateCallers callers_;
  Gate gate_;
  MethodRegistry registry_;
  int handled_ = 0;
};

TEST_F(GuardTest, ACallWaitsForTheStateThatKnowsItsToken) {
  Asked<etcdserverpb::PutResponse> asked(registry_, kUnary, etcdserverpb::PutRequest());
  EXPECT_FALSE(asked.ended);
  CatchUp();
  EXPECT_TRUE(asked.ended);
  EXPECT_TRUE(asked.result.ok()) << asked.result;
  EXPECT_EQ(handled_, 1);
}

TEST_F(GuardTest, AReadIsRefusedIfItsTokenEndsWhileItWaits) {
  const Gate gate({}, &late_, &member_.clock, &member_.authenticator);
  const KvService kv(&gate, &member_.space, &member_.state, &member_.memory, &member_.compactions,
                     128, GuardedMember::RunNow);
  MethodRegistry registry;
  kv.Register(&registry);
  GuardMethods(&gate, &member_.authenticator, &member_.state, &registry);
  const std::string token = member_.LogIn("root", "secret").value();
  etcdserverpb::RangeRequest range;
  range.set_key("k");
  Asked<etcdserverpb::RangeResponse> asked(registry, "/etcdserverpb.KV/Range", range,
                                           GuardedMember::MetadataOf(token));
  etcdserverpb::AuthUserChangePasswordRequest change;
  change.set_name("root");
  change.set_password("new");
  ASSERT_TRUE(member_
                  .Ask<etcdserverpb::AuthUserChangePasswordResponse>(
                      token, "/etcdserverpb.Auth/UserChangePassword", change)
                  .ok());
  late_.waiting(raft::ReadOutcome::kReady);
  EXPECT_EQ(asked.result, ErrorStatus(WireError::kInvalidAuthToken));
}

TEST_F(GuardTest, AWriteWithoutANameReachesTheLogOnlyIfAuthenticationIsOff) {
  const Gate gate({}, &late_, &member_.clock, &member_.authenticator);
  etcdserverpb::InternalRaftRequest command;
  command.mutable_put()->set_key("k");
  const LoneCall call;
  absl::Status result;
  const auto done = [&](const absl::Status& status, rpc::Answer) { result = status; };
  const raft::Index before = member_.state.applied_index();
  gate.Publish(call, command, done);
  late_.waiting(raft::ReadOutcome::kReady);
  EXPECT_EQ(result.message(), "etcdserver: user name is empty");
  EXPECT_EQ(member_.state.applied_index(), before);

  gate.Publish(call, command, done);
  ASSERT_TRUE(member_
                  .Ask<etcdserverpb::AuthDisableResponse>(member_.LogIn("root", "secret").value(),
                                                          "/etcdserverpb.Auth/AuthDisable",
                                                          etcdserverpb::AuthDisableRequest())
                  .ok());
  late_.waiting(raft::ReadOutcome::kReady);
  EXPECT_EQ(result, absl::OkStatus());
}

// After a crash, the state may lack the last changes of users. Then even a call without a token
// waits.
TEST_F(GuardTest, NobodyIsServedBeforeTheRightsAreKnown) {
  callers_.caught_up = true;
  callers_.knows = false;
  Asked<etcdserverpb::PutResponse> refused(registry_, kUnary, etcdserverpb::PutRequest());
  late_.waiting(raft::ReadOutcome::kNoLeader);
  EXPECT_EQ(refused.result, ErrorStatus(WireError::kNoLeader));
  EXPECT_EQ(handled_, 0);
  Asked<etcdserverpb::PutResponse> served(registry_, kUnary, etcdserverpb::PutRequest());
  EXPECT_FALSE(served.ended);
  late_.waiting(raft::ReadOutcome::kReady);
  EXPECT_TRUE(served.result.ok()) << served.result;
  Asked<etcdserverpb::PutResponse> next(registry_, kUnary, etcdserverpb::PutRequest());
  EXPECT_TRUE(next.ended) << "the rights are known now";
}

TEST_F(GuardTest, AnInventedTokenIsRefusedAfterOneWait) {
  Asked<etcdserverpb::PutResponse> asked(registry_, kUnary, etcdserverpb::PutRequest());
  late_.waiting(raft::ReadOutcome::kReady);
  EXPECT_TRUE(asked.ended);
  EXPECT_EQ(asked.result, ErrorStatus(WireError::kInvalidAuthToken));
  EXPECT_EQ(handled_, 0);
}

TEST_F(GuardTest, AStreamKeepsItsMessagesWhileItWaits) {
  const auto stream = std::make_shared<LoneStream>();
  const auto handler = std::get<rpc::StreamOpener>(*registry_.Find(kStream))(stream);
  handler->OnMessage("a");
  handler->OnMessage("b");
  EXPECT_TRUE(stream->written.empty());
  CatchUp();
  handler->OnMessage("c");
  handler->OnDrained();
  EXPECT_EQ(stream->written, (std::vector<std::string>{"a", "b", "c", "drained"}));
  handler->OnHalfClose();
  EXPECT_EQ(stream->finished, absl::OkStatus());
}

TEST_F(GuardTest, EmptyMessagesThatWaitHaveALimitToo) {
  const auto stream = std::make_shared<LoneStream>();
  const auto handler = std::get<rpc::StreamOpener>(*registry_.Find(kStream))(stream);
  for (int i = 0; i < 40'000 && !stream->finished; ++i) handler->OnMessage("");
  EXPECT_EQ(stream->finished, ErrorStatus(WireError::kTooManyRequests));
}

TEST_F(GuardTest, AStreamMayEndWhileItWaits) {
  const auto stream = std::make_shared<LoneStream>();
  auto handler = std::get<rpc::StreamOpener>(*registry_.Find(kStream))(stream);
  handler->OnMessage("a");
  handler->OnDone();
  handler.reset();
  CatchUp();
  EXPECT_EQ(stream->written, std::vector<std::string>{"a"});
}

}  // namespace
}  // namespace server

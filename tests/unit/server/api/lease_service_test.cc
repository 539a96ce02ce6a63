// SPDX-License-Identifier: Apache-2.0

#include "server/api/lease_service.h"

#include "gtest/gtest.h"
#include "server/replica/errors.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

class RenewsAll final : public LeaseClock {
  void KeepAlive(int64_t, base::TimePoint, KeepAliveDone done) override { done(60); }
  void TimeToLive(int64_t, bool, base::TimePoint, TimeToLiveDone) override {}
};

class LeaseServiceTest : public testing::Test {
 protected:
  LeaseServiceTest()
      : state_(replica_.machine()),
        gate_({.cluster_id = 11, .member_id = 22}, &replica_, &clock_),
        quota_(&state_, 1 << 20),
        space_(&gate_, &state_, &quota_),
        service_(&gate_, &space_, &state_, &memory_, &renews_, [] { return uint64_t{99}; }) {
    service_.Register(&registry_);
  }

  std::unique_ptr<rpc::StreamHandler> Begin(const std::shared_ptr<LoneStream>& stream) {
    return std::get<rpc::StreamOpener>(*registry_.Find("/etcdserverpb.Lease/LeaseKeepAlive"))(
        stream);
  }
  // Sends renewals until the unread answers have this size, or until the call ends.
  static void Renew(rpc::StreamHandler* handler, const LoneStream& stream, size_t bytes) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(7);
    size_t unread = 0;
    while (unread < bytes && !stream.finished.has_value()) {
      handler->OnMessage(request.SerializeAsString());
      unread += stream.written.back().size();
    }
  }

  LoneClock clock_;
  LoneReplica replica_;
  MachineState state_;
  Gate gate_;
  Quota quota_;
  SpaceGate space_;
  AnswerMemory memory_{200 << 10, 10};
  RenewsAll renews_;
  LeaseService service_;
  MethodRegistry registry_;
};

TEST_F(LeaseServiceTest, UnreadKeepAliveAnswersCountTowardsTheAnswerMemory) {
  std::vector<std::shared_ptr<LoneStream>> streams;
  std::vector<std::unique_ptr<rpc::StreamHandler>> handlers;
  for (int i = 0; i < 4; ++i) {
    streams.push_back(std::make_shared<LoneStream>());
    handlers.push_back(Begin(streams.back()));
    Renew(handlers.back().get(), *streams.back(), 60 << 10);
  }
  EXPECT_EQ(memory_.bytes(), 0u) << "a small amount is not counted";
  EXPECT_FALSE(streams[0]->ends_if_unread);
  Renew(handlers[0].get(), *streams[0], 1 << 20);
  EXPECT_TRUE(streams[0]->ends_if_unread);
  EXPECT_EQ(streams[0]->finished, ErrorStatus(WireError::kAnswerMemoryFull));
  EXPECT_LT(memory_.bytes(), 201u << 10);
  Renew(handlers[1].get(), *streams[1], 2 << 10);
  EXPECT_FALSE(streams[1]->finished.has_value())
      << "other streams can still use the uncounted amount";
  Renew(handlers[1].get(), *streams[1], 4 << 10);
  EXPECT_TRUE(streams[1]->aborted);

  handlers[0]->OnDone();
  EXPECT_EQ(memory_.bytes(), 0u);
  Renew(handlers[2].get(), *streams[2], 30 << 10);
  EXPECT_GT(memory_.bytes(), 64u << 10);
  handlers[2]->OnDrained();
  EXPECT_EQ(memory_.bytes(), 0u) << "the client has read the answers";
  EXPECT_FALSE(streams[2]->finished.has_value());
}

}  // namespace
}  // namespace server

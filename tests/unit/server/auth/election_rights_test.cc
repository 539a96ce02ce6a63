// SPDX-License-Identifier: Apache-2.0
//
// Tests which rights a candidate needs when he becomes the leader.

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "server/replica/errors.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using authpb::Permission;
using Campaigned = Asked<v3electionpb::CampaignResponse>;

class ElectionRightsTest : public testing::Test {
 protected:
  ElectionRightsTest() {
    root_ = member_.Enable();
    member_.AddAnn(root_, "candidate", Permission::READWRITE, "e/", "e0");
    const std::string ann = member_.LogIn("ann", "a").value();
    first_ = Campaign(root_, 1);
    EXPECT_TRUE(first_->ended && first_->result.ok()) << first_->result;
    second_ = Campaign(ann, 2);
    EXPECT_FALSE(second_->ended) << second_->result;
  }

  std::unique_ptr<Campaigned> Campaign(const std::string& token, int64_t lease) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(lease);
    grant.set_ttl(60);
    EXPECT_TRUE(
        member_
            .Ask<etcdserverpb::LeaseGrantResponse>(token, "/etcdserverpb.Lease/LeaseGrant", grant)
            .ok());
    v3electionpb::CampaignRequest request;
    request.set_name("e");
    request.set_lease(lease);
    return std::make_unique<Campaigned>(member_.registry, "/v3electionpb.Election/Campaign",
                                        request, GuardedMember::MetadataOf(token));
  }
  void EndFirst() {
    v3electionpb::ResignRequest request;
    *request.mutable_leader() = first_->response.leader();
    const auto resigned = member_.Ask<v3electionpb::ResignResponse>(
        member_.LogIn("root", "secret").value(), "/v3electionpb.Election/Resign", request);
    EXPECT_TRUE(resigned.ok()) << resigned.status();
  }

  GuardedMember member_;
  std::string root_;
  std::unique_ptr<Campaigned> first_;
  std::unique_ptr<Campaigned> second_;
};

TEST_F(ElectionRightsTest, OnlyShortNamesAreExemptFromLimits) {
  datum::limits::LimitSetRequest set;
  set.mutable_limit()->set_name("small");
  set.mutable_limit()->set_prefix("n");
  set.mutable_limit()->set_bytes_max(1);
  ASSERT_TRUE(
      member_.Ask<datum::limits::LimitSetResponse>(root_, "/datum.limits.Limits/Set", set).ok());
  const auto campaign = [&](size_t name_bytes) {
    v3electionpb::CampaignRequest request;
    request.set_name(std::string(name_bytes, 'n'));
    request.set_lease(1);
    return member_
        .Ask<v3electionpb::CampaignResponse>(root_, "/v3electionpb.Election/Campaign", request)
        .status();
  };
  EXPECT_EQ(campaign(100), absl::OkStatus());
  EXPECT_TRUE(absl::StrContains(campaign(2000).message(), "small"));
}

TEST_F(ElectionRightsTest, ACandidateWhoseTokenHasExpiredWins) {
  member_.clock.now += std::chrono::hours(1);
  member_.unix_seconds += 3600;
  EndFirst();
  EXPECT_TRUE(second_->ended);
  EXPECT_TRUE(second_->result.ok()) << second_->result;
}

TEST_F(ElectionRightsTest, ACandidateWhoHasLostHisRightDoesNotWin) {
  etcdserverpb::AuthUserRevokeRoleRequest revoke;
  revoke.set_name("ann");
  revoke.set_role("candidate");
  EXPECT_TRUE(member_
                  .Ask<etcdserverpb::AuthUserRevokeRoleResponse>(
                      root_, "/etcdserverpb.Auth/UserRevokeRole", revoke)
                  .ok());
  EndFirst();
  EXPECT_TRUE(second_->ended);
  EXPECT_EQ(second_->result, absl::UnknownError("etcdserver: permission denied"));
}

// Limits never stop an election, but its keys are no place for data.
TEST_F(ElectionRightsTest, SmallValuesPassLimits) {
  etcdserverpb::InternalRaftRequest limit;
  limit.set_by_server(true);
  limit.mutable_limit_set()->mutable_limit()->set_name("few");
  limit.mutable_limit_set()->mutable_limit()->set_bytes_max(1);
  limit.mutable_limit_set()->set_counted_at(member_.state.revision());
  member_.replica.Publish(limit.SerializeAsString(), base::kForever,
                          [](raft::PublishOutcome outcome) {
                            EXPECT_TRUE(outcome.result.status.ok()) << outcome.result.status;
                          });
  v3electionpb::ProclaimRequest proclaim;
  *proclaim.mutable_leader() = first_->response.leader();
  const auto say = [&](size_t bytes) {
    proclaim.set_value(std::string(bytes, 'x'));
    return member_
        .Ask<v3electionpb::ProclaimResponse>(root_, "/v3electionpb.Election/Proclaim", proclaim)
        .status();
  };
  EXPECT_TRUE(say(4096).ok());
  const absl::Status refused = say(4097);
  EXPECT_TRUE(absl::StrContains(refused.message(), "few")) << refused;
}

TEST_F(ElectionRightsTest, OnlyWhoMayWriteTheKeysCanRaiseTheAlarmOfTheQuota) {
  Quota full(&member_.state, 1);
  const SpaceGate space(&member_.gate, &member_.state, &full);
  const auto put = [&](const std::string& key) {
    LoneCall call;
    call.metadata = GuardedMember::MetadataOf(member_.LogIn("ann", "a").value());
    etcdserverpb::InternalRaftRequest command;
    command.mutable_put()->set_key(key);
    absl::Status result;
    space.Publish(call, command, [&](absl::Status status, rpc::Answer) { result = status; });
    return result;
  };
  EXPECT_EQ(put("forbidden"), absl::PermissionDeniedError("etcdserver: permission denied"));
  EXPECT_FALSE(member_.state.no_space());
  EXPECT_EQ(put("e/1"), ErrorStatus(WireError::kNoSpace));
  EXPECT_TRUE(member_.state.no_space());
}

}  // namespace
}  // namespace server

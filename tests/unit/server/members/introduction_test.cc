// SPDX-License-Identifier: Apache-2.0

#include "server/members/introduction.h"

#include "gtest/gtest.h"

namespace server {
namespace {

using datum::peer::IntroduceRequest;
using datum::peer::IntroduceResponse;
using StartKind = StartDecision::Kind;
using LeaderKind = LeaderDecision::Kind;

const InitialCluster kInitial = {
    .cluster_id = 9,
    .self = 1,
    .members = {{1, "a", {"http://h:1"}}, {2, "b", {"http://h:2"}}, {3, "c", {"http://h:3"}}}};

IntroduceResponse Founding(uint64_t id, uint64_t cluster_id = 9) {
  IntroduceResponse answer;
  answer.set_state(IntroduceResponse::FOUNDING);
  answer.set_answerer(id);
  answer.set_cluster_id(cluster_id);
  return answer;
}

IntroduceResponse Living(IntroduceResponse::Outcome outcome, uint64_t cluster_id = 9) {
  IntroduceResponse answer;
  answer.set_state(IntroduceResponse::LIVING);
  answer.set_cluster_id(cluster_id);
  answer.set_outcome(outcome);
  answer.set_why("because");
  return answer;
}

TEST(IntroductionTest, AQuorumOfNewMembersFoundsACluster) {
  EXPECT_EQ(DecideStart(true, kInitial, {}).kind, StartKind::kWait);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2)}).kind, StartKind::kFound);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(1)}).kind, StartKind::kWait)
      << "this answer is its own";
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(7)}).kind, StartKind::kWait)
      << "member 7 is not an initial member";
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2, 8)}).kind, StartKind::kWait)
      << "member 2 is of another cluster";
  EXPECT_EQ(DecideStart(false, kInitial, {Founding(2), Founding(3)}).kind, StartKind::kWait)
      << "a joining member never founds a cluster";
}

TEST(IntroductionTest, AMemberThatMayHaveDataPreventsANewCluster) {
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2)}, true).kind, StartKind::kWait);
  IntroduceResponse third = Founding(3);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), third}, true).kind, StartKind::kFound);
  third.set_had_data(true);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), third}).kind, StartKind::kWait);
}

TEST(IntroductionTest, NoClusterIsFoundedBesideAnExistingOne) {
  const auto answers = {Founding(2), Living(IntroduceResponse::UNDECIDED)};
  EXPECT_EQ(DecideStart(true, kInitial, answers).kind, StartKind::kWait);
  EXPECT_EQ(DecideStart(true, kInitial, answers).why, "because");
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), Living(IntroduceResponse::REFUSED)}).kind,
            StartKind::kWait);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), Living(IntroduceResponse::BOUND)}).kind,
            StartKind::kJoin);
  EXPECT_EQ(DecideStart(false, kInitial, {Living(IntroduceResponse::REPLACED)}).kind,
            StartKind::kJoin);
}

// The members of an old cluster are started again with other flags, one after the other.
TEST(IntroductionTest, AClusterIsFoundedOnTheAddressesOfAnother) {
  IntroduceResponse old = Living(IntroduceResponse::REFUSED, 8);
  old.add_members()->set_id(77);
  EXPECT_EQ(DecideStart(true, kInitial, {old, old}).kind, StartKind::kWait);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), old}).kind, StartKind::kFound);
  old.add_members()->set_id(3);
  EXPECT_EQ(DecideStart(true, kInitial, {Founding(2), old}).kind, StartKind::kWait)
      << "the old cluster lists member 3, so it is the same cluster";
}

// Members a and b have founded a cluster. Now c asks a. Perhaps c has also founded one with b, and
// has then lost its directory. Member a may not know this. Then a and the new c must not form a
// second cluster beside that of b and the old c.
TEST(IntroductionTest, AFounderFoundsOnlyWithTheSameDirectories) {
  const std::vector<Member> founders = {
      {.id = 1, .name = "a", .peer_urls = {"http://h:1"}, .data_dir_uuid = "uuid1"},
      {.id = 2, .name = "b", .peer_urls = {"http://h:2"}, .data_dir_uuid = "uuid2"},
      {.id = 3, .name = "c", .peer_urls = {"http://h:3"}}};
  IntroduceRequest request;
  request.add_peer_urls("http://h:2");
  request.set_data_dir_uuid("uuid2");
  EXPECT_EQ(WhyNotFoundWith(founders, request), "");
  request.set_data_dir_uuid("new");
  EXPECT_NE(WhyNotFoundWith(founders, request).find("with b in another"), std::string::npos);
  request.set_peer_urls(0, "http://h:3");
  EXPECT_NE(WhyNotFoundWith(founders, request).find("without c"), std::string::npos);
  IntroduceResponse refused = Founding(2);
  refused.set_outcome(IntroduceResponse::REFUSED);
  EXPECT_EQ(DecideStart(true, kInitial, {refused}).kind, StartKind::kWait);
}

class LeaderTest : public testing::Test {
 protected:
  LeaderTest() {
    view_.cluster_id = 9;
    for (uint64_t id : {1, 2, 3}) {
      Member& member = view_.membership.members[id];
      member.id = id;
      member.name = std::string(1, static_cast<char>('a' + id - 1));
      member.peer_urls = {"http://h:" + std::to_string(id)};
      member.data_dir_uuid = "uuid" + std::to_string(id);
    }
    view_.connected = [this](uint64_t id) { return down_.count(id) == 0; };
    down_ = {3};
    request_.set_cluster_id(9);
    request_.set_name("c");
    request_.add_peer_urls("http://h:3");
    request_.set_data_dir_uuid("new");
  }

  LeaderDecision Decide() { return DecideIntroduction(view_, request_); }

  LeaderView view_;
  std::set<uint64_t> down_;
  IntroduceRequest request_;
};

TEST_F(LeaderTest, AMemberWithoutADirectoryIsBound) {
  view_.membership.members[3].data_dir_uuid.clear();
  EXPECT_EQ(Decide().kind, LeaderKind::kBind);
  EXPECT_EQ(Decide().member_id, 3u);
  EXPECT_FALSE(Decide().never_started) << "a founder may have started before, with another disk";
  view_.membership.members[3].name.clear();
  request_.set_name("any");
  EXPECT_EQ(Decide().kind, LeaderKind::kBind) << "the member was added, but never started";
  EXPECT_TRUE(Decide().never_started);
}

TEST_F(LeaderTest, TheSameDirectoryBelongsToTheSameMember) {
  request_.set_data_dir_uuid("uuid3");
  EXPECT_EQ(Decide().kind, LeaderKind::kAlreadyBound);
}

TEST_F(LeaderTest, AWipedMemberIsReplacedByALearnerThatVotesLater) {
  const LeaderDecision decision = Decide();
  ASSERT_EQ(decision.kind, LeaderKind::kReplace) << decision.why;
  EXPECT_EQ(decision.member_id, 3u);
  EXPECT_NE(decision.by.id, 3u);
  EXPECT_TRUE(decision.by.is_learner);
  EXPECT_EQ(decision.by.data_dir_uuid, "new");
  EXPECT_TRUE(decision.by.votes_when_ready);
  EXPECT_TRUE(WaitsToVote(decision.by, 9));
  EXPECT_EQ(Decide().by.id, decision.by.id) << "a repeated request gets the same member id";
  Member promoted = decision.by;
  promoted.is_learner = false;
  EXPECT_FALSE(WaitsToVote(promoted, 9));
}

TEST_F(LeaderTest, AMemberThatIsWipedBeforeItVotesStillBecomesAVoter) {
  Member& wiped = view_.membership.members[3];
  wiped.is_learner = true;
  wiped.votes_when_ready = true;
  ASSERT_EQ(Decide().kind, LeaderKind::kReplace) << Decide().why;
  EXPECT_TRUE(Decide().by.votes_when_ready) << "the member was added as a voter";

  wiped.is_learner = false;
  wiped.votes_when_ready = false;
  const Member first = Decide().by;
  view_.membership.members.erase(3);
  view_.membership.members[first.id] = first;
  down_ = {first.id};
  request_.set_data_dir_uuid("newer");
  const LeaderDecision second = Decide();
  ASSERT_EQ(second.kind, LeaderKind::kReplace) << second.why;
  EXPECT_EQ(second.member_id, first.id);
  EXPECT_TRUE(WaitsToVote(second.by, 9)) << "the member was wiped twice";
}

TEST_F(LeaderTest, AReplacementInAnOlderLogBecomesAVoter) {
  Member older = Decide().by;
  older.votes_when_ready = false;
  EXPECT_TRUE(WaitsToVote(older, 9));
  view_.membership.members.erase(3);
  view_.membership.members[older.id] = older;
  down_ = {older.id};
  request_.set_data_dir_uuid("newer");
  EXPECT_TRUE(Decide().by.votes_when_ready);
}

TEST_F(LeaderTest, AReplacementWithNewUrlsBecomesAVoter) {
  Member moved = Decide().by;
  moved.peer_urls = {"http://h:33"};
  EXPECT_TRUE(WaitsToVote(moved, 9));
}

TEST_F(LeaderTest, AWipedLearnerStaysALearner) {
  view_.membership.members[3].is_learner = true;
  const LeaderDecision decision = Decide();
  ASSERT_EQ(decision.kind, LeaderKind::kReplace) << decision.why;
  EXPECT_FALSE(decision.by.votes_when_ready);
  EXPECT_FALSE(WaitsToVote(decision.by, 9));
}

TEST_F(LeaderTest, AMemberIsNotReplacedWhileItRunsOrWithoutAQuorumOrTheFlag) {
  view_.replaces = false;
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse);
  EXPECT_TRUE(Decide().why.ends_with(kReplacementIsOff));
  view_.replaces = true;
  down_ = {2, 3};
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse);
  down_ = {};
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse) << "the old member is still connected";
}

TEST_F(LeaderTest, AnUnknownMemberIsAddedOnlyAsAListedPartyOfTheRestore) {
  request_.set_name("d");
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse) << "the URL belongs to a member with another name";
  request_.clear_peer_urls();
  request_.add_peer_urls("http://h:4");
  request_.set_joins_as(IntroduceRequest::VOTER);
  view_.listed = {{"d", {"http://h:4"}}};
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse) << "there was no restore";
  view_.restore_id = "second";
  request_.set_consented_to("first");
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse);
  request_.set_consented_to("second");
  EXPECT_EQ(Decide().kind, LeaderKind::kAdd);
  view_.listed = {{"d", {"http://h:5"}}};
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse);
}

TEST_F(LeaderTest, TheFlagsOfAnotherClusterAreRefused) {
  request_.set_cluster_id(8);
  EXPECT_EQ(Decide().kind, LeaderKind::kRefuse);
  EXPECT_NE(Decide().why.find("--initial-cluster-state=existing"), std::string::npos);
  request_.set_cluster_id(0);
  EXPECT_EQ(Decide().kind, LeaderKind::kReplace) << "a joining member does not know the cluster id";
}

TEST(RegisteredUrlsTest, FindsAnotherNameOfTheMembersAddress) {
  const Resolver one_host = [](const std::string&) {
    return std::vector<std::string>{"192.0.2.1"};
  };
  IntroduceResponse answer;
  auto* added = answer.add_members();
  added->add_peer_urls("http://kv-0.kv:1");
  EXPECT_EQ(RegisteredUrls(answer, "a", {"http://kv-0:1"}, one_host),
            std::vector<std::string>{"http://kv-0.kv:1"});
  EXPECT_TRUE(RegisteredUrls(answer, "a", {"http://kv-0:2"}, one_host).empty());
  added->set_name("b");
  EXPECT_TRUE(RegisteredUrls(answer, "a", {"http://kv-0:1"}, one_host).empty());
}

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// The rules that tests/simulation/starts does not reach: standbys, etcd's folder, other tokens and
// older releases.

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/rules.h"

namespace server::start {
namespace {

using Kind = MemberFolder::Kind;
using Standby = Directory::Standby;

class RulesTest : public testing::Test {
 protected:
  Facts WithMember() const {
    Facts facts(&flags_, 1);
    facts.directory = {.has_files = true, .has_data = true};
    facts.directory.identity.set_cluster_id(0xc);
    facts.directory.identity.set_member_id(0xa);
    facts.directory.identity.set_member_name("a");
    facts.directory.notes.mutable_roster()->set_cluster_id(0xc);
    facts.answers.emplace();
    facts.contents.emplace();
    return facts;
  }

  // That of a member of release 0.3 with a leader.
  Answers OlderAnswer(uint64_t cluster_id, bool was_removed) const {
    IntroduceResponse answer;
    answer.set_state(IntroduceResponse::LIVING);
    answer.set_token_hash(TokenHash(flags_));
    answer.set_cluster_id(cluster_id);
    answer.set_answerer(0xb);
    answer.set_leader(0xb);
    answer.set_was_removed(was_removed);
    answer.add_restore_ids("trial");
    Answers answers = {{"b", "b:1", answer}};
    AddCards(0xa, {{"b", {"http://b:1"}}}, &answers);
    return answers;
  }

  Config flags_ = {.name = "a",
                   .initial_advertise_peer_urls = {"http://a:1"},
                   .initial_cluster = "a=http://a:1,b=http://b:1",
                   .auto_members = {"http://*:1"}};
};

TEST_F(RulesTest, TheFolderOfEtcdDecidesAsItsTableSays) {
  const struct {
    Kind kind;
    std::string mark;
    Action with_data;
    Action without;
  } rows[] = {{Kind::kNone, "", Action::kOpen, Action::kPlanFirstStart},
              {Kind::kNone, "1", Action::kWipe, Action::kWipe},
              {Kind::kOfEtcd, "", Action::kOpen, Action::kTakeOver},
              {Kind::kOfEtcd, "1", Action::kTakeOver, Action::kTakeOver},
              {Kind::kPlaceholder, "", Action::kOpen, Action::kRefuse},
              {Kind::kPlaceholder, "1", Action::kOpen, Action::kPlanFirstStart},
              {Kind::kPlaceholder, "2", Action::kRefuse, Action::kRefuse}};
  for (const auto& row : rows) {
    for (Facts facts : {WithMember(), Facts(&flags_, 1)}) {
      facts.directory.folder = {"member", row.kind, "1", row.mark};
      EXPECT_EQ(Decide(facts).action, facts.directory.has_data ? row.with_data : row.without)
          << &row - rows;
      facts.directory.has_unfinished_import = true;
      EXPECT_THAT(Decide(facts).why, testing::HasSubstr("was interrupted"));
    }
  }
}

TEST_F(RulesTest, TheNotesOfACancelledRestoreDoNotHideTheDataOfEtcd) {
  Facts facts(&flags_, 1);
  facts.directory = {.has_files = true, .folder = {"member", Kind::kOfEtcd}};
  EXPECT_EQ(Decide(facts).action, Action::kTakeOver);
}

TEST_F(RulesTest, ADirectoryWithoutARosterOpensOnlyBesideASmallerCluster) {
  flags_.initial_cluster += ",c=http://c:1";
  Facts facts = WithMember();
  Answers answers = OlderAnswer(0xd, /*was_removed=*/false);
  answers[0].response->mutable_card()->mutable_roster()->add_members()->set_id(0xb);
  facts.answers = answers;
  facts.directory.voters = 1;
  EXPECT_EQ(Decide(facts).event, "member does not serve");
  facts.directory.voters = 3;
  EXPECT_EQ(Decide(facts).action, Action::kOpen);
}

TEST_F(RulesTest, AWinnerGivesTheServingLoserTimeToYield) {
  Facts facts = WithMember();
  facts.directory.notes.mutable_roster()->add_members()->set_id(0xa);
  Answers answers = OlderAnswer(0xd, /*was_removed=*/false);
  answers[0].response->mutable_card()->set_process(2);
  answers[0].response->mutable_card()->set_revision(1);
  facts.answers = answers;
  facts.listened = std::chrono::seconds(2);
  EXPECT_EQ(Decide(facts).action, Action::kListen);
  facts.listened = std::chrono::seconds(10);
  EXPECT_EQ(Decide(facts).action, Action::kOpen);
}

TEST_F(RulesTest, ARestoreWaitsForAQuorumThatTakesOver) {
  flags_.initial_cluster = "a=http://a:1";
  flags_.restore = {.id = "trial", .from = "empty"};
  Facts facts(&flags_, 1);
  facts.backups = facts.archive = Traces();
  facts.source = Source{.rank = {1}};
  facts.listened = std::chrono::minutes(1);
  IntroduceResponse answer;
  answer.set_cluster_id(0xe);
  answer.set_restored_revision(46);
  for (const std::string name : {"a", "b", "c"}) {
    datum::peer::KnownMember* const member = answer.add_members();
    member->set_id(answer.members_size());
    member->set_name(name);
    member->add_peer_urls("http://" + name + ":1");
  }
  Answers answers = {{"b", "b:1", answer}, {"c", "c:1", answer}};
  answers[0].response->set_answerer(2);
  answers[1].response->set_answerer(3);
  AddCards(0, {{"b", {"http://b:1"}}, {"c", {"http://c:1"}}}, &answers);
  facts.answers = answers;
  const Decision waiting = Decide(facts);
  EXPECT_THAT(waiting.why, testing::HasSubstr("was not told to restore"));
  facts.answers = Answers{answers[0]};
  EXPECT_EQ(Decide(facts).action, Action::kStage);
  facts.held_until = facts.listened + waiting.holds_for;
  EXPECT_EQ(Decide(facts).action, Action::kListen);
}

TEST_F(RulesTest, OnlyAStandbyOrAnEmptyDirectoryFollows) {
  const struct {
    Standby stage;
    Action with_flag;
    Action without;
  } rows[] = {{Standby::kNever, Action::kRefuse, Action::kOpen},
              {Standby::kFollows, Action::kFollow, Action::kRefuse},
              {Standby::kPromotes, Action::kFinishPromotion, Action::kFinishPromotion},
              {Standby::kPromoted, Action::kOpen, Action::kOpen}};
  for (const auto& row : rows) {
    Facts facts = WithMember();
    facts.directory.standby = row.stage;
    flags_.archive.standby_of = "";
    EXPECT_EQ(Decide(facts).action, row.without) << &row - rows;
    flags_.archive.standby_of = "file:///archive";
    EXPECT_EQ(Decide(facts).action, row.with_flag) << &row - rows;
  }
  EXPECT_EQ(Decide(Facts(&flags_, 1)).action, Action::kFollow);
}

TEST_F(RulesTest, ARestoreOfAnOlderDirectoryAsksItsUnlistedMembers) {
  flags_.initial_cluster = "a=http://a:1";
  flags_.restore = {.id = "new", .from = "members"};
  Facts facts = WithMember();
  facts.backups.emplace();
  facts.archive.emplace();
  facts.source = Source{.rank = {0, 1, 1, 1}, .members = {{"b", {"http://b:1"}}}};
  EXPECT_TRUE(ExpectedMembers(facts).contains("b"));
  EXPECT_EQ(Decide(facts).action, Action::kStage);
  IntroduceResponse waiting;
  waiting.set_waits(true);
  waiting.set_token_hash(TokenHash(flags_));
  for (const int number : {0, 1, 50}) waiting.mutable_restore_offer()->add_rank(number);
  facts.answers = Answers{{"b", "b:1", waiting}};
  AddCards(0xa, ExpectedMembers(facts), &*facts.answers);
  EXPECT_EQ(Decide(facts).notes.objection().member(), "b at http://b:1");
  flags_.restore.from = "member:a";
  EXPECT_TRUE(ExpectedMembers(facts).contains("b"));
  EXPECT_EQ(Decide(facts).plan.known.highest_revision(), 50);
}

TEST_F(RulesTest, AMemberMayGetANewNameButNotThatOfAnother) {
  flags_.name = "b";
  EXPECT_THAT(Decide(WithMember()).why,
              testing::EndsWith(" is that of member a (a) of cluster c, but --name is b"));
  flags_.name = "new";
  EXPECT_EQ(Decide(WithMember()).identity.member_name(), "new");
}

TEST_F(RulesTest, ACallerWithAListedNameAtAnotherAddressIsNotJoined) {
  Facts facts(&flags_, 1);
  facts.directory.identity.set_data_dir_uuid("uuid");
  facts.first_start = {ComputeInitialCluster(flags_).value(), true, TokenHash(flags_)};
  facts.backups.emplace();
  facts.answers = OlderAnswer(0xc, false);
  EXPECT_EQ(Decide(facts).action, Action::kAskToJoin);
  facts.answers->front().address = "original:1";
  *facts.answers->front().response->mutable_card()->mutable_place() =
      PlaceOf("b", {"http://original:1"});
  EXPECT_EQ(Decide(facts).action, Action::kWait);
}

TEST_F(RulesTest, AnExistingClusterIsRememberedUntilTheTokenChanges) {
  Facts facts(&flags_, 1);
  facts.directory.identity.set_data_dir_uuid("uuid");
  facts.first_start = {ComputeInitialCluster(flags_).value(), false, TokenHash(flags_)};
  facts.backups.emplace();
  facts.answers = OlderAnswer(0xc, false);
  facts.directory.identity = Decide(facts).identity;
  EXPECT_TRUE(facts.directory.identity.heard_living_cluster());
  EXPECT_EQ(Decide(facts).action, Action::kAskToJoin);
  flags_.initial_cluster_token = "another";
  EXPECT_EQ(Decide(facts).action, Action::kRecord);
  EXPECT_FALSE(Decide(facts).identity.heard_living_cluster());
}

TEST_F(RulesTest, AnUnknownAncestryAllowsNoDeletionAndNoEviction) {
  Facts facts = WithMember();
  facts.answers = OlderAnswer(0xc, /*was_removed=*/true);
  EXPECT_EQ(Decide(facts).label, "outdated");
  facts.answers = OlderAnswer(0xd, false);
  EXPECT_TRUE(Decide(facts).notes.has_rival());
}

TEST_F(RulesTest, AMemberServesAgainWhenItsRivalCanHaveNoQuorum) {
  Facts facts = WithMember();
  Notes& notes = facts.directory.notes;
  for (const std::string name : {"a", "b", "c"})
    *notes.add_rival_voters() = PlaceOf(name, {"http://" + name + ":1"});
  *notes.mutable_rival() = notes.rival_voters(2);
  EXPECT_EQ(Decide(facts).action, Action::kWait);
  facts.answers.emplace(OlderAnswer(0xc, false))[0].response->mutable_card()->set_has_leader(false);
  EXPECT_EQ(Decide(facts).event, "member serves again");
}

TEST_F(RulesTest, ALeaderWhoseVotersAreInAnotherClusterIsNoRival) {
  Facts facts = WithMember();
  Card* const stale = facts.answers.emplace(OlderAnswer(0xd, false))[0].response->mutable_card();
  for (const std::string name : {"a", "b"}) {
    auto* const voter = stale->mutable_roster()->add_members();
    voter->set_id(name == "a" ? 0xa : 0xb);
    voter->set_name(name);
    voter->add_peer_urls("http://" + name + ":1");
  }
  EXPECT_EQ(Decide(facts).action, Action::kOpen);
}

TEST_F(RulesTest, AForkStaysOneWhenTheTrailsCannotBeComparedAnyMore) {
  Facts facts = WithMember();
  facts.directory.trail.set_term(1);
  facts.directory.trail.set_index(9);
  store::Trail* const other =
      facts.answers.emplace(OlderAnswer(0xc, false))[0].response->mutable_card()->mutable_trail();
  other->set_term(2);
  other->set_index(5);
  facts.directory.notes = Decide(facts).notes;
  other->set_index(10);
  EXPECT_EQ(Decide(facts).action, Action::kWait);
}

TEST_F(RulesTest, AMemberIsExpectedOnceItHasJoinedAlsoWithoutAName) {
  Card card;
  auto* const added = card.mutable_roster()->add_members();
  added->set_id(0xb);
  added->add_peer_urls("http://b:1");
  EXPECT_FALSE(HasMemberAt(card, PlaceOf("b", {"http://b:1"})));
  added->set_data_dir_uuid("uuid");
  EXPECT_TRUE(HasMemberAt(card, PlaceOf("b", {"http://b:1"})));
}

TEST_F(RulesTest, AMemberThatWasLeftAloneGoesOnAskingItsList) {
  flags_.auto_members.clear();
  Facts facts = WithMember();
  facts.running.emplace();
  Roster* const roster = facts.directory.notes.mutable_roster();
  roster->add_members()->set_id(0xa);
  for (const auto origin : {Ancestry::FOUNDED, Ancestry::FORCED, Ancestry::RESTORED}) {
    roster->mutable_ancestry()->set_origin(origin);
    EXPECT_EQ(ExpectedMembers(facts).contains("b"), origin != Ancestry::FOUNDED);
  }
}

TEST_F(RulesTest, AFencedClusterIsNoRival) {
  Facts facts = WithMember();
  facts.answers.emplace(OlderAnswer(0xd, false))[0].response->mutable_card()->set_is_fenced(true);
  EXPECT_EQ(Decide(facts).action, Action::kOpen);
}

}  // namespace
}  // namespace server::start

// SPDX-License-Identifier: Apache-2.0

#include "common/verdicts.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "store/policy/refusal.h"

namespace common {
namespace {

// Revision 10 has changed /a/x.
class VerdictsTest : public testing::Test {
 protected:
  static std::string Listed(const std::string& report, const std::string& prefix = "/a/") {
    return "members { applications { report { prefixes: '" + prefix + "' " + report + " } } }";
  }
  // Until then, the last listing is repeated each second.
  bool EndsAt(int second, const std::string& members) {
    while (++second_ < second) Take();
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(members, &listing_));
    return Take();
  }
  bool Take() { return verdicts_.Take(listing_, base::TimePoint(std::chrono::seconds(second_))); }

  int second_ = 0;
  datum::applications::ListResponse listing_;
  Verdicts verdicts_{{{"/a/x", 10}}, 10, {}};
};

TEST_F(VerdictsTest, RefusalsOfOtherChangesDoNotCount) {
  const std::string elsewhere = Listed("id: 2 refused_revision: 10", "/a/b/");
  EXPECT_FALSE(EndsAt(1, Listed("id: 1 refused_revision: 9") + elsewhere));
  EXPECT_TRUE(EndsAt(2, Listed("id: 1 accepted_revision: 10 refused_revision: 11") + elsewhere));
  EXPECT_EQ(verdicts_.Result().refused().count(), 0);
  EXPECT_EQ(verdicts_.Result().accepted(), 1);
}

TEST_F(VerdictsTest, AfterARefusalTheOthersGetTimeForTheirReasons) {
  const std::string first = Listed("id: 1 refused_revision: 10");
  EXPECT_FALSE(EndsAt(1, first + Listed("id: 2")));
  EXPECT_TRUE(EndsAt(5, first + Listed("id: 2 refused_revision: 10")));
  EXPECT_EQ(verdicts_.Result().refused().count(), 2);
}

TEST_F(VerdictsTest, ACanaryAloneHasNotJudgedTheStoredKeys) {
  EXPECT_FALSE(EndsAt(1, Listed("id: 1 accepted_revision: 10 tried_ms: 5")));
  EXPECT_EQ(verdicts_.Result().canaries().count(), 1);
  EXPECT_TRUE(EndsAt(2, Listed("id: 1 accepted_revision: 10 refused_revision: 11")));
  EXPECT_EQ(verdicts_.Result().refused().count(), 1);
}

TEST_F(VerdictsTest, ALackingDeleteIsAwaitedUntilAnyMemberListsItsAcceptance) {
  const std::string lacking =
      "members { applications { may_lack_delete: true "
      "report { prefixes: '/a/' id: 1 accepted_revision: 10 } } }";
  EXPECT_FALSE(EndsAt(1, lacking));
  EXPECT_TRUE(EndsAt(2, Listed("id: 1 accepted_revision: 11") + lacking));
}

TEST_F(VerdictsTest, AnApplicationThatMovesIsStillHeard) {
  EXPECT_FALSE(EndsAt(1, Listed("id: 1")));
  EXPECT_FALSE(EndsAt(2, ""));
  EXPECT_TRUE(EndsAt(7, Listed("id: 1 refused_revision: 10") + Listed("id: 1")));
  EXPECT_EQ(verdicts_.Result().refused().count(), 1);
}

TEST_F(VerdictsTest, WhatIsLostIsAwaitedForALimitedTime) {
  const std::string dead = "members { id: 5 outcome: UNREACHABLE }";
  EXPECT_FALSE(EndsAt(1, dead));
  EXPECT_FALSE(EndsAt(9, dead + Listed("id: 1")));
  EXPECT_FALSE(EndsAt(10, dead));
  EXPECT_TRUE(EndsAt(17, dead));
  EXPECT_EQ(verdicts_.Result().gone().count(), 1);
}

TEST_F(VerdictsTest, TheApplicationsOfARestartedMemberGetTimeToReturn) {
  EXPECT_FALSE(EndsAt(1, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_FALSE(EndsAt(2, "members { id: 5 }"));
  EXPECT_TRUE(EndsAt(8, "members { id: 5 }"));
}

TEST_F(VerdictsTest, AnApplicationWhoseMemberIsLostMayBeBusy) {
  EXPECT_FALSE(EndsAt(1, "members { id: 5 applications { report { prefixes: '/a/' id: 1 } } }"));
  EXPECT_FALSE(EndsAt(2, "members { id: 5 }"));
  EXPECT_FALSE(EndsAt(3, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_FALSE(EndsAt(36, "members { id: 5 }"));
  EXPECT_TRUE(EndsAt(37, "members { id: 5 }"));
  EXPECT_EQ(verdicts_.Result().gone().count(), 1);
}

TEST_F(VerdictsTest, AnEarlierLossOfItsMemberExcusesNoApplication) {
  const std::string listed = "members { id: 5 applications { report { prefixes: '/a/' id: 1 } } }";
  EXPECT_FALSE(EndsAt(1, listed));
  EXPECT_FALSE(EndsAt(2, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_FALSE(EndsAt(6, listed));
  EXPECT_FALSE(EndsAt(10, "members { id: 5 }"));
  EXPECT_TRUE(EndsAt(17, "members { id: 5 }"));
}

TEST_F(VerdictsTest, TheOldReportsOfAStalledMemberAreNoReturn) {
  const std::string report = " { report { prefixes: '/a/' id: 1 } } }";
  EXPECT_FALSE(EndsAt(1, "members { id: 5 applications" + report));
  EXPECT_FALSE(EndsAt(7, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_FALSE(EndsAt(8, "members { id: 5 applications" + report));
  for (const int second : {9, 43})
    EXPECT_FALSE(EndsAt(second, "members { id: 5 departed" + report));
  EXPECT_TRUE(EndsAt(44, "members { id: 5 departed" + report));
}

TEST_F(VerdictsTest, AGapBetweenListingsMayHideTheLossOfAMember) {
  second_ = 7;
  for (const int second : {8, 42})
    EXPECT_FALSE(EndsAt(second, "members { departed { report { prefixes: '/a/' id: 1 } } }"));
  EXPECT_TRUE(EndsAt(43, ""));
}

TEST_F(VerdictsTest, ACrashLoopDoesNotExtendTheWait) {
  for (int second = 1; second <= 16; ++second)
    EXPECT_EQ(EndsAt(second, Listed("id: " + std::to_string(second))), second == 16) << second;
  EXPECT_EQ(verdicts_.Result().pending().count(), 0);
}

// A supervisor restarts each process that ends. All old ones end without an answer.
TEST(SupervisedFleetTest, TheVerdictIsARefusalIfNoNewProcessSurvives) {
  base::Random random(7);
  for (int round = 0; round < 500; ++round) {
    const bool is_fatal = random.Chance(0.5);
    // In tenths of a second.
    const uint64_t pause = 1 + random.Below(50);
    const uint64_t start = random.Below(100);
    const uint64_t life = is_fatal ? 1 + random.Below(start + 60) : 1000;
    const uint64_t size = 1 + random.Below(5);
    Verdicts verdicts({{"a", 10}}, 10, {});
    bool is_over = false;
    for (uint64_t now = 0; now < 400 && !is_over; ++now) {
      datum::applications::ListResponse listing;
      auto* const member = listing.add_members();
      for (uint64_t place = 0; place < size; ++place) {
        const bool is_old = now <= place;
        const uint64_t id = place + (is_old ? 0 : size * (1 + (now - place) / (pause + life)));
        const uint64_t age = (now - place) % (pause + life);
        if (!is_old && age >= pause + start) {
          member->add_accepted_ids(id);
        } else if (is_old || age >= pause) {
          auto* const report = member->add_applications()->mutable_report();
          report->set_id(id);
          report->add_prefixes("a");
        }
      }
      is_over = verdicts.Take(listing, base::TimePoint(std::chrono::milliseconds(100 * now)));
    }
    ASSERT_TRUE(is_over) << round;
    ASSERT_EQ(store::IsRefusal(verdicts.Result()), is_fatal) << round;
  }
}

TEST_F(VerdictsTest, AnAcceptanceOutlastsTheLossOfItsMember) {
  EXPECT_FALSE(EndsAt(1, Listed("id: 1")));
  EXPECT_FALSE(EndsAt(2, "members { id: 5 accepted_ids: 2 }"));
  EXPECT_FALSE(EndsAt(3, "members { id: 5 }"));
  EXPECT_FALSE(EndsAt(4, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_TRUE(EndsAt(11, ""));
  EXPECT_EQ(verdicts_.Result().accepted(), 1);
}

TEST_F(VerdictsTest, ALaterLossOfItsMemberRevivesNoAcceptance) {
  EXPECT_FALSE(EndsAt(1, Listed("id: 1")));
  EXPECT_FALSE(EndsAt(2, "members { id: 5 accepted_ids: 2 }"));
  EXPECT_FALSE(EndsAt(3, "members { id: 5 }"));
  EXPECT_FALSE(EndsAt(6, "members { id: 5 outcome: UNREACHABLE }"));
  EXPECT_TRUE(EndsAt(13, ""));
  EXPECT_EQ(verdicts_.Result().accepted(), 0);
}

TEST_F(VerdictsTest, ABystanderPreventsNoUndo) {
  const std::string bystander = "members { accepted_ids: 2 acceptors { is_bystander: true } }";
  EXPECT_FALSE(EndsAt(1, Listed("id: 1") + bystander));
  EXPECT_FALSE(EndsAt(2, bystander));
  EXPECT_TRUE(EndsAt(9, bystander));
  EXPECT_TRUE(store::IsRefusal(verdicts_.Result()));
}

TEST_F(VerdictsTest, NeitherTheRefusalNorTheStopOfABystanderCounts) {
  const std::string bystander = " { is_bystander: true report { prefixes: '/a/' ";
  EXPECT_TRUE(
      EndsAt(1, "members { applications" + bystander + "id: 1 refused_revision: 10 } } departed" +
                    bystander +
                    "id: 2 stops: true } } accepted_ids: 3 acceptors { is_bystander: true } }"));
  EXPECT_EQ(verdicts_.Result().ShortDebugString(),
            "revision: 10 accepted: 1 restarts { } refused { } pending { } gone { } canaries { }");
}

TEST_F(VerdictsTest, AnotherUserCannotHideARefusal) {
  EXPECT_TRUE(EndsAt(1, absl::StrCat("members { applications { user: 'app' report { prefixes: "
                                     "'/a/' id: 1 refused_revision: 10 } } "
                                     "accepted_ids: 1 restart_ids: 1 acceptors { owner: ",
                                     OwnerOf("eve"), " } }")));
  EXPECT_EQ(verdicts_.Result().refused().count(), 1);
}

TEST_F(VerdictsTest, AnOlderMemberNamesNoOwners) {
  EXPECT_FALSE(
      EndsAt(1, "members { applications { user: 'app' report { prefixes: '/a/' id: 1 } } }"));
  EXPECT_TRUE(EndsAt(2, "members { accepted_ids: 1 }"));
}

TEST_F(VerdictsTest, AnExpectedApplicationThatNeverAppearsIsGone) {
  verdicts_.Expect(1, /*is_inherited=*/false);
  EXPECT_FALSE(EndsAt(6, ""));
  EXPECT_TRUE(EndsAt(7, ""));
  EXPECT_TRUE(store::IsRefusal(verdicts_.Result()));
}

TEST_F(VerdictsTest, ANewLeaderThatSeesNoApplicationKnowsNothing) {
  verdicts_.Expect(0, /*is_inherited=*/true);
  EXPECT_FALSE(EndsAt(6, ""));
  EXPECT_TRUE(EndsAt(7, ""));
  EXPECT_TRUE(verdicts_.Result().is_late());
}

TEST_F(VerdictsTest, ANewcomerCountsOnceTheLostApplicationIsBack) {
  EXPECT_FALSE(EndsAt(1, Listed("id: 1") + Listed("id: 2")));
  EXPECT_FALSE(EndsAt(2, Listed("id: 2")));
  EXPECT_FALSE(EndsAt(10, Listed("id: 2") + Listed("id: 3")));
  EXPECT_FALSE(EndsAt(11, "members { accepted_ids: [1, 2] }" + Listed("id: 3")));
  EXPECT_EQ(verdicts_.Result().pending().count(), 1);
}

TEST_F(VerdictsTest, TheApplicationsOfARemovedMemberGetTimeToMove) {
  EXPECT_FALSE(EndsAt(1, "removed_ids: 5"));
  EXPECT_TRUE(EndsAt(8, "removed_ids: 5"));
}

TEST_F(VerdictsTest, ACutListIsNoSuccessAndASilentApplicationDelaysNoRefusalForLong) {
  EXPECT_FALSE(EndsAt(1, "members { left_out: 1 accepted_ids: 3 }"));
  const std::string both = Listed("id: 1 refused_revision: 10") + Listed("id: 2");
  EXPECT_FALSE(EndsAt(2, both));
  EXPECT_TRUE(EndsAt(7, both));
}

}  // namespace
}  // namespace common

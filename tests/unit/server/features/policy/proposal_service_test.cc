// SPDX-License-Identifier: Apache-2.0

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/unit/server/features/policy/policy_member.h"

namespace server {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr int64_t kWeekMs = int64_t{7} * 24 * 3600 * 1000;
constexpr char kTwoKeys[] =
    "message: 'why' edits { key: '/p/a' value: 'secret' } edits { key: '/p/b' }";

class ProposalTest : public testing::Test, public PolicyMember {
 protected:
  ProposalTest() { SetPolicy("prefix: '/p/' approvals: 2"); }

  void PassTime(int64_t ms) {
    time_ms += ms;
    clock.now += std::chrono::seconds(1);
    policies.proposals().EndExpired();
  }
  static std::string LargePlan(int number) {
    return absl::StrCat("plan { edits { key: '/p/", number, "' value: '", std::string(1 << 20, 'v'),
                        "' } }");
  }
};

TEST_F(ProposalTest, TheLastApprovalOfOtherUsersWritesOneRevisionOnce) {
  const std::string approval = Propose("ann", kTwoKeys);
  EXPECT_EQ(Propose("ann", kTwoKeys), approval);
  EXPECT_THAT(Do("ann", "/Approve", approval), HasSubstr("your own"));
  EXPECT_THAT(Do("bob", "/Approve", "id: 1 digest: '" + std::string(64, '0') + "'"),
              HasSubstr("another digest"));
  for (int i = 0; i < 2; ++i) Must("bob", "/Approve", approval);
  EXPECT_EQ(state.revision(), 1);
  EXPECT_THAT(Do("bob", "Proposals/List", ""), Not(HasSubstr("waits_for_me")));
  EXPECT_THAT(Do("cy", "Proposals/List", ""), HasSubstr("waits_for_me"));
  for (int i = 0; i < 2; ++i) EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("WRITTEN"));
  EXPECT_EQ(state.revision(), 2);
  EXPECT_THAT(
      Do("ann", "/History", "key: '/p/b'"),
      HasSubstr(R"("ann" message: "why" review { proposal: 1 approvers: "bob" approvers: "cy" })"));
  Must("ann", "KV/Put", "key: '/later'");
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("revision: 2 raft_term"));
  EXPECT_THAT(Do("ann", "/Show", "id: 1"), Not(HasSubstr("secret")));
}

TEST_F(ProposalTest, ANewKeyInAnOwnedPrefixMakesItOutdated) {
  const std::string approval =
      Propose("ann", absl::StrCat(kTwoKeys, "prefix: '/p/' unchanged_since: 1"));
  Must("bob", "/Approve", approval);
  const std::string bypass = "edits { key: '/p/c' } bypass_reason: 'outage'";
  EXPECT_THAT(Do("ann", "/Apply", bypass), HasSubstr("permission denied"));
  Must("root", "/Apply", bypass);
  EXPECT_THAT(Do("cy", "/Show", "id: 1"), HasSubstr("was written at revision 2"));
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("\"/p/c\" was written at revision 2"));
  EXPECT_THAT(Do("cy", "/Show", "id: 1"), HasSubstr("OUTDATED"));
  EXPECT_EQ(state.revision(), 2);
}

TEST_F(ProposalTest, RightsDecideWhoSeesItAndWhoseApprovalCounts) {
  Add("half", authpb::Permission::READWRITE, "/p/a", "");
  Add("reader", authpb::Permission::READ, "/p/", "/p0");
  const std::string approval = Propose("ann", kTwoKeys);
  EXPECT_THAT(Do("half", "Proposals/List", ""), Not(HasSubstr("ann")));
  for (const char* method : {"/Show", "/Reject", "/Withdraw"}) {
    EXPECT_EQ(Do("half", method, "id: 1"), Do("half", method, "id: 2"));
  }
  EXPECT_THAT(Do("reader", "/Show", "id: 1"), HasSubstr("secret"));
  EXPECT_THAT(Do("reader", "/Approve", approval), HasSubstr("permission denied"));
  EXPECT_THAT(Do("reader", "/Reject", "id: 1"), HasSubstr("permission denied"));
  Must("bob", "/Approve", approval);
  Must("root", "/UserDelete", "name: 'bob'");
  Must("root", "/RoleDelete", "role: 'bob'");
  Add("bob", authpb::Permission::READWRITE, "/", "0");
  Must("cy", "/Approve", approval);
  Must("root", "/RoleDelete", "role: 'cy'");
  Must("bob", "/Approve", approval);
  Must("root", "/RoleDelete", "role: 'ann'");
  EXPECT_THAT(Do("root", "/Approve", approval), HasSubstr("the author may no longer"));
  Must("root", "/UserDelete", "name: 'ann'");
  EXPECT_THAT(Do("root", "/Approve", approval), HasSubstr("it is withdrawn"));
  EXPECT_EQ(state.revision(), 1);
}

TEST_F(ProposalTest, RolesLetReadersTakePartAndKeepWritersOut) {
  for (const char* user : {"dev", "lead"}) Add(user, authpb::Permission::READ, "/", "0");
  SetPolicy("prefix: '/p/' approvals: 1 syntax: true proposer_roles: 'dev' approver_roles: 'lead'");
  EXPECT_THAT(Do("root", "Policies/Set", "policy { prefix: '/p/' approvals: 1 }"),
              HasSubstr("would lose its roles"));
  EXPECT_THAT(Do("dev", "/Session", ""), HasSubstr("editable { key: \"/p/\""));
  EXPECT_THAT(Do("ann", "/Propose", LargePlan(1)), HasSubstr("only these roles propose: dev"));
  EXPECT_THAT(Do("dev", "/Propose", "plan { edits { key: '/p/a.json' value: '{' } }"),
              HasSubstr("not valid JSON"));
  EXPECT_THAT(Do("dev", "/Propose", "plan { edits { key: '/p/a' } edits { key: '/q' } }"),
              HasSubstr("permission denied"));
  const std::string approval = Propose("dev", kTwoKeys);
  for (const char* user : {"ann", "root"})
    EXPECT_THAT(Do(user, "/Approve", approval), HasSubstr("only these roles review: lead"));
  EXPECT_THAT(Do("lead", "/Approve", approval), HasSubstr("WRITTEN"));
}

TEST_F(ProposalTest, OneThatCannotBeWrittenWaitsForNobodyAndSaysWhy) {
  Propose("ann", kTwoKeys);
  SetPolicy("prefix: '/p/a' schema: 'maxLength: 1'");
  EXPECT_THAT(Do("bob", "Proposals/List", ""), Not(HasSubstr("waits_for_me")));
  EXPECT_THAT(Do("bob", "/Show", "id: 1"), HasSubstr("at most 1 character"));
  Must("root", "/RoleDelete", "role: 'ann'");
  EXPECT_THAT(Do("bob", "/Show", "id: 1"), HasSubstr("may no longer propose"));
}

TEST_F(ProposalTest, TheNewestReviewsOutlastACompaction) {
  for (int i = 0; i < 6; ++i) {
    Must("root", "/Apply",
         absl::StrCat("edits { key: '/p/", i, "' } edits { key: '/q/", i, std::string(900'000, 'k'),
                      "' } bypass_reason: 'outage ", i, "'"));
  }
  Must("root", "/Compact", "revision: 7");
  EXPECT_THAT(Do("ann", "/History", "key: '/p/5'"), HasSubstr("outage 5"));
  const std::string all = Do("ann", "/History", "key: '/p/' range_end: '/p0'");
  EXPECT_THAT(all, testing::AllOf(HasSubstr("outage 2"), Not(HasSubstr("outage 1")),
                                  Not(HasSubstr("/q/"))));
}

TEST_F(ProposalTest, TheAuthorsLimitHoldsAtTheLastApproval) {
  const std::string approval = Propose("ann", kTwoKeys);
  Must("root", "Limits/Set", "limit { name: 'few' user: 'ann' keys_max: 1 }");
  Must("bob", "/Approve", approval);
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("limit \"few\""));
  Must("root", "Limits/Remove", "name: 'few'");
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("WRITTEN"));
}

TEST_F(ProposalTest, TheyAreBoundedCountTowardsTheQuotaAndExpire) {
  const std::string approval = Propose("bob", kTwoKeys);
  for (int i = 0; i < 7; ++i) Must("ann", "/Propose", LargePlan(i));
  EXPECT_THAT(Do("ann", "/Propose", LargePlan(7)), HasSubstr("one user may have"));
  PassTime(kWeekMs - 1);
  EXPECT_GT(state.size_bytes(), 7 << 20);
  ++time_ms;
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("it is expired"));
  PassTime(0);
  EXPECT_LT(state.size_bytes(), 1 << 20);
  EXPECT_THAT(Do("cy", "/Show", "id: 1"), HasSubstr("EXPIRED"));
  PassTime(kWeekMs);
  EXPECT_THAT(Do("cy", "/Show", "id: 1"), HasSubstr("no such proposal"));
}

TEST_F(ProposalTest, ClosedOnesMakeRoomForNewOnes) {
  Propose("bob", kTwoKeys);
  for (int id = 2; id <= 102; ++id) {
    Propose("ann", kTwoKeys);
    Must("ann", "/Withdraw", absl::StrCat("id: ", id));
  }
  Must("cy", "/Show", "id: 1");
  EXPECT_THAT(Do("cy", "/Show", "id: 2"), HasSubstr("no such proposal"));
  Must("cy", "/Show", "id: 3");
}

TEST_F(ProposalTest, AFullStoreStillLetsKeysUnderReviewBeDeleted) {
  Must("root", "/Apply", "edits { key: '/p/c' } bypass_reason: 'first'");
  Must("root", "/Alarm", "action: ACTIVATE alarm: NOSPACE");
  EXPECT_THAT(Do("ann", "/Propose", LargePlan(0)), HasSubstr("space exceeded"));
  const std::string approval =
      Propose("ann", "edits { key: '/p/c' action: DELETE mod_revision: 2 }");
  Must("bob", "/Approve", approval);
  EXPECT_THAT(Do("cy", "/Approve", approval), HasSubstr("WRITTEN"));
  PassTime(10'000);
  EXPECT_THAT(Do("cy", "/Show", "id: 1"), HasSubstr("no such proposal"));
}

}  // namespace

}  // namespace server

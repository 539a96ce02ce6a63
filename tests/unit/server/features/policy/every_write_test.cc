// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/age/keys.h"
#include "tests/unit/server/features/policy/policy_member.h"

namespace server {
namespace {

using testing::HasSubstr;

struct Attempt {
  std::string method;
  std::string request;
  // It writes a value that is no JSON object. The others keep a value, or delete.
  bool has_bad_value = true;
};

constexpr char kLeaderKey[] = "leader { name: '/p' key: '/p/k' rev: 2 }";

// Each changes a key below /p/ if there is no policy.
std::vector<Attempt> Attempts() {
  const std::string put = "request_put { key: '/p/k' value: '{' }";
  const std::string other = "success { request_put { key: '/free' } }";
  return {
      {"KV/Put", "key: '/p/k' value: '{'"},
      {"KV/Put", "key: '/p/k' ignore_value: true lease: 7", false},
      {"KV/Txn", other + "success {" + put + "}"},
      {"KV/Txn", other + "success { request_txn { compare { key: '/none' version: 1 } failure {" +
                     put + "} } }"},
      {"KV/Txn",
       other + "success { request_txn { success { request_delete_range { key: '/o' range_end: '/q' "
               "} } } }",
       false},
      {"KV/DeleteRange", "key: '/p/k'", false},
      {"KV/DeleteRange", R"(key: '\0' range_end: '\0')", false},
      {"Configuration/Apply",
       "edits { key: '/free' } edits { key: '/p/k' mod_revision: 2 value: '{' }"},
      {"Configuration/Apply", "edits { key: '/p/k' mod_revision: 2 action: DELETE }", false},
      {"Lock/Lock", "name: '/p/lock' lease: 7"},
      {"Lock/Unlock", "key: '/p/k'", false},
      {"Election/Campaign", "name: '/p/vote' lease: 7 value: '{'"},
      {"Election/Proclaim", absl::StrCat(kLeaderKey, "value: '{'")},
      {"Election/Resign", kLeaderKey, false},
      // Of proposal 1.
      {"Proposals/Approve", ""},
  };
}

// As root, whom no right stops. Returns the answer, or "CHANGED" if any key has changed.
std::string Try(const Attempt& attempt, const std::string& policy, bool races) {
  PolicyMember member;
  member.Must("root", "KV/Put", "key: '/p/k' value: '{}'");
  member.Must("root", "/LeaseGrant", "ID: 7 TTL: 60");
  const std::string approval =
      member.Propose("ann", "edits { key: '/p/k' mod_revision: 2 value: '{' }");
  if (races) member.Elsewhere("policy { set {" + policy + "} }");
  if (!races) member.SetPolicy(policy);
  const std::string answer =
      member.Do("root", attempt.method, attempt.request.empty() ? approval : attempt.request);
  return member.state.revision() == 2 ? answer : "CHANGED";
}

TEST(EveryWriteTest, NoneGetsPastAPolicyEvenIfItRacesWithIt) {
  const std::string recipient = age::TextOf(age::RecipientOf({}));
  for (const Attempt& attempt : Attempts()) {
    for (const bool races : {false, true}) {
      SCOPED_TRACE(absl::StrCat(attempt.method, " ", attempt.request, races ? ", racing" : ""));
      EXPECT_EQ(Try(attempt, "prefix: '/p/' match: 'other' approvals: 2 schema: 'false'", races),
                "CHANGED");
      EXPECT_THAT(Try(attempt, "prefix: '/p/' approvals: 2", races),
                  HasSubstr(attempt.request.empty() ? "approvals_needed: 2" : "review"));
      EXPECT_THAT(Try(attempt, "prefix: '/p/' rollout { stages: '1' }", races),
                  testing::AnyOf(HasSubstr("needs a rollout"), HasSubstr("have a lease"),
                                 HasSubstr("has_begun: true")));
      EXPECT_THAT(Try(attempt, "prefix: '/p/' language: JSON schema: 'type: object'", races),
                  HasSubstr(attempt.has_bad_value ? "breaks its policy: \"/p/" : "CHANGED"));
      EXPECT_THAT(Try(attempt, "prefix: '/p/' recipients: '" + recipient + "'", races),
                  HasSubstr(attempt.has_bad_value ? "is not sealed" : "CHANGED"));
    }
  }
}

TEST(EveryWriteTest, EachRegisteredMethodIsTriedOrWritesNoKey) {
  // LeaseRevoke has the next test. Only the leader writes a rollout.
  std::vector<std::string> known = {".Auth/",
                                    ".Cluster/",
                                    ".Maintenance/",
                                    ".Watch/",
                                    ".Limits/",
                                    ".ClusterFormat/",
                                    ".Inspection/",
                                    ".Archive/",
                                    ".Applications/",
                                    ".Console/",
                                    ".SignOn/",
                                    ".Policies/",
                                    "/Retention",
                                    "/LeaseGrant",
                                    "/LeaseRevoke",
                                    "/LeaseKeepAlive",
                                    "/LeaseTimeToLive",
                                    "/LeaseLeases",
                                    "KV/Range",
                                    "KV/Compact",
                                    "Election/Leader",
                                    "Election/Observe",
                                    "Configuration/History",
                                    "Configuration/PlanRollback",
                                    "Configuration/Read",
                                    "Configuration/Search",
                                    ".Rollouts/",
                                    "Proposals/Propose",
                                    "Proposals/List",
                                    "Proposals/Show",
                                    "Proposals/Reject",
                                    "Proposals/Withdraw"};
  for (const Attempt& attempt : Attempts()) known.push_back(attempt.method);
  const PolicyMember member;
  ASSERT_EQ(member.registry.methods().size(), ListMethods().size());
  for (const auto& method : member.registry.methods()) {
    const auto names = [&](const std::string& part) { return method.first.contains(part); };
    EXPECT_TRUE(std::ranges::any_of(known, names))
        << "if " << method.first << " writes keys, add it to Attempts";
  }
}

TEST(EveryWriteTest, NoLeaseCanTakeAKeyUnderReviewWithIt) {
  PolicyMember member;
  member.Must("ann", "/LeaseGrant", "ID: 7 TTL: 60");
  member.Elsewhere("put { key: '/p/k' lease: 7 }");
  EXPECT_THAT(member.Do("root", "Policies/Set", "policy { prefix: '/p/' approvals: 1 }"),
              HasSubstr("\"/p/k\" has one"));
  member.Must("ann", "KV/Put", "key: '/p/k'");
  member.SetPolicy("prefix: '/p/' approvals: 1");
  const std::string plan = "edits { key: '/p/k' mod_revision: 3 lease: 7 }";
  EXPECT_THAT(member.Do("root", "/Apply", plan + "bypass_reason: 'r'"),
              HasSubstr("cannot have a lease"));
  EXPECT_THAT(member.Do("ann", "/Propose", "plan {" + plan + "}"), HasSubstr("has a lease"));
  member.Must("ann", "/LeaseRevoke", "ID: 7");
  EXPECT_EQ(member.state.revision(), 3);
}

TEST(EveryWriteTest, ACancelledLockDeletesNoKeyUnderReview) {
  for (const bool is_reviewed : {false, true}) {
    PolicyMember member;
    member.Must("ann", "KV/Put", "key: '/p/older'");
    member.Must("ann", "KV/Put", "key: '/p/db'");
    if (is_reviewed) member.SetPolicy("prefix: '/p/' approvals: 1");
    // The lock takes the existing key for its own.
    v3lockpb::LockRequest request;
    request.set_name("/p");
    request.set_lease(0xdb);
    Asked<v3lockpb::LockResponse> lock(member.registry, "/v3lockpb.Lock/Lock", request,
                                       PolicyMember::MetadataOf(member.tokens["ann"]));
    lock.call.Cancel();
    EXPECT_EQ(member.state.revision(), is_reviewed ? 3 : 4);
  }
}

TEST(EveryWriteTest, AMemberThatLagsRefusesNoGoodWrite) {
  PolicyMember member;
  member.Elsewhere("policy { set { prefix: '/p/' syntax: true } }");
  member.Must("ann", "KV/Put", "key: '/p/a.json' value: '{}'");
  member.Elsewhere("policy { remove { prefix: '/p/' } }");
  member.Must("ann", "KV/Put", "key: '/p/a.json' value: '{'");
  EXPECT_EQ(member.state.revision(), 3);
}

TEST(EveryWriteTest, AStrangerLearnsNothingOfASchema) {
  PolicyMember member;
  member.SetPolicy("prefix: 'p/' schema: 'required: [secret]' approvals: 1");
  const std::string put = "key: 'p/a.json' value: '{}'";
  EXPECT_EQ(member.Do("ann", "KV/Put", put), "etcdserver: permission denied");
  for (const char* method : {"/Propose", "Policies/Check"}) {
    EXPECT_EQ(member.Do("ann", method, "plan { edits {" + put + "} }"),
              "etcdserver: permission denied");
  }
}

TEST(EveryWriteTest, TheQueueOfChecksHasABoundInBytes) {
  const PolicyMember member;
  std::vector<GoOn> waiting;
  policy::CheckQueue queue(&member.gate, [&](GoOn go_on) { waiting.push_back(std::move(go_on)); });
  const LoneCall call;
  std::vector<bool> results;
  const auto add = [&] {
    queue.Run(call, "a", policy::CheckQueue::kBytesMax / 2,
              [&](const absl::Status& ready) { results.push_back(ready.ok()); });
  };
  add();
  add();
  waiting.at(0)(absl::OkStatus());
  add();
  waiting.at(1)(absl::OkStatus());
  EXPECT_THAT(results, testing::ElementsAre(false, true, true));
}

TEST(EveryWriteTest, AFullLaneHoldsOneThreadAndDelaysNoOther) {
  const PolicyMember member;
  std::deque<GoOn> waiting;
  policy::CheckQueue queue(&member.gate, [&](GoOn go_on) { waiting.push_back(std::move(go_on)); });
  const LoneCall call;
  std::string done;
  for (const char* lane : {"slow", "slow", "slow", "quick"}) {
    queue.Run(call, lane, policy::CheckQueue::kBytesMax / 4,
              [&done, lane](const absl::Status& ready) { done += ready.ok() ? lane : "refused"; });
  }
  ASSERT_EQ(waiting.size(), 2);
  waiting[1](absl::OkStatus());
  EXPECT_EQ(done, "quick");
}

}  // namespace

}  // namespace server

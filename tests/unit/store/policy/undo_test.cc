// SPDX-License-Identifier: Apache-2.0

#include "store/policy/undo.h"

#include "absl/strings/str_cat.h"
#include "store/format/errors.h"
#include "tests/unit/store/text_commands.h"

namespace store {
namespace {

std::string PutOf(const char* key, const char* value) {
  return absl::StrCat("success { request_put { key: '", key, "' value: '", value, "' } } ");
}

constexpr char kDeleteOfNew[] = "success { request_delete_range { key: '/p/new' } } ";

// Rollout 1 has changed /p/a and has created /p/new, under a policy with stages.
std::unique_ptr<KvMachine> AfterRollout(base::Format format = base::kNewestFormat) {
  std::unique_ptr<KvMachine> machine = OpenRaised(format);
  const std::string rollout =
      absl::StrCat("txn { ", PutOf("/p/a", "new"), PutOf("/p/new", ""),
                   "} policy { propose { ttl_seconds: 9 begins: true strategy {} } }");
  EXPECT_EQ(TryTexts(*machine, {"put { key: '/p/a' value: 'old' }", "put { key: '/p/b' }",
                                "policy { set { prefix: '/p/' rollout { stages: '1' } } }", rollout,
                                "policy { steer { id: 1 action: PROMOTE } }",
                                "by_server: true policy { step { id: 1 edition: 1 write: true } }",
                                "compaction { revision: 4 }"}),
            absl::OkStatus());
  return machine;
}

std::optional<Error> RefusalOf(KvMachine& machine, const std::string& txn) {
  return ErrorOf(TryTexts(machine, {"txn { " + txn + "}"}));
}

TEST(UndoTest, OnlyTheExactUndoOfARolloutNeedsNoStages) {
  const std::string undo = kDeleteOfNew + PutOf("/p/a", "old");
  const auto machine = AfterRollout();
  for (const std::string& other :
       {PutOf("/p/a", "old"), kDeleteOfNew + PutOf("/p/a", "other"), undo + PutOf("/p/b", "x"),
        PutOf("/p/a", "old") + PutOf("/p/new", ""),
        PutOf("/p/a", "old") + "success { request_delete_range { key: '/p/new' range_end: '/q' } }",
        undo + "success { request_txn { " + PutOf("/p/b", "x") + "} }",
        undo + "compare { key: '/p/a' target: MOD } failure { request_put { key: '/p/b' } }"})
    EXPECT_EQ(RefusalOf(*machine, other), Error::kStagesNeeded) << other;
  EXPECT_EQ(RefusalOf(*machine, undo), std::nullopt);
  EXPECT_EQ(RefusalOf(*machine, undo), Error::kStagesNeeded) << "its keys have changed since";
  EXPECT_EQ(RefusalOf(*AfterRollout(kFormatOfRollouts), undo), Error::kStagesNeeded);

  const auto reviewed = AfterRollout();
  ApplyText(*reviewed, "policy { set { prefix: '/p/new' approvals: 1 } }");
  EXPECT_EQ(RefusalOf(*reviewed, undo), Error::kReviewNeeded);
}

}  // namespace
}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "store/history/compacted_reviews.h"

#include <algorithm>

#include "base/status.h"
#include "store/policy/policy_state.h"
#include "store/retention/records.h"

namespace store {
namespace {

absl::StatusOr<bool> IsRetained(const View& view, const std::string& key, int64_t revision) {
  RetainedCursor records(*view.reader, key, Revision());
  records.Seek(key, {revision, INT32_MAX});
  RETURN_IF_ERROR(records.status());
  return records.IsAt(key) && records.revision().main == revision &&
         records.kind() != RetainedCursor::Kind::kGap;
}

}  // namespace

absl::Status AddCompactedReviews(const View& view, const KeyRange& range, Revision from,
                                 size_t most, datum::config::HistoryResponse* page) {
  const int64_t through = std::min(from.main, view.CompactRevisionOf(range));
  // A compaction leaves the version that was current, but not its message.
  datum::config::Change* const oldest =
      page->changes().empty() ? nullptr : &*page->mutable_changes()->rbegin();
  datum::policy::ReviewRecord record;
  const auto add = [&](std::string_view, std::string_view bytes) -> absl::Status {
    if (!page->next().empty()) return absl::OkStatus();
    if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return absl::DataLossError("the record of a review is damaged");
    const datum::config::Change& common = record.common();
    for (int i = 0; i < record.changes_size() && common.mod_revision() <= through; ++i) {
      datum::config::Change& change = *record.mutable_changes(i);
      if (common.mod_revision() == from.main && i < from.sub) continue;
      if (!range.Contains(change.key()) ||
          common.mod_revision() > view.CompactRevisionOf(OnlyKey(change.key())))
        continue;
      if (oldest != nullptr && oldest->key() == change.key() &&
          oldest->mod_revision() == common.mod_revision()) {
        oldest->set_message(common.message());
        *oldest->mutable_review() = common.review();
        continue;
      }
      ASSIGN_OR_RETURN(const bool is_shown, IsRetained(view, change.key(), common.mod_revision()));
      if (is_shown) continue;
      if (page->changes_size() + page->compacted_reviews_size() >= static_cast<int>(most)) {
        page->set_next(kReviewPageMark + RevisionKey({common.mod_revision(), i}));
        break;
      }
      change.MergeFrom(common);
      *page->add_compacted_reviews() = change;
    }
    return absl::OkStatus();
  };
  return ForEachPolicyRecord(*view.reader, kReviewRecords, add);
}

}  // namespace store

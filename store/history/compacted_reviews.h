// SPDX-License-Identifier: Apache-2.0
//
// compacted_reviews.h: adds the approvers and bypasses that a compaction has taken out of history.
//
// Threads: any but the event loops. Errors: those of the view's reads; DataLoss.

#pragma once

#include "absl/status/status.h"
#include "proto/configuration.pb.h"
#include "store/kv/view.h"

namespace store {

// A page that has only such reviews is this mark and a RevisionKey.
inline constexpr char kReviewPageMark = 'r';

// Fills the page up to `most` entries, and sets `next` if more follow. It begins with the key
// number `from.sub` of the revision `from.main`.
absl::Status AddCompactedReviews(const View& view, const KeyRange& range, Revision from,
                                 size_t most, datum::config::HistoryResponse* page);

}  // namespace store

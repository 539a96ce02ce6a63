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

// For the last page of a history that ends at the revision `through`.
absl::Status AddCompactedReviews(const View& view, const KeyRange& range, int64_t through,
                                 size_t most, datum::config::HistoryResponse* page);

}  // namespace store

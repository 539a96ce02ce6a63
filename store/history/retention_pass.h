// SPDX-License-Identifier: Apache-2.0
//
// retention_pass.h: compares the retained history of a view with its rules, and makes the steps
// that the leader proposes to remove the difference.
//
// A pass first drops what no rule keeps. It drops only versions that are compacted, so the
// retained history always has all that etcd's API shows. It counts the rest for the limits. Then it
// copies the history from before new rules. Its last step finishes the edition.
//
// Threads: one at a time. Errors: those of the engine's reads; DataLoss.

#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/history/change_list.h"
#include "store/history/retained_use.h"
#include "store/kv/view.h"

namespace store {

// About what a pass would copy for a new rule. It looks at a bounded number of changes, so the
// result may be too low.
absl::StatusOr<uint64_t> BytesToRetain(const View& view, const std::string& prefix);

class RetentionPass {
 public:
  // A step changes at most about `step_records` records. The pass keeps the view from compactions.
  RetentionPass(std::shared_ptr<const View> view, int64_t now_ms, int step_records = 1000);

  bool done() const { return stage_ == Stage::kDone; }
  const View& view() const { return *view_; }
  // Returns nothing if this part of the pass has found no work. Each step must be applied before
  // the next one. Requires: not done.
  absl::StatusOr<std::optional<datum::retention::Step>> Next();

 private:
  enum class Stage { kBeginning, kDropping, kCopying, kFinishing, kDone };
  // A Drop, and the number of its records.
  struct Planned {
    datum::retention::Drop drop;
    int records = 0;
  };
  // The key whose changes are being copied, and the next of them.
  struct Copying {
    std::string key;
    Revision next;
  };

  absl::Status PlanDrops();
  // Plans the drops of the key at `records`, and moves to the next key.
  absl::Status PlanDropsOfKey(RetainedCursor* records);
  void EndDrops(datum::retention::Step* step);
  bool IsPurged(std::string_view key) const;
  absl::Status Copy(datum::retention::Step* step);
  // Fills copying_, or moves on to the next rule.
  absl::Status FindKeysToCopy();
  absl::Status Finish(datum::retention::Step* step) const;

  const std::shared_ptr<const View> view_;
  const RetentionState& state_;
  const UncompactedChanges changes_;
  RetainedUse use_;
  const int64_t now_ms_;
  const int step_records_;
  Stage stage_ = Stage::kBeginning;
  // Where the stage goes on. Nothing: it has seen all keys.
  std::optional<std::string> next_key_ = "";
  std::deque<Planned> planned_;
  // The rule whose keys are being copied, and which of them.
  int rule_ = 0;
  Family family_ = Family::kDatum;
  std::deque<Copying> copying_;
};

}  // namespace store

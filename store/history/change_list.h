// SPDX-License-Identifier: Apache-2.0
//
// change_list.h: the changes of a view, by revision and by key.
//
// A view has two lists: the changes after the compact revision, and the retained changes up to it.
//
// Threads: one for each list. Errors: those of the engine's reads; DataLoss.

#pragma once

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/kv/view.h"
#include "store/retention/records.h"

namespace store {

// The order of a history: newer revisions first, and the changes of one revision as they were made.
struct NewestFirst {
  bool operator()(Revision a, Revision b) const {
    return a.main != b.main ? a.main > b.main : a.sub < b.sub;
  }
};
// The position before all changes of a revision.
inline Revision StartOf(int64_t revision) { return {revision, -1}; }

// Each scan ends when its function returns false.
class ChangeList {
 public:
  using VisitChange = absl::FunctionRef<bool(std::string_view key, Revision revision)>;

  virtual ~ChangeList() = default;

  // The list has only changes above this revision.
  virtual int64_t floor() const = 0;
  // Visits the changes that follow `after`, in the order NewestFirst.
  virtual absl::Status Scan(Revision after, VisitChange visit) const = 0;
  // Visits each key of the range with its newest change, which need not be in this list.
  virtual absl::Status ScanKeys(const KeyRange& range, VisitChange visit) const = 0;
  // Visits the changes of `key` from `newest` back. It may skip those above revision `wanted`.
  virtual absl::Status ScanKey(std::string_view key, Revision newest, int64_t wanted,
                               VisitChange visit) const = 0;
  // Requires: the list has this change.
  virtual absl::StatusOr<RetainedRecord> Read(Revision revision, bool with_value) const = 0;
};

class UncompactedChanges final : public ChangeList {
 public:
  // `view` must outlive this. The list ends at `floor`, if that is above the compact revision.
  explicit UncompactedChanges(const View* view, int64_t floor = 0);

  int64_t floor() const override { return floor_; }
  // Higher if the key is trimmed.
  int64_t FloorOf(std::string_view key) const;
  absl::Status Scan(Revision after, VisitChange visit) const override;
  absl::Status ScanKeys(const KeyRange& range, VisitChange visit) const override;
  absl::Status ScanKey(std::string_view key, Revision newest, int64_t wanted,
                       VisitChange visit) const override;
  absl::StatusOr<RetainedRecord> Read(Revision revision, bool with_value) const override;

  // Returns false if there is no such change. The change is valid only during the call.
  absl::StatusOr<bool> Find(Revision revision,
                            absl::FunctionRef<absl::Status(const Change&)> read) const;

 private:
  // Like Find, for a change that must exist.
  absl::Status Get(Revision revision, absl::FunctionRef<absl::Status(const Change&)> read) const;

  const View& view_;
  const int64_t floor_;
};

class RetainedChanges final : public ChangeList {
 public:
  // `view` must outlive this.
  explicit RetainedChanges(const View* view) : state_(*view->reader) {}

  int64_t floor() const override { return 0; }
  absl::Status Scan(Revision after, VisitChange visit) const override;
  absl::Status ScanKeys(const KeyRange& range, VisitChange visit) const override;
  absl::Status ScanKey(std::string_view key, Revision newest, int64_t wanted,
                       VisitChange visit) const override;
  absl::StatusOr<RetainedRecord> Read(Revision revision, bool with_value) const override {
    return ReadRetained(state_, revision, with_value);
  }

 private:
  const Reader& state_;
};

}  // namespace store

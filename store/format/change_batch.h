// SPDX-License-Identifier: Apache-2.0
//
// change_batch.h: encoded changes in the order of their revisions, for watchers.
//
// Threads: one at a time. A batch is not changed after it was passed on.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "store/engine/engine.h"
#include "store/format/datum.h"
#include "store/format/keys.h"

namespace store {

// The changes of all revisions in (`after`, `through`]. Revisions are not split between batches,
// except for ChangeReader::OnPart.
class ChangeBatch {
 public:
  explicit ChangeBatch(int64_t after = 0) : after_(after), through_(after) {}

  // Requires: `revision` is higher than all that were added before.
  void Add(Revision revision, std::string_view encoded_change) {
    places_.push_back({revision, bytes_.size(), encoded_change.size()});
    bytes_.append(encoded_change);
  }
  // Adds the value of the last change, if that is stored apart. With an `owner`, it is not copied.
  void AddValue(std::string_view value, const SharedBytes* owner = nullptr) {
    if (owner == nullptr) {
      bytes_.append(value);
      return;
    }
    places_.back().shared_value = value.data();
    shared_bytes_ += owners_.emplace_back(*owner)->capacity();
  }
  void set_through(int64_t through) { through_ = through; }
  int64_t after() const { return after_; }
  int64_t through() const { return through_; }
  size_t size() const { return places_.size(); }
  // Approximate memory use.
  size_t bytes() const {
    return bytes_.size() + shared_bytes_ + places_.size() * sizeof(Place) + sizeof(*this);
  }

  Revision revision(size_t i) const { return places_[i].revision; }
  // The result points into the batch. Errors: DataLoss.
  absl::StatusOr<Change> Decode(size_t i) const {
    const std::string_view rest = std::string_view(bytes_).substr(places_[i].begin);
    absl::StatusOr<Change> change = DecodeChange(rest.substr(0, places_[i].bytes));
    if (change.ok() && change->datum.apart_bytes != 0) {
      const char* const shared = places_[i].shared_value;
      change->datum.value = shared != nullptr
                                ? std::string_view(shared, change->datum.apart_bytes)
                                : rest.substr(places_[i].bytes, change->datum.apart_bytes);
    }
    return change;
  }

 private:
  struct Place {
    Revision revision;
    size_t begin = 0;
    size_t bytes = 0;
    const char* shared_value = nullptr;
  };

  int64_t after_ = 0;
  int64_t through_ = 0;
  std::string bytes_;
  std::vector<Place> places_;
  std::vector<SharedBytes> owners_;
  size_t shared_bytes_ = 0;
};

// Reads older changes, for watchers that are behind. Threads: any.
class ChangeReader {
 public:
  virtual ~ChangeReader() = default;

  virtual int64_t revision() const = 0;
  virtual int64_t compact_revision() const = 0;
  // Higher if keys of the range are trimmed. ReadChanges leaves their older changes out.
  virtual int64_t CompactRevisionOf(const KeyRange& range) const = 0;

  using OnPart = std::function<absl::Status(const ChangeBatch& part)>;
  // Returns the changes of revisions `from` to `through`, up to about `bytes_max`. Revisions are
  // read whole, and at least one. If the last goes on beyond `bytes_max`, `on_part` gets the
  // changes in parts of that size, and only the rest is returned. Without it, the result has any
  // size. Errors: kCompacted if `from` is below the compact revision; Unavailable if `through` is
  // above
  //         revision(), which may fall (ChangeObserver::OnInstall); those of the engine's reads.
  virtual absl::StatusOr<ChangeBatch> ReadChanges(int64_t from, int64_t through, size_t bytes_max,
                                                  const OnPart& on_part = nullptr) const = 0;

  // Reads the datum that `change`, made at `revision`, replaced. False if there was none, or if it
  // was compacted. Errors: those of the engine's reads.
  virtual absl::StatusOr<bool> ReadPrevious(
      Revision revision, const Change& change,
      absl::FunctionRef<void(const Datum&)> on_datum) const = 0;
};

// Gets each change as soon as it can be read. Threads: the apply thread. Must not block.
class ChangeObserver {
 public:
  virtual ~ChangeObserver() = default;
  // False if there are no watchers. Changes are then not copied.
  virtual bool wanted() const = 0;
  virtual void OnChanges(ChangeBatch batch) = 0;
  // Users, roles or their rights have changed. Called before OnChanges for the same batch, so that
  // nobody gets changes that were made after his right was taken away.
  virtual void OnRights() {}
  // A snapshot at `revision` replaced the state, which was at `revision_before`. The new revision
  // can be lower only if the old state was lost. Also stands for changes that are too many for a
  // ChangeBatch.
  virtual void OnInstall(int64_t revision_before, int64_t revision) = 0;
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// change_writer.h: writes a change of one key into all column families that need it.
//
// Threads: the apply thread only.
// Errors:  those of the engine's reads. The pending writes must not be used then.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/format/applied_record.h"
#include "store/format/datum.h"
#include "store/kv/limit_table.h"
#include "store/retention/retention_writer.h"
#include "store/versions/pending_writes.h"
#include "store/versions/values.h"

namespace store {

// A key's datum before a change.
struct Prior {
  bool exists = false;
  // The value is filled only if it was requested, or if a compaction must keep it.
  Datum datum;
  size_t value_bytes = 0;
  // The encoded datum, or parts of it, into which the views in `datum` point. So a Prior must not
  // be moved.
  std::string bytes;
  // The value, if it is stored apart.
  std::string value;

  Prior() = default;
  Prior(const Prior&) = delete;
  Prior& operator=(const Prior&) = delete;
};

class ChangeWriter {
 public:
  // All must outlive this. The changes update the revision and the live bytes in `numbers`, and the
  // uses in `limits`. `limits` may be null.
  ChangeWriter(PendingWrites* pending, AppliedRecord* numbers, LimitTable* limits = nullptr)
      : pending_(pending), numbers_(numbers), limits_(limits) {}

  void set_value_layout(const ValueLayout& layout) { layout_ = layout; }
  // If the pending writes are large, copies for `kept` go to `engine` at once. That is safe: a
  // replay of the log makes the same copies, and nothing reads them before their change is written.
  void set_overflow(Engine* engine) { overflow_ = engine; }

  // Called after each change. It may write and clear the pending writes.
  void set_on_change(std::function<absl::Status()> on_change) { on_change_ = std::move(on_change); }
  // Each change is passed to `retention`, which must outlive this.
  void set_retention(RetentionWriter* retention) { retention_ = retention; }
  // From now on, deletes have their origin too, and the times of revisions do not go back.
  void RecordOrigins() { records_origins_ = true; }
  // Reads the time of the newest revision. Errors: those of the engine's reads, DataLoss.
  absl::Status LoadTime();

  // Reads the current datum of `key`, including pending changes.
  absl::Status ReadPrior(std::string_view key, bool want_value, Prior* prior) const;

  // Begins a write. All its changes get the revision after numbers->revision, this origin and this
  // message. The texts must be valid until End. They are cut at kUserBytesMax and
  // kStoredMessageBytesMax.
  void Begin(const Origin& origin = {}, std::string_view message = {});
  // Ends the write. The store's revision increases by one if there was a change, as in etcd.
  void End();

  // Requires: `prior` was read by ReadPrior, and the key has not changed since.
  absl::Status Put(std::string_view key, std::string_view value, int64_t lease, const Prior& prior);
  // Requires: prior.exists.
  absl::Status Delete(std::string_view key, const Prior& prior);
  // How limits see a datum that `change` removes.
  CountedDatum Removed(std::string_view key, const Datum& datum, size_t value_bytes,
                       ChangeKind change) const;

  // Versions below `revision` no longer count towards the size of the store. Errors: those of the
  // engine's reads, DataLoss.
  absl::Status CountCompaction(int64_t revision);

  // The number of changes since Begin.
  int32_t changes() const { return changes_; }
  // The revision for the header of a response within this write.
  int64_t revision_now() const { return numbers_->revision + (changes_ > 0 ? 1 : 0); }

 private:
  Revision NextRevision() { return {numbers_->revision + 1, changes_++}; }
  // Removes the key's tombstone and returns its revision. Main 0 if there is none after the compact
  // revision.
  absl::StatusOr<Revision> TakeTombstone(std::string_view key);
  // Writes the change to `revision`, and the replaced datum to `kept` if a compaction needs it.
  // Returns the encoded change.
  std::string_view Record(Revision revision, Change& change, const Prior& prior);
  // The last compaction needs the versions up to its revision. The next one usually goes to the
  // revision at which the last one came, and a copy costs least while the version is at hand.
  bool MustKeep(const Datum& replaced) const {
    return replaced.mod_revision.main <= numbers_->compacted_at;
  }
  void Keep(std::string_view revision, const Prior& prior);
  const Trims& trims() const {
    return retention_ == nullptr ? Trims::default_instance() : retention_->trims();
  }
  // The value of `written` after `revision`, in which trimmed changes count as earlier.
  absl::StatusOr<int64_t> WrittenThrough(int64_t revision) const;
  bool is_limited() const { return limits_ != nullptr && limits_->counts(); }
  void MoveLease(std::string_view key, int64_t from, int64_t to);

  PendingWrites* const pending_;
  AppliedRecord* const numbers_;
  LimitTable* const limits_;
  ValueLayout layout_;
  Engine* overflow_ = nullptr;
  RetentionWriter* retention_ = nullptr;
  std::function<absl::Status()> on_change_;
  bool records_origins_ = false;
  // What the newest revision has recorded.
  int64_t time_ms_ = 0;
  int32_t changes_ = 0;
  Origin origin_;
  std::string_view message_;
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// version_export.h: fills the buckets `key` and `datumOrigins` of a backup.
//
// They are sorted by revision: first the versions that were live at the compact revision, then
// every change from it on. Each family is read in its own order. The live versions are sorted on
// disk, and values that are stored apart are read once, when they are written.
//
// A backup that lacks data is worse than none. So its number of keys must equal that of the family
// `presence`, from which it takes nothing, and its changes must add up to AppliedRecord's size.
//
// Threads: one at a time.
// Errors:  those of the engine's reads, of SortedSpool and of `on_progress`; DataLoss if the file
//          would lack data; Cancelled if a tree takes no more.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/progress.h"
#include "proto/etcd/kv.pb.h"
#include "store/bolt/bolt_writer.h"
#include "store/engine/sorted_spool.h"
#include "store/kv/view.h"

namespace store {

class VersionExport {
 public:
  // `view` must outlive this. `on_progress` is called during Prepare and the Fill that plans.
  VersionExport(const View* view, base::OnProgress on_progress);

  // Counts the keys, and sorts the live versions.
  absl::Status Prepare();

  absl::Status Fill(bolt::TreeWriter* versions, bolt::TreeWriter* origins, bool planning);

  int64_t present_keys() const { return present_keys_; }

 private:
  struct Pass;
  using VisitChange =
      absl::FunctionRef<absl::Status(Revision, const Change&, size_t encoded_bytes)>;

  absl::Status ForEachChange(int64_t from, VisitChange visit) const;
  absl::Status SortLive();
  // After the compaction's work, `kept` has all live versions that were replaced since.
  absl::Status SortKept();
  absl::Status AddLive(std::string_view key, const Datum& datum);
  absl::Status FillLive(const SortedSpool::Item& item, Pass* pass);
  // True if this trimmed change has made the version that was current at the trim.
  absl::StatusOr<bool> OutlastsTrim(Revision revision, std::string_view key) const;
  // The first change of a revision has the origin for all its changes. If a trim has removed that
  // change, this writes a delete in its place.
  absl::Status AddTrimmedOrigin(Pass* pass);
  absl::Status FillChanges(Pass* pass);
  // Adds kv_ to the tree, with the value that `datum` has apart.
  absl::Status AddVersion(Revision revision, bool tombstone, const Datum& datum, Pass* pass);
  absl::Status CountSteps(uint64_t steps);

  const View& view_;
  const int64_t compact_revision_;
  const base::OnProgress on_progress_;
  // Key: the revision. Head: | size of the KeyValue 4 | apart bytes 4 | checksum or 0 4 | origin |.
  // Body: the KeyValue. It lacks a value that is stored apart, or for which the disk has no room.
  SortedSpool live_;
  int64_t present_keys_ = 0;

  // The work of the plan: an estimate of all, what is done, and when that is reported next.
  uint64_t all_steps_ = 0;
  uint64_t steps_ = 0;
  uint64_t report_at_ = 0;

  // Buffers that are reused from one version to the next.
  mvccpb::KeyValue kv_;
  std::string head_;
  std::string encoded_;
};

}  // namespace store

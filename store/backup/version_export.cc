// SPDX-License-Identifier: Apache-2.0

#include "store/backup/version_export.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "google/protobuf/io/coded_stream.h"
#include "store/backup/key_bucket.h"
#include "store/backup/origin_bucket.h"
#include "store/format/key_value.h"
#include "store/versions/skip_to.h"
#include "store/versions/values.h"

namespace store {
namespace {

constexpr size_t kLiveHeadBytes = 12;

absl::Status Added(bool is_taken) { return is_taken ? absl::OkStatus() : absl::CancelledError(); }

// Compares two sums of the sizes of all earlier changes: the one that this export has read, and the
// one that the change at `revision` has recorded.
absl::Status CheckNoGap(int64_t read, int64_t recorded, int64_t revision) {
  if (read == kWrittenUnknown || recorded == kWrittenUnknown || read == recorded) {
    return absl::OkStatus();
  }
  return absl::DataLossError(absl::StrCat("the backup lacks changes before revision ", revision));
}

// What a value of this size adds to an encoded KeyValue.
size_t ValueFieldBytes(size_t bytes) {
  return bytes == 0 ? 0 : 1 + google::protobuf::io::CodedOutputStream::VarintSize64(bytes) + bytes;
}

}  // namespace

struct VersionExport::Pass {
  bolt::TreeWriter* versions;
  OriginWriter origins;
  bool planning;
  ValuesInOrder values;
  // The number of keys that exist after the versions so far.
  int64_t keys = 0;
  std::string bucket_key;
  // The first change of the revision `trimmed_at`, if a trim has ended its version.
  int64_t trimmed_at = 0;
  std::string trimmed_key;
  std::string trimmed_origin;
};

VersionExport::VersionExport(const View* view, base::OnProgress on_progress)
    : view_(*view),
      compact_revision_(std::max<int64_t>(view->numbers.compact_revision, 0)),
      on_progress_(std::move(on_progress)),
      live_(view->backing->spool_path) {
  const uint64_t keys = view->backing->engine->EstimateRecords(Family::kPresence);
  const auto revisions = static_cast<uint64_t>(view->numbers.revision - compact_revision_);
  all_steps_ = compact_revision_ > 0 ? (kDatumSteps + 2) * keys + 2 * revisions
                                     : keys + std::max(keys, revisions);
}

absl::Status VersionExport::CountSteps(uint64_t steps) {
  constexpr uint64_t kStepsPerReport = 2048;
  if ((steps_ += steps) < report_at_) return absl::OkStatus();
  report_at_ = steps_ + kStepsPerReport;
  return on_progress_(base::ShareOf(steps_, all_steps_));
}

absl::Status VersionExport::ForEachChange(int64_t from, VisitChange visit) const {
  const std::unique_ptr<Cursor> changes = view_.reader->NewCursor(Family::kRevision, {});
  for (changes->Seek(RevisionKey({from, 0})); changes->Valid(); changes->Next()) {
    if (changes->key().size() != kRevisionBytes) {
      return absl::DataLossError("a change's key has a wrong length");
    }
    ASSIGN_OR_RETURN(const Change change, DecodeChange(changes->value()));
    RETURN_IF_ERROR(visit(DecodeRevision(changes->key().data()), change, changes->value().size()));
  }
  return changes->status();
}

absl::Status VersionExport::Prepare() {
  const std::unique_ptr<Cursor> present = view_.reader->NewCursor(Family::kPresence, {});
  for (present->Seek({}); present->Valid(); present->Next(), ++present_keys_) {
    RETURN_IF_ERROR(CountSteps(1));
  }
  RETURN_IF_ERROR(present->status());
  if (compact_revision_ > 0) RETURN_IF_ERROR(SortLive());
  return live_.Finish();
}

// A live version is still the datum of its key, or a later change has replaced it.
absl::Status VersionExport::SortLive() {
  absl::Status added;
  const auto add_unchanged = [&](std::string_view key, const Datum& datum) {
    added = datum.mod_revision.main <= compact_revision_ ? AddLive(key, datum) : CountSteps(1);
    return added.ok();
  };
  RETURN_IF_ERROR(view_.keys().WithoutValues().Scan({}, kNewest, add_unchanged));
  RETURN_IF_ERROR(added);
  if (*view_.backing->compaction.dropped_to() >= compact_revision_) return SortKept();

  const History history(view_.backing->engine.get(), view_.backing->compaction.dropped_to());
  return ForEachChange(compact_revision_ + 1, [&](Revision revision, const Change& change, size_t) {
    if (change.previous.main > compact_revision_ || IsTrimmed(view_.trims(), change.key, revision))
      return CountSteps(1);
    const auto add = [&](const Datum& datum) { added = AddLive(change.key, datum); };
    RETURN_IF_ERROR(history.FindReplaced(change, revision, add).status());
    RETURN_IF_ERROR(added);
    return CountSteps(1);
  });
}

absl::Status VersionExport::SortKept() {
  // The view can be older than the compaction's copies.
  const std::unique_ptr<Cursor> kept = view_.backing->engine->NewCursor(Family::kKept, {});
  const std::unique_ptr<Cursor> successors = view_.reader->NewCursor(Family::kRevision, {});
  const std::string begin = RevisionKey({compact_revision_ + 1, 0});
  const std::string end = RevisionKey({view_.numbers.revision + 1, 0});
  successors->Seek(begin);
  for (kept->Seek(begin); kept->Valid() && kept->key() < end; kept->Next()) {
    RETURN_IF_ERROR(CountSteps(1));
    ASSIGN_OR_RETURN(const Datum datum, DecodeDatum(kept->value()));
    if (datum.mod_revision.main > compact_revision_) continue;
    SkipTo(kept->key(), successors.get());
    RETURN_IF_ERROR(successors->status());
    if (!successors->Valid() || successors->key() != kept->key()) continue;
    ASSIGN_OR_RETURN(const Change change, DecodeChange(successors->value()));
    if (!IsTrimmed(view_.trims(), change.key, DecodeRevision(kept->key().data())))
      RETURN_IF_ERROR(AddLive(change.key, datum));
  }
  return kept->status();
}

absl::Status VersionExport::AddLive(std::string_view key, const Datum& datum) {
  FillKeyValue(key, datum, &kv_);
  if (!live_.HasRoom()) kv_.clear_value();
  kv_.SerializeToString(&encoded_);
  const size_t lacking = ValueFieldBytes(datum.value_bytes() - kv_.value().size());
  head_.clear();
  AppendFixed32(&head_, static_cast<uint32_t>(encoded_.size() + lacking));
  AppendFixed32(&head_, datum.apart_bytes);
  AppendFixed32(&head_, datum.apart_checksum.value_or(0));
  head_ += EncodeOrigin(datum.origin);
  RETURN_IF_ERROR(live_.Add({RevisionKey(datum.mod_revision), head_, encoded_}));
  return CountSteps(kDatumSteps);
}

absl::Status VersionExport::Fill(bolt::TreeWriter* versions, bolt::TreeWriter* origins,
                                 bool planning) {
  Pass pass = {versions, OriginWriter(origins), planning, ValuesInOrder(*view_.reader)};
  RETURN_IF_ERROR(
      live_.ForEach(planning ? SortedSpool::Bodies::kSkip : SortedSpool::Bodies::kRead,
                    [&](const SortedSpool::Item& item) { return FillLive(item, &pass); }));
  RETURN_IF_ERROR(FillChanges(&pass));
  if (pass.keys == present_keys_) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the backup has ", pass.keys, " keys, but the state has ", present_keys_));
}

absl::Status VersionExport::FillLive(const SortedSpool::Item& item, Pass* pass) {
  ++pass->keys;
  if (pass->planning) RETURN_IF_ERROR(CountSteps(1));
  const Revision revision = DecodeRevision(item.key.data());
  // FillChanges has the whole compact revision, because a watch may start there.
  if (revision.main == compact_revision_) {
    ASSIGN_OR_RETURN(const bool found, view_.reader->Get(Family::kRevision, item.key, [](auto) {}));
    return found ? absl::OkStatus()
                 : absl::DataLossError("a change at the compact revision is missing");
  }
  RETURN_IF_ERROR(Added(pass->origins.Add(revision, item.head.substr(kLiveHeadBytes))));
  const size_t bytes = DecodeFixed32(item.head.data());
  if (pass->planning || item.body.size() == bytes) {
    EncodeBucketKey({revision}, &pass->bucket_key);
    return Added(pass->versions->Add(pass->bucket_key, bytes, item.body));
  }

  Datum apart = {.apart_bytes = DecodeFixed32(item.head.data() + 4)};
  if (const uint32_t checksum = DecodeFixed32(item.head.data() + 8))
    apart.apart_checksum = checksum;
  if (kv_.ParseFromArray(item.body.data(), static_cast<int>(item.body.size())) &&
      apart.apart_bytes == 0) {
    const auto take = [&](const Datum& datum) { kv_.mutable_value()->assign(datum.value); };
    RETURN_IF_ERROR(view_.keys().Get(kv_.key(), compact_revision_, take).status());
  }
  if (kv_.ByteSizeLong() + ValueFieldBytes(apart.apart_bytes) != bytes) {
    return absl::DataLossError("a key that was live at the compact revision is missing");
  }
  return AddVersion(revision, /*tombstone=*/false, apart, pass);
}

absl::StatusOr<bool> VersionExport::OutlastsTrim(Revision revision, std::string_view key) const {
  bool outlasts = false;
  const auto compare = [&](const Datum& datum) { outlasts = datum.mod_revision == revision; };
  const int64_t at = TrimmedTo(view_.trims(), OnlyKey(key)) - 1;
  RETURN_IF_ERROR(view_.keys().WithoutValues().Get(key, at, compare).status());
  return outlasts;
}

absl::Status VersionExport::AddTrimmedOrigin(Pass* pass) {
  const Revision revision = {std::exchange(pass->trimmed_at, 0), 0};
  RETURN_IF_ERROR(Added(pass->origins.Add(revision, pass->trimmed_origin)));
  FillKeyValue(pass->trimmed_key, {}, &kv_);
  return AddVersion(revision, /*tombstone=*/true, {}, pass);
}

absl::Status VersionExport::FillChanges(Pass* pass) {
  // Each change has the size of all changes before it, so a gap shows.
  int64_t written = kWrittenUnknown;
  const int64_t gaps_below = TrimmedTo(view_.trims());
  const auto add = [&](Revision revision, const Change& change, size_t encoded_bytes) {
    if (pass->planning) RETURN_IF_ERROR(CountSteps(1));
    const bool is_trimmed = IsTrimmed(view_.trims(), change.key, revision);
    ASSIGN_OR_RETURN(const bool stays, is_trimmed ? OutlastsTrim(revision, change.key) : true);
    if (!stays && revision.sub == 0) {
      pass->trimmed_at = revision.main;
      pass->trimmed_key = change.key;
      pass->trimmed_origin = EncodeOrigin(change.origin(), change.message);
    }
    if (!stays) return absl::OkStatus();
    if (pass->trimmed_at == revision.main) RETURN_IF_ERROR(AddTrimmedOrigin(pass));
    RETURN_IF_ERROR(CheckNoGap(written, change.written, revision.main));
    const bool tombstone = change.kind == ChangeKind::kDelete;
    // A restore does not know the sizes at the compact revision. FillLive has counted its keys.
    if (revision.main > compact_revision_) {
      if (revision.main >= gaps_below) written = change.written;
      if (tombstone) --pass->keys;
      if (change.creates() || is_trimmed) ++pass->keys;
    }
    if (written != kWrittenUnknown)
      written += static_cast<int64_t>(WrittenBytes(change, encoded_bytes));
    RETURN_IF_ERROR(
        Added(pass->origins.Add(revision, EncodeOrigin(change.origin(), change.message))));
    // The datum of a delete is empty, so only the key is encoded.
    FillKeyValue(change.key, change.datum, &kv_);
    return AddVersion(revision, tombstone, change.datum, pass);
  };
  RETURN_IF_ERROR(ForEachChange(compact_revision_, add));
  return CheckNoGap(written, view_.numbers.written_bytes, view_.numbers.revision + 1);
}

absl::Status VersionExport::AddVersion(Revision revision, bool tombstone, const Datum& datum,
                                       Pass* pass) {
  EncodeBucketKey({revision, tombstone}, &pass->bucket_key);
  if (pass->planning) {
    return Added(pass->versions->Add(pass->bucket_key,
                                     kv_.ByteSizeLong() + ValueFieldBytes(datum.apart_bytes), {}));
  }
  if (datum.apart_bytes != 0) {
    ASSIGN_OR_RETURN(*kv_.mutable_value(),
                     pass->values.Read(revision, datum.apart_bytes, datum.apart_checksum));
  }
  kv_.SerializeToString(&encoded_);
  return Added(pass->versions->Add(pass->bucket_key, encoded_.size(), encoded_));
}

}  // namespace store

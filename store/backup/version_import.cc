// SPDX-License-Identifier: Apache-2.0

#include "store/backup/version_import.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/named_thread.h"
#include "base/status.h"
#include "proto/etcd/kv.pb.h"
#include "store/backup/key_bucket.h"
#include "store/backup/origin_bucket.h"
#include "store/engine/sorted_spool.h"
#include "store/format/state_hash.h"
#include "store/versions/pending_writes.h"

namespace store {
namespace {

constexpr size_t kImportWriteBytes = 1 << 20;

absl::Status WrongChange(Revision revision, const char* why) {
  return absl::DataLossError(absl::StrCat("the snapshot's change of revision ", revision.main, ".",
                                          revision.sub, ": ", why));
}

// Replaces `*bytes`. `change` must not point into that string.
std::string_view EncodeInto(std::string* bytes, const Change& change) {
  bytes->resize(EncodedChangeBytes(change));
  EncodeChange(bytes->data(), change);
  return *bytes;
}

class VersionImport {
 public:
  VersionImport(const bolt::FileReader& file, const VersionTarget& target)
      : file_(file),
        target_(target),
        numbers_(*target.numbers),
        read_before_(file.read_bytes()),
        origins_(&file),
        pending_(std::make_unique<PendingWrites>(target.engine)),
        written_(std::make_unique<PendingWrites>(target.engine)),
        by_key_(std::make_unique<SortedSpool>(target.spool_path)),
        by_revision_(target.spool_path) {}

  ~VersionImport() { writer_.Join(); }

  absl::StatusOr<ImportedVersions> Run() {
    RETURN_IF_ERROR(file_.ForEach(kKeyBucket, std::bind_front(&VersionImport::ReadVersion, this)));
    is_read_ = true;
    RETURN_IF_ERROR(by_key_->Finish());
    RETURN_IF_ERROR(by_key_->ForEach(SortedSpool::Bodies::kRead,
                                     std::bind_front(&VersionImport::LinkVersion, this)));
    EndKey();
    by_key_.reset();
    RETURN_IF_ERROR(by_revision_.Finish());
    RETURN_IF_ERROR(by_revision_.ForEach(SortedSpool::Bodies::kRead,
                                         std::bind_front(&VersionImport::WriteRecord, this)));
    Write();
    // A compaction may have removed the newest changes, if they were deletes.
    numbers_.revision = std::max({numbers_.revision, last_.main, numbers_.compact_revision});
    imported_.last_changed_at = last_.main;
    imported_.hash = hash_.value();
    return imported_;
  }

 private:
  // The versions up to the compact revision have gaps, and only the last one of a key counts.
  bool IsCompacted(Revision revision) const { return revision.main <= numbers_.compact_revision; }

  absl::Status ReadVersion(std::string_view bucket_key, std::string_view value) {
    ASSIGN_OR_RETURN(const BucketKey at, DecodeBucketKey(bucket_key));
    const Revision revision = at.revision;
    // `etcdutl snapshot restore --bump-revision` records the new revision in this way.
    if (value.empty() && IsCompacted(revision)) {
      imported_.bumped_to = revision.main;
      return absl::OkStatus();
    }
    if (!kv_.ParseFromArray(value.data(), static_cast<int>(value.size())) || kv_.key().empty()) {
      return absl::DataLossError(
          absl::StrCat("the snapshot's change at revision ", revision.main, " cannot be read"));
    }
    if (!IsCompacted(revision)) {
      if (revision.sub != (last_.main == revision.main ? last_.sub + 1 : 0) &&
          revision.main >= TrimmedTo(*target_.trims)) {
        return WrongChange(revision, "changes before it are missing");
      }
      if (!at.tombstone && kv_.mod_revision() != revision.main) {
        return WrongChange(revision, "it names another revision");
      }
    }
    last_ = revision;
    ++imported_.versions;

    ASSIGN_OR_RETURN(const OriginReader::Record note, origins_.Of(revision));
    Change change = {.kind = at.tombstone ? ChangeKind::kDelete : ChangeKind::kPut, .written = 0};
    if (revision.sub == 0) change.message = note.message;
    if (!at.tombstone) {
      change.datum = {kv_.create_revision(), revision, kv_.version(), kv_.lease(), kv_.value()};
      change.datum.origin = note.origin;
      target_.layout.Place(&change.datum);
    } else if (revision.sub == 0) {
      change.delete_origin = note.origin;
    }
    const std::string revision_key = RevisionKey(revision);
    if (change.datum.apart_bytes != 0) Put(Family::kValue, revision_key, kv_.value());
    RETURN_IF_ERROR(by_key_->Add({kv_.key(), revision_key, EncodeInto(&encoded_, change)}));

    hash_.Fold(base::Crc32c(value));
    hash_.Fold(static_cast<uint64_t>(note.origin.time_ms));
    for (const std::string_view text : {bucket_key, note.origin.user, note.message})
      hash_.Fold(text);
    bytes_to_sort_ += (IsCompacted(revision) ? 1 : 2) * encoded_.size();
    return Advance(value.size());
  }

  absl::Status LinkVersion(const SortedSpool::Item& item) {
    if (item.key != key_) {
      EndKey();
      key_ = item.key;
    }
    const Revision revision = DecodeRevision(item.head.data());
    ASSIGN_OR_RETURN(Change change, DecodeChange(item.body));
    change.key = key_;
    if (!IsCompacted(revision) && !IsTrimmed(*target_.trims, key_, revision))
      RETURN_IF_ERROR(LinkToPrior(revision, &change));
    if (exists() && prior_.apart_bytes != 0) {
      RETURN_IF_ERROR(Sort(Family::kReplaced, changed_at_,
                           EncodeReplaced({revision.main, prior_.apart_bytes})));
    }
    EncodeInto(&encoded_, change);
    // The changes at the compact revision are kept, because watchers may start there.
    if (revision.main >= numbers_.compact_revision) {
      RETURN_IF_ERROR(Sort(Family::kRevision, revision, encoded_));
    }
    changed_at_ = revision;
    prior_bytes_ = change.kind == ChangeKind::kPut ? DatumBytesOf(change, encoded_) : "";
    if (exists()) RETURN_IF_ERROR(DecodeDatum(prior_bytes_, &prior_));
    return Advance(item.body.size());
  }

  absl::Status LinkToPrior(Revision revision, Change* change) {
    if (change->kind == ChangeKind::kDelete) {
      if (!exists()) return WrongChange(revision, "it deletes a key that does not exist");
    } else if (change->datum.timestamp != (exists() ? prior_.timestamp + 1 : 1) ||
               change->datum.create_revision !=
                   (exists() ? prior_.create_revision : revision.main)) {
      return WrongChange(revision,
                         "its revisions or its version do not match the key's earlier changes");
    }
    if (exists() || !IsCompacted(changed_at_)) change->previous = changed_at_;
    if (!exists()) return absl::OkStatus();
    change->datum.links = links_ = LinksAfter(prior_);
    if (!IsCompacted(changed_at_)) return absl::OkStatus();
    numbers_.size_offset += live_bytes();
    return Sort(Family::kKept, revision, prior_bytes_);
  }

  void EndKey() {
    if (exists()) {
      Put(Family::kDatum, key_, prior_bytes_);
      Put(Family::kPresence, key_, {});
      if (prior_.lease != 0) Put(Family::kLeaseKey, LeaseUserKey(prior_.lease, key_), {});
      target_.limits->Count({key_, prior_.origin.user, prior_.value_bytes()}, 1);
      ++imported_.keys;
      numbers_.live_bytes += live_bytes();
      if (IsCompacted(changed_at_)) numbers_.size_offset += live_bytes();
    } else if (!key_.empty() && !IsCompacted(changed_at_)) {
      Put(Family::kDeleted, key_, RevisionKey(changed_at_));
    }
    changed_at_ = {};
    prior_bytes_.clear();
  }

  bool exists() const { return !prior_bytes_.empty(); }
  int64_t live_bytes() const { return static_cast<int64_t>(key_.size() + prior_.value_bytes()); }

  absl::Status Sort(Family family, Revision revision, std::string_view record) {
    const char head = static_cast<char>(family);
    return by_revision_.Add({RevisionKey(revision), {&head, 1}, record});
  }

  absl::Status WriteRecord(const SortedSpool::Item& item) {
    const auto family = static_cast<Family>(item.head.front());
    if (family != Family::kRevision) {
      Put(family, item.key, item.body);
      return Advance(item.body.size());
    }
    ASSIGN_OR_RETURN(Change change, DecodeChange(item.body));
    if (!IsCompacted(DecodeRevision(item.key.data()))) {
      change.written = numbers_.written_bytes;
      numbers_.written_bytes += static_cast<int64_t>(WrittenBytes(change, item.body.size()));
    }
    Put(family, item.key, EncodeInto(&encoded_, change));
    return Advance(item.body.size());
  }

  void Put(Family family, std::string_view key, std::string_view value) {
    pending_->Put(family, pending_->Copy(key), pending_->Copy(value));
  }

  // The engine needs as long for a record as all the rest, so it gets another thread.
  void Write() {
    writer_.Join();
    written_->Clear();
    std::swap(pending_, written_);
    writer_.Start("import", [this] { target_.engine->Write(written_->operations()); });
  }

  // A byte that passes a spool takes about as long as one that is read from the file.
  absl::Status Advance(size_t bytes) {
    if (pending_->bytes() >= kImportWriteBytes) Write();
    (is_read_ ? sorted_bytes_ : read_bytes_) += bytes;
    if (read_bytes_ + sorted_bytes_ < report_at_) return absl::OkStatus();
    report_at_ = read_bytes_ + sorted_bytes_ + kImportWriteBytes;
    const double of_file =
        is_read_ ? 1 : base::ShareOf(file_.read_bytes() - read_before_, file_.file_bytes());
    return target_.on_progress(
        of_file * base::ShareOf(read_bytes_ + sorted_bytes_, read_bytes_ + bytes_to_sort_));
  }

  const bolt::FileReader& file_;
  const VersionTarget& target_;
  AppliedRecord& numbers_;
  const uint64_t read_before_;
  OriginReader origins_;
  std::unique_ptr<PendingWrites> pending_;
  // It belongs to writer_ while that runs.
  std::unique_ptr<PendingWrites> written_;
  base::NamedThread writer_;
  // Head: the revision. Body: the change, without its key and its links.
  std::unique_ptr<SortedSpool> by_key_;
  // Head: the family. Body: the record.
  SortedSpool by_revision_;
  ImportedVersions imported_;
  StateHash hash_{0};
  Revision last_;

  // The key of pass 2, its last change so far, and its datum. prior_bytes_ is empty without one.
  std::string key_;
  Revision changed_at_;
  std::string prior_bytes_;
  Datum prior_;

  bool is_read_ = false;
  uint64_t read_bytes_ = 0;
  uint64_t bytes_to_sort_ = 0;
  uint64_t sorted_bytes_ = 0;
  uint64_t report_at_ = 0;

  // Buffers that are reused from one version to the next.
  mvccpb::KeyValue kv_;
  std::string links_;
  std::string encoded_;
};

}  // namespace

absl::StatusOr<ImportedVersions> ImportVersions(const bolt::FileReader& file,
                                                const VersionTarget& target) {
  return VersionImport(file, target).Run();
}

}  // namespace store

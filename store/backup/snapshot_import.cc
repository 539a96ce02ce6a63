// SPDX-License-Identifier: Apache-2.0

#include "store/backup/snapshot_import.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "proto/etcd/kv.pb.h"
#include "proto/etcd_snapshot.pb.h"
#include "store/auth/auth_record.h"
#include "store/backup/first_state.h"
#include "store/backup/import_target.h"
#include "store/backup/origin_bucket.h"
#include "store/backup/retained_buckets.h"
#include "store/backup/state_bucket.h"
#include "store/format/applied_record.h"
#include "store/format/state_format.h"
#include "store/kv/change_writer.h"
#include "store/kv/lease.h"
#include "store/versions/pending_writes.h"

namespace store {
namespace {

constexpr size_t kBucketKeyBytes = 17;
// The size of one write.
constexpr size_t kBatchOperations = 20'000;
constexpr size_t kBatchBytes = 8 << 20;
// Leaves room for all later writes.
constexpr int64_t kBumpedRevisionMax = 9'000'000'000'000'000'000;

struct BucketKey {
  Revision revision;
  bool tombstone = false;
};

absl::StatusOr<BucketKey> DecodeBucketKey(std::string_view key) {
  const bool tombstone = key.size() == kBucketKeyBytes + 1 && key.back() == 't';
  if (key.size() < kBucketKeyBytes || key[8] != '_' ||
      (key.size() != kBucketKeyBytes && !tombstone)) {
    return absl::DataLossError("the snapshot has a key that is not a revision");
  }
  const auto main = static_cast<int64_t>(DecodeFixed64(key.data()));
  const uint64_t sub = DecodeFixed64(key.data() + 9);
  if (main <= 0 || sub > INT32_MAX) {
    return absl::DataLossError("the snapshot has an invalid revision");
  }
  return BucketKey{{main, static_cast<int32_t>(sub)}, tombstone};
}

// The compact revision in the bucket `meta`. kNeverCompacted if there is none.
absl::StatusOr<int64_t> ReadCompactRevision(const bolt::FileReader& file) {
  int64_t compact_revision = kNeverCompacted;
  RETURN_IF_ERROR(
      file.ForEach("meta", [&](std::string_view name, std::string_view value) -> absl::Status {
        if (name != "scheduledCompactRev" && name != "finishedCompactRev") return absl::OkStatus();
        // No change has revision 0, but a client can compact there.
        if (value.size() == kBucketKeyBytes && DecodeFixed64(value.data()) == 0) {
          compact_revision = std::max<int64_t>(compact_revision, 0);
          return absl::OkStatus();
        }
        ASSIGN_OR_RETURN(const BucketKey compacted, DecodeBucketKey(value));
        compact_revision = std::max(compact_revision, compacted.revision.main);
        return absl::OkStatus();
      }));
  return compact_revision;
}

// Files of etcd and of older releases state no format.
absl::Status CheckFormat(const bolt::FileReader& file) {
  return file.ForEach("meta", [](std::string_view name, std::string_view value) -> absl::Status {
    if (name != "datumFormat") return absl::OkStatus();
    base::Format format = 0;
    if (!absl::SimpleAtoi(std::string(value), &format)) {
      return base::NewerDataError("the snapshot has an unknown format");
    }
    return base::CheckFormatKnown("the snapshot", format);
  });
}

class Importer {
 public:
  Importer(const bolt::FileReader& file, const ImportOptions& options, Engine* engine,
           uint64_t versions)
      : file_(file),
        options_(options),
        engine_(engine),
        target_(engine, versions, options.spool_path),
        pending_(&target_),
        writer_(&pending_, &numbers_, &limits_),
        origins_(&file) {}

  absl::StatusOr<Imported> Run() {
    ASSIGN_OR_RETURN(numbers_.compact_revision, ReadCompactRevision(file_));
    numbers_.compacted_at = std::max<int64_t>(numbers_.compact_revision, 0);
    RETURN_IF_ERROR(TakeState());
    RETURN_IF_ERROR(ExpectKeys());
    RETURN_IF_ERROR(TakeAuth());
    RETURN_IF_ERROR(TakeLeases());
    RETURN_IF_ERROR(file_.ForEach("key", [this](std::string_view key, std::string_view value) {
      return TakeChange(key, value);
    }));
    EndRevision();
    EndBase();
    Write();
    RETURN_IF_ERROR(written_);
    RETURN_IF_ERROR(target_.Finish([this](uint64_t keys) { return Proceed(keys); }));
    RETURN_IF_ERROR(TakeRetained());
    RETURN_IF_ERROR(FinishRevisions());
    RETURN_IF_ERROR(TakeFirstState());
    TakeCluster();
    Write();
    engine_->Flush();
    RETURN_IF_ERROR(engine_->damage());
    imported_.revision = numbers_.revision;
    imported_.compact_revision = numbers_.compact_revision;
    return imported_;
  }

 private:
  absl::Status TakeState() {
    ASSIGN_OR_RETURN(saved_, ReadStateBucket(file_));
    if (!saved_.has_value()) return absl::OkStatus();
    // CheckFormat has refused a file whose content needs a newer format.
    imported_.format = static_cast<base::Format>(
        std::clamp<int64_t>(saved_->format, base::kUnstatedFormat, base::kNewestFormat));
    if (imported_.format >= kFormatOfValuesApart) apart_bytes_min_ = options_.apart_bytes_min;
    writer_.set_apart_bytes_min(apart_bytes_min_);
    if (imported_.format >= kFormatOfHistory) writer_.RecordOrigins();
    numbers_.compact_revision = std::max(numbers_.compact_revision, saved_->compact_revision);
    // Their uses are counted again, because etcd may have changed the keys.
    for (const LimitState& state : saved_->limits) {
      RETURN_IF_ERROR(limits_.Set(state.limit(), {}, &pending_));
    }
    return absl::OkStatus();
  }

  absl::Status ExpectKeys() {
    mvccpb::KeyValue kv;
    return file_.ForEach("key", [&](std::string_view, std::string_view value) {
      // TakeChange reports a version that cannot be read.
      if (kv.ParseFromArray(value.data(), static_cast<int>(value.size()))) target_.Expect(kv.key());
      return absl::OkStatus();
    });
  }

  absl::Status Proceed(uint64_t keys_written) const {
    RETURN_IF_ERROR(written_);
    return options_.proceed ? options_.proceed(imported_.changes, keys_written) : absl::OkStatus();
  }

  absl::Status TakeAuth() {
    std::string auth_revision;
    RETURN_IF_ERROR(file_.ForEach("auth", [&](std::string_view name, std::string_view value) {
      const bool wanted =
          name == kAuthRevisionName || (name == kAuthEnabledName && !options_.accept_auth_off);
      if (wanted) Put(Family::kAuth, std::string(name), value);
      if (name == kAuthRevisionName) auth_revision = value;
      return absl::OkStatus();
    }));
    // The file does not say when users got their passwords. So only tokens from the last revision
    // remain valid.
    RETURN_IF_ERROR(file_.ForEach("authUsers", [&](std::string_view name, std::string_view) {
      Put(Family::kAuth, absl::StrCat(std::string(kAuthSincePrefix), std::string(name)),
          auth_revision);
      return absl::OkStatus();
    }));
    const auto take = [&](const char* bucket, std::string_view prefix, uint64_t* count) {
      return file_.ForEach(bucket, [&](std::string_view name, std::string_view value) {
        Put(Family::kAuth, absl::StrCat(std::string(prefix), std::string(name)), value);
        ++*count;
        return absl::OkStatus();
      });
    };
    RETURN_IF_ERROR(take("authUsers", kAuthUserPrefix, &imported_.users));
    return take("authRoles", kAuthRolePrefix, &imported_.roles);
  }

  absl::Status TakeLeases() {
    return file_.ForEach("lease", [&](std::string_view, std::string_view value) -> absl::Status {
      datum::etcd_snapshot::Lease lease;
      if (!lease.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
        return absl::DataLossError("the snapshot has a lease that cannot be read");
      }
      ++imported_.leases;
      return leases_.Grant(lease.id(), lease.ttl(), &pending_);
    });
  }

  absl::Status TakeChange(std::string_view bucket_key, std::string_view value) {
    ASSIGN_OR_RETURN(const BucketKey at, DecodeBucketKey(bucket_key));
    // `etcdutl snapshot restore --bump-revision` records the new revision in this way.
    if (value.empty() && at.revision.main <= numbers_.compact_revision) {
      bumped_to_ = at.revision.main;
      return absl::OkStatus();
    }
    mvccpb::KeyValue kv;
    if (!kv.ParseFromArray(value.data(), static_cast<int>(value.size())) || kv.key().empty()) {
      return absl::DataLossError(
          absl::StrCat("the snapshot's change at revision ", at.revision.main, " cannot be read"));
    }
    ++imported_.changes;
    last_changed_at_ = at.revision.main;
    if (open_revision_ != at.revision.main) EndRevision();
    if (WriteIfLarge()) RETURN_IF_ERROR(Proceed(0));
    ASSIGN_OR_RETURN(const OriginReader::Record note, origins_.Of(at.revision));
    Prior prior;
    RETURN_IF_ERROR(writer_.ReadPrior(kv.key(), /*want_value=*/false, &prior));
    keys_ += (at.tombstone ? 0 : 1) - (prior.exists ? 1 : 0);
    if (at.revision.main <= numbers_.compact_revision) return TakeBase(at, kv, note, prior);
    EndBase();
    return TakeLater(at, kv, note, prior);
  }

  // Handles a version at or below the compact revision. The last version of each key there was live
  // when the store was compacted.
  absl::Status TakeBase(const BucketKey& at, const mvccpb::KeyValue& kv,
                        const OriginReader::Record& note, const Prior& prior) {
    numbers_.revision = at.revision.main;
    if (prior.datum.apart_bytes != 0) {
      Put(Family::kReplaced, RevisionKey(prior.datum.mod_revision),
          EncodeReplaced({at.revision.main, prior.datum.apart_bytes}));
    }
    if (prior.exists) {
      limits_.Count({kv.key(), prior.datum.origin.user, prior.value_bytes}, -1);
      numbers_.live_bytes -= static_cast<int64_t>(kv.key().size() + prior.value_bytes);
      if (prior.datum.lease != 0) {
        Delete(Family::kLeaseKey, LeaseUserKey(prior.datum.lease, kv.key()));
      }
    }
    Change change;
    change.kind = at.tombstone ? ChangeKind::kDelete : ChangeKind::kPut;
    change.written = 0;
    change.key = kv.key();
    change.datum = {kv.create_revision(), at.revision, kv.version(), kv.lease(), kv.value()};
    change.datum.origin = note.origin;
    if (at.revision.sub == 0) {
      if (at.tombstone) change.delete_origin = note.origin;
      change.message = note.message;
    }
    if (kv.value().size() >= apart_bytes_min_) {
      change.datum.apart_bytes = static_cast<uint32_t>(kv.value().size());
      Put(Family::kValue, RevisionKey(at.revision), kv.value());
    }
    std::string encoded(EncodedChangeBytes(change), '\0');
    EncodeChange(encoded.data(), change);
    // The changes at the compact revision are kept, because watchers may start there.
    if (at.revision.main == numbers_.compact_revision) {
      Put(Family::kRevision, RevisionKey(at.revision), encoded);
    }
    if (at.tombstone) {
      Delete(Family::kDatum, kv.key());
      Delete(Family::kPresence, kv.key());
      return absl::OkStatus();
    }
    Put(Family::kDatum, kv.key(), DatumBytesOf(change, encoded));
    Put(Family::kPresence, kv.key(), {});
    if (kv.lease() != 0) Put(Family::kLeaseKey, LeaseUserKey(kv.lease(), kv.key()), {});
    numbers_.live_bytes += static_cast<int64_t>(kv.key().size() + kv.value().size());
    limits_.Count({kv.key(), note.origin.user, kv.value().size()}, 1);
    return absl::OkStatus();
  }

  absl::Status TakeLater(const BucketKey& at, const mvccpb::KeyValue& kv,
                         const OriginReader::Record& note, const Prior& prior) {
    const auto wrong = [&](std::string_view why) {
      return absl::DataLossError(absl::StrCat("the snapshot's change of revision ",
                                              at.revision.main, ".", at.revision.sub, ": ",
                                              std::string(why)));
    };
    if (open_revision_ != at.revision.main) {
      numbers_.revision = at.revision.main - 1;
      writer_.Begin();
      open_revision_ = at.revision.main;
      next_sub_ = 0;
    }
    if (at.revision.sub != next_sub_++) return wrong("changes before it are missing");
    writer_.SetOrigin(note.origin, note.message);
    if (at.tombstone) {
      if (!prior.exists) return wrong("it deletes a key that does not exist");
      return writer_.Delete(kv.key(), prior);
    }
    const int64_t version = prior.exists ? prior.datum.timestamp + 1 : 1;
    const int64_t created = prior.exists ? prior.datum.create_revision : at.revision.main;
    if (kv.version() != version || kv.create_revision() != created ||
        kv.mod_revision() != at.revision.main) {
      return wrong("its revisions or its version do not match the key's earlier changes");
    }
    return writer_.Put(kv.key(), kv.value(), kv.lease(), prior);
  }

  void EndRevision() {
    if (open_revision_ != 0) writer_.End();
    open_revision_ = 0;
  }

  // Ends the part up to the compact revision. Later changes count towards the size of the store.
  void EndBase() {
    if (std::exchange(base_ended_, true)) return;
    if (numbers_.compact_revision > 0) {
      // The revision is at least the compact revision, even if the newest changes were deletes that
      // the compaction removed.
      numbers_.revision = std::max(numbers_.revision, numbers_.compact_revision);
      numbers_.size_offset = numbers_.live_bytes;
    }
  }

  // False if etcd has changed a key since Datum has saved the file at `revision`. A compaction may
  // have removed every trace of a delete.
  bool IsAsSaved(int64_t revision) const {
    if (last_changed_at_ > revision) return false;
    if (saved_.has_value()) return keys_ == saved_->keys;
    return numbers_.compact_revision <= std::max(revision, bumped_to_);
  }

  absl::Status TakeRetained() {
    ASSIGN_OR_RETURN(SavedRetention found, ReadRetentionBucket(file_));
    if (found.state.edition() == 0) return absl::OkStatus();
    imported_.format = std::max(imported_.format, kFormatOfHistory);
    RetentionWriter retention(&pending_, &numbers_);
    if (IsAsSaved(found.revision)) {
      RETURN_IF_ERROR(ReadRetainedBucket(file_, [&](StoredRecord record) {
        WriteIfLarge();
        return retention.Add(std::move(record));
      }));
      for (const LimitState& state : saved_.value_or(SavedState()).limits) {
        limits_.Recount(state.limit().name(), state.retained_bytes());
      }
    } else {
      // etcd has not copied its changes, so the records have holes.
      LOG(WARNING)
          << "retained history not restored cause=\"etcd has written since Datum saved it\"";
      for (RuleState& rule : *found.state.mutable_rules()) rule.clear_complete_from();
      found.state.set_edition(found.state.edition() + 1);
    }
    retention.Store(std::move(found.state));
    return absl::OkStatus();
  }

  absl::Status FinishRevisions() {
    // After an earlier bump, no change has the newest revision.
    if (saved_.has_value()) {
      numbers_.revision = std::max(numbers_.revision, saved_->revision);
    }
    if (options_.bump_revision > std::max<int64_t>(kBumpedRevisionMax - numbers_.revision, 0)) {
      return absl::InvalidArgumentError(
          absl::StrCat("--bump-revision: the revision must stay below ", kBumpedRevisionMax));
    }
    numbers_.revision += options_.bump_revision;
    if (!options_.mark_compacted) return absl::OkStatus();
    numbers_.compact_revision = numbers_.revision;
    numbers_.compacted_at = numbers_.revision;
    numbers_.size_offset = numbers_.live_bytes - numbers_.written_bytes;
    return absl::OkStatus();
  }

  absl::Status TakeFirstState() {
    uint64_t hash = options_.first_state;
    if (hash == 0 && saved_.has_value()) {
      ASSIGN_OR_RETURN(hash, HashBackup(file_, numbers_, options_.accept_auth_off));
    }
    if (hash != 0) Put(Family::kApplied, kFirstStateName, EncodeFirstState(hash));
    return absl::OkStatus();
  }

  void TakeCluster() {
    ClusterRecord cluster;
    cluster.SetConfiguration(options_.configuration, options_.position.index, &pending_);
    for (const Member& member : options_.members) cluster.SetMember(member, &pending_);
    for (const uint64_t id : options_.removed) {
      Member removed;
      removed.set_id(id);
      cluster.SetMember(removed, &pending_);
      cluster.RemoveMember(id, &pending_);
    }
    for (const Alarm& alarm : options_.alarms) cluster.Raise(alarm, &pending_);
    limits_.WriteUses(&pending_);
    if (imported_.format > base::kUnstatedFormat) {
      Put(Family::kApplied, kFormatName, EncodeFormat(imported_.format));
    }
    numbers_.applied = options_.position;
    Put(Family::kApplied, std::string(kPositionName), EncodeAppliedRecord(numbers_));
  }

  void Put(Family family, std::string_view key, std::string_view value) {
    pending_.Put(family, pending_.Copy(key), pending_.Copy(value));
  }
  void Delete(Family family, std::string_view key) { pending_.Delete(family, pending_.Copy(key)); }

  // True if it has written.
  bool WriteIfLarge() {
    if (pending_.bytes() < kBatchBytes && pending_.operations().size() < kBatchOperations)
      return false;
    Write();
    return true;
  }

  void Write() {
    written_.Update(target_.Write(pending_.operations()));
    pending_.Clear();
  }

  const bolt::FileReader& file_;
  const ImportOptions& options_;
  Engine* const engine_;
  ImportTarget target_;
  // The first error of a write.
  absl::Status written_;
  AppliedRecord numbers_;
  PendingWrites pending_;
  LimitTable limits_;
  ChangeWriter writer_;
  OriginReader origins_;
  std::optional<SavedState> saved_;
  LeaseTable leases_;
  Imported imported_;
  // The revision above the compact revision whose changes are being written. 0 for none.
  int64_t open_revision_ = 0;
  int32_t next_sub_ = 0;
  bool base_ended_ = false;
  size_t apart_bytes_min_ = SIZE_MAX;
  int64_t keys_ = 0;
  // The revisions of the newest change, and of etcdutl's newest bump.
  int64_t last_changed_at_ = 0;
  int64_t bumped_to_ = 0;
};

}  // namespace

absl::StatusOr<Imported> ImportSnapshot(const bolt::FileReader& file, const ImportOptions& options,
                                        Engine* engine) {
  RETURN_IF_ERROR(CheckFormat(file));
  uint64_t versions = 0;
  RETURN_IF_ERROR(file.ForEach("key", [&](std::string_view, std::string_view) {
    ++versions;
    return absl::OkStatus();
  }));
  return Importer(file, options, engine, versions).Run();
}

absl::StatusOr<SnapshotSummary> SummarizeSnapshot(const bolt::FileReader& file) {
  SnapshotSummary summary;
  summary.version = "3.5";  // older versions do not store their version
  std::set<std::string> live;
  ASSIGN_OR_RETURN(const std::vector<std::string> buckets, file.Buckets());
  for (const std::string& bucket : buckets) {
    summary.hash = base::Crc32c(bucket, summary.hash);
    const bool is_keys = bucket == "key";
    RETURN_IF_ERROR(
        file.ForEach(bucket, [&](std::string_view key, std::string_view value) -> absl::Status {
          summary.hash = base::Crc32c(key, summary.hash);
          summary.hash = base::Crc32c(value, summary.hash);
          if (bucket == "meta" && key == "storageVersion") summary.version = value;
          if (!is_keys) return absl::OkStatus();
          ASSIGN_OR_RETURN(const BucketKey at, DecodeBucketKey(key));
          summary.revision = at.revision.main;
          mvccpb::KeyValue kv;
          if (!kv.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
            return absl::DataLossError("the snapshot has a change that cannot be read");
          }
          if (at.tombstone) {
            live.erase(kv.key());
          } else {
            live.insert(kv.key());
          }
          return absl::OkStatus();
        }));
  }
  summary.total_keys = live.size();
  return summary;
}

}  // namespace store

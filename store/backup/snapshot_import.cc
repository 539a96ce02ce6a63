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
#include "store/auth/former_passwords.h"
#include "store/backup/first_state.h"
#include "store/backup/key_bucket.h"
#include "store/backup/new_cluster.h"
#include "store/backup/policy_bucket.h"
#include "store/backup/retained_buckets.h"
#include "store/backup/state_bucket.h"
#include "store/backup/version_import.h"
#include "store/format/applied_record.h"
#include "store/format/state_format.h"
#include "store/kv/lease.h"
#include "store/retention/retention_writer.h"
#include "store/versions/pending_writes.h"
#include "store/versions/value_migration.h"

namespace store {
namespace {

// Older releases restore a file that states no format to format 1, and members that they have
// restored must fit. But a larger file would then be written twice, and read again at the start.
constexpr uint64_t kFormat1BytesMax = 32 << 20;
// The size of one write.
constexpr size_t kBatchOperations = 20'000;
constexpr size_t kBatchBytes = 8 << 20;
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
  Importer(const bolt::FileReader& file, const ImportOptions& options, Engine* engine)
      : file_(file), options_(options), engine_(engine), pending_(engine) {}

  absl::StatusOr<Imported> Run() {
    ASSIGN_OR_RETURN(numbers_.compact_revision, ReadCompactRevision(file_));
    numbers_.compacted_at = std::max<int64_t>(numbers_.compact_revision, 0);
    RETURN_IF_ERROR(TakeState());
    RETURN_IF_ERROR(TakeAuth());
    RETURN_IF_ERROR(TakeLeases());
    ASSIGN_OR_RETURN(SavedRetention retention, ReadRetentionBucket(file_));
    RETURN_IF_ERROR(TakeVersions(retention.state.trims()));
    RETURN_IF_ERROR(TakeRetained(std::move(retention)));
    ASSIGN_OR_RETURN(numbers_.policy_bytes, ImportPolicyBucket(file_, engine_));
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
    imported_.is_raised = !saved_.has_value() && file_.file_bytes() > kFormat1BytesMax;
    imported_.format = imported_.is_raised ? base::kNewestFormat : options_.format;
    is_as_in_older_releases_ = !saved_.has_value() && imported_.format == base::kUnstatedFormat;
    if (!saved_.has_value()) return absl::OkStatus();
    // CheckFormat has refused a file whose content needs a newer format.
    imported_.format = static_cast<base::Format>(
        std::clamp<int64_t>(saved_->format, options_.format, base::kNewestFormat));
    numbers_.compact_revision = std::max(numbers_.compact_revision, saved_->compact_revision);
    if (!saved_->former_passwords.empty())
      Put(Family::kAuth, kFormerPasswordsName, saved_->former_passwords);
    // Their uses are counted again, because etcd may have changed the keys.
    for (const LimitState& state : saved_->limits) {
      RETURN_IF_ERROR(limits_.Set(state.limit(), {}, &pending_));
    }
    return absl::OkStatus();
  }

  absl::Status TakeVersions(const Trims& trims) {
    ASSIGN_OR_RETURN(
        versions_,
        ImportVersions(file_, {engine_, &numbers_, &limits_,
                               ValueLayout::Of(imported_.format, options_.apart_bytes_min),
                               options_.spool_path, options_.on_progress, &trims}));
    imported_.changes = versions_.versions;
    if (imported_.format >= kFormatOfValuesApart) Put(Family::kApplied, kValuesApartName, {});
    return absl::OkStatus();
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

  // False if etcd has changed a key since Datum has saved the file at `revision`. A compaction may
  // have removed every trace of a delete.
  bool IsAsSaved(int64_t revision) const {
    if (versions_.last_changed_at > revision) return false;
    if (saved_.has_value()) return versions_.keys == saved_->keys;
    return numbers_.compact_revision <= std::max(revision, versions_.bumped_to);
  }

  absl::Status TakeRetained(SavedRetention found) {
    if (found.state.ByteSizeLong() == 0) return absl::OkStatus();
    if (found.state.has_trims()) found.state.mutable_trims()->clear_sizes();
    imported_.format =
        std::max(imported_.format, found.state.has_clock() ? kFormatOfClock : kFormatOfHistory);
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
    ASSIGN_OR_RETURN(
        imported_.ancestry,
        BeginIncarnation(options_, saved_.value_or(SavedState()).ancestry, &numbers_, &pending_));
    return absl::OkStatus();
  }

  absl::Status TakeFirstState() {
    uint64_t hash = options_.first_state;
    if (hash == 0 && !is_as_in_older_releases_) {
      ASSIGN_OR_RETURN(hash, HashBackup(file_, versions_.hash + imported_.format, numbers_,
                                        options_.accept_auth_off));
    }
    if (hash != 0) Put(Family::kApplied, kFirstStateName, EncodeFirstState(hash));
    return absl::OkStatus();
  }

  void TakeCluster() {
    WriteCluster(options_, &pending_);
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
  void WriteIfLarge() {
    if (pending_.bytes() >= kBatchBytes || pending_.operations().size() >= kBatchOperations)
      Write();
  }

  void Write() {
    engine_->Write(pending_.operations());
    pending_.Clear();
  }

  const bolt::FileReader& file_;
  const ImportOptions& options_;
  Engine* const engine_;
  AppliedRecord numbers_;
  PendingWrites pending_;
  LimitTable limits_;
  std::optional<SavedState> saved_;
  LeaseTable leases_;
  Imported imported_;
  ImportedVersions versions_;
  bool is_as_in_older_releases_ = false;
};

}  // namespace

absl::StatusOr<Imported> ImportSnapshot(const bolt::FileReader& file, const ImportOptions& options,
                                        Engine* engine) {
  RETURN_IF_ERROR(CheckFormat(file));
  return Importer(file, options, engine).Run();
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

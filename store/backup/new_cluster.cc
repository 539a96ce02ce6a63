// SPDX-License-Identifier: Apache-2.0

#include "store/backup/new_cluster.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "store/ancestry/trail.h"
#include "store/auth/auth_record.h"
#include "store/backup/first_state.h"
#include "store/format/state_format.h"

namespace store {
namespace {

constexpr std::string_view kLineageName = "lineage";

// Leaves room for all later writes.
constexpr int64_t kBumpedRevisionMax = 9'000'000'000'000'000'000;

// Empty if there is no such record.
absl::StatusOr<std::string> ReadNamed(const Reader& state, std::string_view name) {
  std::string record;
  RETURN_IF_ERROR(
      state.Get(Family::kApplied, name, [&](std::string_view bytes) { record = bytes; }).status());
  return record;
}

absl::Status BumpRevision(const ImportOptions& options, int64_t highest, AppliedRecord* numbers) {
  if (options.bump_revision > 0) numbers->revision = std::max(numbers->revision, highest);
  if (options.bump_revision > std::max<int64_t>(kBumpedRevisionMax - numbers->revision, 0)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--bump-revision: the revision must stay below ", kBumpedRevisionMax));
  }
  numbers->revision += options.bump_revision;
  if (!options.mark_compacted) return absl::OkStatus();
  numbers->compact_revision = numbers->revision;
  numbers->compacted_at = numbers->revision;
  numbers->size_offset = numbers->live_bytes - numbers->written_bytes;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Ancestry> BeginIncarnation(const ImportOptions& options, const Ancestry& parent,
                                          AppliedRecord* numbers, PendingWrites* pending) {
  Ancestry next = SuccessorOf(parent, options.known);
  RETURN_IF_ERROR(BumpRevision(options, next.highest_revision(), numbers));
  // A file of etcd or of an older format gets no ancestry, so that older releases restore the same
  // state.
  if (next.ByteSizeLong() == 0) return next;
  if (next.origin() == Ancestry::UNKNOWN) next.set_origin(Ancestry::RESTORED);
  pending->Put(Family::kApplied, kAncestryName, pending->Copy(next.SerializeAsString()));
  return next;
}

void WriteCluster(const ImportOptions& options, PendingWrites* pending) {
  ClusterRecord cluster;
  cluster.SetConfiguration(options.configuration, options.position.index, pending);
  for (const Member& member : options.members) cluster.SetMember(member, pending);
  for (const uint64_t id : options.removed) {
    Member removed;
    removed.set_id(id);
    cluster.SetMember(removed, pending);
    cluster.RemoveMember(id, pending);
  }
  for (const Alarm& alarm : options.alarms) cluster.Raise(alarm, pending);
}

absl::StatusOr<Imported> BeginCluster(const ImportOptions& options, std::string_view lineage,
                                      Engine* engine) {
  ASSIGN_OR_RETURN(const base::Format format, ReadFormat(*engine));
  ASSIGN_OR_RETURN(AppliedRecord numbers, ReadAppliedRecord(*engine));
  ASSIGN_OR_RETURN(const std::string old_first_state, ReadNamed(*engine, kFirstStateName));
  const std::string first_state = EncodeFirstState(options.first_state);
  ASSIGN_OR_RETURN(Ancestry ancestry, ReadAncestry(*engine));
  if (old_first_state != first_state) {
    PendingWrites pending(engine);
    ASSIGN_OR_RETURN(ancestry, BeginIncarnation(options, ancestry, &numbers, &pending));
    numbers.applied = options.position;
    numbers.state_hash = 0;
    numbers.digest = {};
    pending.Delete(Family::kApplied, kTrailName);

    ClusterRecord old_cluster;
    RETURN_IF_ERROR(old_cluster.Load(*engine));
    old_cluster.DeleteRecords(&pending);
    WriteCluster(options, &pending);
    if (options.accept_auth_off) pending.Delete(Family::kAuth, kAuthEnabledName);
    pending.Put(Family::kApplied, kFirstStateName, first_state);
    pending.Put(Family::kApplied, kLineageName, lineage);
    pending.Put(Family::kApplied, kPositionName, pending.Copy(EncodeAppliedRecord(numbers)));
    engine->Write(pending.operations());
    engine->Flush();
    RETURN_IF_ERROR(engine->damage());
  }
  return Imported{.revision = numbers.revision,
                  .compact_revision = numbers.compact_revision,
                  .format = format,
                  .ancestry = ancestry};
}

absl::StatusOr<std::string> ReadLineage(const Reader& state) {
  return ReadNamed(state, kLineageName);
}

absl::StatusOr<AppliedRecord> ReadAppliedRecord(const Reader& state) {
  ASSIGN_OR_RETURN(const std::string record, ReadNamed(state, kPositionName));
  if (record.empty()) return AppliedRecord();
  return DecodeAppliedRecord(record);
}

}  // namespace store

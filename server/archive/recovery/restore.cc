// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/restore.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "base/canary.h"
#include "base/status.h"
#include "server/archive/layout/chain.h"
#include "server/backups/offline_state.h"
#include "server/disk/data_dir.h"
#include "store/ancestry/ancestry.h"
#include "store/backup/first_state.h"
#include "store/backup/new_cluster.h"
#include "store/format/state_hash.h"

namespace server::archive {
namespace {

using datum::archive::Lineage;

// Equal for members that have restored the same entry with the same flags, from whichever backup.
uint64_t FirstStateOf(const Recovered& recovered, const store::ImportOptions& import) {
  store::StateHash hash(recovered.backup.timeline_id());
  hash.Fold(recovered.point.index());
  hash.Fold(static_cast<uint64_t>(import.bump_revision));
  hash.Fold(static_cast<uint64_t>(import.mark_compacted));
  hash.Fold(static_cast<uint64_t>(import.accept_auth_off));
  return std::max(hash.value(), store::kEmptyFirstState + 1);
}

uint64_t RequestHash(const Target& target, const store::ImportOptions& import) {
  store::StateHash hash(target.timeline);
  for (const int64_t number :
       {target.revision.value_or(-1), target.time_ms.value_or(-1), import.bump_revision})
    hash.Fold(static_cast<uint64_t>(number));
  return hash.value();
}

// Members of one cluster may be restored at different times. If the same request has restored the
// archive's owner, and the owner still waits for this member, this returns the owner's lineage. So
// the owner's new timeline changes neither the moment nor the bump. Otherwise only the field
// `request` is set.
absl::StatusOr<Lineage> LineageToJoin(const RecoveryOptions& recovery,
                                      const store::ImportOptions& import, const std::string& name) {
  const base::SystemClock clock;
  Chain chain(recovery.store, &clock);
  RETURN_IF_ERROR(chain.Refresh());
  const datum::archive::Owner& owner = chain.head().owner();
  const bool is_awaited = std::ranges::any_of(import.members, [&](const store::Member& member) {
    return member.name() == name && std::ranges::contains(owner.awaited(), member.id());
  });
  Lineage fresh;
  fresh.set_request(RequestHash(recovery.target, import));
  return is_awaited && owner.lineage().request() == fresh.request() ? owner.lineage() : fresh;
}

// The first multiple of `bump` that exceeds `ahead` by half a bump. With whole multiples, members
// agree although the archive grows between their restores.
int64_t BumpBeyond(int64_t ahead, int64_t bump) {
  if (bump == 0 || ahead <= 0 || base::Planted("bump-from-the-moment")) return bump;
  const int64_t steps = ahead / bump + (ahead % bump > bump / 2 ? 2 : 1);
  return steps > INT64_MAX / bump ? INT64_MAX : steps * bump;
}

// `snapshot restore` does not see the archive, so the file must say where a bump begins.
absl::Status NoteHighestRevision(const std::string& state, int64_t revision) {
  ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(state));
  ASSIGN_OR_RETURN(store::Ancestry ancestry, store::ReadAncestry(*engine));
  ancestry.set_highest_revision(std::max(ancestry.highest_revision(), revision));
  const std::string record = ancestry.SerializeAsString();
  const store::WriteOperation put = {
      .family = store::Family::kApplied, .key = store::kAncestryName, .value = record};
  engine->Write({&put, 1});
  engine->Flush();
  return engine->damage();
}

}  // namespace

absl::StatusOr<Recovered> RestoreDirectory(const RecoveryOptions& recovery,
                                           const RestoreOptions& options, Restored* restored) {
  Recovered recovered;
  const auto build = [&](store::ImportOptions import,
                         const std::string& directory) -> absl::StatusOr<store::Imported> {
    ASSIGN_OR_RETURN(Lineage lineage, LineageToJoin(recovery, import, options.name));
    const bool joins = lineage.source_timeline() != 0;
    RecoveryOptions chosen = recovery;
    if (joins) chosen.target.timeline = lineage.source_timeline();
    ASSIGN_OR_RETURN(recovered, Recover(chosen, directory));
    recovered.machine = nullptr;
    ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(directory));
    if (!joins) {
      ASSIGN_OR_RETURN(const store::Ancestry parent, store::ReadAncestry(*engine));
      const int64_t known = std::max(recovered.point.revision(), parent.highest_revision());
      lineage.set_timeline_id(recovered.newest_timeline_id);
      lineage.set_source_timeline(recovered.backup.timeline());
      lineage.set_bump_revision(
          BumpBeyond(recovered.highest_revision - known, import.bump_revision));
    }
    import.bump_revision = lineage.bump_revision();
    import.first_state = FirstStateOf(recovered, import);
    return store::BeginCluster(import, lineage.SerializeAsString(), engine.get());
  };
  ASSIGN_OR_RETURN(*restored, RestoreState(options, build));
  return recovered;
}

absl::StatusOr<Recovered> RestoreBackupFile(const RecoveryOptions& recovery,
                                            const BackupTarget& target, const OnSaved& on_saved) {
  ASSIGN_OR_RETURN(const std::string work, MakeWorkDirectory(target));
  const absl::Cleanup remove_work = [&work] { DataDir::RemoveAll(work); };
  const std::string state = work + "/state";
  ASSIGN_OR_RETURN(Recovered recovered, Recover(recovery, state));
  if (recovered.highest_revision > recovered.point.revision()) {
    recovered.machine = nullptr;
    RETURN_IF_ERROR(NoteHighestRevision(state, recovered.highest_revision));
    ASSIGN_OR_RETURN(recovered.machine, OpenOfflineState(state));
  }
  RETURN_IF_ERROR(SaveMachine(*recovered.machine, target, on_saved).status());
  recovered.machine = nullptr;
  return recovered;
}

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0

#include "server/start/restoring/first_member.h"

#include <algorithm>

#include "base/log_values.h"
#include "base/progress.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/recovery/inventory.h"
#include "server/backups/offline_state.h"
#include "store/backup/first_state.h"
#include "store/backup/new_cluster.h"

namespace server {
namespace {

// The archive's last link, or an empty one. An archive that is out of reach must not prevent a
// restore from another source.
archive::Link HeadOfArchive(archive::ObjectStore* store) {
  if (store == nullptr) return {};
  const absl::StatusOr<archive::Inventory> inventory = archive::ListArchive(store);
  if (inventory.ok()) return inventory->head;
  LOG_IF(WARNING, !absl::IsNotFound(inventory.status()))
      << "archive not claimed error=" << base::Quoted(inventory.status().message())
      << " help=\"datumctl archive claim, when the restored data is right\"";
  return {};
}

// True if the restored cluster continues the archive by itself. Standbys then drop their data, so
// this must not be an empty store, or the data of a site that another site has replaced.
bool ContinuesArchive(const Config& config, const start::RestorePlan& plan,
                      const archive::Link& head) {
  const std::string& from = config.restore.from;
  if (from == "archive" || from == config.archive.url) return true;
  return from != kEmptySource &&
         (plan.cluster_ids.empty() || plan.cluster_ids.contains(head.owner().cluster_id()));
}

}  // namespace

absl::StatusOr<int64_t> MakeFirstMember(const RestoreContext& context, const RestoreSource& source,
                                        const start::RestorePlan& plan,
                                        const std::string& data_dir) {
  const Config& config = context.config;
  RestoreOptions options;
  options.name = config.name;
  options.data_dir = data_dir;
  // New ids, so that the members of each earlier cluster are refused.
  options.initial_cluster_token = base::Hex(base::EntropySeed());
  options.initial_advertise_peer_urls = config.initial_advertise_peer_urls;
  ASSIGN_OR_RETURN(options.identities, age::ReadIdentities(config.restore.identity_file));
  base::ProgressLog progress("restore progress");
  options.on_progress = [&](double done) {
    if (done > 0) progress.Note(done);
    return context.stop_asked() ? absl::CancelledError("ended during the restore")
                                : absl::OkStatus();
  };
  int64_t revision = 0;
  options.amend = [&](store::ImportOptions import,
                      const std::string& state) -> absl::StatusOr<store::Imported> {
    const archive::Link head = HeadOfArchive(context.archive);
    datum::archive::Lineage lineage;
    if (ContinuesArchive(config, plan, head)) lineage.set_timeline_id(head.timeline_id());
    ASSIGN_OR_RETURN(const auto engine, OpenOfflineEngine(state));
    import.known = plan.known;
    import.known.set_highest_revision(
        std::max({plan.known.highest_revision(), head.highest_revision(), head.end().revision()}));
    import.bump_revision =
        static_cast<int64_t>(std::min<uint64_t>(config.restore.bump_revision, INT64_MAX));
    import.mark_compacted = import.bump_revision > 0;
    import.first_state = std::max(base::EntropySeed(), store::kEmptyFirstState + 1);
    ASSIGN_OR_RETURN(store::Imported imported,
                     store::BeginCluster(import, lineage.SerializeAsString(), engine.get()));
    revision = imported.revision;
    return imported;
  };
  RETURN_IF_ERROR(source.restore(options));
  return revision;
}

}  // namespace server

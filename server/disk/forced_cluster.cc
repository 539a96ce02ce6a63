// SPDX-License-Identifier: Apache-2.0

#include "server/disk/forced_cluster.h"

#include <memory>
#include <utility>

#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/membership_change.pb.h"
#include "raft/core/configuration.h"

namespace server {
namespace {

// Appends the configuration in which only `self` is a member.
void AppendConfiguration(raft::NodeId self, raft::Term term, Storage* storage) {
  datum::membership::MembershipChange change;
  change.set_keep_only(self.value());
  auto entry = std::make_shared<raft::Entry>();
  entry->term = term;
  entry->index = storage->start.last_index + 1;
  entry->kind = raft::EntryKind::kConfiguration;
  entry->command =
      raft::EncodeConfigurationCommand(raft::Configuration({self}), change.SerializeAsString());
  const raft::EntryRef appended = std::move(entry);
  storage->log->Append({&appended, 1});
  storage->log->Sync();
}

// Returns true if the storage must be opened again, which starts the new cluster.
absl::StatusOr<bool> ForceNewCluster(Storage* storage) {
  const raft::NodeStart& start = storage->start;
  datum::disk::Identity identity = storage->identity();
  if (identity.forced_new_cluster()) {
    LOG(WARNING) << "flag ignored flag=--force-new-cluster cause=\"the last start had it too\"";
    return false;
  }
  if (start.state_lost) {
    return absl::FailedPreconditionError(
        "--force-new-cluster needs the state of this member, and that is lost. Use another member, "
        "or move the directory aside and restore a backup");
  }
  const raft::NodeId self(identity.member_id());
  const bool has_data = start.last_index > raft::Index{} && !start.configurations.empty();
  if (!has_data || start.configurations.back().second == raft::Configuration({self})) return false;

  // If the process ends before the entry is durable, the next start with the flag does all again.
  raft::HardState hard_state = start.hard_state;
  hard_state.current_term = raft::Term(hard_state.current_term.value() + 1);
  hard_state.voted_for.reset();
  hard_state.abstaining = false;
  storage->promises->SaveHardState(hard_state);
  const uint64_t old_cluster = identity.cluster_id();
  identity.set_cluster_id(base::EntropySeed());
  storage->promises->SaveIdentity(identity);
  AppendConfiguration(self, hard_state.current_term, storage);
  identity.set_forced_new_cluster(true);
  storage->promises->SaveIdentity(identity);
  LOG(WARNING) << "new cluster forced cluster=" << base::Hex(identity.cluster_id())
               << " old_cluster=" << base::Hex(old_cluster)
               << " help=\"remove --force-new-cluster, and add new members\"";
  return true;
}

void AllowForcingAgain(Storage* storage) {
  datum::disk::Identity identity = storage->identity();
  if (!identity.forced_new_cluster()) return;
  identity.set_forced_new_cluster(false);
  storage->promises->SaveIdentity(identity);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Storage>> OpenStorage(const Config& config,
                                                     const Introduce& introduce) {
  ASSIGN_OR_RETURN(auto storage, Storage::Open(config, introduce));
  if (!config.force_new_cluster) {
    AllowForcingAgain(storage.get());
    return storage;
  }
  ASSIGN_OR_RETURN(const bool is_forced, ForceNewCluster(storage.get()));
  if (!is_forced) return storage;
  // Unlocks the data directory.
  storage = nullptr;
  return Storage::Open(config, introduce);
}

}  // namespace server

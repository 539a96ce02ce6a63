// SPDX-License-Identifier: Apache-2.0

#include "server/disk/forced_cluster.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/membership_change.pb.h"
#include "raft/core/configuration.h"
#include "server/config/same_address.h"
#include "store/ancestry/ancestry.h"

namespace server {
namespace {

// Appends the configuration in which this member is the only one, in a new term.
void AppendConfiguration(const datum::membership::MembershipChange& change, Storage* storage) {
  const raft::NodeId self(storage->identity().member_id());
  raft::HardState hard_state = storage->promises->hard_state();
  hard_state.current_term = hard_state.current_term + 1;
  hard_state.voted_for.reset();
  hard_state.abstaining = false;
  storage->promises->SaveHardState(hard_state);
  storage->start.last_index = storage->start.last_index + 1;
  auto entry = std::make_shared<raft::Entry>();
  entry->term = hard_state.current_term;
  entry->index = storage->start.last_index;
  entry->kind = raft::EntryKind::kConfiguration;
  entry->command =
      raft::EncodeConfigurationCommand(raft::Configuration({self}), change.SerializeAsString());
  const raft::EntryRef appended = std::move(entry);
  storage->log->Append({&appended, 1});
  storage->log->Sync();
}

// The state has the old members until the new configuration is applied.
void NoteNewRoster(Storage* storage) {
  const datum::disk::Identity& identity = storage->identity();
  datum::start::Notes notes;
  datum::start::Roster* const roster = notes.mutable_roster();
  roster->set_cluster_id(identity.cluster_id());
  *roster->mutable_ancestry() =
      store::AncestryIn(identity.cluster_id(), storage->notes().roster().ancestry());
  roster->mutable_ancestry()->set_origin(store::Ancestry::FORCED);
  roster->mutable_ancestry()->clear_voters_awaited();
  roster->set_index(storage->start.last_index.value());
  store::Member* const self = roster->add_members();
  self->set_id(identity.member_id());
  self->set_name(identity.member_name());
  self->mutable_peer_urls()->Assign(storage->peer_urls.begin(), storage->peer_urls.end());
  storage->promises->SaveNotes(notes.SerializeAsString());
}

absl::Status KeepOnlyThisMember(const Config& config, Storage* storage) {
  const raft::NodeStart& start = storage->start;
  datum::disk::Identity identity = storage->identity();
  if (start.state_lost) {
    return absl::FailedPreconditionError(
        "--force-new-cluster needs the state of this member, and that is lost. Use another member, "
        "or move the directory aside and restore a backup");
  }
  const raft::NodeId self(identity.member_id());
  const bool has_data = start.last_index > raft::Index{} && !start.configurations.empty();
  // A single member at another address may be a copy, so it needs a history of its own too.
  const std::vector<std::string>& urls = config.initial_advertise_peer_urls;
  const bool stays =
      !HasPeerUrlFlag(config) || std::ranges::find_first_of(urls, storage->peer_urls) != urls.end();
  // The others may be lost before they have joined a restore.
  const bool awaits_voters = storage->notes().roster().ancestry().voters_awaited() > 0;
  if (!has_data || (stays && !awaits_voters &&
                    start.configurations.back().second == raft::Configuration({self})))
    return absl::OkStatus();

  // If the process ends before the entry is durable, the next start with the flag does all again.
  const uint64_t old_cluster = identity.cluster_id();
  identity.set_cluster_id(base::EntropySeed());
  storage->promises->SaveIdentity(identity);
  datum::membership::MembershipChange change;
  change.set_keep_only(self.value());
  AppendConfiguration(change, storage);
  NoteNewRoster(storage);
  LOG(WARNING) << "new cluster forced cluster=" << base::Hex(identity.cluster_id())
               << " old_cluster=" << base::Hex(old_cluster)
               << " help=\"remove --force-new-cluster, and add new members\"";
  return absl::OkStatus();
}

}  // namespace

absl::Status ForceNewCluster(const Config& config) {
  ASSIGN_OR_RETURN(const auto storage, Storage::Open(config));
  RETURN_IF_ERROR(KeepOnlyThisMember(config, storage.get()));
  datum::disk::Identity identity = storage->identity();
  identity.set_forced_new_cluster(true);
  storage->promises->SaveIdentity(identity);
  return absl::OkStatus();
}

absl::Status MoveOnlyMember(const Config& config) {
  ASSIGN_OR_RETURN(const auto storage, Storage::Open(config));
  datum::membership::MembershipChange change;
  auto* const update = change.mutable_update_peer_urls();
  update->set_id(storage->identity().member_id());
  for (const auto& url : config.initial_advertise_peer_urls) update->add_peer_urls(url);
  AppendConfiguration(change, storage.get());
  datum::start::Notes notes = storage->notes();
  notes.mutable_roster()->set_index(storage->start.last_index.value());
  *notes.mutable_roster()->mutable_members(0)->mutable_peer_urls() = update->peer_urls();
  storage->promises->SaveNotes(notes.SerializeAsString());
  return absl::OkStatus();
}

}  // namespace server

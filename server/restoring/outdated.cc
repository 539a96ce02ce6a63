// SPDX-License-Identifier: Apache-2.0

#include "server/restoring/outdated.h"

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/etcd_directory.h"
#include "server/members/auto_members.h"
#include "server/restoring/directory_swap.h"

namespace server {
namespace {

std::string RemovedLabel(uint64_t cluster_id) { return "removed-from-" + base::Hex(cluster_id); }

}  // namespace

bool MayRejoin(const Config& config) {
  return MatchesPatterns(config.auto_members, config.initial_advertise_peer_urls) &&
         !config.force_new_cluster;
}

absl::Status PrepareToJoin(const Config& config, DataDir* directory,
                           const datum::peer::IntroduceResponse& cluster,
                           const std::string& label) {
  datum::disk::Identity identity;
  identity.set_heard_living_cluster(true);
  identity.set_cluster_token(config.initial_cluster_token);
  *identity.mutable_restore_ids() = cluster.restore_ids();
  identity.set_restored_revision(cluster.restored_revision());
  RETURN_IF_ERROR(ClearWorkDirectory(*directory).status());
  return SwapDirectory(directory, identity, label);
}

absl::Status SetAsideIfOutdated(const Config& config, DataDir* directory,
                                const datum::disk::Identity& identity, ListedMembers* others) {
  for (const auto& [name, address, answer] : others->Look(identity.member_id())) {
    if (!answer.ok()) continue;
    const Belonging belonging = BelongingOf(config, identity, *answer);
    if (belonging != Belonging::kRemoved && belonging != Belonging::kBeforeRestore) continue;
    const bool was_removed = belonging == Belonging::kRemoved;
    LOG(WARNING) << "data directory outdated cause="
                 << base::Quoted(was_removed ? "this member was removed"
                                             : "the cluster was restored")
                 << " action=\"joins as a new member\"";
    return PrepareToJoin(config, directory, *answer,
                         was_removed ? RemovedLabel(identity.cluster_id()) : "outdated");
  }
  return absl::OkStatus();
}

void DeleteRemovedMembers(const std::string& data_dir, uint64_t cluster_id) {
  for (const std::string& name : NamesIn(data_dir)) {
    if (!name.starts_with("set-aside-" + RemovedLabel(cluster_id))) continue;
    LOG(INFO) << "older copy deleted name=" << name;
    DataDir::RemoveAll(absl::StrCat(data_dir, "/", name));
  }
}

}  // namespace server

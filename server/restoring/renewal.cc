// SPDX-License-Identifier: Apache-2.0

#include "server/restoring/renewal.h"

#include <algorithm>

#include "base/status.h"
#include "glog/logging.h"
#include "server/disk/etcd_directory.h"
#include "server/restoring/directory_swap.h"
#include "server/restoring/outdated.h"

namespace server {

absl::Status RenewDataDirectory(const RestoreContext& context) {
  const Config& config = context.config;
  const bool rejoins = MayRejoin(config) && !OwnData(config.data_dir).empty();
  if (config.IsStandby() ||
      (config.restore.id.empty() && !rejoins && !HasUnfinishedSwap(config.data_dir)))
    return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto directory, DataDir::Open(config.data_dir));
  RETURN_IF_ERROR(FinishSwap(directory.get()));
  ASSIGN_OR_RETURN(const datum::disk::Identity identity, ReadIdentity(*directory));
  if (!config.restore.id.empty()) {
    if (std::ranges::count(identity.restore_ids(), config.restore.id) == 0)
      return RestoreCluster(context, directory.get(), identity);
    LOG(WARNING) << "restore already done id=" << config.restore.id
                 << " help=\"another restore needs a new --restore-id\"";
  }
  if (!rejoins) return absl::OkStatus();
  ASSIGN_OR_RETURN(const UrlsByName listed, ListedIn(config));
  ListedMembers others(listed, config.name, context.tls, context.clock);
  return SetAsideIfOutdated(config, directory.get(), identity, &others);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// cluster_restore.h: carries out --restore-id, before the member starts.
//
// One member restores the source as a cluster of its own (agreement.h). Only when that runs, the
// others set their data aside, and join it through --auto-members. Until then, a start without the
// flags brings the old cluster back.
//
// Threads: one, which it blocks.

#pragma once

#include <functional>

#include "absl/status/status.h"
#include "base/time.h"
#include "proto/disk.pb.h"
#include "server/archive/objects/object_store.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "server/tls/tls_contexts.h"

namespace server {

struct RestoreContext {
  const Config& config;
  const TlsContexts& tls;
  const base::Clock* clock;
  // That of --archive-url, or null.
  archive::ObjectStore* archive;
  std::function<bool()> stop_asked;
  // See HealthSources::waits_for_restarts.
  std::function<void(bool)> set_waits_for_restarts;
};

// Returns when `directory`, whose member has `identity`, is ready for the restored cluster. A
// source that fails is tried again. Errors: Cancelled; InvalidArgument for wrong flags; those of
// the disk.
absl::Status RestoreCluster(const RestoreContext& context, DataDir* directory,
                            const datum::disk::Identity& identity);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// takeover.h: makes a member of Datum from a stopped member of etcd, in the same directory
// (docs/design/takeover.md).
//
//   <dir>/takeover        this member's vote. The takeover is complete when the file is gone
//   <dir>/takeover-state  the converted data, until this member has won
//
// Threads: one.
// Errors:  those of etcd_data.h; Cancelled; FailedPrecondition if the member was removed;
//          ResourceExhausted if the disk is too small. No data of etcd is lost in any case.

#pragma once

#include <functional>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "server/start/takeover/etcd_data.h"
#include "server/tls/tls_contexts.h"

namespace server {

inline constexpr char kConvertedState[] = "takeover-state";

struct TakeoverContext {
  const Config& config;
  const TlsContexts& tls;
  const base::Clock* clock = nullptr;
  std::function<bool()> stop_asked;
  // Called every few seconds, while the member works or waits.
  std::function<void()> on_progress;
};

// Begins the takeover, or continues one that was interrupted. Returns when the directory has a
// member of Datum. Requires: it has none yet.
absl::Status TakeOver(const TakeoverContext& context, EtcdData etcd, DataDir* directory);

}  // namespace server

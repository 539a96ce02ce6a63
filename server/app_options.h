// SPDX-License-Identifier: Apache-2.0
//
// app_options.h: the options of the parts of App, made from the configuration and the data
// directory.

#pragma once

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "raft/node/node.h"
#include "server/calls/long_work.h"
#include "server/config/config.h"
#include "server/disk/space_watch.h"
#include "server/disk/storage.h"
#include "server/http/gateway.h"
#include "server/log/logger.h"
#include "server/members/peer_transport.h"
#include "server/replica/gate.h"
#include "store/watch/watch_hub.h"

namespace server {

// gRPC's overhead for a request, with a margin, as in etcd.
inline constexpr size_t kRequestOverheadBytes = 512 << 10;

raft::NodeOptions NodeOptionsOf(const Config& config, const Storage& storage);
GateOptions GateOptionsOf(const Config& config, const Storage& storage,
                          std::function<int64_t()> calendar_ms);
store::WatchHubOptions WatchHubOptionsOf(const Config& config, const Storage& storage);
SpaceWatch WatchedSpace(const Config& config, const Storage& storage);
PeerIdentity IdentityOf(const Storage& storage);
// `state` must outlive the gateway.
GatewayOptions GatewayOptionsOf(const Config& config, const State* state, LongWork* long_work);
// Null if there is none. Errors: InvalidArgument if the file cannot be opened.
absl::StatusOr<std::unique_ptr<Logger>> OpenAuditLog(const Config& config);

}  // namespace server

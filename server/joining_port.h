// SPDX-License-Identifier: Apache-2.0
//
// joining_port.h: serves --listen-metrics-urls until the member has joined its cluster and loaded
// its data.
//
// The member is alive but not ready: /livez succeeds, /readyz and /health fail, and /metrics shows
// no leader. Kubernetes restarts a container that answers no probe.

#pragma once

#include <atomic>
#include <memory>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/server/server.h"
#include "server/config/config.h"
#include "server/http/health.h"
#include "server/http/router.h"
#include "server/metrics/server_metrics.h"
#include "server/tls/tls_contexts.h"

namespace server {

class JoiningPort {
 public:
  // Returns null if there are no such URLs. `clock` must outlive the port. Errors: an address that
  // cannot be used.
  static absl::StatusOr<std::unique_ptr<JoiningPort>> Open(const Config& config,
                                                           const TlsContexts& tls,
                                                           const base::Clock* clock);

  // See HealthSources::waits_for_restarts, and ServerMetrics::Parts::history_conflict.
  void Show(bool waits_for_restarts, bool history_conflict) {
    waits_for_restarts_ = waits_for_restarts;
    history_conflict_ = history_conflict;
  }

 private:
  explicit JoiningPort(const base::Clock* clock);

  std::atomic<bool> waits_for_restarts_{false};
  std::atomic<bool> history_conflict_{false};
  ServerMetrics metrics_;
  const HealthHandlers probes_;
  Router router_;
  rpc::Registry no_methods_;
  std::unique_ptr<rpc::Server> server_;
};

}  // namespace server

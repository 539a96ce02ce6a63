// SPDX-License-Identifier: Apache-2.0
//
// The part of App that gives the metrics access to the other parts of the server.

#include <optional>
#include <vector>

#include "server/app.h"

namespace server {

ServerMetrics::Parts App::MetricsParts() const {
  return {.replica = &replica_,
          .state = &state_,
          .machine = storage_->machine.get(),
          .watches = &watch_hub_,
          .peers = &peers_,
          .quota_bytes = quota_.bytes_max(),
          .memories =
              [this] {
                std::vector<ServerMetrics::Memory> memories = {
                    {"answers", answer_memory_.bytes(), config_.answer_memory_bytes},
                    {"watches", watch_hub_.usage().unread_bytes, config_.watch_memory_bytes}};
                if (listening_) {
                  memories.push_back({"requests", client_server_->usage().request_bytes,
                                      config_.rpc_memory_bytes});
                }
                return memories;
              },
          .connections =
              [this] {
                std::vector<ServerMetrics::Connections> connections;
                if (listening_) {
                  connections.push_back({"clients", client_server_->usage().connections});
                  connections.push_back({"members", peer_server_->usage().connections});
                }
                return connections;
              },
          .prefixes =
              [this] {
                // Everybody may read the metrics, but not the names of keys.
                const bool is_open = authenticator_.knows_rights() && !state_.auth_enabled();
                return is_open ? upkeep_.prefixes() : std::vector<store::PrefixSize>();
              },
          .scrub = [this] { return upkeep_.scrub_counts(); },
          .health = &probes_,
          .certificate_expiry = [this] { return tls_.FirstExpiry(); },
          .leases =
              [this] {
                return ServerMetrics::Leases{leases_.renewed(), leases_.expired()};
              },
          .refused_requests = [this] { return request_limits_.refusals(); }};
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/parts/metrics_parts.h"

#include <optional>
#include <vector>

namespace server {
namespace {

std::vector<ServerMetrics::Issuer> IssuerMetricsOf(const oidc::SingleSignOn& sign_on) {
  std::vector<ServerMetrics::Issuer> issuers;
  for (const auto& issuer : sign_on.issuers()) {
    const oidc::Issuer::Known known = issuer->known();
    issuers.push_back({.name = issuer->settings().name,
                       .is_up = known.discovery != nullptr && known.failure.ok(),
                       .keys = known.keys->size(),
                       .failures = known.failures});
  }
  return issuers;
}

}  // namespace

ServerMetrics::Parts MetricsPartsOf(const LocalMember* member, const ClientCalls* calls,
                                    const Services* services, const Archiving* archiving,
                                    const Listeners* listeners, const HealthHandlers* probes) {
  return {
      .replica = &member->replica,
      .state = &member->state,
      .machine = member->storage->machine.get(),
      .watches = &member->watch_hub,
      .peers = &member->peers,
      .quota_bytes = member->quota.bytes_max(),
      .memories =
          [=] {
            std::vector<ServerMetrics::Memory> memories = {
                {"answers", calls->answer_memory.bytes(), member->config.answer_memory_bytes},
                {"watches", member->watch_hub.usage().unread_bytes,
                 member->config.watch_memory_bytes}};
            if (listeners->for_clients() != nullptr) {
              memories.push_back({"requests", listeners->for_clients()->usage().memory_bytes,
                                  member->config.rpc_memory_bytes});
            }
            return memories;
          },
      .connections =
          [=] {
            std::vector<ServerMetrics::Connections> connections;
            if (listeners->for_clients() != nullptr) {
              connections.push_back({"clients", listeners->for_clients()->usage().connections});
              connections.push_back({"members", listeners->for_peers()->usage().connections});
            }
            return connections;
          },
      .prefixes =
          [=] {
            // Everybody may read the metrics, but not the names of keys.
            const bool is_open =
                calls->authenticator.knows_rights() && !member->state.auth_enabled();
            return is_open ? member->upkeep.prefixes() : std::vector<store::PrefixSize>();
          },
      .scrub = [=] { return member->upkeep.scrub_counts(); },
      .health = probes,
      .certificate_expiry = [=] { return member->tls.FirstExpiry(); },
      .leases =
          [=] { return ServerMetrics::Leases{member->leases.renewed(), member->leases.expired()}; },
      .refused_requests = [=] { return calls->request_limits.refusals(); },
      .backups = [=]() -> std::optional<ServerMetrics::Backups> {
        const ScheduledBackups* const backups = services->scheduled_backups();
        if (backups == nullptr) return std::nullopt;
        return {{backups->last_success(), backups->failures(), backups->interval()}};
      },
      .archive = [=] { return archiving->role().Status(); },
      .issuers = [=] { return IssuerMetricsOf(calls->sign_on); }};
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/joining_port.h"

#include "base/status.h"
#include "server/member_health.h"

namespace server {
namespace {

HealthSources HealthOfJoiner(const std::atomic<bool>* waits_for_restarts) {
  HealthSources sources;
  sources.waits_for_restarts = [=] { return waits_for_restarts->load(); };
  sources.no_space_alarm = sources.corrupt_alarm = sources.has_leader =
      sources.is_learner = [] { return false; };
  sources.voting = [] {
    return absl::UnavailableError("this member has not joined its cluster yet");
  };
  sources.serializable_read = [](base::Duration, const HealthSources::ReadDone& done) {
    done(absl::OkStatus());
  };
  sources.linearizable_read = [](base::Duration, const HealthSources::ReadDone& done) {
    done(absl::UnavailableError("this member has not joined its cluster yet"));
  };
  sources.versions = [] {
    Versions versions = VersionsOfMember();
    versions.cluster = "not_decided";
    return versions;
  };
  return sources;
}

}  // namespace

JoiningPort::JoiningPort(const base::Clock* clock)
    : metrics_({}, clock),
      probes_(HealthOfJoiner(&waits_for_restarts_)),
      router_({}, &probes_, /*gateway=*/nullptr) {
  metrics_.Serve({.history_conflict = [this] { return history_conflict_.load(); }});
  router_.Add("/metrics", {Port::kMetrics}, Router::Methods::kAny, metrics_.Handler());
}

absl::StatusOr<std::unique_ptr<JoiningPort>> JoiningPort::Open(const Config& config,
                                                               const TlsContexts& tls,
                                                               const base::Clock* clock) {
  if (config.listen_metrics_urls.empty()) return nullptr;
  std::unique_ptr<JoiningPort> port(new JoiningPort(clock));
  rpc::ServerOptions options;
  options.name = "joining";
  options.addresses = AddressesOf(config.listen_metrics_urls, tls.for_clients,
                                  port->router_.HandlerOf(Port::kMetrics));
  for (rpc::ServerAddress& address : options.addresses) address.grpc = false;
  ASSIGN_OR_RETURN(port->server_, rpc::Server::Start(options, &port->no_methods_, clock));
  return port;
}

}  // namespace server

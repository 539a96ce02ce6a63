// SPDX-License-Identifier: Apache-2.0

#include "server/parts/listeners.h"

#include <algorithm>
#include <functional>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "glog/logging.h"
#include "server/app_options.h"
#include "server/calls/decoded_memory.h"
#include "server/members/listed_members.h"

namespace server {
namespace {

// The maximum size of a message between members. Most messages contain frames of up to 1 MiB in
// total. A single frame can be larger, if it contains a large entry or many forwarded publishes.
// NodeOptions::inbox_bytes_max limits these.
constexpr size_t kPeerMessageBytesMax = kRequestBytesMax + (8 << 20);
// The maximum number of open calls on one connection between members. Further calls wait at the
// member that makes them.
constexpr uint32_t kPeerStreamsMax = 256;
// The same for a connection of a client, if --max-concurrent-streams allows more.
constexpr uint32_t kClientStreamsMax = 10'000;

std::vector<rpc::ServerAddress> ClientAddresses(const Config& config, const TlsContexts& tls,
                                                const Router& router) {
  const rpc::HttpHandler http = router.HandlerOf(Port::kClient);
  const bool separate = !config.listen_client_http_urls.empty();
  std::vector<rpc::ServerAddress> all =
      AddressesOf(config.listen_client_urls, tls.for_clients, separate ? rpc::HttpHandler() : http);
  const auto add = [&](const std::vector<std::string>& urls, const rpc::HttpHandler& handler) {
    for (rpc::ServerAddress& address : AddressesOf(urls, tls.for_clients, handler)) {
      address.grpc = false;
      all.push_back(std::move(address));
    }
  };
  add(config.listen_client_http_urls, http);
  add(config.listen_metrics_urls, router.HandlerOf(Port::kMetrics));
  return all;
}

rpc::ServerOptions PeerOptions(const Config& config, const TlsContexts& tls, const Router& router,
                               rpc::Loop* raft_loop) {
  rpc::ServerOptions options = PeerPortOptions();
  options.shared_loop = raft_loop;
  options.addresses =
      AddressesOf(config.listen_peer_urls, tls.for_peers, router.HandlerOf(Port::kPeer));
  options.receive_bytes_max = kPeerMessageBytesMax;
  options.concurrent_streams_max = kPeerStreamsMax;
  // Twice the wanted size, because HTTP/2 grants new credit only after half of a window is used.
  options.window_bytes = static_cast<uint32_t>(2 * config.PeerWindowBytes());
  options.memory_bytes_max = config.rpc_memory_bytes;
  // The limit for clients is lower, so they cannot use up all connections.
  options.descriptors_percent = 75;
  options.keepalive_time = std::chrono::seconds(2);
  options.keepalive_timeout = std::chrono::seconds(3);
  options.unacknowledged_max = options.keepalive_timeout;
  return options;
}

rpc::ServerOptions ClientSocketOptions(const Config& config) {
  return {.keepalive_timeout = config.grpc_keepalive_timeout,
          .descriptors_percent = 60,
          .unread_max = config.unread_timeout,
          .probe_paths = {"/livez", "/readyz", "/health", "/metrics"}};
}

rpc::ServerOptions ClientOptions(const Config& config, const TlsContexts& tls, const Router& router,
                                 const MethodRegistry& registry) {
  rpc::ServerOptions options = ClientSocketOptions(config);
  options.name = "clients";
  options.loops = static_cast<int>(config.client_threads);
  options.addresses = ClientAddresses(config, tls, router);
  options.receive_bytes_max = config.max_request_bytes + kRequestOverheadBytes;
  options.http_body_bytes_max = kJsonGrowthMax * options.receive_bytes_max;
  for (const auto& [path, method] : registry.methods()) {
    if (method.request_bytes_max == 0) continue;
    options.larger_limits.emplace(path, method.request_bytes_max);
    for (const std::string_view route : method.routes) {
      // These requests are mostly values, which base64 makes a third longer.
      if (!route.empty()) options.larger_limits.emplace(route, method.request_bytes_max / 2 * 3);
    }
  }
  options.concurrent_streams_max =
      static_cast<uint32_t>(std::min<uint64_t>(config.max_concurrent_streams, kClientStreamsMax));
  options.ping_interval_min = config.grpc_keepalive_min_time;
  options.keepalive_time = config.grpc_keepalive_interval;
  options.memory_bytes_max = config.rpc_memory_bytes;
  return options;
}

void LogRoutes(const char* name, Port port, const Router& router, const MethodRegistry& registry) {
  for (const std::string& path : router.PathsOf(port)) {
    VLOG(1) << "serves route port=" << name << " path=" << path;
    for (const auto& [route, method] : registry.routes()) {
      if (!route.starts_with(path)) continue;
      VLOG(1) << "serves route port=" << name << " path=" << route << " method=" << method->path;
    }
  }
}

void LogMethods(const char* name, const rpc::Registry& registry) {
  for (const std::string& path : registry.paths()) {
    VLOG(1) << "serves method port=" << name << " path=" << path;
  }
}

}  // namespace

Listeners::Reserved Listeners::Reserve(const Config& config, const TlsContexts& tls) {
  rpc::ServerOptions options = ClientSocketOptions(config);
  options.addresses = AddressesOf(config.listen_client_urls, tls.for_clients, {});
  return rpc::Server::Reserve(options);
}

absl::Status Listeners::Open(LocalMember* member, const MethodRegistry* client_methods,
                             const Router& router, const Features& features, Reserved reserved) {
  const Config& config = member->config;
  member->peer_registry.Wrap(ClaimDecodedRequests);
  ASSIGN_OR_RETURN(for_peers_, rpc::Server::Start(
                                   PeerOptions(config, member->tls, router, &member->dialer.loop()),
                                   &member->peer_registry, &member->clock));
  // The ports of features join the server for clients, and so share its limits on memory and
  // connections.
  rpc::ServerOptions options = ClientOptions(config, member->tls, router, *client_methods);
  options.reserved = std::move(reserved);
  options.is_behind = [member] { return member->replica.status().is_behind; };
  // Long enough for an election, and shorter than etcdctl's --dial-timeout.
  options.first_hold =
      std::min<base::Duration>(3 * config.election_timeout, std::chrono::milliseconds(1500));
  for (const auto& feature : features) feature->AddPorts(&options.addresses);
  ASSIGN_OR_RETURN(for_clients_,
                   rpc::Server::Start(options, &client_methods->handlers(), &member->clock));
  open_ = true;
  LogMethods("client", client_methods->handlers());
  LogMethods("peer", member->peer_registry);
  LogRoutes("client", Port::kClient, router, *client_methods);
  LogRoutes("peer", Port::kPeer, router, *client_methods);
  if (!config.listen_metrics_urls.empty())
    LogRoutes("metrics", Port::kMetrics, router, *client_methods);
  return absl::OkStatus();
}

void Listeners::Drain(base::Duration patience) {
  if (for_clients_ != nullptr) for_clients_->Drain(patience);
}

void Listeners::Close(LocalMember* member, base::Duration grace,
                      const std::function<void()>& after_node) {
  // The transport waits for all calls, and a call may wait for a quorum that does not exist. So
  // the stop of the node ends the remaining calls after the grace period.
  auto drained = std::async(std::launch::async, [this, grace] {
    if (for_clients_ != nullptr) for_clients_->Stop(grace);
  });
  drained.wait_for(grace);
  member->StopNode([this] {
    if (for_peers_ != nullptr) for_peers_->Stop(base::Duration::zero());
  });
  after_node();
  drained.wait();
}

}  // namespace server

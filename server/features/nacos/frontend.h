// SPDX-License-Identifier: Apache-2.0
//
// frontend.h: owns and connects all parts that serve Nacos's clients (docs/design/nacos.md).
//
// Threads: Start and the stops from the thread that starts and stops the server; the rest from any.

#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/thread_pool.h"
#include "rpc/handler.h"
#include "rpc/http_handler.h"
#include "server/api/lease_clock.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/config_cache.h"
#include "server/features/nacos/grpc_routes.h"
#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/listening.h"
#include "server/features/nacos/needed_keys.h"
#include "server/features/nacos/session.h"
#include "server/features/nacos/trimmer.h"
#include "server/replica/gate.h"

namespace nacos {

struct Naming;

class Frontend {
 public:
  // All pointers must outlive the frontend.
  struct Parts {
    const server::Gate* gate = nullptr;
    const server::State* state = nullptr;
    const base::Clock* clock = nullptr;
    // The methods for all clients. The frontend calls them, and adds Listen and Beat.
    server::MethodRegistry* methods = nullptr;
    // See Backend::run_long.
    std::function<void(const std::string& connection, std::function<void()> job)> run_long;
    std::chrono::seconds token_ttl{};
    // See Tickets::secrets.
    std::function<std::vector<std::string>()> secrets;
    // Fails while the member serves no client at all.
    std::function<absl::Status()> check_open = absl::OkStatus;
    server::LeaseClock* leases = nullptr;
    server::Survey::Parts members;
    // The size of the cache of services. The cache of configurations gets half this size on top.
    size_t cache_bytes = 0;
    // See Prober.
    std::vector<std::string> probe_networks;
    Trimmer::Options space;
  };

  struct Counts {
    int64_t services = 0;
    // Instances are counted by their state, and probes by their result.
    std::map<std::string, int64_t> instances;
    std::map<std::string, int64_t> probes;
  };

  explicit Frontend(const Parts& parts);
  ~Frontend();

  // Call it several times in each election timeout, from one thread.
  void Check();
  // Requires: the gate stops.
  void BeginStop();
  // Requires: the node has stopped.
  void FinishStop();

  Counts counts() const;

  rpc::HttpHandler http() const {
    return
        [this](const std::shared_ptr<rpc::HttpExchange>& exchange) { return http_.Open(exchange); };
  }
  const rpc::Registry& grpc() const { return grpc_.methods(); }

  // Adds the listeners of a configuration's key, or of a service's prefix, to `list`.
  void ListListeners(std::string key, int entries_max, datum::console::MemberWatchers list,
                     const std::function<void(const datum::console::MemberWatchers&)>& done);

  // For the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch);
  void OnInstalled();

 private:
  enum class Rule { kUnknown, kAsked, kExists };

  absl::Status CheckServing() const;
  // Gives configurations Nacos's 30 days of history, unless a retention rule covers them.
  void AddRetentionRule();

  const server::Gate* const gate_;
  const server::State* const state_;
  const std::function<absl::Status()> check_open_;
  KnownPasswords passwords_;
  std::atomic<uint64_t> config_changes_ = 0;
  ConfigCache configs_;
  const Backend backend_;
  Listening listening_;
  const std::unique_ptr<Naming> naming_;
  NeededKeys needed_keys_;
  Trimmer trimmer_;
  Sessions sessions_;
  HttpRoutes http_;
  GrpcRoutes grpc_;
  std::atomic<Rule> rule_ = Rule::kUnknown;
  // Declared last, because its jobs use the others.
  base::ThreadPool threads_;
};

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0
//
// health.h: the probes /health, /livez and /readyz, and /version.
//
// Paths, parameters and texts are etcd's, because probes of other tools parse them. A probe does
// not need a token.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/metrics.h"
#include "base/time.h"
#include "rpc/http_handler.h"

namespace server {

struct Versions {
  // Each must consist of three plain numbers, because clients parse them. `cluster` may also be
  // "not_decided".
  std::string server;
  std::string cluster;
  std::string storage;
};

// The functions that the probes call to check the member. They must not block, and may be called
// before the member has joined a cluster.
struct HealthSources {
  using ReadDone = std::function<void(absl::Status)>;
  // Calls `done` once, within `timeout`, from any thread.
  using Read = std::function<void(base::Duration timeout, ReadDone done)>;

  std::function<bool()> no_space_alarm;
  std::function<bool()> corrupt_alarm;
  std::function<bool()> has_leader;
  std::function<bool()> is_learner;
  // Why this member does not vote, although clients see it as a voter. Otherwise OK.
  std::function<absl::Status()> voting;
  // Reads this member's own state.
  Read serializable_read;
  // Asks the leader. This must also work on a learner.
  Read linearizable_read;
  std::function<Versions()> versions;
  // True if this member cannot go on before others restart. /readyz?rollout=true succeeds then.
  std::function<bool()> waits_for_restarts = [] { return false; };
  // Fails while the state is lost. Only readiness asks, because a restart would delay the repair.
  std::function<absl::Status()> has_state = absl::OkStatus;
};

class HealthHandlers {
 public:
  explicit HealthHandlers(HealthSources sources);
  HealthHandlers(const HealthHandlers&) = delete;
  HealthHandlers& operator=(const HealthHandlers&) = delete;

  // These are rpc::HttpHandlers. They serve GET, and expect that the path is one of theirs.
  std::unique_ptr<rpc::StreamHandler> Health(std::shared_ptr<rpc::HttpExchange> exchange) const;
  std::unique_ptr<rpc::StreamHandler> Version(std::shared_ptr<rpc::HttpExchange> exchange) const;
  // Serves /livez, /readyz and their subpaths.
  std::unique_ptr<rpc::StreamHandler> Checks(std::shared_ptr<rpc::HttpExchange> exchange) const;

  // How many requests for /health have found the member healthy, and how many have not.
  uint64_t successes() const { return successes_.total(); }
  uint64_t failures() const { return failures_.total(); }

  // What the checks of /livez and /readyz have found.
  struct CheckResults {
    std::string type;  // "livez" or "readyz"
    std::string name;
    uint64_t successes = 0;
    uint64_t failures = 0;
    // The last result. Empty if the check has never run.
    std::optional<bool> passed;
  };
  std::vector<CheckResults> check_results() const;

  // All paths that Checks serves.
  std::vector<std::string> CheckPaths() const;

 private:
  // Calls `done` when the check has ended, with the reason if it has failed.
  using Check = std::function<void(HealthSources::ReadDone done)>;
  struct NamedCheck {
    std::string name;
    Check run;
  };
  struct Record {
    base::Counter successes;
    base::Counter failures;
    std::atomic<bool> passed{false};
  };

  void AddResults(const std::string& type, const std::vector<NamedCheck>& checks,
                  std::vector<CheckResults>* results) const;

  const HealthSources sources_;
  const std::vector<NamedCheck> live_;
  const std::vector<NamedCheck> ready_;
  mutable base::Counter successes_;
  mutable base::Counter failures_;
  // One for each element of live_ and ready_.
  mutable std::map<const NamedCheck*, Record> records_;
};

}  // namespace server

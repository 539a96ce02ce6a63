// SPDX-License-Identifier: Apache-2.0
//
// Flags of etcd 3.4 to 3.7 that change nothing in Datum. They are accepted, so that the command
// lines and units of etcd work. The second value of each pair describes what Datum does. A flag
// with this value causes no warning.

#include <map>
#include <set>

#include "server/config/flag_value.h"

namespace server {
namespace {

using Names = std::vector<std::pair<const char*, const char*>>;

void Add(FlagKind kind, const Names& names, std::vector<Flag>* flags) {
  for (const auto& [name, behaviour] : names) {
    Flag flag;
    flag.name = name;
    flag.default_text = behaviour;
    flag.value = Unused(kind);
    flag.has_effect = false;
    flags->push_back(std::move(flag));
  }
}

// If a new member ignored these flags, it would form a cluster of its own. So they are kept, and
// ComputeInitialCluster refuses them if it needs to know the members.
void AddDiscovery(std::vector<Flag>* flags) {
  for (const char* name : {"discovery", "discovery-srv"}) {
    Flag flag;
    flag.name = name;
    flag.has_effect = false;
    flag.value = {FlagKind::kTexts, [name](const std::string& value, Config* config) {
                    if (!value.empty()) config->discovery_flag = name;
                    return absl::OkStatus();
                  }};
    flags->push_back(std::move(flag));
  }
}

// etcd has accepted these since version 2, with any value or none.
void AddAncient(std::vector<Flag>* flags) {
  for (const char* name :
       {"cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force",
        "max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval",
        "peer-election-timeout", "retry-interval", "snapshot", "v", "vv"}) {
    Flag flag;
    flag.name = name;
    flag.has_effect = false;
    flag.value = {FlagKind::kBool, [](const std::string&, Config*) { return absl::OkStatus(); }};
    flags->push_back(std::move(flag));
  }
}

void AddTexts(std::vector<Flag>* flags) {
  Add(FlagKind::kText,
      {{"logger", "zap"},
       {"feature-gates", ""},
       {"backend-bbolt-freelist-type", ""},
       {"v2-deprecation", ""},
       {"log-package-levels", ""},
       {"proxy", "off"},
       {"experimental-enable-v2v3", ""},
       {"distributed-tracing-address", ""},
       {"distributed-tracing-service-name", ""},
       {"distributed-tracing-instance-id", ""},
       {"discovery-fallback", ""},
       {"discovery-proxy", ""},
       {"discovery-srv-name", ""}},
      flags);
}

void AddNumbers(std::vector<Flag>* flags) {
  Add(FlagKind::kNumber,
      {{"snapshot-count", ""},
       {"max-snapshots", ""},
       {"max-wals", ""},
       {"backend-batch-limit", "0"},
       {"compaction-batch-limit", ""},
       {"distributed-tracing-sampling-rate", "0"},
       {"proxy-failure-wait", ""},
       {"proxy-refresh-interval", ""},
       {"proxy-dial-timeout", ""},
       {"proxy-write-timeout", ""},
       {"proxy-read-timeout", ""},
       {"bootstrap-defrag-threshold-megabytes", "0"}},
      flags);
  Add(FlagKind::kDuration,
      {{"backend-batch-interval", ""},
       {"warning-apply-duration", ""},
       {"compaction-sleep-interval", ""},
       {"downgrade-check-time", ""},
       {"corrupt-check-time", ""},
       {"compact-hash-check-time", ""},
       {"raft-read-timeout", ""},
       {"raft-write-timeout", ""},
       {"discovery-dial-timeout", ""},
       {"discovery-keepalive-time", ""},
       {"discovery-keepalive-timeout", ""},
       {"experimental-wait-cluster-ready-timeout", ""}},
      flags);
}

void AddSwitches(std::vector<Flag>* flags) {
  Add(FlagKind::kBool,
      {{"pre-vote", "true"},
       {"initial-election-tick-advance", "true"},
       {"socket-reuse-port", "false"},
       {"socket-reuse-address", "false"},
       {"memory-mlock", "false"},
       {"enable-v2", "false"},
       {"enable-pprof", "false"},
       {"unsafe-no-fsync", "false"},
       {"disable-log-sampling", "true"},
       {"enable-distributed-tracing", "false"},
       {"experimental-initial-corrupt-check", "false"},
       {"experimental-compact-hash-check-enabled", "false"},
       {"experimental-enable-lease-checkpoint", "false"},
       {"experimental-enable-lease-checkpoint-persist", "false"},
       {"experimental-txn-mode-write-with-shared-buffer", ""},
       {"experimental-stop-grpc-service-on-defrag", "false"},
       {"experimental-set-member-localaddr", "false"}},
      flags);
}

}  // namespace

std::vector<Flag> FlagsWithoutEffect() {
  std::vector<Flag> flags;
  AddTexts(&flags);
  AddNumbers(&flags);
  AddSwitches(&flags);
  AddDiscovery(&flags);
  AddAncient(&flags);
  return flags;
}

const std::map<std::string, std::string>& OldFlagNames() {
  static const auto* const kNames = [] {
    auto* names = new std::map<std::string, std::string>{{"log-output", "log-outputs"}};
    for (const std::string name :
         {"backend-bbolt-freelist-type", "bootstrap-defrag-threshold-megabytes",
          "compact-hash-check-time", "compaction-batch-limit", "compaction-sleep-interval",
          "corrupt-check-time", "distributed-tracing-address", "distributed-tracing-instance-id",
          "distributed-tracing-sampling-rate", "distributed-tracing-service-name",
          "downgrade-check-time", "enable-distributed-tracing", "max-learners", "memory-mlock",
          "peer-skip-client-san-verification", "snapshot-catchup-entries", "warning-apply-duration",
          "warning-unary-request-duration", "watch-progress-notify-interval"}) {
      names->emplace("experimental-" + name, name);
    }
    return names;
  }();
  return *kNames;
}

}  // namespace server

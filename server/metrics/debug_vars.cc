// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/debug_vars.h"

#include <sys/resource.h>

#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/log_values.h"
#include "nlohmann/json.hpp"
#include "server/config/secrets.h"
#include "server/http/respond.h"

namespace server {
namespace {

const char* StateName(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "StateFollower";
    case raft::Role::kPreCandidate:
      return "StatePreCandidate";
    case raft::Role::kCandidate:
      return "StateCandidate";
    case raft::Role::kLeader:
      return "StateLeader";
  }
  return "";
}

// proc(5): each argument ends with a zero byte.
std::vector<std::string> CommandLineOfThisProcess() {
  std::ifstream file("/proc/self/cmdline");
  std::string text(std::istreambuf_iterator<char>(file), {});
  if (!text.empty()) text.pop_back();
  return WithoutSecrets(absl::StrSplit(text, '\0'));
}

}  // namespace

std::string DebugVars(const raft::NodeStatus& status) {
  rlimit descriptors = {};
  getrlimit(RLIMIT_NOFILE, &descriptors);
  const nlohmann::ordered_json vars = {{"cmdline", CommandLineOfThisProcess()},
                                       {"file_descriptor_limit", descriptors.rlim_cur},
                                       {"raft.status",
                                        {{"id", base::Hex(status.self.value())},
                                         {"term", status.term.value()},
                                         {"commit", status.commit_index.value()},
                                         {"lead", base::Hex(status.leader.value())},
                                         {"raftState", StateName(status.role)},
                                         {"applied", status.applied_index.value()}}}};
  return vars.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

rpc::HttpHandler DebugVarsHandler(const Replica* replica) {
  return [replica](std::shared_ptr<rpc::HttpExchange> exchange) {
    Respond(exchange.get(), 200, {{"content-type", kJsonType}}, DebugVars(replica->status()));
    return IgnoreBody();
  };
}

}  // namespace server

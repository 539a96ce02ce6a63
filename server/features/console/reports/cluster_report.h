// SPDX-License-Identifier: Apache-2.0
//
// cluster_report.h: Console.Cluster, the Raft state and the last elections of all members.
//
// Threads: those of Survey.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/time.h"
#include "proto/console.pb.h"
#include "raft/node/node.h"
#include "rpc/handler.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"

namespace server {

inline constexpr Method kClusterMethod = {
    .path = "/datum.console.Console/Cluster",
    .routes = {"/datum/v1/cluster"},
    .right = MethodRight::kUser,
    .for_emergencies = true,
    .keys = kNoKeys,
};

class ClusterReport {
 public:
  // The functions run on the survey's thread.
  struct Sources {
    std::function<raft::NodeDetails()> node;
    std::function<uint64_t()> disk_free_bytes;
    std::function<uint64_t()> memory_bytes;
    uint64_t memory_bytes_max = 0;
    uint64_t quota_bytes = 0;
    base::Duration election_timeout{};
    base::Duration heartbeat_interval{};
  };

  // Adds the method to `registry`.
  ClusterReport(const Survey::Parts& parts, Sources sources, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  datum::console::MemberReport OwnReport() const;
  std::string Combine(const std::vector<Survey::Reply>& replies) const;

  const Survey::Parts parts_;
  const Sources sources_;
  const base::TimePoint started_at_;
  Survey survey_;
};

}  // namespace server

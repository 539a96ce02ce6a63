// SPDX-License-Identifier: Apache-2.0
//
// cluster_report.h: Console.Cluster, the Raft state and the last elections of all members.
//
// Threads: those of Survey.

#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "proto/console.pb.h"
#include "rpc/handler.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"
#include "server/parts/local_member.h"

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
  // Adds the method to `registry`. `member` must outlive this object.
  ClusterReport(const Survey::Parts& parts, const LocalMember* member, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  datum::console::MemberReport OwnReport() const;
  std::string Combine(const std::vector<Survey::Reply>& replies) const;

  const Survey::Parts parts_;
  const LocalMember* const member_;
  const base::TimePoint started_at_;
  Survey survey_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// console_reports.h: connects what asks all members to this one: the console's reports
// (server/console/reports), and applications with their rollouts.
//
// Threads: its functions from the thread that starts and stops the server.

#pragma once

#include <array>

#include "base/worker.h"
#include "server/applications/applications_report.h"
#include "server/applications/rollout_reads.h"
#include "server/console/reports/cluster_report.h"
#include "server/console/reports/health_report.h"
#include "server/console/reports/load_history.h"
#include "server/console/reports/watchers_report.h"
#include "server/nacos/face.h"
#include "server/parts/client_calls.h"
#include "server/parts/local_member.h"
#include "server/parts/services.h"

namespace server {

Survey::Parts SurveyPartsOf(LocalMember* member);

class ConsoleReports {
 public:
  // Adds methods to `calls` and to the peer port. All arguments must outlive this object. `nacos`
  // may be null.
  ConsoleReports(LocalMember* member, ClientCalls* calls, Services* services, nacos::Face* nacos);

  void Start();
  // Requires: the node has not stopped yet.
  void BeginStop();
  // Requires: no call comes any more.
  void FinishStop();

  const ApplicationsReport& applications() const { return applications_; }

 private:
  std::array<Survey*, 6> Surveys();

  const base::Clock* const clock_;
  LoadHistory load_;
  ClusterReport cluster_;
  HealthReport health_;
  WatchersReport watchers_;
  ApplicationsReport applications_;
  Conductor conductor_;
  RolloutReads rollouts_;
  base::Worker sampler_;
  base::Worker counter_;
};

}  // namespace server

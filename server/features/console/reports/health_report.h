// SPDX-License-Identifier: Apache-2.0
//
// health_report.h: Console.Health, the load, backups and certificates of all members, and the
// alarms, prefixes and leases as this member knows them.
//
// Threads: those of Survey.

#pragma once

#include <string>
#include <vector>

#include "proto/console.pb.h"
#include "rpc/handler.h"
#include "server/backups/scheduled_backups.h"
#include "server/features/console/reports/load_history.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"
#include "server/parts/local_member.h"

namespace server {

inline constexpr Method kHealthMethod = {
    .path = "/datum.console.Console/Health",
    .routes = {"/datum/v1/health"},
    .right = MethodRight::kAdmin,
    .for_emergencies = true,
    .keys = kNoKeys,
};

class HealthReport {
 public:
  // Adds the method to `registry`. The pointers must outlive this object. `backups` is null without
  // --backup-dir.
  HealthReport(const Survey::Parts& parts, const LocalMember* member, const LoadHistory* load,
               const ScheduledBackups* backups, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  datum::console::MemberHealth OwnHealth() const;
  std::string Combine(const std::vector<Survey::Reply>& replies) const;
  void AddState(datum::console::HealthResponse* response) const;

  const Survey::Parts parts_;
  const LocalMember* const member_;
  const LoadHistory* const load_;
  const ScheduledBackups* const backups_;
  Survey survey_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// health_report.h: Console.Health, the load, backups and certificates of all members, and the
// alarms, prefixes and leases as this member knows them.
//
// Threads: those of Survey.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "proto/console.pb.h"
#include "rpc/handler.h"
#include "server/backups/scheduled_backups.h"
#include "server/features/console/reports/load_history.h"
#include "server/members/survey.h"
#include "server/methods/method_registry.h"
#include "server/tls/tls_contexts.h"
#include "store/kv_machine.h"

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
  // The pointers must outlive this object. The functions run on the survey's thread.
  struct Sources {
    const LoadHistory* load = nullptr;
    // Null without --backup-dir.
    const ScheduledBackups* backups = nullptr;
    std::function<std::vector<TlsContexts::Expiry>()> certificates;
    std::function<std::vector<store::PrefixSize>()> prefixes;
    std::function<size_t()> lease_count;
    uint64_t quota_bytes = 0;
  };

  // Adds the method to `registry`.
  HealthReport(const Survey::Parts& parts, Sources sources, MethodRegistry* registry);

  Survey& survey() { return survey_; }

 private:
  datum::console::MemberHealth OwnHealth() const;
  std::string Combine(const std::vector<Survey::Reply>& replies) const;
  void AddState(datum::console::HealthResponse* response) const;

  const Survey::Parts parts_;
  const Sources sources_;
  Survey survey_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// services.h: the gRPC services for clients, etcd's and our own, and the threads for their long
// work.
//
// Threads: its functions from the thread that starts and stops the server, unless they say
//          otherwise.

#pragma once

#include <atomic>
#include <memory>

#include "base/thread_pool.h"
#include "base/worker.h"
#include "rpc/grpc/health.h"
#include "server/api/auth_service.h"
#include "server/api/backup_service.h"
#include "server/api/cluster_service.h"
#include "server/api/election_service.h"
#include "server/api/key_waiters.h"
#include "server/api/kv_service.h"
#include "server/api/lease_service.h"
#include "server/api/lock_service.h"
#include "server/api/maintenance_service.h"
#include "server/api/range_stream.h"
#include "server/api/session_queue.h"
#include "server/api/watch_service.h"
#include "server/backups/scheduled_backups.h"
#include "server/configuration/configuration_service.h"
#include "server/configuration/retention_keeper.h"
#include "server/configuration/retention_service.h"
#include "server/configuration/time_keeper.h"
#include "server/console/browse_service.h"
#include "server/limits/limit_service.h"
#include "server/members/cluster_format.h"
#include "server/parts/client_calls.h"
#include "server/parts/local_member.h"
#include "server/policy/policies.h"

namespace server {

class Services {
 public:
  // Adds their methods to `calls`. Both arguments must outlive this object.
  Services(LocalMember* member, ClientCalls* calls);

  void Start();
  void BeginStop();
  // Requires: the node has stopped.
  void FinishStop();

  // True if a new cluster is about to get the newest format. Threads: any.
  bool format_raises_soon() const { return formats_.raises_soon(); }
  // From now on, gRPC's health service says whether this member serves. Threads: any.
  void ReportServing();
  // Null without --backup-dir. Threads: any.
  const ScheduledBackups* scheduled_backups() const { return scheduled_backups_.get(); }
  policy::Policies& policies() { return policies_; }

 private:
  void UpdateHealth();

  LocalMember* const member_;
  const Gate* const gate_;
  const bool is_standby_;
  base::ThreadPool hashes_;
  base::ThreadPool large_reads_;
  base::ThreadPool backup_threads_;
  base::ThreadPool value_checks_;
  base::ThreadPool dry_runs_;
  KvService kv_;
  RangeStreamService range_streams_;
  WatchService watches_;
  AuthService auth_;
  MaintenanceService maintenance_;
  BackupService backups_;
  LeaseService leases_;
  KeyWaiters waiters_;
  SessionQueue session_queue_;
  LockService locks_;
  ElectionService elections_;
  ClusterService members_;
  LimitService limits_;
  ConfigurationService configuration_;
  BrowseService browse_;
  RetentionService retention_;
  RetentionKeeper retention_keeper_;
  TimeKeeper time_keeper_;
  policy::Policies policies_;
  ClusterFormat formats_;
  rpc::HealthService health_;
  std::atomic<bool> has_served_ = false;
  base::Worker retention_worker_;
  const std::unique_ptr<ScheduledBackups> scheduled_backups_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// services.h: the store's gRPC services for clients, and the threads for their long work.
//
// Threads: its functions from the thread that starts and stops the server, unless they say
//          otherwise.

#pragma once

#include <atomic>
#include <memory>

#include "base/thread_pool.h"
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
#include "server/limits/limit_service.h"
#include "server/members/cluster_format.h"
#include "server/parts/client_calls.h"
#include "server/parts/local_member.h"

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
  // Runs a job on a thread that small reads do not wait for.
  auto large_reads() { return large_reads_.Poster(); }

 private:
  void UpdateHealth();

  LocalMember* const member_;
  const Gate* const gate_;
  base::ThreadPool hashes_;
  base::ThreadPool large_reads_;
  base::ThreadPool backup_threads_;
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
  ClusterFormat formats_;
  rpc::HealthService health_;
  std::atomic<bool> has_served_ = false;
  const std::unique_ptr<ScheduledBackups> scheduled_backups_;
};

}  // namespace server

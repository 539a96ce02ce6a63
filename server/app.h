// SPDX-License-Identifier: Apache-2.0
//
// app.h: one member of a cluster, from its start to its end.
//
// It starts the disk, the node, the peers and the services, in this order, and stops them in the
// opposite order. Services first finish the requests that they have begun.

#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "base/named_thread.h"
#include "base/time.h"
#include "raft/node/node.h"
#include "rpc/client/dialer.h"
#include "rpc/grpc/health.h"
#include "rpc/handler.h"
#include "rpc/net/loop_runner.h"
#include "rpc/server/server.h"
#include "server/api/answer_memory.h"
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
#include "server/app_background.h"
#include "server/audit/audit_trail.h"
#include "server/auth/authenticator.h"
#include "server/config/config.h"
#include "server/disk/no_space_alarm.h"
#include "server/disk/storage.h"
#include "server/disk/upkeep.h"
#include "server/http/gateway.h"
#include "server/http/health.h"
#include "server/http/router.h"
#include "server/leases/lease_keeper.h"
#include "server/limits/limit_service.h"
#include "server/limits/request_limits.h"
#include "server/log/logger.h"
#include "server/members/cluster_format.h"
#include "server/members/introduce_service.h"
#include "server/members/member_keeper.h"
#include "server/members/peer_book.h"
#include "server/members/peer_transport.h"
#include "server/members/snapshot_receiver.h"
#include "server/members/snapshot_sender.h"
#include "server/metrics/server_metrics.h"
#include "server/replica/compaction_waiters.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/gate.h"
#include "server/replica/node_replica.h"
#include "server/replica/quota.h"
#include "server/replica/space_gate.h"
#include "server/replica/transfers.h"
#include "server/tls/tls_contexts.h"
#include "store/watch/watch_hub.h"

namespace server {

class App {
 public:
  struct Signals {
    // Returns true if the process must stop. Start calls it while it waits for other members.
    std::function<bool()> stop_asked;
    // Called when the member begins to serve clients.
    std::function<void()> ready;
    // Called when the member cannot continue. Another thread must then call Stop.
    std::function<void()> end;
  };

  // The member accepts connections when this returns. It logs "ready to serve client requests" when
  // its name and client URLs have been applied.
  static absl::StatusOr<std::unique_ptr<App>> Start(const Config& config, Signals signals);
  // Calls Stop.
  ~App();

  // Stops cleanly: transfers leadership, and ends all pending requests, some of them with the error
  // that the server stops. Idempotent.
  void Stop();

  // The reason why the member ended by itself. Otherwise empty.
  std::string why_ended() const;
  bool state_is_lost() const { return storage_->machine->lost(); }

 private:
  App(const Config& config, std::unique_ptr<Storage> storage, TlsContexts tls,
      std::shared_ptr<const Tokens> tokens, std::unique_ptr<Logger> audit_log, Signals signals);

  absl::Status Listen();
  std::vector<rpc::ServerAddress> ClientAddresses() const;
  // Writes this member's name and client URLs to the log. Tries again until they are applied.
  void PublishAttributes();
  void ReportReady();
  // Runs the periodic background work (server/disk/upkeep.h).
  void KeepUp();
  // Delivers changes to watchers (store/watch/watch_hub.h), and ends overdue waits for memory.
  void SendWatchEvents();
  // Runs the member keeper (server/members/member_keeper.h).
  void KeepMembers();
  void HandOver();
  void EndBecause(const std::string& why);
  // Loads the leases from the state. From now on, leases and waiting locks see all applied changes.
  void FollowState();
  // These run before entries or a snapshot are written.
  void BookEntries(std::span<const raft::EntryRef> entries);
  absl::Status AcceptSnapshot(base::Format format);
  PeerTransport::Hooks TransportHooks();
  ClusterFormat::Parts FormatParts();
  MemberKeeper::Parts KeeperParts();
  ClusterServiceOptions ClusterOptions() const;
  ServerMetrics::Parts MetricsParts() const;
  absl::StatusOr<PeerAddress> FindPeer(raft::NodeId peer) const;
  bool StopsWithin(base::Duration pause);

  const Config config_;
  const Signals signals_;
  const base::SystemClock clock_;
  const std::unique_ptr<Storage> storage_;
  const TlsContexts tls_;
  ServerMetrics metrics_;
  MachineState state_;
  Transfers transfers_;
  PeerBook book_;
  BookedLog log_;
  // Its loop is the raft thread. It also serves all connections between members (docs/adr/0009).
  rpc::Dialer dialer_;
  rpc::LoopRunner raft_runner_{&dialer_.loop()};
  PeerTransport peers_;
  SnapshotReceiver snapshots_in_;
  SnapshotSender snapshots_out_;
  store::WatchHub watch_hub_;
  LeaseFile lease_file_;
  // Declared before node_, because the reports of node_ use it.
  LeaseKeeper leases_;
  raft::Node node_;
  NodeReplica replica_;
  ConfigurationChanger changer_;
  MemberKeeper keeper_;
  Quota quota_;
  CompactionWaiters compactions_;
  NoSpaceAlarm alarm_;
  Upkeep upkeep_;
  Authenticator authenticator_;
  Gate gate_;
  SpaceGate space_gate_;
  AnswerMemory answer_memory_;
  Background background_;
  Background large_reads_;
  Background backup_threads_;
  Background password_thread_;
  KvService kv_;
  RangeStreamService range_streams_;
  WatchService watches_;
  AuthService auth_;
  MaintenanceService maintenance_;
  BackupService backups_;
  LeaseService lease_service_;
  KeyWaiters waiters_;
  SessionQueue session_queue_;
  LockService locks_;
  ElectionService elections_;
  ClusterService members_;
  LimitService limits_;
  RequestLimits request_limits_;
  IntroduceService introductions_;
  ClusterFormat formats_;
  rpc::HealthService health_;
  rpc::Registry client_registry_;
  rpc::Registry peer_registry_;
  HealthHandlers probes_;
  Gateway gateway_;
  Router router_;
  // Null without --audit-log.
  const std::unique_ptr<Logger> audit_log_;
  const AuditTrail audit_;
  std::unique_ptr<rpc::Server> peer_server_;
  std::unique_ptr<rpc::Server> client_server_;
  // True once both servers exist. The first one may receive requests before that.
  std::atomic<bool> listening_{false};

  mutable std::mutex mutex_;
  std::condition_variable stop_asked_;
  bool stopping_ = false;
  std::string why_ended_;
  base::NamedThread publisher_;
  base::NamedThread upkeep_thread_;
  base::NamedThread space_thread_;
  base::NamedThread receiving_thread_;
  base::NamedThread sending_thread_;
  base::NamedThread members_thread_;
  base::NamedThread watch_thread_;
  base::NamedThread leases_thread_;
  base::NamedThread lease_file_thread_;
};

}  // namespace server

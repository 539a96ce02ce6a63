// SPDX-License-Identifier: Apache-2.0
//
// local_member.h: this member as the other members know it: its disk, its Raft node, and its
// connections to them. It knows nothing of clients.
//
// Threads: its functions from the thread that starts and stops the server, unless they say
//          otherwise. Each part states its own rules.

#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "raft/node/node.h"
#include "rpc/client/dialer.h"
#include "rpc/handler.h"
#include "rpc/net/loop_runner.h"
#include "server/auth/cluster_time.h"
#include "server/config/config.h"
#include "server/disk/directory_guard.h"
#include "server/disk/no_space_alarm.h"
#include "server/disk/own_trail.h"
#include "server/disk/storage.h"
#include "server/disk/upkeep.h"
#include "server/leases/lease_keeper.h"
#include "server/members/introduce_service.h"
#include "server/members/member_keeper.h"
#include "server/members/peer_book.h"
#include "server/members/peer_transport.h"
#include "server/members/snapshot_receiver.h"
#include "server/members/snapshot_sender.h"
#include "server/members/survey.h"
#include "server/metrics/server_metrics.h"
#include "server/replica/compaction_waiters.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/node_replica.h"
#include "server/replica/quota.h"
#include "server/replica/standby_replica.h"
#include "server/replica/start_tasks.h"
#include "server/replica/transfers.h"
#include "server/tls/tls_contexts.h"
#include "store/watch/watch_hub.h"

namespace server {

class LocalMember {
 public:
  // `end` is called when the member cannot continue. It may be empty.
  LocalMember(Config settings, std::unique_ptr<Storage> opened, TlsContexts contexts,
              std::function<void()> end);

  // Both run on the apply thread: after each batch, and after a snapshot has replaced the state.
  struct Observer {
    std::function<void(std::span<const store::WriteOperation>)> on_commit;
    std::function<void()> on_installed;
  };
  // Requires: Start was not called yet.
  void Observe(Observer observer) { observers_.push_back(std::move(observer)); }

  void Start();

  // The steps of a stop, in their order. The first one transfers leadership. Otherwise the other
  // members would have no leader for an election timeout.
  void HandOver();
  // Ends the requests that wait for something else than the node.
  void BeginStop();
  // `close_peer_port` is called when no call of another member waits any more.
  void StopNode(const std::function<void()>& close_peer_port);
  // Requires: no request comes any more, and the services still exist.
  void FinishStop();

  // The reason why the member ended by itself. Otherwise empty. Threads: any.
  std::string why_ended() const;

  // A function that returns the time for a change. It may be called on any thread.
  std::function<int64_t()> CalendarMs() const;
  // What a survey needs to ask all members.
  Survey::Parts SurveyParts();

  const Config config;
  const base::SystemClock clock;
  ClusterTime cluster_time{&clock};
  const std::unique_ptr<Storage> storage;
  const DirectoryGuard directory_guard{storage.get()};
  const TlsContexts tls;
  ServerMetrics metrics;
  MachineState state;
  OwnTrail trail{storage.get()};
  // Null on a member. A standby never starts its node, nor the parts that talk to other members.
  const std::unique_ptr<StandbyReplica> standby_replica;
  NodeReplica node_replica;
  // The standby's replica if there is one, and otherwise the node's.
  Replica& replica;
  StartTasks start_tasks;
  Transfers transfers;
  PeerBook book;
  BookedLog log;
  // Its loop is the raft thread. It also serves all connections between members (docs/adr/0009).
  rpc::Dialer dialer;
  rpc::LoopRunner raft_runner{&dialer.loop()};
  PeerTransport peers;
  SnapshotReceiver snapshots_in;
  SnapshotSender snapshots_out;
  store::WatchHub watch_hub;
  LeaseFile lease_file;
  // Declared before `node`, because the reports of the node use it.
  LeaseKeeper leases;
  raft::Node node;
  ConfigurationChanger changer;
  MemberKeeper keeper;
  Quota quota;
  CompactionWaiters compactions;
  SpaceWatch space;
  NoSpaceAlarm alarm;
  Upkeep upkeep;
  IntroduceService introductions;
  // The methods that other members call.
  rpc::Registry peer_registry;

 private:
  void KeepAwake();
  void OnStatus(const raft::NodeStatus& status);
  void EndBecause(const std::string& why);
  void FollowState();
  void ReportCommitted(uint64_t peer, const store::Trail& theirs, bool is_learner);
  // These two run before entries or a snapshot are written. They keep the format of the data
  // directory ahead of the data in it.
  void BookEntries(std::span<const raft::EntryRef> entries);
  absl::Status AcceptSnapshot(base::Format format);
  bool IsAbsent(uint64_t member) const;
  absl::StatusOr<PeerAddress> FindPeer(raft::NodeId peer) const;
  PeerTransport::Hooks TransportHooks();
  MemberKeeper::Parts KeeperParts();

  const std::function<void()> end_;
  std::vector<Observer> observers_;
  mutable std::mutex mutex_;
  std::string why_ended_;
  bool starts_abstaining_ = false;
};

}  // namespace server

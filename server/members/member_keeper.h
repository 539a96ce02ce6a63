// SPDX-License-Identifier: Apache-2.0
//
// member_keeper.h: regular work on the membership. It updates the connections after a change, and
// stops this member if it was removed. On the leader it binds data directories and promotes
// learners that have caught up. It logs why no entry is committed, and why a learner is not
// promoted.
//
// Threads: RunOnce from one thread, which it may block for a short time. Other functions from any.

#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/time.h"
#include "base/worker.h"
#include "raft/core/core.h"
#include "server/members/peer_book.h"
#include "server/members/peer_transport.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/replica.h"
#include "server/replica/transfers.h"

namespace server {

class MemberKeeper {
 public:
  struct Parts {
    Replica* replica;
    const State* state;
    const ConfigurationChanger* changer;
    PeerBook* book;
    Transfers* transfers;
    const base::Clock* clock;
    PeerIdentity identity;
    // See PeerTransport::SetPeers and ConnectedSince.
    std::function<void(const std::map<uint64_t, PeerPlace>& peers)> set_peers;
    std::function<bool(uint64_t id)> connected;
    // The uuid of the data directory that the member uses now. Empty if it is not connected.
    std::function<std::optional<std::string>(uint64_t id)> connected_uuid;
    // Called with each membership whose configuration is new.
    std::function<void(const Membership&)> on_configuration;
    // Called once, when this member was removed from the cluster.
    std::function<void(const std::string& why)> on_removed;
  };

  // All parts must outlive this object.
  MemberKeeper(std::string name, Parts parts) : name_(std::move(name)), parts_(std::move(parts)) {}

  // Must be called when the addresses of peers have changed.
  void OnNews() {
    news_ = true;
    KeepAwake();
  }
  // Must be called after each commit.
  void KeepAwake() { worker_.KeepAwake(); }
  // Must be called when another member refuses messages from this one.
  void OnRefused(const std::string& why);
  // Calls `done` when this member learns of its removal, at the deadline, or after Stop.
  void AwaitRemoval(base::TimePoint deadline, std::function<void(bool removed)> done);
  // Starts the thread that calls RunOnce.
  // `abstaining`: the node has begun so. It may have stopped by the first look at its status.
  void Start(bool abstaining);
  void Stop();
  void Join() { worker_.Join(); }
  // Does the work that is due.

  void RunOnce(base::TimePoint now);

 private:
  // A membership change that the leader makes by itself.
  struct Wanted {
    Plan plan;
    std::string what;
  };
  struct WaitToVote {
    base::TimePoint since;
    bool logged = false;
  };

  void EndRemovalWaits(base::TimePoint due);
  void FollowMembership(const Membership& membership);
  std::string WhatLacks(const Member& member) const;
  // The changes by member id.
  std::map<uint64_t, Wanted> WantedChanges(const Membership& membership) const;
  void MakeNextChange(const Membership& membership, base::TimePoint now);
  void Change(Plan plan, std::string what);
  void LogWaitingLearners(const Membership& membership, base::TimePoint now);
  void LogAbstaining(bool abstaining, bool votes);
  void LogWaits(const Membership& membership, const raft::NodeStatus& status, base::TimePoint now);

  const std::string name_;
  const Parts parts_;
  std::atomic<bool> news_{true};
  std::atomic<bool> removed_{false};
  // A change that this member proposed is pending.
  std::atomic<bool> changing_{false};
  std::atomic<bool> stopped_{false};
  std::mutex removal_waits_mutex_;
  // By deadline.
  std::multimap<base::TimePoint, std::function<void(bool removed)>> removal_waits_;

  // These are used by RunOnce only.
  bool ended_ = false;
  raft::Index followed_;
  base::TimePoint change_due_ = base::TimePoint::min();
  // The member that the last change was for.
  uint64_t tried_last_ = 0;
  std::map<uint64_t, WaitToVote> waits_to_vote_;
  raft::CommitWait wait_ = raft::CommitWait::kNone;
  base::TimePoint wait_since_;
  base::TimePoint wait_log_due_ = base::kForever;
  bool wait_logged_ = false;
  bool abstaining_ = false;
  bool state_lost_ = false;

  base::Worker worker_;
};

}  // namespace server

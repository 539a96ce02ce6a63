// SPDX-License-Identifier: Apache-2.0
//
// membership.h: the members of the cluster, and etcd's rules for changing them.
//
// The Plan functions are pure: each takes the current membership and returns the log entry that
// makes the change, or etcd's error (errors.h).

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "raft/node/node.h"

namespace server {

struct Member {
  uint64_t id = 0;
  std::string name;  // empty: it was added and has not started yet
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;
  std::string data_dir_uuid;  // 16 bytes; empty: no directory is bound to it yet
  // This learner is promoted automatically when it has caught up. A member that is added as a voter
  // starts like this: as a voter it would count for the quorum at once, before it has any data. So
  // does a member that replaces a lost voter.
  bool votes_when_ready = false;

  bool started() const { return !name.empty(); }
  // Clients see such a member as a voter from the start.
  bool is_catching_up() const { return is_learner && votes_when_ready; }
};

struct Membership {
  std::map<uint64_t, Member> members;
  // Ids of removed members. They are never used again.
  std::set<uint64_t> removed;
  // The index of the entry that made this membership. 0: the cluster has not started.
  raft::Index index;
  // That entry has given Raft other members. Up to release 0.3, simultaneous changes could do so.
  bool differs_from_raft = false;

  const Member* Find(uint64_t id) const;
  // The member with one of these URLs, if any.
  const Member* FindByUrls(const std::vector<std::string>& peer_urls) const;
  raft::Configuration configuration() const;
};

// The command of a kConfiguration entry, and the index of the membership that it was planned from.
struct PlannedChange {
  std::string command;
  raft::Index based_on;
};

// Plans a change from the newest membership. Called again if another change came first.
using Plan = std::function<absl::StatusOr<PlannedChange>(const Membership&)>;

// The connections of this member to the others, for the strict checks.
struct Connections {
  uint64_t self = 0;
  // Connected for at least 5 s, as etcd requires. A member is always connected with itself.
  std::function<bool(uint64_t id)> steady;
  // Connected at all.
  std::function<bool(uint64_t id)> connected;
};

// The strict checks (--strict-reconfig-check): after the change, a quorum of the voters must have
// been started, and the members that it needs must be connected.
absl::Status CheckAdd(const Membership& membership, bool is_learner,
                      const Connections& connections);
absl::Status CheckRemove(const Membership& membership, uint64_t id, const Connections& connections);
absl::Status CheckPromote(const Membership& membership, uint64_t id);

absl::StatusOr<PlannedChange> PlanAdd(const Membership& membership, const Member& member,
                                      size_t learners_max = 1);
absl::StatusOr<PlannedChange> PlanRemove(const Membership& membership, uint64_t id);
absl::StatusOr<PlannedChange> PlanUpdate(const Membership& membership, uint64_t id,
                                         const std::vector<std::string>& peer_urls);
absl::StatusOr<PlannedChange> PlanPromote(const Membership& membership, uint64_t id);
absl::StatusOr<PlannedChange> PlanBind(const Membership& membership, uint64_t id,
                                       const std::string& data_dir_uuid);
// Removes a member whose directory is lost and adds `by` as a learner, in one step.
absl::StatusOr<PlannedChange> PlanReplace(const Membership& membership, uint64_t id,
                                          const Member& by);

// The command of the first log entry of a new cluster with these members.
std::string BootstrapCommand(const std::vector<Member>& members);

// The id for a new member. As in etcd it is a hash of the URLs, here with a random salt instead of
// the time. So a member that is removed and added again gets another id.
uint64_t AddedMemberId(std::vector<std::string> peer_urls, uint64_t salt);

etcdserverpb::Member WireMember(const Member& member);

// Checks whether to accept messages from member `from`, whose data directory has this uuid. If no
// directory is bound to the member yet, any uuid is accepted, and the leader then binds it.
// Errors: FailedPrecondition.
absl::Status CheckPeer(const Membership& membership, uint64_t from, const std::string& uuid);

// Unavailable if clients see the member with this status as a voter, but it does not vote yet.
// `membership` must be the applied one, because a promotion that is only appended may be lost.
absl::Status CheckVoting(const raft::NodeStatus& status, const Membership& membership);

inline constexpr char kRemovedText[] = "the member has been permanently removed from the cluster";

}  // namespace server

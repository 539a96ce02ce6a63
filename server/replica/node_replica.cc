// SPDX-License-Identifier: Apache-2.0

#include "server/replica/node_replica.h"

#include <optional>

#include "base/status.h"

namespace server {

raft::NodeStatus NodeReplica::status() const {
  raft::NodeStatus status = node_->status();
  if (!status.is_learner) return status;
  // Until this member has applied the entry that added it, it serves requests like a voter. Its
  // reads wait until that entry is applied.
  status.is_learner = state_->StaysLearner(status.self.value());
  return status;
}

ReplicaMode NodeReplica::mode() const {
  return superseded_ || state_->fenced() ? ReplicaMode::kFenced : ReplicaMode::kInCharge;
}

absl::Status MachineState::HashKv(int64_t revision, etcdserverpb::HashKVResponse* response) const {
  ASSIGN_OR_RETURN(const store::KvMachine::Hash hash, machine_->HashKv(revision));
  response->mutable_header()->set_revision(hash.newest_revision);
  response->set_hash(hash.hash);
  response->set_compact_revision(hash.compact_revision);
  // As in etcd, a negative revision is returned unchanged.
  response->set_hash_revision(revision < 0 ? revision : hash.revision);
  return absl::OkStatus();
}

bool MachineState::StaysLearner(uint64_t id) const {
  const std::optional<store::Member> member = machine_->member(id);
  return member.has_value() && member->is_learner() && !member->votes_when_ready();
}

Membership MachineState::membership() const {
  if (shown_.has_value()) return *shown_;
  const store::Membership known = machine_->membership();
  Membership membership;
  membership.removed = known.removed;
  membership.index = known.index;
  for (const store::Member& each : known.members) {
    Member& member = membership.members[each.id()];
    member.id = each.id();
    member.name = each.name();
    member.peer_urls = {each.peer_urls().begin(), each.peer_urls().end()};
    member.client_urls = {each.client_urls().begin(), each.client_urls().end()};
    member.is_learner = each.is_learner();
    member.votes_when_ready = each.votes_when_ready();
    member.data_dir_uuid = each.data_dir_uuid();
  }
  membership.differs_from_raft = membership.configuration() != known.configuration;
  return membership;
}

absl::StatusOr<std::vector<int64_t>> MachineState::Leases() const {
  ASSIGN_OR_RETURN(const store::LeaseTtls ttls, machine_->Leases());
  std::vector<int64_t> leases;
  for (const auto& [lease, ttl] : ttls) leases.push_back(lease);
  return leases;
}

std::vector<etcdserverpb::AlarmMember> MachineState::alarms() const {
  std::vector<etcdserverpb::AlarmMember> alarms;
  for (const store::Alarm& raised : machine_->alarms()) {
    etcdserverpb::AlarmMember& alarm = alarms.emplace_back();
    alarm.set_memberid(raised.member_id);
    alarm.set_alarm(static_cast<etcdserverpb::AlarmType>(raised.kind));
  }
  return alarms;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// node_replica.h: implements Replica and State with raft::Node and store::KvMachine.

#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/progress.h"
#include "raft/node/node.h"
#include "server/replica/replica.h"
#include "store/kv_machine.h"

namespace server {

class MachineState;

class NodeReplica final : public Replica {
 public:
  NodeReplica(raft::Node* node, const MachineState* state) : node_(node), state_(state) {}
  void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) override {
    node_->Publish(std::move(command), deadline, std::move(done));
  }
  void ChangeConfiguration(std::string command, raft::Index based_on, base::TimePoint deadline,
                           raft::PublishDone done) override {
    node_->ChangeConfiguration(std::move(command), based_on, deadline, std::move(done));
  }
  void TransferLeadership(raft::NodeId to) override { node_->TransferLeadership(to); }
  void ReadIndex(base::TimePoint deadline, raft::ReadDone done) override {
    node_->ReadIndex(deadline, std::move(done));
  }
  void LocalRead(raft::ReadDone done) override { node_->LocalRead(std::move(done)); }
  raft::NodeStatus status() const override;
  ReplicaMode mode() const override;

  // Fences this member alone. That needs neither a quorum nor the format of the fence.
  void set_superseded(bool superseded) { superseded_ = superseded; }

 private:
  raft::Node* const node_;
  const MachineState* const state_;
  std::atomic<bool> superseded_ = false;
};

class MachineState : public State {
 public:
  // The state of a standby has the members of the primary. `shown` replaces them.
  explicit MachineState(const store::KvMachine* machine, std::optional<Membership> shown = {})
      : machine_(machine), shown_(std::move(shown)) {}

  bool fenced() const { return machine_->fenced(); }

  absl::Status Range(const store::Caller& caller, const etcdserverpb::RangeRequest& request,
                     uint64_t raft_term, etcdserverpb::RangeResponse* response) const override {
    return machine_->Range(request, raft_term, response, caller);
  }
  absl::StatusOr<bool> EncodeRange(const store::Caller& caller,
                                   const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                   store::Grows grows, store::Pieces* pieces) const override {
    return machine_->EncodeRange(request, raft_term, grows, pieces, caller);
  }
  absl::StatusOr<bool> EncodeCached(const store::Caller& caller,
                                    const etcdserverpb::RangeRequest& request, uint64_t raft_term,
                                    store::Pieces* pieces) const override {
    return machine_->EncodeCached(request, raft_term, pieces, caller);
  }
  void PrefetchDatums(std::span<const std::string_view> keys) const override {
    machine_->PrefetchDatums(keys);
  }
  absl::StatusOr<std::unique_ptr<store::RangePages>> OpenPages(
      const store::Caller& caller, const etcdserverpb::RangeRequest& request) const override {
    return machine_->OpenPages(request, caller);
  }
  absl::StatusOr<bool> NextPage(store::RangePages* pages, int64_t keys_max, uint64_t bytes_max,
                                etcdserverpb::RangeResponse* page) const override {
    return machine_->NextPage(pages, keys_max, bytes_max, page);
  }
  absl::StatusOr<bool> EncodeTxn(const store::Caller& caller,
                                 const etcdserverpb::TxnRequest& request, uint64_t raft_term,
                                 store::Grows grows, store::Pieces* pieces) const override {
    return machine_->EncodeTxn(request, raft_term, grows, pieces, caller);
  }
  absl::StatusOr<std::unique_ptr<store::EtcdSnapshot>> PlanBackup(
      const std::string& version, const base::OnProgress& on_progress) const override {
    return machine_->PlanEtcdSnapshot(version, on_progress);
  }
  absl::Status WithView(ReadView read) const override { return machine_->WithView(read); }
  absl::Status HashKv(int64_t revision, etcdserverpb::HashKVResponse* response) const override;
  uint64_t state_hash() const override { return machine_->state_hash(); }
  int64_t revision() const override { return machine_->revision(); }
  absl::StatusOr<std::vector<int64_t>> Leases() const override;
  absl::StatusOr<std::vector<std::string>> KeysOfLease(int64_t lease) const override {
    return machine_->KeysOfLease(lease);
  }
  raft::Term applied_term() const override { return machine_->applied().term; }
  raft::Index applied_index() const override { return machine_->applied().index; }
  Membership membership() const override;
  // False for a new voter that catches up, and for a member that is not applied here yet.
  bool StaysLearner(uint64_t id) const;
  std::shared_ptr<const store::AuthView> auth() const override { return machine_->auth(); }
  bool auth_enabled() const override { return machine_->auth_enabled(); }
  uint64_t auth_version() const override { return machine_->auth_version(); }
  std::vector<etcdserverpb::AlarmMember> alarms() const override;
  bool no_space() const override { return machine_->no_space(); }
  std::vector<store::LimitState> limits() const override { return machine_->limits().all(); }
  std::shared_ptr<const std::vector<store::Limit>> request_limits() const override {
    return machine_->limits().of_requests();
  }
  absl::StatusOr<datum::limits::LimitSetRequest> CountFor(
      const store::Limit& limit) const override {
    return machine_->CountFor(limit);
  }
  int64_t size_bytes() const override { return static_cast<int64_t>(machine_->size_bytes()); }
  int64_t size_in_use_bytes() const override {
    // In etcd, the difference between the two sizes is what defragmenting would free. Datum does
    // not need defragmenting.
    return static_cast<int64_t>(machine_->size_bytes());
  }

 private:
  const store::KvMachine* const machine_;
  const std::optional<Membership> shown_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// policy_commands.h: applies one command for policies, proposals, rollouts or waits, and the parts
// of a Txn that concern them.
//
// Threads: the apply thread. Errors: as for RequestApplier::Apply.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/clock.pb.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/kv/lease.h"
#include "store/policy/review.h"

namespace store {

// How the store checks and writes a plan, which is a Txn whose compares count as passed.
class PlanWriter {
 public:
  virtual ~PlanWriter() = default;
  // Returns kCorrupt while a CORRUPT alarm is raised. If `takes_space` is true, returns kNoSpace
  // while a NOSPACE alarm is raised.
  virtual absl::Status CheckAlarms(bool takes_space) const = 0;
  // Fails if the plan names a lease or a revision that is gone.
  virtual absl::Status CheckPlan(const etcdserverpb::TxnRequest& plan) const = 0;
  virtual absl::Status CheckPlanLimits(const etcdserverpb::TxnRequest& plan,
                                       std::string_view author) const = 0;
  virtual absl::Status WritePlan(const etcdserverpb::TxnRequest& plan, const std::string& author,
                                 std::string_view message) = 0;
};

// All pointers must outlive this object, which serves one command.
class PolicyCommands {
 public:
  struct Parts {
    PolicyTable* table;
    PlanWriter* writer;
    const Reader* state;
    const KeySpace* keys;
    const LeaseTable* leases;
    const AppliedRecord* numbers;
    const datum::clock::Record* clock;
    const AuthView* auth;
    const Caller* caller;
    const Access* access;
    int64_t time_ms;
    bool is_out_of_space;
  };

  explicit PolicyCommands(const Parts& parts) : parts_(parts) {}

  // Applies `request.policy()`. Encodes the response into `response`, unless that is null.
  absl::Status Apply(const etcdserverpb::InternalRaftRequest& request, std::string* response);

  // A policy has refused the Txn of `request`. If an administrator bypasses a review or a rollout,
  // or the Txn undoes a rollout, this adds the reason to `message`. Otherwise it returns the
  // refusal.
  absl::Status Bypass(const absl::Status& refusal, const etcdserverpb::InternalRaftRequest& request,
                      std::string* message) const;
  // Requires: the Txn of `request` has passed all checks, and is written next.
  absl::Status BeginWaitOfTxn(const etcdserverpb::InternalRaftRequest& request) const;

 private:
  absl::Status ChangePolicies(const datum::policy::Command& command);
  absl::Status ChangeProposal(const etcdserverpb::InternalRaftRequest& request,
                              std::string* response);
  absl::StatusOr<Review::Parts> ReviewParts() const;
  // Implements Review::WritePlan.
  absl::StatusOr<int64_t> WriteApproved(const Review::Write& write);

  const Parts parts_;
};

}  // namespace store

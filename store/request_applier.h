// SPDX-License-Identifier: Apache-2.0
//
// request_applier.h: converts one decoded command into pending writes and a response.
//
// The result depends only on the replicated state and the request. It does not depend on a clock,
// the cache, background work or options. Threads: the apply thread only.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/etcd/raft_internal.pb.h"
#include "raft/core/types.h"
#include "store/auth/auth_table.h"
#include "store/exemptions.h"
#include "store/format/applied_record.h"
#include "store/kv/answer_budget.h"
#include "store/kv/change_writer.h"
#include "store/kv/lease.h"
#include "store/kv/limit_table.h"
#include "store/kv/operations.h"
#include "store/members/cluster_record.h"
#include "store/policy/policy_commands.h"
#include "store/policy/policy_table.h"
#include "store/versions/key_space.h"
#include "store/versions/pending_writes.h"

namespace store {

class RequestApplier final : private PlanWriter {
 public:
  // The parts of a response header that do not change.
  struct Identity {
    uint64_t cluster_id = 0;
    uint64_t member_id = 0;
  };

  // All pointers must outlive this. `history` reads through `pending`.
  RequestApplier(const Identity& identity, PendingWrites* pending, History history,
                 AppliedRecord* numbers, LeaseTable* leases, ClusterRecord* cluster,
                 AuthTable* auth, LimitTable* limits);

  // Encodes the response into `response`, unless that is null. It may have `answer_bytes_max`.
  // Errors: an error of errors.h is the result of the request, and nothing was written. The
  //         exception is kAnswerTooLarge: the writes were made, as on every other member, but the
  //         response is missing. Any other error is a failure of this member, which must then stop
  //         applying.
  absl::Status Apply(const etcdserverpb::InternalRaftRequest& request, raft::Term term,
                     uint64_t answer_bytes_max, std::string* response);

  ChangeWriter* writer() { return &writer_; }
  RetentionWriter* retention() { return &retention_; }
  PolicyTable* policies() { return &policies_; }

 private:
  // Sets caller_, access_ and auth_view_.
  void SetCaller(const etcdserverpb::InternalRaftRequest& request);
  absl::Status Dispatch(const etcdserverpb::InternalRaftRequest& request);
  absl::Status Range(const etcdserverpb::RangeRequest& range);
  absl::Status Put(const etcdserverpb::PutRequest& put);
  absl::Status DeleteRange(const etcdserverpb::DeleteRangeRequest& delete_range);
  absl::Status Txn(const etcdserverpb::InternalRaftRequest& request);
  absl::Status Compact(const etcdserverpb::CompactionRequest& compaction);
  absl::Status GrantLease(const etcdserverpb::LeaseGrantRequest& grant);
  absl::Status RevokeLease(const etcdserverpb::LeaseRevokeRequest& revoke);
  absl::Status ChangeAuth(const etcdserverpb::InternalRaftRequest& request);
  absl::Status SetLimit(const datum::limits::LimitSetRequest& request);
  absl::Status RemoveLimit(const datum::limits::LimitRemoveRequest& request);
  absl::Status ChangeRetention(const datum::retention::Command& command);
  absl::Status SetFence(bool fenced);
  absl::Status SetAncestry(const std::string& record);
  // For the current request.
  PolicyCommands Policies();
  // kReviewNeeded, or an error of PolicyCheck. The arguments are those of PolicyCheck::Add.
  template <typename... Writes>
  absl::Status CheckPolicies(const Writes&... writes) const;
  // kPermissionDenied, kUserEmpty, or an error of a read, unless the sender may do this.
  template <typename Request>
  absl::Status CheckRights(const Request& request) const;
  // kLimitReached, or an error of a read, if the writes would exceed a limit. The arguments are
  // those of LimitCheck::Check.
  template <typename... Writes>
  absl::Status CheckLimits(std::string_view user, const Writes&... writes) const;
  absl::Status ChangeAlarm(const etcdserverpb::AlarmRequest& request);
  absl::Status CheckAlarms(bool takes_space) const override;
  absl::Status CheckPlan(const etcdserverpb::TxnRequest& plan) const override;
  absl::Status CheckPlanLimits(const etcdserverpb::TxnRequest& plan,
                               std::string_view author) const override;
  absl::Status WritePlan(const etcdserverpb::TxnRequest& plan, const std::string& author,
                         std::string_view message) override;
  CheckScope Scope() const;

  // Fills in the header of `message` and encodes it. Errors: kAnswerTooLarge.
  template <typename Message>
  absl::Status Answer(Message* message);
  void FillHeader(etcdserverpb::ResponseHeader* header) const;
  // Null if no response is wanted.
  template <typename Message>
  Message* Wanted(Message* message) const {
    return response_ == nullptr ? nullptr : message;
  }

  const Identity identity_;
  PendingWrites* const pending_;
  AppliedRecord* const numbers_;
  LeaseTable* const leases_;
  ClusterRecord* const cluster_;
  AuthTable* const auth_;
  LimitTable* const limits_;
  const KeySpace keys_;
  AnswerBudget budget_{0};
  RetentionWriter retention_;
  PolicyTable policies_;
  ChangeWriter writer_;
  Operations operations_;
  // For the current request.
  raft::Term term_;
  Caller caller_;
  // The keys that `caller_` may use, and the view that says so.
  std::optional<Access> access_;
  std::shared_ptr<const AuthView> auth_view_;
  int64_t time_ms_ = 0;
  int64_t checked_edition_ = 0;
  Exemptions exempt_;
  std::string* response_ = nullptr;
};

}  // namespace store

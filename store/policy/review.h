// SPDX-License-Identifier: Apache-2.0
//
// review.h: applies the commands on proposals: who may do what, and when a plan is written.
//
// A command that is repeated after a lost answer succeeds, and changes nothing.
//
// Threads: the apply thread. Create an object for each command.
// Errors:  after one of errors.h, nothing was written. Those of the engine's reads.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"
#include "store/policy/policy_table.h"
#include "store/versions/key_space.h"

namespace store {

class Review {
 public:
  // All must outlive the review.
  struct Parts {
    PolicyTable* table;
    const Reader* state;
    const KeySpace* keys;
    const AuthView* auth;
    const Caller* caller;
    int64_t time_ms;
    // True if the cluster measures elapsed time. A proposal then keeps its room until that time is
    // over, so Close must also work on a proposal that has expired by the calendar.
    bool has_elapsed_time = false;
    // The store's newest revision.
    int64_t revision = 0;
    // ParentOf the cluster's ancestry. It changes with each force, restore and promotion.
    uint64_t parent = 0;
  };
  struct Write {
    const etcdserverpb::TxnRequest& plan;
    const Caller& author;
    std::string_view message;
    // May be null.
    const datum::config::Wait* wait = nullptr;
    bool has_review = true;
    bool is_undo = false;
  };
  // Writes the plan as one revision, and returns that. After a refusal, nothing was written.
  using WritePlan = absl::FunctionRef<absl::StatusOr<int64_t>(const Write& write)>;

  explicit Review(const Parts& parts) : parts_(parts), access_(*parts.auth, *parts.caller) {}

  // Each returns the proposal as it is afterwards. Propose requires that the caller has passed the
  // rights and limits of the plan's Txn.
  absl::StatusOr<Proposal> Propose(const etcdserverpb::InternalRaftRequest& request);
  absl::StatusOr<Proposal> Approve(const etcdserverpb::InternalRaftRequest& command,
                                   WritePlan write);
  // `state` is REJECTED or WITHDRAWN.
  absl::StatusOr<Proposal> Close(const datum::policy::CloseRequest& request, Proposal::State state);
  absl::StatusOr<Proposal> Steer(const datum::policy::SteerRequest& request);
  // Requires: the leader is the caller.
  absl::StatusOr<Proposal> Step(const etcdserverpb::InternalRaftRequest& command, WritePlan write);

 private:
  // Fills `record_`, and `plan_` with its outline.
  absl::Status Load(int64_t id);
  absl::Status CheckMayReview() const;
  absl::Status CheckPuts(const etcdserverpb::TxnRequest& plan, int64_t checked_edition) const;
  void AddApproval();
  void BeginRollout();
  absl::StatusOr<Proposal> WriteNow(WritePlan write);
  absl::StatusOr<Proposal> End(Proposal::State state, std::string reason);
  const PolicySet& policies() const { return *parts_.table->state()->policies; }
  absl::StatusOr<Proposal> Save(Proposal::State state);
  Proposal& proposal() { return *record_.mutable_proposal(); }
  const std::string& user() const { return parts_.caller->user; }

  const Parts parts_;
  const Access access_;
  ProposalRecord record_;
  etcdserverpb::TxnRequest plan_;
};

// Brings an open proposal up to date with the rights and policies: it loses the approvals of those
// who may no longer approve it, and gets the approvals and stages that it needs now.
void CountApprovals(const etcdserverpb::TxnRequest& plan, const AuthView& auth,
                    const PolicySet& policies, ProposalRecord* record);

// Withdraws the open proposals and approvals of a deleted user, so that a new user with that name
// does not inherit them.
absl::Status WithdrawAllOf(std::string_view user, int64_t time_ms, PolicyTable* table);

// A signature is the caller's identity as a record stores it. It is not cryptographic.
std::string SignatureOf(Caller caller);
Caller SignerOf(const std::string& signature);
// Returns the text of a refusal, without details that may differ between members. Any other error
// is returned as an error.
absl::StatusOr<std::string> ReasonOf(const absl::Status& error);

// Says why the plan of a running rollout can no longer be written. Empty if it can.
absl::StatusOr<std::string> WhyOutdated(const etcdserverpb::TxnRequest& plan, const KeySpace& keys,
                                        const AuthView& auth, const PolicySet& policies,
                                        ProposalRecord record);
// Checks that the caller may pause, resume and abort the rollout, or with `promotes` promote it.
absl::Status CheckSteerer(const Caller& caller, bool promotes, const etcdserverpb::TxnRequest& plan,
                          const AuthView& auth, const PolicySet& policies,
                          const ProposalRecord& record);

Caller AuthorOf(const ProposalRecord& record);
bool IsAuthor(const Caller& caller, const ProposalRecord& record);
bool HasApproved(const Caller& caller, const ProposalRecord& record);
// Whether the author may still propose the plan. Errors: kAuthorLacksRights.
absl::Status CheckAuthor(const etcdserverpb::TxnRequest& plan, const AuthView& auth,
                         const PolicySet& policies, const ProposalRecord& record);
// Checks that the caller may approve or reject the proposal.
absl::Status CheckReviewer(const Caller& caller, const etcdserverpb::TxnRequest& plan,
                           const AuthView& auth, const PolicySet& policies,
                           const ProposalRecord& record);

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// policy_table.h: writes the records of policy_state.h, and keeps them within their bounds. It
// checks no rights.
//
// Threads: the apply thread only.
// Errors:  after one of errors.h, nothing was written. Those of the engine's reads.

#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/format/applied_record.h"
#include "store/policy/policy_state.h"
#include "store/versions/pending_writes.h"

namespace store {

// All members must refuse alike, so these bounds are part of the format.
inline constexpr size_t kPoliciesMax = 256;
inline constexpr size_t kAllSchemaBytesMax = 2 << 20;
inline constexpr int64_t kReviewBytesMax = 4 << 20;
struct ProposalBounds {
  int64_t count = 0;
  int64_t bytes = 0;
};
inline constexpr ProposalBounds kProposalsMax = {1000, 32 << 20};
inline constexpr ProposalBounds kProposalsOfUserMax = {100, 8 << 20};
inline constexpr ProposalBounds kWaitsMax = {128, 24 << 20};
inline constexpr ProposalBounds kWaitsOfUserMax = {64, 16 << 20};

class PolicyTable {
 public:
  // Both must outlive this. The writes update `numbers->policy_bytes`.
  PolicyTable(PendingWrites* pending, AppliedRecord* numbers)
      : pending_(pending), numbers_(numbers) {}

  absl::Status Load();
  // Each change makes a new PolicyState, so readers can keep the old one.
  const std::shared_ptr<const PolicyState>& state() const { return state_; }

  // Errors: kTooManyPolicies, kLeaseUnderReview.
  absl::Status SetPolicy(Policy policy);
  // Errors: kPolicyNotFound.
  absl::Status RemovePolicy(const datum::policy::RemoveRequest& request);

  // Gives `record` its id. The oldest closed proposals make room. Errors: kTooManyProposals.
  absl::Status AddProposal(etcdserverpb::TxnRequest plan, ProposalRecord* record);
  // A proposal that is no longer open loses its values.
  absl::Status UpdateProposal(ProposalRecord record);
  // A full store forgets all closed proposals, because nothing else frees their space.
  absl::Status Expire(const ClockRecord& clock, int64_t time_ms, bool is_full);

  // The oldest waits that are over make room. Errors: kTooManyWaits.
  absl::Status AddWait(etcdserverpb::TxnRequest undo, WaitRecord record);
  // A wait with a verdict loses its values.
  absl::Status UpdateWait(WaitRecord record);

  // From now on, AddReview has an effect (kFormatOfReviews).
  void KeepReviews() { keeps_reviews_ = true; }
  // From now on, proposals follow the rules of kFormatOfSeats.
  void UseSeats() { has_seats_ = true; }
  bool has_seats() const { return has_seats_; }
  // Records the review of `plan`, the newest revision. If the table is full, deletes old records.
  absl::Status AddReview(const etcdserverpb::TxnRequest& plan, std::string_view author,
                         std::string_view message, int64_t time_ms);

 private:
  // Replaces the state by a copy, and returns that.
  PolicyState* Change();
  absl::Status CheckNoLeases(const Policy& policy) const;
  absl::Status CheckRoom(const ProposalRecord& added) const;
  absl::Status Store(ProposalRecord record, PolicyState* state);
  absl::Status Forget(int64_t id, PolicyState* state);
  absl::Status ForgetWait(int64_t revision, PolicyState* state);
  // A null `record` deletes the name. Returns the size of the old record.
  absl::StatusOr<int64_t> Write(std::string_view name, const google::protobuf::MessageLite* record);

  PendingWrites* const pending_;
  AppliedRecord* const numbers_;
  bool keeps_reviews_ = false;
  bool has_seats_ = false;
  std::shared_ptr<const PolicyState> state_ = std::make_shared<PolicyState>();
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// policy_state.h: policies and proposals at one point of the log, and their records in the family
// `applied`. Numbers in names have 8 bytes, big endian.
//
//   "policy/counters"          datum.policy.Counters
//   "policy/rule/" edition     datum.policy.Policy
//   "policy/proposal/" id      datum.policy.ProposalRecord
//   "policy/outline/" id       its plan, as an etcdserverpb.TxnRequest without values
//   "policy/values/" id        datum.policy.ProposedValues, while it is open
//   "policy/review/" ~number   datum.policy.ReviewRecord, the newest first
//   "policy/wait/" revision    datum.policy.WaitRecord. Its plan has the id PlanOfWait(revision)
//
// Plans are not kept in memory.
//
// Threads: any. Errors: those of the reader; DataLoss.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/policy_records.pb.h"
#include "store/clock/ages.h"
#include "store/engine/engine.h"
#include "store/policy/policy_set.h"

namespace store {

using datum::policy::Proposal;
using datum::policy::ProposalRecord;
using datum::policy::WaitRecord;

inline constexpr std::string_view kPolicyRecords = "policy/";
inline constexpr std::string_view kPolicyCountersName = "policy/counters";
inline constexpr std::string_view kRuleRecords = "policy/rule/";
inline constexpr std::string_view kProposalRecords = "policy/proposal/";
inline constexpr std::string_view kOutlineRecords = "policy/outline/";
inline constexpr std::string_view kValueRecords = "policy/values/";
inline constexpr std::string_view kReviewRecords = "policy/review/";
inline constexpr std::string_view kWaitRecords = "policy/wait/";

inline int64_t PlanOfWait(int64_t revision) { return -revision; }

std::string PolicyRecordName(std::string_view kind, int64_t number);

struct PolicyState {
  // Null if there is none.
  const ProposalRecord* FindProposal(int64_t id) const;
  const WaitRecord* FindWait(int64_t revision) const;
  // True if a proposal or a wait needs kFormatOfRollouts.
  bool HasRollouts() const;
  // False while the state has none of the records that are listed above.
  bool was_used() const {
    return counters.edition() > 0 || counters.proposal_id() > 0 || !waits.empty();
  }

  datum::policy::Counters counters;
  std::shared_ptr<const PolicySet> policies = std::make_shared<PolicySet>();
  std::map<int64_t, std::shared_ptr<const ProposalRecord>> proposals;
  // By revision.
  std::map<int64_t, std::shared_ptr<const WaitRecord>> waits;
};

// True while the proposal's rollout runs, or is paused.
inline bool IsRolling(const Proposal& proposal) {
  return proposal.state() == Proposal::OPEN && proposal.rollout().has_begun();
}
// True if a wait can be forgotten.
bool IsDue(const WaitRecord& wait, int64_t time_ms, bool is_full);

// The age at which an open proposal expires, or a closed one is forgotten.
int64_t DueAgeMs(const Proposal& proposal);
bool IsDue(const Proposal& proposal, const ClockRecord& clock, int64_t time_ms);
// Returns the proposal as EXPIRED if its time is over, also before the log says so. A running
// rollout stays open until the log ends it, because applications have its values until then.
Proposal ProposalAt(int64_t time_ms, Proposal proposal);

using VisitRecord = absl::FunctionRef<absl::Status(std::string_view name, std::string_view bytes)>;
// `kind` is one of the name prefixes above, such as kRuleRecords.
absl::Status ForEachPolicyRecord(const Reader& state, std::string_view kind, VisitRecord visit);

absl::StatusOr<PolicyState> ReadPolicyState(const Reader& state);
// Reads a plan without its values. Requires: the proposal or wait exists.
absl::StatusOr<etcdserverpb::TxnRequest> ReadOutline(const Reader& state, int64_t id);
// Turns the outline into the plan. Requires: the proposal is open.
absl::Status AddProposedValues(const Reader& state, int64_t id, etcdserverpb::TxnRequest* outline);

}  // namespace store

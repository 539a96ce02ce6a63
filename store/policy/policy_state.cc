// SPDX-License-Identifier: Apache-2.0

#include "store/policy/policy_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status.h"
#include "store/format/keys.h"
#include "store/format/read_record.h"

namespace store {
namespace {

constexpr int64_t kClosedIsKeptMs = int64_t{7} * 24 * 3600 * 1000;

absl::Status DamagedRecord() {
  return absl::DataLossError("the record of a policy or a proposal is missing or damaged");
}

absl::Status ParseRecord(std::string_view bytes, google::protobuf::MessageLite* record) {
  return record->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ? absl::OkStatus()
                                                                              : DamagedRecord();
}

}  // namespace

std::string PolicyRecordName(std::string_view kind, int64_t number) {
  std::string name(kind);
  AppendFixed64(&name, static_cast<uint64_t>(number));
  return name;
}

const ProposalRecord* PolicyState::FindProposal(int64_t id) const {
  const auto found = proposals.find(id);
  return found == proposals.end() ? nullptr : found->second.get();
}

const WaitRecord* PolicyState::FindWait(int64_t revision) const {
  const auto found = waits.find(revision);
  return found == waits.end() ? nullptr : found->second.get();
}

bool PolicyState::HasRollouts() const {
  return !waits.empty() || std::ranges::any_of(proposals, [](const auto& each) {
    return each.second->proposal().has_rollout() || each.second->proposal().has_wait();
  });
}

bool IsDue(const WaitRecord& wait, int64_t time_ms, bool is_full) {
  return wait.outcome().is_over() &&
         std::abs(time_ms - wait.ended_at_ms()) >= (is_full ? 10'000 : 600'000);
}

int64_t DueAgeMs(const Proposal& proposal) {
  const int64_t ttl_ms = proposal.expires_at_ms() - proposal.proposed_at_ms();
  if (proposal.state() == Proposal::OPEN) return ttl_ms;
  return std::clamp<int64_t>(proposal.closed_at_ms() - proposal.proposed_at_ms(), 0,
                             std::max<int64_t>(ttl_ms, 0)) +
         kClosedIsKeptMs;
}

bool IsDue(const Proposal& proposal, const ClockRecord& clock, int64_t time_ms) {
  // Members of older releases must get the same result.
  if (clock.samples().empty() && proposal.state() != Proposal::OPEN)
    return time_ms >= proposal.closed_at_ms() + kClosedIsKeptMs;
  return AgeOfProposal(clock, proposal.id(), proposal.proposed_at_ms(), time_ms) >=
         DueAgeMs(proposal);
}

Proposal ProposalAt(int64_t time_ms, Proposal proposal) {
  if (IsRolling(proposal) && time_ms < INT64_MAX) return proposal;
  if (proposal.state() == Proposal::OPEN && time_ms >= proposal.expires_at_ms()) {
    proposal.set_state(Proposal::EXPIRED);
    proposal.set_closed_at_ms(proposal.expires_at_ms());
  }
  return proposal;
}

absl::Status ForEachPolicyRecord(const Reader& state, std::string_view kind, VisitRecord visit) {
  const std::unique_ptr<Cursor> records = state.NewCursor(Family::kApplied, EndOfPrefix(kind));
  for (records->Seek(kind); records->Valid(); records->Next()) {
    RETURN_IF_ERROR(visit(records->key(), records->value()));
  }
  return records->status();
}

absl::StatusOr<PolicyState> ReadPolicyState(const Reader& state) {
  PolicyState found;
  RETURN_IF_ERROR(ForEachPolicyRecord(state, kPolicyCountersName, [&](auto, auto bytes) {
    return ParseRecord(bytes, &found.counters);
  }));
  std::vector<Policy> policies;
  RETURN_IF_ERROR(ForEachPolicyRecord(state, kRuleRecords, [&](auto, auto bytes) {
    return ParseRecord(bytes, &policies.emplace_back());
  }));
  found.policies = std::make_shared<PolicySet>(std::move(policies));
  const auto add_proposal = [&](std::string_view, std::string_view bytes) {
    const auto record = std::make_shared<ProposalRecord>();
    RETURN_IF_ERROR(ParseRecord(bytes, record.get()));
    found.proposals[record->proposal().id()] = record;
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachPolicyRecord(state, kProposalRecords, add_proposal));
  const auto add_wait = [&](std::string_view, std::string_view bytes) {
    const auto record = std::make_shared<WaitRecord>();
    RETURN_IF_ERROR(ParseRecord(bytes, record.get()));
    found.waits[record->outcome().revision()] = record;
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachPolicyRecord(state, kWaitRecords, add_wait));
  return found;
}

absl::StatusOr<etcdserverpb::TxnRequest> ReadOutline(const Reader& state, int64_t id) {
  return ReadMessage<etcdserverpb::TxnRequest>(state, PolicyRecordName(kOutlineRecords, id), true);
}

absl::Status AddProposedValues(const Reader& state, int64_t id, etcdserverpb::TxnRequest* outline) {
  ASSIGN_OR_RETURN(auto record, ReadMessage<datum::policy::ProposedValues>(
                                    state, PolicyRecordName(kValueRecords, id), true));
  int next = 0;
  for (etcdserverpb::RequestOp& operation : *outline->mutable_success()) {
    if (!operation.has_request_put()) continue;
    if (next == record.values_size()) return DamagedRecord();
    operation.mutable_request_put()->mutable_value()->swap(*record.mutable_values(next++));
  }
  return absl::OkStatus();
}

}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/write_checks.h"

#include <optional>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "common/violation_text.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"
#include "store/kv/txn.h"
#include "store/kv/write_cost.h"
#include "store/policy/plans.h"
#include "store/policy/policy_state.h"
#include "store/policy/review.h"

namespace server::policy {
namespace {

using etcdserverpb::InternalRaftRequest;
using etcdserverpb::PutRequest;
using TestPut = absl::FunctionRef<bool(const PutRequest&)>;

// Leaves out the puts that keep their value.
bool AnyNewValue(const InternalRaftRequest& command, TestPut test) {
  const auto is_new = [&](const PutRequest& put) { return !put.ignore_value() && test(put); };
  return command.has_put() ? is_new(command.put()) : store::HasPut(command.txn(), is_new);
}

std::string TextOfFirst(const std::vector<Violation>& found) {
  if (found.empty()) return "";
  return common::TextOfViolation(store::KeyInError(found.front().key()), found.front());
}

// The command with the values of the proposal `id`. Nothing if the proposal is not open, or if the
// approver may not approve it: apply then gives the answer.
// Errors: those of the view's reads; kNoSpace if the write does not fit into the quota.
absl::StatusOr<std::optional<InternalRaftRequest>> ApprovedWrite(const store::View& view,
                                                                 int64_t id,
                                                                 const store::Access& approver,
                                                                 const Quota& quota) {
  const store::ProposalRecord* const record = view.policy->FindProposal(id);
  if (record == nullptr || record->proposal().state() != store::Proposal::OPEN) return std::nullopt;
  InternalRaftRequest write;
  ASSIGN_OR_RETURN(*write.mutable_txn(), store::ReadOutline(*view.reader, id));
  if (!CheckMayTake(store::ReviewPart::kApprove, write.txn(), *view.policy->policies, approver)
           .ok())
    return std::nullopt;
  // A proposal's values count against the quota already, but their write may add a retained copy.
  const uint64_t freed = static_cast<uint64_t>(record->plan_bytes()) - write.txn().ByteSizeLong();
  RETURN_IF_ERROR(store::AddProposedValues(*view.reader, id, write.mutable_txn()));
  ASSIGN_OR_RETURN(const uint64_t cost, store::WriteCost(write, record->proposal().author(), view));
  if (cost > freed && !quota.Fits(cost - freed)) return ErrorStatus(WireError::kNoSpace);
  return write;
}

}  // namespace

bool WriteChecks::Concerns(const InternalRaftRequest& command) const {
  if (command.policy().has_approve()) return true;
  bool concerns = false;
  const auto look = [&](const std::shared_ptr<const store::View>& view) {
    const store::PolicySet& policies = *view->policy->policies;
    const auto is_covered = [&](const PutRequest& put) {
      return policies.Find(put.key(), store::ChecksValues) != nullptr;
    };
    concerns = !policies.empty() && AnyNewValue(command, is_covered);
    return absl::OkStatus();
  };
  return state_->WithView(look).ok() && concerns;
}

std::string WriteChecks::LaneOf(const InternalRaftRequest& command) const {
  std::set<int64_t> editions;
  const auto look = [&](const std::shared_ptr<const store::View>& view) {
    const auto add = [&](std::string_view key) {
      if (const auto* const policy = view->policy->policies->Find(key, store::ChecksValues))
        editions.insert(policy->edition());
      return false;
    };
    if (const auto* const record = view->policy->FindProposal(command.policy().approve().id()))
      add(record->proposal().common_prefix());
    AnyNewValue(command, [&](const PutRequest& put) { return add(put.key()); });
    return absl::OkStatus();
  };
  state_->WithView(look).IgnoreError();
  return absl::StrJoin(editions, " ");
}

void WriteChecks::Check(const rpc::Call& call, const InternalRaftRequest& command, Done done) {
  const size_t bytes = command.ByteSizeLong();
  const std::string lane = LaneOf(command);
  const auto check = [this, &call, &command](const absl::Status& ready) {
    return ready.ok() ? CheckNow(call, command) : ready;
  };
  const auto check_when_current = [this, &call, lane, bytes, check, done] {
    queue_->RunWhenCurrent(call, lane, bytes,
                           [check, done](const auto& ready) { done(check(ready)); });
  };
  // This member may not have the proposal yet.
  if (command.policy().has_approve()) return check_when_current();
  queue_->Run(call, lane, bytes, [check, check_when_current, done](const absl::Status& ready) {
    const absl::StatusOr<int64_t> checked = check(ready);
    if (!absl::IsInvalidArgument(checked.status()) && !absl::IsPermissionDenied(checked.status()))
      return done(checked);
    // This member may not know yet that the policy, a right or the type of a Nacos configuration
    // has changed. A refusal never reaches apply, so check again in the current state.
    check_when_current();
  });
}

absl::StatusOr<int64_t> WriteChecks::CheckNow(const rpc::Call& call,
                                              const InternalRaftRequest& command) {
  ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
  // Edition 0 means unchecked. Apply then refuses the command, or returns it for another check.
  int64_t edition = 0;
  std::string broken;
  const auto check = [&](const std::shared_ptr<const store::View>& view) -> absl::Status {
    const store::Access access(*view->auth, caller);
    std::optional<InternalRaftRequest> approved;
    if (command.policy().has_approve()) {
      ASSIGN_OR_RETURN(approved,
                       ApprovedWrite(*view, command.policy().approve().id(), access, *quota_));
      if (!approved.has_value()) return absl::OkStatus();
    }
    // A caller without the right must neither learn about a schema nor use up time for checks.
    absl::Status right;
    const auto is_denied = [&](const PutRequest& put) {
      right = access.CheckWrite(put.key(), "");
      return !right.ok();
    };
    const store::PolicySet& policies = *view->policy->policies;
    if (command.policy().has_propose()) {
      right = CheckMayTake(store::ReviewPart::kPropose, command.txn(), policies, access);
    } else {
      AnyNewValue(command, is_denied);
    }
    // Apply would refuse the command too, but then the log would have its plain secret.
    const auto is_secret = [&](const PutRequest& put) {
      return policies.Find(put.key(), store::Seals) != nullptr;
    };
    if (!right.ok()) return AnyNewValue(command, is_secret) ? right : absl::OkStatus();
    const base::TimePoint deadline = gate_->DeadlineOf(call);
    if (approved.has_value()) {
      const int64_t id = command.policy().approve().id();
      ASSIGN_OR_RETURN(broken, WhyBroken(deadline, *view, id, *approved, access));
    } else {
      ASSIGN_OR_RETURN(const auto found, FindViolations(deadline, *view, access, command, 1));
      broken = TextOfFirst(found);
    }
    edition = view->policy->counters.edition();
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(FromStore(state_->WithView(check)));
  if (broken.empty()) return edition;
  return absl::InvalidArgumentError(
      "datum: nothing was written, because a value breaks its policy: " + broken);
}

absl::StatusOr<std::string> WriteChecks::WhyBroken(base::TimePoint deadline,
                                                   const store::View& view, int64_t id,
                                                   const InternalRaftRequest& write,
                                                   const store::Access& reader) {
  const store::Access author(*view.auth, store::AuthorOf(*view.policy->FindProposal(id)));
  ASSIGN_OR_RETURN(const auto found, FindViolations(deadline, view, author, write, 1));
  if (found.empty() || reader.has_all_keys()) return TextOfFirst(found);
  // Spring's rules merge a value with the other files of its folder.
  ASSIGN_OR_RETURN(const auto visible, FindViolations(deadline, view, reader, write, 1));
  if (TextOfFirst(visible) == TextOfFirst(found)) return TextOfFirst(found);
  return store::KeyInError(found.front().key()) +
         ", together with other files of its folder. Its author gets the details from a dry run";
}

absl::StatusOr<int64_t> WriteChecks::CheckRollout(const store::View& view, int64_t id) {
  ASSIGN_OR_RETURN(
      const auto write,
      ApprovedWrite(view, id, store::Access(*view.auth, store::Caller::Server()), *quota_));
  if (!write.has_value()) return store::ErrorStatus(store::Error::kNoRollout);
  if (state_->no_space() && store::HasPut(write->txn())) return ErrorStatus(WireError::kNoSpace);
  // Each reader of the rollout's keys sees the reason.
  const store::Access nobody(*view.auth, store::Caller());
  const base::TimePoint deadline = gate_->Now() + gate_->options().request_timeout;
  ASSIGN_OR_RETURN(const std::string broken, WhyBroken(deadline, view, id, *write, nobody));
  if (broken.empty()) return view.policy->counters.edition();
  return absl::InvalidArgumentError("a value breaks its policy: " + broken);
}

absl::StatusOr<std::vector<Violation>> WriteChecks::FindViolations(
    base::TimePoint deadline, const store::View& view, const store::Access& access,
    const InternalRaftRequest& command, size_t most) {
  const std::shared_ptr<const ValueValidator> validator = ValidatorFor(view);
  const NacosTypes types(&view, command.txn());
  const SpringFiles spring(&view, &access, command.txn());
  std::vector<Violation> found;
  const auto check = [&](const PutRequest& put) -> absl::Status {
    if (gate_->stopping()) return ErrorStatus(WireError::kStopped);
    if (gate_->Now() >= deadline) {
      return absl::ResourceExhaustedError(
          "datum: nothing was written, because the check of the values took too long; split the "
          "change");
    }
    ASSIGN_OR_RETURN(ValidationResult result,
                     validator->Check(put.key(), put.value(), types, spring));
    if (result.violation.has_value()) found.push_back(*std::move(result.violation));
    return absl::OkStatus();
  };
  absl::Status checked;
  AnyNewValue(command, [&](const PutRequest& put) {
    checked = check(put);
    return !checked.ok() || found.size() >= most;
  });
  RETURN_IF_ERROR(checked);
  return found;
}

std::shared_ptr<const ValueValidator> WriteChecks::ValidatorFor(const store::View& view) {
  const std::lock_guard lock(mutex_);
  if (validator_ == nullptr || &validator_->policies() != view.policy->policies.get()) {
    validator_ = std::make_shared<ValueValidator>(view.policy->policies, &memory_);
  }
  return validator_;
}

}  // namespace server::policy

// SPDX-License-Identifier: Apache-2.0

#include "store/request_applier.h"

#include <vector>

#include "base/canary.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "store/ancestry/ancestry.h"
#include "store/auth/auth_change.h"
#include "store/auth/rights.h"
#include "store/auth/sender.h"
#include "store/format/errors.h"
#include "store/kv/limit_check.h"
#include "store/kv/limit_count.h"
#include "store/kv/range.h"
#include "store/marks.h"
#include "store/policy/plans.h"
#include "store/policy/policy_check.h"
#include "store/policy/waits.h"

namespace store {
namespace {

using etcdserverpb::AlarmRequest;

// With more changes, the apply thread would need too long to count them.
constexpr size_t kUncountedChangesMax = 10'000;

// kNone for no alarm, and for unknown types.
AlarmKind KindOf(etcdserverpb::AlarmType type) {
  switch (type) {
    case etcdserverpb::NOSPACE:
      return AlarmKind::kNoSpace;
    case etcdserverpb::CORRUPT:
      return AlarmKind::kCorrupt;
    default:
      return AlarmKind::kNone;
  }
}

void AddAlarm(const Alarm& alarm, etcdserverpb::AlarmResponse* response) {
  auto* member = response->add_alarms();
  member->set_memberid(alarm.member_id);
  member->set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.kind));
}

// An operator must still be able to log in and look around.
bool PassesFence(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_fence() || request.has_authenticate() || request.has_token_uses() ||
         request.has_alarm() || request.has_ancestry();
}

}  // namespace

RequestApplier::RequestApplier(const Identity& identity, PendingWrites* pending, History history,
                               AppliedRecord* numbers, LeaseTable* leases, ClusterRecord* cluster,
                               AuthTable* auth, LimitTable* limits)
    : identity_(identity),
      pending_(pending),
      numbers_(numbers),
      leases_(leases),
      cluster_(cluster),
      auth_(auth),
      limits_(limits),
      keys_(pending, history),
      retention_(pending, numbers),
      policies_(pending, numbers),
      writer_(pending, numbers, limits),
      operations_(&keys_, &budget_, &writer_) {
  writer_.set_retention(&retention_);
}

absl::Status RequestApplier::Apply(const etcdserverpb::InternalRaftRequest& request,
                                   raft::Term term, uint64_t answer_bytes_max,
                                   std::string* response) {
  term_ = term;
  response_ = response;
  budget_ = AnswerBudget(answer_bytes_max);
  operations_.Reset();
  bool is_of_other_term = request.in_term() != 0 && request.in_term() != term.value();
  if (base::Planted("expiry-of-another-term")) is_of_other_term = false;
  if (is_of_other_term) return ErrorStatus(Error::kOtherTerm);
  if (cluster_->fenced() && !PassesFence(request)) return ErrorStatus(Error::kFenced);
  exempt_ = Exemptions::Of(request);
  SetCaller(request);
  // The member that took the command may not have known yet that the token is invalid.
  if (access_->token_is_stale()) return ErrorStatus(Error::kTokenInvalid);
  time_ms_ = static_cast<int64_t>(request.time_ms());
  checked_edition_ = request.checked_edition();
  absl::Status result = Dispatch(request);
  if (!result.ok() && response != nullptr && ErrorOf(result) == Error::kValuesNotChecked) {
    AttachCommand(request.SerializeAsString(), &result);
  }
  return result;
}

absl::Status RequestApplier::Dispatch(const etcdserverpb::InternalRaftRequest& request) {
  // First, because a proposal has a Txn that must not run.
  if (request.has_policy()) return Policies().Apply(request, response_);
  if (request.has_put()) return Put(request.put());
  if (request.has_txn()) return Txn(request);
  if (request.has_delete_range()) return DeleteRange(request.delete_range());
  if (request.has_range()) return Range(request.range());
  if (request.has_compaction()) return Compact(request.compaction());
  if (request.has_lease_grant()) return GrantLease(request.lease_grant());
  if (request.has_lease_revoke()) return RevokeLease(request.lease_revoke());
  if (request.has_alarm()) return ChangeAlarm(request.alarm());
  if (AuthChange::Handles(request)) return ChangeAuth(request);
  if (request.has_limit_set()) return SetLimit(request.limit_set());
  if (request.has_limit_remove()) return RemoveLimit(request.limit_remove());
  if (request.has_retention()) return ChangeRetention(request.retention());
  if (request.has_fence()) return SetFence(request.fence());
  if (request.has_ancestry()) return SetAncestry(request.ancestry());
  return base::NewerDataError("the command is unknown");
}

void RequestApplier::SetCaller(const etcdserverpb::InternalRaftRequest& request) {
  const etcdserverpb::RequestHeader& header = request.header();
  if (auth_view_.get() != &auth_->current()) {
    auth_view_ = auth_->view();
  } else if (caller_.is_server == exempt_.rights && IsHeaderOfCaller(header, caller_)) {
    // Under load, many commands in a row have the same sender.
    return;
  }
  caller_ = CallerOfHeader(header);
  caller_.is_server = exempt_.rights;
  access_.emplace(*auth_view_, caller_);
}

template <typename Request>
absl::Status RequestApplier::CheckRights(const Request& request) const {
  if (access_->has_all_keys()) return absl::OkStatus();
  const auto keys_of_lease = [this](int64_t lease) { return LeaseTable::KeysOf(lease, *pending_); };
  return Rights(*access_, keys_of_lease).Check(request);
}

absl::Status RequestApplier::ChangeAuth(const etcdserverpb::InternalRaftRequest& request) {
  RETURN_IF_ERROR(auth_->Apply(request, caller_, pending_));
  if (request.has_auth_user_delete()) {
    RETURN_IF_ERROR(WithdrawAllOf(request.auth_user_delete().name(), time_ms_, &policies_));
  }
  // The responses to all these requests have only a header, so they are encoded alike.
  etcdserverpb::AuthEnableResponse answer;
  return Answer(&answer);
}

absl::Status RequestApplier::SetLimit(const datum::limits::LimitSetRequest& request) {
  RETURN_IF_ERROR(auth_->current().CheckAdmin(caller_));
  const Limit& limit = request.limit();
  Use use;
  if (HasCount(limit)) {
    const int64_t counted_at = request.counted_at();
    if (counted_at < std::max(numbers_->compact_revision, TrimmedTo(retention_.trims())) ||
        counted_at > numbers_->revision) {
      return ErrorStatus(Error::kCountOutdated);
    }
    use = {request.keys(), request.bytes()};
    ASSIGN_OR_RETURN(const bool complete,
                     AddChanges(*pending_, keys_, limit, counted_at, numbers_->revision,
                                kUncountedChangesMax, &use));
    if (!complete) return ErrorStatus(Error::kCountOutdated);
  }
  return limits_->Set(limit, use, pending_);
}

absl::Status RequestApplier::RemoveLimit(const datum::limits::LimitRemoveRequest& request) {
  RETURN_IF_ERROR(auth_->current().CheckAdmin(caller_));
  return limits_->Remove(request.name(), pending_);
}

absl::Status RequestApplier::ChangeRetention(const datum::retention::Command& command) {
  RETURN_IF_ERROR(auth_->current().CheckAdmin(caller_));
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/!command.step().adds().empty()));
  RETURN_IF_ERROR(retention_.Apply(command, time_ms_));
  for (const datum::retention::Recount& recount : command.step().recounts()) {
    limits_->Recount(recount.limit(), recount.difference());
  }
  return absl::OkStatus();
}

absl::Status RequestApplier::SetFence(bool fenced) {
  RETURN_IF_ERROR(auth_->current().CheckAdmin(caller_));
  cluster_->SetFence(fenced, pending_);
  return absl::OkStatus();
}

// A sender that has lost the race reads the record again.
absl::Status RequestApplier::SetAncestry(const std::string& record) {
  RETURN_IF_ERROR(auth_->current().CheckAdmin(caller_));
  ASSIGN_OR_RETURN(const Ancestry present, ReadAncestry(*pending_));
  Ancestry next;
  if (!next.ParseFromString(record)) return ErrorStatus(Error::kUndecodable);
  if (next.edition() != present.edition() + 1) return absl::OkStatus();
  pending_->Put(Family::kApplied, kAncestryName, pending_->Copy(record));
  ASSIGN_OR_RETURN(const Trail trail, ReadTrail(*pending_));
  if (!trail.terms().empty()) return absl::OkStatus();
  // This term has begun in an older format, so the random id of the history marks its rest.
  return WriteMark(numbers_->applied.index.value() + 1, next.id(), pending_);
}

PolicyCommands RequestApplier::Policies() {
  return PolicyCommands({.table = &policies_,
                         .writer = this,
                         .state = pending_,
                         .keys = &keys_,
                         .leases = leases_,
                         .numbers = numbers_,
                         .clock = &retention_.clock(),
                         .auth = &auth_->current(),
                         .caller = &caller_,
                         .access = &*access_,
                         .time_ms = time_ms_,
                         .is_out_of_space = cluster_->Raised(AlarmKind::kNoSpace)});
}

absl::Status RequestApplier::CheckPlan(const etcdserverpb::TxnRequest& plan) const {
  return CheckTxn(plan, Branches{true}, Scope());
}

absl::Status RequestApplier::CheckPlanLimits(const etcdserverpb::TxnRequest& plan,
                                             std::string_view author) const {
  return CheckLimits(author, plan, Branches{true});
}

absl::Status RequestApplier::WritePlan(const etcdserverpb::TxnRequest& plan,
                                       const std::string& author, std::string_view message) {
  writer_.Begin({time_ms_, author}, message);
  RETURN_IF_ERROR(operations_.Txn(plan, Branches{true}, nullptr));
  writer_.End();
  return absl::OkStatus();
}

template <typename... Writes>
absl::Status RequestApplier::CheckPolicies(const Writes&... writes) const {
  const PolicySet* const policies = policies_.state()->policies.get();
  // Also for the server, because a client chooses which key a cancelled lock makes it delete.
  if (policies->empty()) return absl::OkStatus();
  PolicyCheck check(policies, checked_edition_);
  check.Add(writes...);
  RETURN_IF_ERROR(check.CheckPuts());
  ASSIGN_OR_RETURN(const Policy* const review, check.FindReview(keys_));
  return review == nullptr ? absl::OkStatus() : ReviewNeeded(*review);
}

template <typename... Writes>
absl::Status RequestApplier::CheckLimits(std::string_view user, const Writes&... writes) const {
  if (!limits_->counts() || exempt_.limits) return absl::OkStatus();
  return LimitCheck(limits_, &writer_, &keys_, user, response_ != nullptr).Check(writes...);
}

void RequestApplier::FillHeader(etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(identity_.cluster_id);
  header->set_member_id(identity_.member_id);
  header->set_revision(numbers_->revision);
  header->set_raft_term(term_.value());
}

template <typename Message>
absl::Status RequestApplier::Answer(Message* message) {
  if (response_ == nullptr) return absl::OkStatus();
  FillHeader(message->mutable_header());
  if (operations_.took_too_long()) {
    return AppliedAnswerTooSlow(kTxnStepsMax, kTxnStepsMax / kDatumSteps);
  }
  // Check the real size too, because the budget does not count a few bytes for each operation.
  if (budget_.exceeded() || message->ByteSizeLong() > budget_.bytes_max()) {
    return AppliedAnswerTooLarge(budget_.bytes_max());
  }
  CHECK(message->SerializeToString(response_));
  return absl::OkStatus();
}

CheckScope RequestApplier::Scope() const {
  return {&keys_, numbers_->revision, numbers_->compact_revision, leases_, &retention_.trims()};
}

absl::Status RequestApplier::CheckAlarms(bool takes_space) const {
  if (cluster_->Raised(AlarmKind::kCorrupt)) return ErrorStatus(Error::kCorrupt);
  if (takes_space && !exempt_.quota && cluster_->Raised(AlarmKind::kNoSpace))
    return ErrorStatus(Error::kNoSpace);
  return absl::OkStatus();
}

absl::Status RequestApplier::Range(const etcdserverpb::RangeRequest& range) {
  RETURN_IF_ERROR(CheckRights(range));
  RETURN_IF_ERROR(
      CheckReadRevision(range.revision(), numbers_->revision, Scope().CompactRevisionOf(range)));
  etcdserverpb::RangeResponse answer;
  RETURN_IF_ERROR(operations_.Range(range, Wanted(&answer)));
  return Answer(&answer);
}

absl::Status RequestApplier::Put(const etcdserverpb::PutRequest& put) {
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/true));
  RETURN_IF_ERROR(CheckRights(put));
  RETURN_IF_ERROR(CheckPut(put, Scope()));
  RETURN_IF_ERROR(CheckPolicies(put));
  RETURN_IF_ERROR(CheckLimits(caller_.user, put));
  etcdserverpb::PutResponse answer;
  writer_.Begin({time_ms_, caller_.user});
  RETURN_IF_ERROR(operations_.Put(put, Wanted(&answer)));
  writer_.End();
  return Answer(&answer);
}

absl::Status RequestApplier::DeleteRange(const etcdserverpb::DeleteRangeRequest& delete_range) {
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/false));
  RETURN_IF_ERROR(CheckRights(delete_range));
  RETURN_IF_ERROR(CheckPolicies(delete_range));
  etcdserverpb::DeleteRangeResponse answer;
  writer_.Begin({time_ms_, caller_.user});
  RETURN_IF_ERROR(operations_.DeleteRange(delete_range, Wanted(&answer)));
  writer_.End();
  return Answer(&answer);
}

absl::Status RequestApplier::Txn(const etcdserverpb::InternalRaftRequest& request) {
  const etcdserverpb::TxnRequest& txn = request.txn();
  RETURN_IF_ERROR(CheckAlarms(HasPut(txn)));
  RETURN_IF_ERROR(CheckRights(txn));
  ASSIGN_OR_RETURN(const Branches branches, ChooseBranches(txn, keys_));
  absl::Status checked = CheckTxn(txn, branches, Scope());
  if (base::Planted("txn-not-checked")) checked = absl::OkStatus();
  RETURN_IF_ERROR(checked);
  std::string message = request.apply_message().substr(0, kMessageBytesMax);
  const absl::Status allowed = exempt_.policies ? absl::OkStatus() : CheckPolicies(txn, branches);
  if (!allowed.ok()) RETURN_IF_ERROR(Policies().Bypass(allowed, request, &message));
  RETURN_IF_ERROR(CheckLimits(caller_.user, txn, branches));
  if (request.has_wait() && branches.front()) RETURN_IF_ERROR(Policies().BeginWaitOfTxn(request));
  etcdserverpb::TxnResponse answer;
  answer.set_succeeded(branches.front());
  writer_.Begin({time_ms_, caller_.user}, message);
  RETURN_IF_ERROR(
      operations_.Txn(txn, branches, request.has_apply_message() ? nullptr : Wanted(&answer)));
  writer_.End();
  if (!allowed.ok()) RETURN_IF_ERROR(policies_.AddReview(txn, caller_.user, message, time_ms_));
  return Answer(&answer);
}

absl::Status RequestApplier::Compact(const etcdserverpb::CompactionRequest& compaction) {
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/false));
  const int64_t revision = compaction.revision();
  if (revision <= numbers_->compact_revision) return ErrorStatus(Error::kCompacted);
  if (revision > numbers_->revision) return ErrorStatus(Error::kFutureRevision);
  numbers_->compact_revision = revision;
  numbers_->compacted_at = numbers_->revision;
  RETURN_IF_ERROR(writer_.CountCompaction(revision));
  etcdserverpb::CompactionResponse answer;
  return Answer(&answer);
}

absl::Status RequestApplier::GrantLease(const etcdserverpb::LeaseGrantRequest& grant) {
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/true));
  RETURN_IF_ERROR(leases_->Grant(grant.id(), grant.ttl(), pending_));
  etcdserverpb::LeaseGrantResponse answer;
  answer.set_id(grant.id());
  answer.set_ttl(grant.ttl());
  return Answer(&answer);
}

absl::Status RequestApplier::RevokeLease(const etcdserverpb::LeaseRevokeRequest& revoke) {
  RETURN_IF_ERROR(CheckAlarms(/*takes_space=*/false));
  if (!leases_->Exists(revoke.id())) return ErrorStatus(Error::kLeaseNotFound);
  if (!access_->has_all_keys()) {
    const auto check = [&](std::string_view key) { return access_->CheckWrite(key, ""); };
    RETURN_IF_ERROR(LeaseTable::Walk(revoke.id(), *pending_, check));
  }
  writer_.Begin({time_ms_, caller_.user});
  const auto delete_key = [&](std::string_view key) {
    Prior prior;
    RETURN_IF_ERROR(writer_.ReadPrior(key, /*want_value=*/false, &prior));
    CHECK(prior.exists) << "a key on lease " << revoke.id() << " is not there";
    return writer_.Delete(key, prior);
  };
  RETURN_IF_ERROR(LeaseTable::Walk(revoke.id(), *pending_, delete_key));
  writer_.End();
  leases_->Remove(revoke.id(), pending_);
  etcdserverpb::LeaseRevokeResponse answer;
  return Answer(&answer);
}

absl::Status RequestApplier::ChangeAlarm(const AlarmRequest& request) {
  const Alarm alarm{request.memberid(), KindOf(request.alarm())};
  etcdserverpb::AlarmResponse answer;
  switch (request.action()) {
    case AlarmRequest::GET:
      for (const Alarm& raised : cluster_->alarms(alarm.kind)) AddAlarm(raised, &answer);
      break;
    case AlarmRequest::ACTIVATE:
      if (alarm.kind == AlarmKind::kNone) break;
      cluster_->Raise(alarm, pending_);
      AddAlarm(alarm, &answer);
      break;
    case AlarmRequest::DEACTIVATE:
      if (cluster_->Disarm(alarm, pending_)) AddAlarm(alarm, &answer);
      break;
    default:
      return ErrorStatus(Error::kUnknownRequest);
  }
  return Answer(&answer);
}

}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "server/api/kv_service.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "glog/logging.h"
#include "rpc/typed.h"
#include "server/api/permit_only.h"
#include "server/api/validate.h"
#include "server/replica/errors.h"
#include "store/kv/txn.h"

namespace server {

namespace {

// A larger answer is read again on a thread that small reads do not wait for.
constexpr uint64_t kQuickAnswerBytes = 256 << 10;
// One thread answers these gets, and each may wait for the disk.
constexpr size_t kGetsTogetherMax = 16;

bool MayTakeLong(const etcdserverpb::RangeRequest& /*range*/) { return false; }

// Its answer may stay small, however many keys it scans.
bool MayTakeLong(const etcdserverpb::TxnRequest& txn) {
  const auto scans = [](const etcdserverpb::RequestOp& operation) {
    return operation.has_request_txn() || !operation.request_range().range_end().empty();
  };
  const auto compares_range = [](const auto& compare) { return !compare.range_end().empty(); };
  return std::any_of(txn.success().begin(), txn.success().end(), scans) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), scans) ||
         std::any_of(txn.compare().begin(), txn.compare().end(), compares_range);
}

constexpr Method kRange = {
    .path = "/etcdserverpb.KV/Range",
    .routes = {"/v3/kv/range"},
    .right = MethodRight::kState,
    .needs_no_leader =
        [](const std::string& bytes) {
          const auto request = rpc::Decode<etcdserverpb::RangeRequest>(bytes);
          return request.ok() && request->serializable();
        },
    .keys = kRangeOf<etcdserverpb::RangeRequest>,
    .audited_fields = "key range_end limit revision",
    .load = MethodLoad::kRead,
    .durations =
        {.name = "etcd_server_range_duration_seconds",
         .help = "The duration of Range requests, with the wait for the leader's confirmation.",
         .first_bound = std::chrono::microseconds(100),
         .bounds = 20,
         .has_failures = true},
};

constexpr Method kPut = {
    .path = "/etcdserverpb.KV/Put",
    .routes = {"/v3/kv/put"},
    .right = MethodRight::kState,
    .keys = kKeyOf<etcdserverpb::PutRequest>,
    .audited_fields = "key lease",
    .load = MethodLoad::kWrite,
};

constexpr Method kDeleteRange = {
    .path = "/etcdserverpb.KV/DeleteRange",
    .routes = {"/v3/kv/deleterange"},
    .right = MethodRight::kState,
    .keys = kRangeOf<etcdserverpb::DeleteRangeRequest>,
    .audited_fields = "key range_end",
    .load = MethodLoad::kWrite,
};

void KeysOfTxn(const etcdserverpb::TxnRequest& request, RequestKeys* keys) {
  for (const etcdserverpb::Compare& compare : request.compare()) keys->AddRangeOf(compare);
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& operation : *branch) {
      if (operation.has_request_range()) keys->AddRangeOf(operation.request_range());
      if (operation.has_request_put()) keys->AddKey(operation.request_put().key());
      if (operation.has_request_delete_range()) keys->AddRangeOf(operation.request_delete_range());
      if (operation.has_request_txn()) KeysOfTxn(operation.request_txn(), keys);
    }
  }
}

constexpr Method kTxn = {
    .path = "/etcdserverpb.KV/Txn",
    .routes = {"/v3/kv/txn"},
    .right = MethodRight::kState,
    .needs_no_leader =
        [](const std::string& bytes) {
          const auto request = rpc::Decode<etcdserverpb::TxnRequest>(bytes);
          return request.ok() && IsSerializable(*request);
        },
    .keys = kKeysBy<etcdserverpb::TxnRequest, KeysOfTxn>,
    .audited_fields =
        "compare key version mod_revision lease range_end success request_range limit revision "
        "request_put request_delete_range request_txn failure",
    .load = MethodLoad::kWrite,
};

constexpr Method kCompact = {
    .path = "/etcdserverpb.KV/Compact",
    .routes = {"/v3/kv/compaction"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .rate_limit = RateLimit::kAlways,
    .audited_fields = "revision physical",
};

}  // namespace

using etcdserverpb::InternalRaftRequest;

void KvService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kRange, rpc::TypedUnary(this, &KvService::Range));
  registry->AddUnary(kPut, rpc::TypedUnary(this, &KvService::Put));
  registry->AddUnary(kDeleteRange, rpc::TypedUnary(this, &KvService::DeleteRange));
  registry->AddUnary(kTxn, rpc::TypedUnary(this, &KvService::Txn));
  registry->AddUnary(kCompact, rpc::TypedUnary(this, &KvService::Compact));
}

void KvService::Range(const rpc::Call& call, etcdserverpb::RangeRequest request,
                      rpc::UnaryDone done) const {
  const absl::Status checked = CheckRange(request);
  if (!checked.ok()) return done(checked, "");
  if (request.with_writer() && call.Metadata(kPermitOnlyMetadata))
    return Permit(call, std::move(request), std::move(done));
  if (AnswersAtOnce(call, request, done)) return;
  const bool serializable = request.serializable();
  const int64_t revision = request.revision();
  const bool is_get = !serializable && revision == 0 && request.range_end().empty();
  auto read = NewRead(call, std::move(request), std::move(done));
  if (is_get && gate_->MayAskLeader()) return BeginWithOthers(std::move(read));
  Begin(serializable, revision, std::move(read));
}

bool KvService::AnswersAtOnce(const rpc::Call& call, const etcdserverpb::RangeRequest& request,
                              const rpc::UnaryDone& done) const {
  if (!request.serializable() || !request.range_end().empty() || request.revision() != 0) {
    return false;
  }
  // If there is an error, the read is done again in the usual way, which reports it.
  if (!gate_->MayReadAtOnce(call)) return false;
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return false;
  store::Pieces pieces;
  const auto encoded = state_->EncodeCached(*caller, request, gate_->Term(), &pieces);
  if (!encoded.ok() || !*encoded) return false;
  done(absl::OkStatus(), rpc::Answer(std::move(pieces), nullptr));
  return true;
}

void KvService::Permit(const rpc::Call& call, etcdserverpb::RangeRequest request,
                       rpc::UnaryDone done) const {
  // `call` is valid until `done` is called.
  gate_->Read(
      call, /*serializable=*/false,
      [this, &call, request = std::move(request),
       done = std::move(done)](const absl::Status& ready) {
        const absl::StatusOr<store::Caller> caller = ready.ok() ? gate_->CallerOf(call) : ready;
        if (!caller.ok()) return done(caller.status(), "");
        done(FromStore(state_->auth()->CheckRead(*caller, request.key(), request.range_end())), "");
      });
}

template <typename Request>
auto KvService::NewRead(const rpc::Call& call, Request request, rpc::UnaryDone done) const
    -> std::shared_ptr<Read<Request>> {
  auto read = std::make_shared<Read<Request>>(Read<Request>{
      std::move(request), gate_->DeadlineOf(call), std::move(done), store::Caller(), &call, {}});
  // The sender is copied here, because `call` is not in the CPU cache of the thread that reads.
  if (const auto& known = call.identity(); known && !known->user.empty()) {
    read->caller.user = known->user;
    read->caller.token_revision = known->token_revision;
    read->verified_in = known->version;
  }
  return read;
}

template <typename Request>
void KvService::Begin(bool serializable, int64_t revision,
                      std::shared_ptr<Read<Request>> read) const {
  const rpc::Call& call = *read->call;
  gate_->ReadAt(call, serializable, revision, *state_,
                [this, read = std::move(read)](const absl::Status& ready) {
                  ready.ok() ? Continue(read) : read->done(ready, "");
                });
}

void KvService::BeginWithOthers(std::shared_ptr<Read<etcdserverpb::RangeRequest>> get) const {
  thread_local Gets arrived;
  const auto ask_leader = [this] {
    if (arrived.empty()) return;
    const base::TimePoint deadline =
        std::ranges::max(arrived, {}, &Read<etcdserverpb::RangeRequest>::deadline)->deadline;
    gate_->replica().ReadIndex(
        deadline, std::bind_front(&KvService::ContinueAll, this, std::exchange(arrived, {})));
  };
  const rpc::Call& call = *get->call;
  arrived.push_back(std::move(get));
  if (arrived.size() == kGetsTogetherMax) return ask_leader();
  if (arrived.size() == 1) call.AfterOthers(ask_leader);
}

void KvService::ContinueAll(const Gets& gets, raft::ReadOutcome outcome) const {
  std::array<std::string_view, kGetsTogetherMax> keys;
  std::ranges::transform(gets, keys.begin(),
                         [](const auto& get) -> std::string_view { return get->request.key(); });
  state_->PrefetchDatums({keys.data(), gets.size()});
  const base::TimePoint now = gate_->Now();
  for (const auto& get : gets) {
    const absl::Status ready = gate_->StatusOfRead(outcome, get->deadline, now);
    ready.ok() ? Continue(get) : get->done(ready, "");
  }
}

template <typename Request>
void KvService::Continue(const std::shared_ptr<Read<Request>>& read) const {
  // The sender must be valid in the state that is read.
  if (read->verified_in != state_->auth_version()) {
    auto caller = gate_->CallerOf(*read->call);
    if (!caller.ok()) return read->done(caller.status(), "");
    read->caller = *std::move(caller);
  }
  Answer<Request>(read);
}

absl::StatusOr<bool> KvService::Encode(const Read<etcdserverpb::RangeRequest>& read,
                                       store::Grows grows, store::Pieces* pieces) const {
  return state_->EncodeRange(read.caller, read.request, gate_->Term(), grows, pieces);
}

absl::StatusOr<bool> KvService::Encode(const Read<etcdserverpb::TxnRequest>& read,
                                       store::Grows grows, store::Pieces* pieces) const {
  return state_->EncodeTxn(read.caller, read.request, gate_->Term(), grows, pieces);
}

template <typename Request>
void KvService::Answer(std::shared_ptr<const Read<Request>> read) const {
  if (MayTakeLong(read->request))
    return ContinueOn(long_reads_, gate_, read->deadline, ToLarge(read));
  store::Pieces pieces;
  // A small answer keeps no claim. Otherwise the transport would limit how long it may stay unread.
  std::shared_ptr<AnswerMemory::Claim> claim;
  const auto grows = [&](uint64_t bytes) {
    if (bytes > kQuickAnswerBytes) return false;
    if (claim == nullptr) claim = memory_->NewClaim();
    return claim->Grow(bytes);
  };
  const absl::StatusOr<bool> encoded = Encode(*read, grows, &pieces);
  if (!encoded.ok()) return read->done(FromStore(encoded.status()), "");
  if (*encoded)
    return read->done(absl::OkStatus(), rpc::Answer(std::move(pieces), std::move(claim)));
  claim.reset();
  // While the memory is full, there is no need to read again.
  if (memory_->full()) {
    return WhenMemoryIsFree(memory_, long_reads_, gate_, read->deadline, ToLarge(read));
  }
  ContinueOn(long_reads_, gate_, read->deadline, ToLarge(read));
}

template <typename Request>
GoOn KvService::ToLarge(std::shared_ptr<const Read<Request>> read) const {
  return [this, read = std::move(read)](const absl::Status& ready) {
    if (!ready.ok()) return read->done(ready, "");
    // Thousands of clients may have given up while they waited. Reading for them would take the CPU
    // from the others.
    if (HasGone(*read->call, memory_)) return read->done(ErrorStatus(WireError::kTimeout), "");
    AnswerLarge(read);
  };
}

template <typename Request>
void KvService::AnswerLarge(std::shared_ptr<const Read<Request>> read) const {
  const std::shared_ptr<AnswerMemory::Claim> claim = memory_->NewClaim();
  store::Pieces pieces;
  const auto file = std::make_shared<AnswerFile>(&answer_files_);
  absl::Status fits;
  const auto grows = [&](uint64_t bytes) {
    if (read->call->cancelled() || !claim->GrowInTurn(bytes)) return false;
    return (fits = file->MakeRoom(bytes, &pieces)).ok();
  };
  const absl::StatusOr<bool> encoded = Encode(*read, grows, &pieces);
  if (!fits.ok()) return read->done(FromStore(fits), "");
  if (!encoded.ok()) return read->done(FromStore(encoded.status()), "");
  if (*encoded) {
    rpc::Answer answer(std::move(pieces), claim, file->bytes() > 0 ? file : nullptr);
    // Sorting needs more than its result.
    claim->Shrink(answer.bytes());
    return read->done(absl::OkStatus(), std::move(answer));
  }
  pieces.clear();
  if (HasGone(*read->call, memory_)) return read->done(ErrorStatus(WireError::kTimeout), "");
  WhenMemoryIsFree(memory_, long_reads_, gate_, read->deadline, ToLarge(read));
}

void KvService::WaitForMemory(base::TimePoint deadline, rpc::UnaryDone done,
                              std::function<void()> go_on) const {
  WhenMemoryIsFree(memory_, gate_, deadline,
                   [done = std::move(done), go_on = std::move(go_on)](const absl::Status& ready) {
                     if (!ready.ok()) return done(ready, "");
                     go_on();
                   });
}

void KvService::Write(const rpc::Call& call, std::shared_ptr<const InternalRaftRequest> command,
                      bool takes_space, base::TimePoint deadline, rpc::UnaryDone done) const {
  // Claimed before the proposal, because a write that was applied must be answered.
  const std::shared_ptr<AnswerMemory::Claim> claim = memory_->NewClaim();
  if (!claim->Grow(store::kWriteAnswerBytes)) {
    return WaitForMemory(deadline, done, [this, &call, command, takes_space, deadline, done] {
      if (HasGone(call, memory_)) return done(ErrorStatus(WireError::kTimeout), "");
      Write(call, command, takes_space, deadline, done);
    });
  }
  auto answer = [claim, done = std::move(done)](absl::Status status, rpc::Answer response) {
    claim->Shrink(std::max<uint64_t>(response.bytes(), 1));
    // A claim that is not empty always grows.
    CHECK(HoldMemory(claim, &response));
    done(std::move(status), std::move(response));
  };
  if (takes_space) return space_->Publish(call, *command, std::move(answer));
  gate_->Publish(call, *command, std::move(answer));
}

void KvService::Put(const rpc::Call& call, etcdserverpb::PutRequest request,
                    rpc::UnaryDone done) const {
  const absl::Status checked = CheckPut(request);
  if (!checked.ok()) return done(checked, "");
  const bool answers_values = request.prev_kv();
  InternalRaftRequest command;
  command.mutable_put()->Swap(&request);
  if (!answers_values) return space_->Publish(call, command, std::move(done));
  Write(call, std::make_shared<const InternalRaftRequest>(std::move(command)),
        /*takes_space=*/true, gate_->DeadlineOf(call), std::move(done));
}

void KvService::DeleteRange(const rpc::Call& call, etcdserverpb::DeleteRangeRequest request,
                            rpc::UnaryDone done) const {
  const absl::Status checked = CheckDeleteRange(request);
  if (!checked.ok()) return done(checked, "");
  const bool answers_values = request.prev_kv();
  InternalRaftRequest command;
  command.mutable_delete_range()->Swap(&request);
  if (const absl::Status room = space_->CheckDeletes(call, command); !room.ok())
    return done(room, "");
  if (!answers_values) return gate_->Publish(call, command, std::move(done));
  Write(call, std::make_shared<const InternalRaftRequest>(std::move(command)),
        /*takes_space=*/false, gate_->DeadlineOf(call), std::move(done));
}

void KvService::Txn(const rpc::Call& call, etcdserverpb::TxnRequest request,
                    rpc::UnaryDone done) const {
  const absl::Status checked = CheckTxn(request, max_txn_ops_);
  if (!checked.ok()) return done(checked, "");
  if (!IsReadOnly(request)) {
    const bool takes_space = store::HasPut(request);
    const bool answers_values = AnswersValues(request);
    InternalRaftRequest command;
    command.mutable_txn()->Swap(&request);
    if (const absl::Status room = space_->CheckDeletes(call, command); !room.ok())
      return done(room, "");
    if (answers_values) {
      return Write(call, std::make_shared<const InternalRaftRequest>(std::move(command)),
                   takes_space, gate_->DeadlineOf(call), std::move(done));
    }
    if (takes_space) return space_->Publish(call, command, std::move(done));
    return gate_->Publish(call, command, std::move(done));
  }
  const bool serializable = IsSerializable(request);
  const int64_t revision = NewestRevisionRead(request);
  Begin(serializable, revision, NewRead(call, std::move(request), std::move(done)));
}

void KvService::Compact(const rpc::Call& call, etcdserverpb::CompactionRequest request,
                        rpc::UnaryDone done) const {
  const bool physical = request.physical();
  const int64_t revision = request.revision();
  const base::TimePoint until = gate_->DeadlineOf(call);
  InternalRaftRequest command;
  command.mutable_compaction()->Swap(&request);
  if (!physical) return gate_->Publish(call, command, std::move(done));
  gate_->Publish(call, command,
                 [this, revision, until, done = std::move(done)](const absl::Status& status,
                                                                 std::string response) {
                   if (!status.ok()) return done(status, "");
                   compactions_->Wait(
                       revision, until,
                       [done, response](const absl::Status& dropped) { done(dropped, response); });
                 });
}

}  // namespace server

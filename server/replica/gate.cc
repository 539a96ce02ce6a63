// SPDX-License-Identifier: Apache-2.0

#include "server/replica/gate.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "glog/logging.h"
#include "google/protobuf/io/coded_stream.h"
#include "rpc/typed.h"
#include "server/config/config.h"
#include "server/replica/errors.h"
#include "store/auth/sender.h"
#include "store/format/command.h"
#include "store/format/command_decoder.h"
#include "store/format/errors.h"
#include "store/format/state_format.h"

namespace server {

// A request is nested one level deeper in its command. Each request that was decoded must also be
// decodable when it is applied.
static_assert(store::kCommandNestingMax > rpc::kNestingMax);

namespace {

// A member of format 1 drops a larger entry, and so would never get the later ones.
constexpr base::Format kFormatOfLargeRequests = 2;
// The usual timeout is too short to send, sync and apply such an entry.
constexpr base::Duration kTimePerMib = std::chrono::milliseconds(300);

// A write is checked again if a policy was set between its check and its apply.
constexpr int kCheckTriesMax = 8;

using google::protobuf::io::CodedOutputStream;

// etcd compares its limit with the size of the request and of the header that it adds in its log.
// The header's id consists of the member's low 16 bits, a bit that is set until 2039, and the time.
// Datum has no such header, but its limit is the same to the byte.
uint64_t HeaderBytes(uint64_t member_id) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(member_id << 48 | uint64_t{1} << 47);
  return request.ByteSizeLong();
}

// The fields below are added to the encoded command. They are encoded directly, because every write
// has them, and an InternalRaftRequest for them would take far longer.

// An upper limit for the size of a tag and a number.
constexpr size_t kNumberBytesMax = 16;

// The wire types of protobuf.
enum class WireType : uint32_t { kNumber = 0, kBytes = 2 };

// Adds a field that is a number, or the beginning of one that has `number` bytes.
void AddNumber(int field, WireType type, uint64_t number, std::string* command) {
  uint8_t bytes[kNumberBytesMax];
  const uint32_t tag = static_cast<uint32_t>(field) << 3 | static_cast<uint32_t>(type);
  uint8_t* end = CodedOutputStream::WriteVarint32ToArray(tag, bytes);
  end = CodedOutputStream::WriteVarint64ToArray(number, end);
  command->append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(end - bytes));
}

void AddSender(const store::Caller& caller, const GateOptions& options, std::string* command) {
  using Request = etcdserverpb::InternalRaftRequest;
  if (caller.is_server) AddNumber(Request::kByServerFieldNumber, WireType::kNumber, 1, command);
  if (caller.user.empty()) return;
  if (caller.is_outside()) {
    etcdserverpb::RequestHeader header = store::HeaderOfCaller(caller);
    if (options.format() < store::kFormatOfReviews) header.clear_outside_person();
    AddNumber(Request::kHeaderFieldNumber, WireType::kBytes, header.ByteSizeLong(), command);
    header.AppendToString(command);
    return;
  }
  using Header = etcdserverpb::RequestHeader;
  constexpr size_t kTagBytes = 1;
  const size_t name_bytes = caller.user.size();
  const size_t header_bytes = kTagBytes + CodedOutputStream::VarintSize64(name_bytes) + name_bytes +
                              kTagBytes + CodedOutputStream::VarintSize64(caller.token_revision);
  AddNumber(Request::kHeaderFieldNumber, WireType::kBytes, header_bytes, command);
  AddNumber(Header::kUsernameFieldNumber, WireType::kBytes, name_bytes, command);
  command->append(caller.user);
  AddNumber(Header::kAuthRevisionFieldNumber, WireType::kNumber, caller.token_revision, command);
}

void AddTime(int64_t time_ms, std::string* command) {
  AddNumber(etcdserverpb::InternalRaftRequest::kTimeMsFieldNumber, WireType::kNumber,
            static_cast<uint64_t>(time_ms), command);
}

// The request that apply has given back for another check, without what Gate::Send has added.
std::optional<etcdserverpb::InternalRaftRequest> ReturnedRequest(const absl::Status& result) {
  const std::optional<std::string> command = store::AttachedCommand(result);
  if (!command.has_value()) return std::nullopt;
  store::CommandDecoder decoder;
  etcdserverpb::InternalRaftRequest request = *CHECK_NOTNULL(decoder.Decode(*command));
  request.clear_header();
  request.clear_time_ms();
  return request;
}

}  // namespace

Gate::Gate(const GateOptions& options, Replica* replica, const base::Clock* clock,
           const Callers* callers)
    : options_(options),
      header_bytes_(HeaderBytes(options.member_id)),
      replica_(replica),
      clock_(clock),
      callers_(callers) {}

absl::StatusOr<store::Caller> Gate::CallerOf(const rpc::Call& call) const {
  return callers_ == nullptr ? store::Caller::Server() : callers_->CallerOf(call);
}

absl::Status Gate::CheckLeaderWanted(const rpc::Call& call) const {
  return CheckLeaderWanted(call, replica_->status());
}

absl::Status Gate::CheckLeaderWanted(const rpc::Call& call, const raft::NodeStatus& status) const {
  if (LeaderIsGone(status) && call.Metadata("hasleader") == "true") {
    return ErrorStatus(WireError::kNoLeader);
  }
  return absl::OkStatus();
}

base::Duration Gate::ElectionTimeout() const {
  return std::max(options_.election_timeout, replica_->status().election_timeout);
}

bool Gate::LeaderIsGone() const { return LeaderIsGone(replica_->status()); }

bool Gate::LeaderIsGone(const raft::NodeStatus& status) const {
  return status.leader == raft::kNobody &&
         status.leader_lost_at + 3 * ElectionTimeout() <= clock_->Now() && !IsStandby();
}

bool Gate::LeaderIsLongGone() const {
  // With its defaults, etcd ends such streams up to 5 s after the last heartbeat.
  const base::Duration patience =
      std::min<base::Duration>(12 * ElectionTimeout(), std::chrono::seconds(5));
  const raft::NodeStatus status = replica_->status();
  return LeaderIsGone(status) && status.leader_lost_at + patience <= clock_->Now();
}

bool Gate::IsCutOff() const {
  const raft::NodeStatus status = replica_->status();
  return status.steps_back || LeaderIsGone(status);
}

absl::Status Gate::CheckServed() const {
  RETURN_IF_ERROR(CheckInCharge());
  return CheckMember();
}

absl::Status Gate::CheckMember() const { return CheckServed(replica_->status(), false); }

absl::Status Gate::CheckInCharge() const { return ErrorOfMode(replica_->mode()); }

absl::Status Gate::CheckServed(const raft::NodeStatus& status, bool is_local) const {
  if (status.state_lost) return ErrorStatus(WireError::kStateLost);
  if (status.steps_back) return ErrorStatus(WireError::kDiskFull);
  if (status.is_learner && !is_local && !options_.learner_serves)
    return ErrorStatus(WireError::kNotSupportedForLearner);
  return absl::OkStatus();
}

bool Gate::StateIsUnconfirmed() const {
  return options_.just_restored && replica_->status().applied_index <= raft::Index(1);
}

absl::Status Gate::Check(const rpc::Call& call, const raft::NodeStatus& status,
                         bool is_local) const {
  RETURN_IF_ERROR(CheckLeaderWanted(call, status));
  return CheckServed(status, is_local);
}

base::TimePoint Gate::DeadlineOf(const rpc::Call& call) const {
  return std::min(call.deadline(), clock_->Now() + options_.request_timeout);
}

void Gate::Publish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
                   rpc::UnaryDone done) const {
  absl::Status served = CheckInCharge();
  if (served.ok()) served = Check(call, replica_->status(), /*is_local=*/false);
  if (!served.ok()) return done(served, "");
  if (const char* const why = why_refused_)
    return done(absl::UnavailableError(absl::StrCat("datum: ", why)), "");
  const size_t bytes = request.ByteSizeLong();
  // An Apply and a policy have limits of their own.
  if (bytes + header_bytes_ > options_.max_request_bytes && !request.has_apply_message() &&
      !request.has_policy()) {
    return done(ErrorStatus(WireError::kRequestTooLarge), "");
  }
  if (bytes > kRequestBytesOfFormat1 && options_.format() < kFormatOfLargeRequests) {
    return done(
        absl::FailedPreconditionError(absl::StrCat(
            "datum: a request of more than ", kRequestBytesOfFormat1, " bytes needs format ",
            kFormatOfLargeRequests, ". Upgrade all members, then run `datumctl cluster upgrade`")),
        "");
  }
  if (HasUnknownFields(request)) {
    etcdserverpb::InternalRaftRequest known = request;
    known.DiscardUnknownFields();
    return Publish(call, known, std::move(done));
  }
  if (!options_.new_fields.empty()) {
    const absl::Status fits = CheckFormatOfFields(request, options_.new_fields, options_.format());
    if (!fits.ok()) return done(fits, "");
  }
  const auto caller = CallerOf(call);
  if (!caller.ok()) return done(caller.status(), "");
  if (LacksName(*caller)) return RefuseOrPublish(call, request, std::move(done));
  if (caller->is_outside() && options_.format() < store::kFormatOfOutsideUsers) {
    return done(
        absl::FailedPreconditionError(absl::StrCat(
            "datum: a write with single sign-on needs format ", store::kFormatOfOutsideUsers,
            ". Upgrade all members, then run `datumctl cluster upgrade` as a local user")),
        "");
  }
  if (value_checks_ != nullptr && value_checks_->Concerns(request)) {
    return CheckAndSend(call, request, /*tries=*/0, std::move(done));
  }
  Send(call, *caller, request, bytes, /*tries=*/0, std::move(done));
}

void Gate::CheckAndSend(const rpc::Call& call, etcdserverpb::InternalRaftRequest request, int tries,
                        rpc::UnaryDone done) const {
  const auto kept = std::make_shared<etcdserverpb::InternalRaftRequest>(std::move(request));
  // `call` is valid until `done` is called.
  value_checks_->Check(
      call, *kept,
      [this, &call, kept, tries, done = std::move(done)](const absl::StatusOr<int64_t>& edition) {
        const auto caller = edition.ok() ? CallerOf(call) : edition.status();
        if (!caller.ok()) return done(caller.status(), "");
        kept->set_checked_edition(*edition);
        Send(call, *caller, *kept, kept->ByteSizeLong(), tries, done);
      });
}

void Gate::Send(const rpc::Call& call, const store::Caller& caller,
                const etcdserverpb::InternalRaftRequest& request, size_t bytes, int tries,
                rpc::UnaryDone done) const {
  std::string command;
  command.reserve(bytes + 4 * kNumberBytesMax + caller.user.size());
  request.AppendToString(&command);
  AddSender(caller, options_, &command);
  if (options_.calendar_ms != nullptr) AddTime(options_.calendar_ms(), &command);
  const base::TimePoint began = clock_->Now();
  const base::Duration more_time =
      kTimePerMib *
      static_cast<int64_t>(
          bytes > kRequestBytesOfFormat1 || request.has_apply_message() ? bytes >> 20 : 0);
  const base::TimePoint deadline =
      std::min(call.deadline(), began + options_.request_timeout + more_time);
  replica_->Publish(
      std::move(command), deadline,
      [this, &call, began, tries, done = std::move(done)](raft::PublishOutcome outcome) {
        if (outcome.kind == raft::PublishOutcome::Kind::kApplied) {
          if (!outcome.result.status.ok() && value_checks_ != nullptr && tries < kCheckTriesMax) {
            auto returned = ReturnedRequest(outcome.result.status);
            if (returned) return CheckAndSend(call, *std::move(returned), tries + 1, done);
          }
          return done(FromStore(outcome.result.status), std::move(outcome.result.response));
        }
        if (stopping_ && outcome.kind == raft::PublishOutcome::Kind::kUnknown) {
          return done(ErrorStatus(WireError::kStopped), "");
        }
        // As in etcd, the error names the leader if it was lost shortly before the request, or
        // since.
        const raft::NodeStatus status = replica_->status();
        const bool leader_lost = status.leader_lost_at != base::TimePoint::min() &&
                                 status.leader_lost_at + 2 * ElectionTimeout() > began;
        done(FromPublish(outcome.kind, leader_lost), "");
      });
}

bool Gate::LacksName(const store::Caller& caller) const {
  return !caller.is_server && caller.user.empty() && callers_->needs_names();
}

void Gate::RefuseOrPublish(const rpc::Call& call, const etcdserverpb::InternalRaftRequest& request,
                           rpc::UnaryDone done) const {
  // `call` is valid until `done` is called.
  Read(call, /*serializable=*/false,
       [this, &call, request, done = std::move(done)](const absl::Status& ready) {
         if (!ready.ok()) return done(ready, "");
         const auto caller = CallerOf(call);
         if (caller.ok() && LacksName(*caller)) {
           return done(FromStore(store::ErrorStatus(store::Error::kUserEmpty)), "");
         }
         Publish(call, request, done);
       });
}

void Gate::Read(const rpc::Call& call, bool serializable,
                std::function<void(absl::Status)> read) const {
  const raft::NodeStatus status = replica_->status();
  const absl::Status served = Check(call, status, /*is_local=*/serializable);
  if (!served.ok()) return read(served);
  const base::TimePoint deadline = DeadlineOf(call);
  if (!serializable || StateIsUnconfirmed())
    return replica_->ReadIndex(deadline, Reader(deadline, std::move(read)));
  if (status.is_behind) return ReadWhileLed(deadline, std::move(read));
  replica_->LocalRead(Reader(deadline, std::move(read)));
}

void Gate::ReadWhileLed(base::TimePoint deadline, std::function<void(absl::Status)> read) const {
  const raft::NodeStatus status = replica_->status();
  if (LeaderIsGone(status) && !status.lacks_shown)
    return replica_->LocalRead(Reader(deadline, std::move(read)));
  // In several attempts, because the leader may go meanwhile.
  const base::Duration attempt = (status.leader == raft::kNobody ? 1 : 3) * ElectionTimeout();
  replica_->ReadIndex(std::min(deadline, clock_->Now() + attempt),
                      [this, deadline, read = std::move(read)](raft::ReadOutcome outcome) {
                        const bool is_late = outcome == raft::ReadOutcome::kTimedOut ||
                                             outcome == raft::ReadOutcome::kNoLeader;
                        if (is_late && clock_->Now() < deadline)
                          return ReadWhileLed(deadline, read);
                        Reader(deadline, read)(outcome);
                      });
}

bool Gate::MayReadAtOnce(const rpc::Call& call) const {
  const raft::NodeStatus status = replica_->status();
  return !stopping_ && !status.is_behind && CheckLeaderWanted(call, status).ok() &&
         !StateIsUnconfirmed();
}

void Gate::ReadAt(const rpc::Call& call, bool serializable, int64_t revision, const State& state,
                  std::function<void(absl::Status)> read) const {
  const absl::Status in_charge = serializable ? absl::OkStatus() : CheckInCharge();
  if (!in_charge.ok()) return read(in_charge);
  const bool waits = serializable && revision > state.revision() && !replica_->status().state_lost;
  if (!waits) return Read(call, serializable, std::move(read));
  const absl::Status leader = CheckLeaderWanted(call);
  if (!leader.ok()) return read(leader);
  const base::TimePoint deadline = DeadlineOf(call);
  replica_->ReadIndex(deadline, Reader(deadline, std::move(read)));
}

raft::ReadDone Gate::Reader(base::TimePoint deadline,
                            std::function<void(absl::Status)> read) const {
  return [this, deadline, read = std::move(read)](raft::ReadOutcome outcome) {
    read(StatusOfRead(outcome, deadline, clock_->Now()));
  };
}

absl::Status Gate::StatusOfRead(raft::ReadOutcome outcome, base::TimePoint deadline,
                                base::TimePoint now) const {
  if (stopping_) return ErrorStatus(WireError::kStopped);
  // The client no longer waits, so the read is skipped.
  if (outcome == raft::ReadOutcome::kReady && now >= deadline)
    outcome = raft::ReadOutcome::kTimedOut;
  return outcome == raft::ReadOutcome::kReady ? absl::OkStatus() : FromRead(outcome);
}

bool Gate::MayAskLeader() const {
  const raft::NodeStatus status = replica_->status();
  return status.leader != raft::kNobody && CheckInCharge().ok() &&
         CheckServed(status, /*is_local=*/false).ok();
}

void Gate::FillHeader(etcdserverpb::ResponseHeader* header) const {
  header->set_cluster_id(options_.cluster_id);
  header->set_member_id(options_.member_id);
  header->set_raft_term(Term());
}

}  // namespace server

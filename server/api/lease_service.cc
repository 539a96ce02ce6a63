// SPDX-License-Identifier: Apache-2.0

#include "server/api/lease_service.h"

#include <algorithm>
#include <limits>
#include <mutex>
#include <utility>

#include "base/status.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"
#include "server/api/bounded_read.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr int64_t kEtcdsLeaseTtlMin = 2;
// Limits for one stream: keep-alives without an answer, and bytes of unread answers. A client with
// more leases uses several streams.
constexpr size_t kUnansweredMax = 65'536;
constexpr size_t kUnreadBytesMax = 8 << 20;
// The memory of the callbacks that wait for one answer.
constexpr size_t kUnansweredBytes = 256;
// Unread answers above this size, per stream, count towards AnswerMemory.
constexpr size_t kUnreadBytesFree = 64 << 10;

constexpr Method kLeaseGrant = {
    .path = "/etcdserverpb.Lease/LeaseGrant",
    .routes = {"/v3/lease/grant"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .audited_fields = "TTL ID",
    .load = MethodLoad::kWrite,
};

constexpr Method kLeaseRevoke = {
    .path = "/etcdserverpb.Lease/LeaseRevoke",
    .routes = {"/v3/lease/revoke", "/v3/kv/lease/revoke"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .audited_fields = "ID",
    .load = MethodLoad::kWrite,
};

constexpr Method kLeaseKeepAlive = {
    .path = "/etcdserverpb.Lease/LeaseKeepAlive",
    .routes = {"/v3/lease/keepalive"},
    // Each message is checked.
    .right = MethodRight::kState,
    .keys = kNoKeys,
    .audited_fields = "ID",
    .audited_by_default = false,
};

constexpr Method kLeaseTimeToLive = {
    .path = "/etcdserverpb.Lease/LeaseTimeToLive",
    .routes = {"/v3/lease/timetolive", "/v3/kv/lease/timetolive"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .audited_fields = "ID keys",
};

constexpr Method kLeaseLeases = {
    .path = "/etcdserverpb.Lease/LeaseLeases",
    .routes = {"/v3/lease/leases", "/v3/kv/lease/leases"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
};

}  // namespace

int64_t LeaseTtlMin(base::Duration election_timeout) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(election_timeout * 3 / 2);
  return std::max<int64_t>(kEtcdsLeaseTtlMin, seconds.count());
}

// One stream of keep-alives. Answers come from other threads, perhaps after the stream has ended.
class LeaseService::KeepAlives final : public rpc::StreamHandler {
 public:
  KeepAlives(const LeaseService* service, std::shared_ptr<rpc::Stream> stream)
      : service_(service), shared_(std::make_shared<Shared>(std::move(stream))) {}

  void OnMessage(std::string bytes) override {
    const auto request = rpc::Decode<etcdserverpb::LeaseKeepAliveRequest>(bytes);
    if (!request.ok()) return shared_->stream->Abort(request.status());
    const Gate& gate = *service_->gate_;
    absl::Status served = gate.CheckServed();
    if (served.ok()) served = gate.CheckLeaderWanted(*shared_->stream);
    // Clients may give up their leases on "no leader". So an open stream first gets a timeout,
    // which makes them try another member.
    if (std::exchange(has_served_, true) && served == ErrorStatus(WireError::kNoLeader) &&
        !gate.LeaderIsLongGone())
      served = ErrorStatus(WireError::kTimeoutLeaderFailed);
    if (!served.ok()) return shared_->stream->Finish(served);
    const absl::Status began = shared_->Began();
    if (!began.ok()) return shared_->stream->Abort(began);
    service_->CheckKeys(
        *shared_->stream, request->id(), /*write=*/true,
        [service = service_, shared = shared_, lease = request->id()](const absl::Status& allowed) {
          if (allowed.ok()) return KeepAlive(service, shared, lease);
          shared->stream->Finish(allowed);
          shared->Ended();
        });
  }
  void OnHalfClose() override { shared_->HalfClosed(); }
  void OnDrained() override { shared_->Drained(); }
  void OnDone() override { shared_->Drained(); }

 private:
  struct Shared {
    explicit Shared(std::shared_ptr<rpc::Stream> opened)
        : stream(std::move(opened)), of_unanswered(stream->account()) {}

    // Fails if too many keep-alives have no answer.
    absl::Status Began() {
      std::lock_guard lock(mutex);
      if (unanswered >= kUnansweredMax) return ErrorStatus(WireError::kTooManyRequests);
      RETURN_IF_ERROR(of_unanswered.TrySet((unanswered + 1) * kUnansweredBytes));
      ++unanswered;
      return absl::OkStatus();
    }
    void Ended() {
      bool last;
      {
        std::lock_guard lock(mutex);
        last = --unanswered == 0 && half_closed;
        of_unanswered.Set(unanswered * kUnansweredBytes);
      }
      if (last) stream->Finish(absl::OkStatus());
    }
    void HalfClosed() {
      bool last;
      {
        std::lock_guard lock(mutex);
        half_closed = true;
        last = unanswered == 0;
      }
      if (last) stream->Finish(absl::OkStatus());
    }

    // The answer is counted before it is written, because Drained may be called before Write
    // returns.
    void Send(std::string answer, AnswerMemory* memory) {
      bool has_memory = true;
      {
        std::lock_guard lock(mutex);
        unread += answer.size();
        if (unread > kUnreadBytesFree) {
          if (claim == nullptr) claim = memory->NewClaim();
          if (!std::exchange(timed, true)) stream->EndIfUnread();
          has_memory = claim->GrowWithin(unread);
        }
      }
      if (!has_memory) return stream->Abort(ErrorStatus(WireError::kAnswerMemoryFull));
      if (stream->Write(std::move(answer)) <= kUnreadBytesMax) return;
      stream->Abort(ErrorStatus(WireError::kTooManyRequests));
    }
    void Drained() {
      std::shared_ptr<AnswerMemory::Claim> read;
      std::lock_guard lock(mutex);
      read = std::move(claim);
      unread = 0;
      if (timed) stream->EndIfUnread();
    }

    std::shared_ptr<rpc::Stream> stream;
    std::mutex mutex;
    // Bytes of unread answers, and the memory that they have claimed.
    size_t unread = 0;
    std::shared_ptr<AnswerMemory::Claim> claim;
    // The client has left many answers unread, so the time for reading them is limited. This time
    // starts again whenever the client has read all of them.
    bool timed = false;
    size_t unanswered = 0;
    rpc::MemoryClaim of_unanswered;
    bool half_closed = false;
  };

  static void KeepAlive(const LeaseService* service, const std::shared_ptr<Shared>& shared,
                        int64_t lease) {
    const Gate& gate = *service->gate_;
    service->leases_->KeepAlive(lease, gate.Now() + gate.options().request_timeout,
                                [service, shared, lease](absl::StatusOr<int64_t> ttl) {
                                  if (!ttl.ok()) {
                                    shared->stream->Finish(ttl.status());
                                  } else {
                                    shared->Send(service->AnswerOf(lease, *ttl), service->memory_);
                                  }
                                  shared->Ended();
                                });
  }

  const LeaseService* const service_;
  const std::shared_ptr<Shared> shared_;
  bool has_served_ = false;
};

void LeaseService::CheckKeys(const rpc::Call& call, int64_t lease, bool write,
                             std::function<void(absl::Status)> go_on) const {
  if (!state_->auth_enabled()) return go_on(absl::OkStatus());
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return go_on(caller.status());
  // The keys of a lease are on disk, so a read thread looks for them.
  gate_->replica().LocalRead(
      [this, caller = *caller, lease, write, go_on = std::move(go_on)](raft::ReadOutcome outcome) {
        if (outcome != raft::ReadOutcome::kReady) return go_on(FromRead(outcome));
        go_on(FromStore(CheckKeysNow(caller, lease, write)));
      });
}

absl::Status LeaseService::CheckKeysNow(const store::Caller& caller, int64_t lease,
                                        bool write) const {
  const std::shared_ptr<const store::AuthView> rights = state_->auth();
  RETURN_IF_ERROR(rights->CheckUser(caller));
  if (rights->CheckAdmin(caller).ok()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> keys, state_->KeysOfLease(lease));
  for (const std::string& key : keys) {
    RETURN_IF_ERROR(write ? rights->CheckWrite(caller, key, "")
                          : rights->CheckRead(caller, key, ""));
  }
  return absl::OkStatus();
}

std::string LeaseService::AnswerOf(int64_t lease, int64_t ttl) const {
  etcdserverpb::LeaseKeepAliveResponse response;
  FillHeader(response.mutable_header());
  response.set_id(lease);
  response.set_ttl(ttl);
  return response.SerializeAsString();
}

void LeaseService::Register(MethodRegistry* registry) const {
  registry->AddUnary(kLeaseGrant, rpc::TypedUnary(this, &LeaseService::Grant));
  registry->AddUnary(kLeaseRevoke, rpc::TypedUnary(this, &LeaseService::Revoke));
  const auto add_read = [&](const Method& method, rpc::UnaryHandler read) {
    registry->AddUnary(method, BoundedRead(memory_, gate_, std::move(read)));
  };
  add_read(kLeaseTimeToLive, rpc::TypedUnary(this, &LeaseService::TimeToLive));
  add_read(kLeaseLeases, rpc::TypedUnary<etcdserverpb::LeaseLeasesRequest>(
                             [this](const rpc::Call& call, const etcdserverpb::LeaseLeasesRequest&,
                                    rpc::UnaryDone done) { Leases(call, std::move(done)); }));
  registry->AddStream(kLeaseKeepAlive, [this](std::shared_ptr<rpc::Stream> stream) {
    return std::make_unique<KeepAlives>(this, std::move(stream));
  });
}

void LeaseService::FillHeader(etcdserverpb::ResponseHeader* header) const {
  gate_->FillHeader(header);
  header->set_revision(state_->revision());
}

void LeaseService::Grant(const rpc::Call& call, etcdserverpb::LeaseGrantRequest request,
                         rpc::UnaryDone done) const {
  const int64_t ttl_min = LeaseTtlMin(gate_->options().election_timeout);
  // The minimum depends on this member's flags, and all members must apply the same TTL. So it is
  // set before the request is in the log.
  request.set_ttl(std::max(request.ttl(), ttl_min));
  if (request.id() != 0) {
    InternalRaftRequest command;
    *command.mutable_lease_grant() = request;
    return space_->Publish(call, command, std::move(done));
  }
  GrantAny(call, request.ttl(), std::move(done));
}

void LeaseService::PickAndGrant(const rpc::Call& call, int64_t ttl, int picks,
                                rpc::UnaryDone done) const {
  const uint64_t id = salt_() & std::numeric_limits<int64_t>::max();
  InternalRaftRequest command;
  command.mutable_lease_grant()->set_ttl(ttl);
  command.mutable_lease_grant()->set_id(id == 0 ? 1 : static_cast<int64_t>(id));
  // `call` is valid until `done` is called.
  space_->Publish(
      call, command,
      [this, &call, ttl, picks, done = std::move(done)](absl::Status status, std::string bytes) {
        const bool taken = status == ErrorStatus(WireError::kLeaseExists);
        if (!taken || picks == 0) return done(std::move(status), std::move(bytes));
        PickAndGrant(call, ttl, picks - 1, done);
      });
}

void LeaseService::Revoke(const rpc::Call& call, const etcdserverpb::LeaseRevokeRequest& request,
                          rpc::UnaryDone done) const {
  InternalRaftRequest command;
  *command.mutable_lease_revoke() = request;
  gate_->Publish(call, command, std::move(done));
}

void LeaseService::TimeToLive(const rpc::Call& call,
                              const etcdserverpb::LeaseTimeToLiveRequest& request,
                              rpc::UnaryDone done) const {
  absl::Status served = gate_->CheckServed();
  if (served.ok()) served = gate_->CheckLeaderWanted(call);
  if (!served.ok()) return done(served, "");
  const base::TimePoint deadline = gate_->DeadlineOf(call);
  if (!request.keys()) return TellTimeToLive(request, deadline, store::Caller(), std::move(done));
  // `call` is valid until `done` is called.
  CheckKeys(call, request.id(), /*write=*/false,
            [this, &call, request, deadline, done = std::move(done)](const absl::Status& allowed) {
              if (!allowed.ok()) return done(allowed, "");
              const auto caller = gate_->CallerOf(call);
              if (!caller.ok()) return done(caller.status(), "");
              TellTimeToLive(request, deadline, *caller, done);
            });
}

void LeaseService::TellTimeToLive(const etcdserverpb::LeaseTimeToLiveRequest& request,
                                  base::TimePoint deadline, const store::Caller& caller,
                                  rpc::UnaryDone done) const {
  const int64_t lease = request.id();
  leases_->TimeToLive(lease, request.keys(), deadline,
                      [this, lease, caller, done = std::move(done)](
                          const absl::StatusOr<datum::peer::LeaseTimeToLiveAnswer>& answer) {
                        if (!answer.ok()) return done(answer.status(), "");
                        // Keys may have been attached since they were checked.
                        const std::shared_ptr<const store::AuthView> rights = state_->auth();
                        for (const std::string& key : answer->keys()) {
                          const absl::Status allowed = rights->CheckRead(caller, key, "");
                          if (!allowed.ok()) return done(FromStore(allowed), "");
                        }
                        etcdserverpb::LeaseTimeToLiveResponse response;
                        FillHeader(response.mutable_header());
                        response.set_id(lease);
                        response.set_ttl(answer->found() ? answer->ttl() : -1);
                        response.set_grantedttl(answer->granted_ttl());
                        for (const std::string& key : answer->keys()) response.add_keys(key);
                        rpc::Reply(done, absl::OkStatus(), response);
                      });
}

void LeaseService::Leases(const rpc::Call& call, rpc::UnaryDone done) const {
  // `call` is valid until `done` is called.
  gate_->Read(call, /*serializable=*/false,
              [this, &call, done = std::move(done)](const absl::Status& ready) {
                if (!ready.ok()) return done(ready, "");
                const auto caller = gate_->CallerOf(call);
                if (!caller.ok()) return done(caller.status(), "");
                const auto leases = state_->Leases();
                if (!leases.ok()) return done(FromStore(leases.status()), "");
                for (const int64_t lease : *leases) {
                  const absl::Status allowed = CheckKeysNow(*caller, lease, /*write=*/false);
                  if (!allowed.ok()) return done(FromStore(allowed), "");
                }
                etcdserverpb::LeaseLeasesResponse response;
                FillHeader(response.mutable_header());
                for (const int64_t lease : *leases) response.add_leases()->set_id(lease);
                rpc::Reply(done, absl::OkStatus(), response);
              });
}

}  // namespace server

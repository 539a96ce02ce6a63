// SPDX-License-Identifier: Apache-2.0

#include "server/api/watch_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// Python's etcd3 drops the response that cancels a watch, so its user would wait for ever. It does
// report the end of the stream to all watches. It has no user agent of its own, only that of gRPC.
bool IgnoresCancellations(const rpc::Stream& stream) {
  return stream.Metadata("user-agent").value_or("").starts_with("grpc-python/");
}

// Passes responses of the hub to the transport. The hub may keep it longer than the transport does.
class StreamSink final : public store::WatchSink {
 public:
  StreamSink(std::shared_ptr<rpc::Stream> stream, const Gate* gate, const State* state)
      : stream_(std::move(stream)),
        gate_(gate),
        state_(state),
        ends_on_denial_(IgnoresCancellations(*stream_)),
        memory_(stream_->account()) {}
  size_t Send(std::string response) override { return stream_->Write(std::move(response)); }
  size_t SendShared(store::SharedResponse response) override {
    store::EventCharge* const charge = response.charge.get();
    return stream_->WriteShared({std::move(response.pieces), std::move(response.charge),
                                 [charge](size_t bytes) { charge->Add(bytes); }});
  }
  void End(absl::Status status) override { stream_->Abort(std::move(status)); }
  bool AwaitNewest(std::function<void(absl::StatusOr<int64_t>)> done) override {
    const raft::Index applied = state_->applied_index();
    const int64_t revision = state_->revision();
    gate_->ReadWhileLed(gate_->DeadlineOf(*stream_), [=, gate = gate_](const absl::Status& ready) {
      if (!ready.ok()) return done(ready);
      // The watch begins at the read index, not at the present state, or it could miss a write that
      // was sent just after it. Each entry adds at most one revision.
      const raft::Index awaited = std::max(applied, gate->replica().status().read_index);
      done(revision + static_cast<int64_t>(awaited - applied));
    });
    return true;
  }
  std::string WhyDenied(std::string_view key, std::string_view range_end, bool running) override {
    const std::shared_ptr<const store::AuthView> rights = state_->auth();
    if (!rights->enabled) return "";
    absl::Status allowed;
    // A client that came while authentication was off is not known yet.
    if (!running || caller_.user.empty()) {
      auto caller = gate_->CallerOf(*stream_);
      allowed = caller.status();
      if (caller.ok()) caller_ = *std::move(caller);
      // A stream keeps its first token. The rights below also notice a new password.
      if (!caller_.user.empty() && allowed == ErrorStatus(WireError::kInvalidAuthToken))
        allowed = absl::OkStatus();
    }
    if (allowed.ok()) allowed = rights->CheckRead(caller_, key, range_end);
    if (allowed.ok()) return "";
    // Queued responses must be dropped, because the hub does not count those of an ended stream.
    if (ends_on_denial_) End(allowed);
    // The text of grpc-go, which clients search for etcd's.
    return absl::StrCat("rpc error: code = ", CodeNameOf(allowed.code()),
                        " desc = ", allowed.message());
  }
  std::string Claim(size_t bytes) override {
    const absl::Status claimed = memory_.TrySet(watcher_bytes_ + bytes);
    if (claimed.ok()) watcher_bytes_ += bytes;
    return std::string(claimed.message());
  }
  void Release(size_t bytes) override { memory_.Set(watcher_bytes_ -= bytes); }
  store::WatchClient client() const override {
    return {stream_->peer(), caller_.user, stream_->Metadata("user-agent").value_or("")};
  }

 private:
  // As grpc-go writes it, without the underscore.
  static std::string CodeNameOf(absl::StatusCode code) {
    switch (code) {
      case absl::StatusCode::kInvalidArgument:
        return "InvalidArgument";
      case absl::StatusCode::kUnauthenticated:
        return "Unauthenticated";
      default:
        return "PermissionDenied";
    }
  }

  const std::shared_ptr<rpc::Stream> stream_;
  const Gate* const gate_;
  const State* const state_;
  const bool ends_on_denial_;
  // The client that opened the last watch. Used by the watch thread only.
  store::Caller caller_;
  size_t watcher_bytes_ = 0;
  rpc::MemoryClaim memory_;
};

class Session final : public rpc::StreamHandler {
 public:
  Session(std::shared_ptr<rpc::Stream> stream, const Gate* gate, const State* state,
          store::WatchHub* hub)
      : stream_(std::move(stream)),
        hub_(hub),
        watching_(hub->Open(std::make_shared<StreamSink>(stream_, gate, state))) {}

  void OnMessage(std::string message) override {
    auto request = rpc::Decode<etcdserverpb::WatchRequest>(message);
    if (!request.ok()) return stream_->Abort(request.status());
    auto claim = std::make_shared<rpc::MemoryClaim>(stream_->account());
    absl::Status taken = claim->TrySet(request->SpaceUsedLong());
    if (taken.ok()) taken = hub_->Request(watching_, *std::move(request), std::move(claim));
    if (!taken.ok()) stream_->Abort(taken);
  }
  // As in etcd, a client that closes its sending side keeps its watches until it ends the call.
  void OnHalfClose() override {}
  void OnDrained() override { hub_->Drained(watching_); }
  void OnDone() override { hub_->Close(watching_); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
  store::WatchHub* const hub_;
  const std::shared_ptr<store::WatchStream> watching_;
};

// The handler of a stream that was refused.
class Refused final : public rpc::StreamHandler {
  void OnMessage(std::string) override {}
  void OnHalfClose() override {}
};

void KeysOfWatch(const etcdserverpb::WatchRequest& request, RequestKeys* keys) {
  keys->AddRangeOf(request.create_request());
}

constexpr Method kWatch = {
    .path = "/etcdserverpb.Watch/Watch",
    .routes = {"/v3/watch"},
    .right = MethodRight::kStateInResponses,
    .keys = kKeysBy<etcdserverpb::WatchRequest, KeysOfWatch>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "create_request key range_end start_revision watch_id cancel_request",
};

}  // namespace

void WatchService::Register(MethodRegistry* registry) {
  registry->AddStream(
      kWatch, [this](std::shared_ptr<rpc::Stream> stream) { return Open(std::move(stream)); });
}

std::unique_ptr<rpc::StreamHandler> WatchService::Open(std::shared_ptr<rpc::Stream> stream) {
  absl::Status served = gate_->CheckMember();
  if (served.ok()) served = CheckNotFenced();
  if (served.ok()) served = gate_->CheckLeaderWanted(*stream);
  if (served.ok() && (gate_->StateIsUnconfirmed() || gate_->replica().status().lacks_shown))
    served = ErrorStatus(WireError::kNoLeader);
  if (!served.ok()) {
    stream->Finish(served);
    return std::make_unique<Refused>();
  }
  if (stream->Metadata("hasleader") == "true") {
    std::lock_guard lock(mutex_);
    want_leader_.push_back(stream);
  }
  return std::make_unique<Session>(std::move(stream), gate_, state_, hub_);
}

// A watcher would wait here for ever. With this code, its client tries another endpoint.
absl::Status WatchService::CheckNotFenced() const {
  if (gate_->replica().mode() != ReplicaMode::kFenced) return absl::OkStatus();
  return absl::UnavailableError(ErrorOfMode(ReplicaMode::kFenced).message());
}

void WatchService::EndStreamsWithoutLeader() {
  if (const absl::Status fenced = CheckNotFenced(); !fenced.ok()) hub_->EndAll(fenced);
  if (gate_->replica().status().steps_back) hub_->EndAll(ErrorStatus(WireError::kDiskFull));
  const bool gone = gate_->LeaderIsLongGone();
  std::lock_guard lock(mutex_);
  std::erase_if(want_leader_, [&](const std::weak_ptr<rpc::Stream>& weak) {
    const std::shared_ptr<rpc::Stream> stream = weak.lock();
    if (stream == nullptr) return true;
    if (gone) stream->Abort(ErrorStatus(WireError::kNoLeader));
    return gone;
  });
}

}  // namespace server

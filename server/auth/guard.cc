// SPDX-License-Identifier: Apache-2.0

#include "server/auth/guard.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "base/status.h"
#include "rpc/client_memory.h"
#include "server/auth/authenticator.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// A client may send this much before its token is checked.
constexpr size_t kWaitingBytesMax = 4 << 20;
// What a waiting message needs beside its bytes. Without it, empty messages would have no limit.
constexpr size_t kMessageOverheadBytes = 128;

// The handler of a call that was refused.
class Refused final : public rpc::StreamHandler {
  void OnMessage(std::string) override {}
  void OnHalfClose() override {}
};

// The provisional tokens that were valid in a state that a quorum has confirmed. They are as good
// as other tokens. Threads: any.
class ConfirmedTokens {
 public:
  bool Contains(std::string_view token) const {
    const std::string id = TokenId(token);
    std::lock_guard lock(mutex_);
    return ids_.contains(id);
  }
  void Add(std::string_view token) {
    std::string id = TokenId(token);
    std::lock_guard lock(mutex_);
    // Tokens that are still in use are confirmed again.
    if (ids_.size() >= kTokensMax) ids_.clear();
    ids_.insert(std::move(id));
  }

 private:
  static constexpr size_t kTokensMax = 10'000;

  mutable std::mutex mutex_;
  std::set<std::string> ids_;
};

class Guard {
 public:
  Guard(const Gate* gate, const Callers* callers, const State* state, const OutsideTokens* outside,
        std::shared_ptr<ConfirmedTokens> confirmed, const Method& method)
      : gate_(gate),
        callers_(callers),
        state_(state),
        outside_(outside),
        confirmed_(std::move(confirmed)),
        right_(*method.right),
        is_for_emergencies_(method.for_emergencies),
        hides_code_(method.hides_refusal_code) {}

  bool needed() const { return right_ != MethodRight::kNone; }

  // Empty if the answer may depend on a newer state. Call Check after WaitForState then.
  std::optional<absl::Status> CheckNow(const rpc::Call& call, bool is_unary) const {
    if (!callers_->knows_rights()) return std::nullopt;
    if (LacksConfirmation(call)) {
      return IsEmergency() ? std::optional(Judge(callers_->CallerOf(call))) : std::nullopt;
    }
    const uint64_t version = state_->auth_version();
    auto caller = callers_->CallerIfKnown(call);
    if (caller && !caller->ok() && outside_ != nullptr) {
      if (LacksKey(call)) return std::nullopt;
      // The key may have arrived between the two questions.
      caller = callers_->CallerIfKnown(call);
    }
    if (!caller) {
      // No newer state is in sight, so a token that is valid in this one does not wait.
      if (!IsEmergency()) return std::nullopt;
      const absl::StatusOr<store::Caller> by_this_state = callers_->CallerOf(call);
      return by_this_state.ok() ? std::optional(Judge(by_this_state)) : std::nullopt;
    }
    // An identity has no roles, so an outside user is looked up each time.
    if (is_unary && caller->ok() && !(*caller)->is_outside()) {
      call.set_identity({(*caller)->user, (*caller)->token_revision, version});
    }
    return Judge(*caller);
  }
  // `is_current`: what WaitForState has reported.
  absl::Status Check(const rpc::Call& call, bool is_current) const {
    if (!callers_->knows_rights()) return ErrorStatus(WireError::kNoLeader);
    const absl::StatusOr<store::Caller> caller = callers_->CallerOf(call);
    if (LacksConfirmation(call)) {
      if (!is_current && !IsEmergency()) return ErrorStatus(WireError::kNoLeader);
      if (is_current && caller.ok() && !caller->user.empty()) confirmed_->Add(*TokenIn(call));
    }
    // A member that only lags must not make the client drop a good token.
    if (right_ == MethodRight::kAnyToken && !caller.ok() && !is_current && !IsEmergency()) {
      return ErrorStatus(WireError::kNoLeader);
    }
    return Judge(caller);
  }
  // Calls `go_on` when this member has everything that was committed, or cannot get it in time.
  void WaitForState(const rpc::Call& call, std::function<void(bool is_current)> go_on) const {
    if (!LacksKey(call)) return WaitForReadIndex(call, std::move(go_on));
    // `call` is valid until `go_on` has run.
    outside_->FetchKey(*TokenIn(call),
                       [this, &call, go_on = std::move(go_on)] { WaitForReadIndex(call, go_on); });
  }

 private:
  void WaitForReadIndex(const rpc::Call& call, std::function<void(bool is_current)> go_on) const {
    base::TimePoint deadline = gate_->DeadlineOf(call);
    if (IsEmergency() && callers_->knows_rights()) {
      // Long enough for a member that has just started to hear from a leader.
      deadline = std::min(deadline, gate_->Now() + 2 * gate_->ElectionTimeout());
    }
    gate_->replica().ReadIndex(deadline,
                               [this, go_on = std::move(go_on)](raft::ReadOutcome outcome) {
                                 const bool is_current = outcome == raft::ReadOutcome::kReady;
                                 if (is_current) callers_->LearnRights();
                                 go_on(is_current);
                               });
  }
  bool LacksKey(const rpc::Call& call) const {
    const std::optional<std::string_view> token = TokenIn(call);
    return outside_ != nullptr && token && outside_->LacksKey(*token);
  }
  bool LacksConfirmation(const rpc::Call& call) const {
    if (!state_->auth_enabled()) return false;
    const std::optional<std::string_view> token = TokenIn(call);
    return token && IsProvisional(*token) && !confirmed_->Contains(*token);
  }
  bool IsEmergency() const { return is_for_emergencies_ && gate_->IsCutOff(); }
  absl::Status Judge(const absl::StatusOr<store::Caller>& caller) const {
    if (!state_->auth_enabled()) return absl::OkStatus();
    const absl::Status allowed = CheckRight(caller);
    if (allowed.ok()) return absl::OkStatus();
    const absl::Status refusal = FromStore(allowed);
    return hides_code_ ? absl::UnknownError(refusal.message()) : refusal;
  }
  absl::Status CheckRight(const absl::StatusOr<store::Caller>& caller) const {
    // Clients give up a watch that is cancelled, but try again if its stream is unavailable.
    if (right_ == MethodRight::kStateInResponses && absl::IsUnavailable(caller.status())) {
      return caller.status();
    }
    if (right_ == MethodRight::kStateInResponses || right_ == MethodRight::kAnyToken) {
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(caller.status());
    switch (right_) {
      case MethodRight::kUser:
        return state_->auth()->CheckUser(*caller);
      case MethodRight::kAdmin:
        return state_->auth()->CheckAdmin(*caller);
      case MethodRight::kNone:
      case MethodRight::kAnyToken:
      case MethodRight::kToken:
      case MethodRight::kState:
      case MethodRight::kStateInResponses:
        break;
    }
    return absl::OkStatus();
  }

  const Gate* const gate_;
  const Callers* const callers_;
  const State* const state_;
  const OutsideTokens* const outside_;
  const std::shared_ptr<ConfirmedTokens> confirmed_;
  const MethodRight right_;
  const bool is_for_emergencies_;
  const bool hides_code_;
};

// Keeps what a client sends until its token can be checked. Then passes it to the real handler, and
// everything later directly.
class Waiting final : public rpc::StreamHandler {
 public:
  using Open = std::function<std::unique_ptr<rpc::StreamHandler>(bool is_current)>;

  explicit Waiting(std::shared_ptr<rpc::Stream> stream)
      : shared_(std::make_shared<Shared>()),
        stream_(std::move(stream)),
        memory_(stream_->account()) {}

  // The function to call, on any thread, when the token can be checked.
  std::function<void(bool is_current)> WhenReady(Open open) const {
    return [shared = shared_, open = std::move(open)](bool is_current) {
      shared->Start(open(is_current));
    };
  }

  void OnMessage(std::string message) override {
    waiting_bytes_ += message.size() + kMessageOverheadBytes;
    const bool waits = shared_->Do([message = std::move(message)](rpc::StreamHandler* handler) {
      handler->OnMessage(message);
    });
    if (!waits) waiting_bytes_ = 0;
    const absl::Status claimed = waiting_bytes_ > kWaitingBytesMax
                                     ? ErrorStatus(WireError::kTooManyRequests)
                                     : memory_.TrySet(waiting_bytes_);
    if (!claimed.ok()) stream_->Abort(claimed);
  }
  void OnHalfClose() override {
    shared_->Do([](rpc::StreamHandler* handler) { handler->OnHalfClose(); });
  }
  void OnDrained() override {
    if (rpc::StreamHandler* const handler = shared_->WhoseDrained()) handler->OnDrained();
  }
  void OnDone() override {
    shared_->Do([](rpc::StreamHandler* handler) { handler->OnDone(); });
  }

 private:
  using Event = std::function<void(rpc::StreamHandler*)>;

  struct Shared {
    // Returns true if the event waits.
    bool Do(Event event) {
      {
        std::lock_guard lock(mutex);
        if (direct == nullptr) {
          events.push_back(std::move(event));
          return true;
        }
      }
      event(direct);
      return false;
    }
    // Null if the handler will be told later.
    rpc::StreamHandler* WhoseDrained() {
      std::lock_guard lock(mutex);
      if (direct == nullptr) drained = true;
      return direct;
    }
    void Start(std::unique_ptr<rpc::StreamHandler> opened) {
      handler = std::move(opened);
      while (const Event event = Next()) event(handler.get());
      if (drained) handler->OnDrained();
    }
    // Empty if no event waits. From then on, events go to the handler directly.
    Event Next() {
      std::lock_guard lock(mutex);
      if (events.empty()) {
        direct = handler.get();
        return nullptr;
      }
      Event event = std::move(events.front());
      events.pop_front();
      return event;
    }

    std::unique_ptr<rpc::StreamHandler> handler;
    std::mutex mutex;
    // Guarded by mutex, until `direct` is set. Then they do not change.
    rpc::StreamHandler* direct = nullptr;
    bool drained = false;
    std::deque<Event> events;
  };

  const std::shared_ptr<Shared> shared_;
  const std::shared_ptr<rpc::Stream> stream_;
  size_t waiting_bytes_ = 0;
  rpc::MemoryClaim memory_;
};

rpc::UnaryHandler GuardUnary(std::shared_ptr<const Guard> guard, rpc::UnaryHandler handler) {
  return [guard, handler = std::move(handler)](const rpc::Call& call, std::string request,
                                               rpc::UnaryDone done) {
    if (const auto allowed = guard->CheckNow(call, /*is_unary=*/true)) {
      if (!allowed->ok()) return done(*allowed, "");
      return handler(call, std::move(request), std::move(done));
    }
    // `call` is valid until `done` is called.
    guard->WaitForState(call, [&call, &guard, &handler, request = std::move(request),
                               done = std::move(done)](bool is_current) {
      const absl::Status allowed = guard->Check(call, is_current);
      if (!allowed.ok()) return done(allowed, "");
      handler(call, request, done);
    });
  };
}

rpc::StreamOpener GuardStream(std::shared_ptr<const Guard> guard, rpc::StreamOpener opener) {
  auto open = [opener = std::move(opener)](
                  const absl::Status& allowed,
                  std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
    if (allowed.ok()) return opener(std::move(stream));
    stream->Finish(allowed);
    return std::make_unique<Refused>();
  };
  return [guard, open = std::move(open)](
             std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
    if (const auto allowed = guard->CheckNow(*stream, /*is_unary=*/false))
      return open(*allowed, std::move(stream));
    auto waiting = std::make_unique<Waiting>(stream);
    guard->WaitForState(*stream, waiting->WhenReady([&guard, &open, stream](bool is_current) {
      return open(guard->Check(*stream, is_current), stream);
    }));
    return waiting;
  };
}

}  // namespace

void GuardMethods(const Gate* gate, const Callers* callers, const State* state,
                  MethodRegistry* registry, const OutsideTokens* outside) {
  const auto confirmed = std::make_shared<ConfirmedTokens>();
  registry->Wrap([=](const Method& declared, rpc::Registry::Method method) {
    const auto guard =
        std::make_shared<const Guard>(gate, callers, state, outside, confirmed, declared);
    if (!guard->needed()) return method;
    if (auto* const unary = std::get_if<rpc::UnaryHandler>(&method)) {
      return rpc::Registry::Method(GuardUnary(guard, std::move(*unary)));
    }
    return rpc::Registry::Method(
        GuardStream(guard, std::get<rpc::StreamOpener>(std::move(method))));
  });
}

}  // namespace server

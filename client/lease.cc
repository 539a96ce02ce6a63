// SPDX-License-Identifier: Apache-2.0

#include "client/lease.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/connections.h"
#include "client/login.h"

namespace client {
namespace {

// The pause after a failed attempt. Several attempts fit into a TTL.
constexpr absl::Duration kRetryPause = absl::Milliseconds(200);
// The time limit for the first renewal. The TTL is not known before it.
constexpr absl::Duration kFirstAnswer = absl::Seconds(5);

}  // namespace

LeaseKeeper::LeaseKeeper(const Client& client, int64_t id, Options options)
    : client_(client),
      id_(id),
      options_(std::move(options)),
      alive_until_(clock_.Now() + absl::ToChronoNanoseconds(kFirstAnswer)),
      thread_([this] { Run(); }) {}

LeaseKeeper::~LeaseKeeper() {
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  thread_.join();
}

absl::Status LeaseKeeper::status() const {
  absl::MutexLock lock(&mutex_);
  return status_;
}

bool LeaseKeeper::WaitUntilLost(absl::Duration timeout) const {
  absl::MutexLock lock(&mutex_);
  return mutex_.AwaitWithTimeout(absl::Condition(&lost_), timeout);
}

void LeaseKeeper::Run() {
  while (true) {
    const absl::Duration pause = KeepOnce();
    if (pause == absl::ZeroDuration()) return;
    absl::MutexLock lock(&mutex_);
    if (mutex_.AwaitWithTimeout(absl::Condition(&stopping_), pause)) return;
  }
}

absl::Duration LeaseKeeper::KeepOnce() {
  const base::TimePoint sent = clock_.Now();
  const absl::Duration left = absl::FromChrono(alive_until_ - sent);
  if (left <= absl::ZeroDuration()) {
    Lose(absl::DeadlineExceededError("no server has renewed the lease for a whole TTL" + cause_));
    return absl::ZeroDuration();
  }
  const auto answer = client_.LeaseKeepAlive(id_, left);
  if (!answer.ok()) {
    const bool may_pass = absl::IsUnavailable(answer.status()) ||
                          absl::IsDeadlineExceeded(answer.status()) ||
                          IsTokenTooOld(answer.status().message());
    if (absl::StartsWith(answer.status().message(), "datum: the "))
      cause_ = absl::StrCat(": ", answer.status().message());
    if (may_pass) return std::min(kRetryPause, left);
    Lose(answer.status());
    return absl::ZeroDuration();
  }
  if (answer->ttl() <= 0) {
    Lose(absl::NotFoundError("etcdserver: requested lease not found"));
    return absl::ZeroDuration();
  }
  cause_.clear();
  // The server restarted the TTL after `sent`, so the lease does not expire before this time.
  alive_until_ = sent + absl::ToChronoNanoseconds(absl::Seconds(answer->ttl()));
  if (options_.on_kept) options_.on_kept(*answer);
  if (options_.interval > absl::ZeroDuration()) return options_.interval;
  return absl::Seconds(answer->ttl()) / 3;
}

void LeaseKeeper::Lose(absl::Status status) {
  absl::MutexLock lock(&mutex_);
  status_ = std::move(status);
  lost_ = true;
}

Session::Session(const Client& client, int64_t lease)
    : client_(client), lease_(lease), keeper_(std::make_unique<LeaseKeeper>(client, lease)) {}

Session::~Session() { (void)Close(); }

absl::StatusOr<std::unique_ptr<Session>> Session::Open(const Client& client, int64_t ttl_seconds) {
  ASSIGN_OR_RETURN(const auto granted, client.LeaseGrant(ttl_seconds));
  return std::unique_ptr<Session>(new Session(client, granted.id()));
}

absl::Status Session::Close() {
  {
    absl::MutexLock lock(&mutex_);
    if (closed_) return absl::OkStatus();
    closed_ = true;
  }
  const absl::Status revoked = client_.LeaseRevoke(lease_).status();
  return absl::IsNotFound(revoked) ? absl::OkStatus() : revoked;
}

absl::StatusOr<HeldLock> Session::Lock(std::string_view name, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const auto answer, client_.Lock(name, lease_, timeout));
  const auto datum = client_.Get(answer.key());
  if (absl::IsNotFound(datum.status())) {
    return absl::AbortedError(
        absl::StrCat("the lock's lease has ended: ", answer.key(), " was deleted"));
  }
  if (!datum.ok()) return datum.status();
  return HeldLock{.key = answer.key(), .revision = datum->create_revision()};
}

absl::Status Session::Unlock(const HeldLock& lock) { return client_.Unlock(lock.key).status(); }

absl::StatusOr<v3electionpb::LeaderKey> Session::Campaign(std::string_view name,
                                                          std::string_view value,
                                                          absl::Duration timeout) {
  ASSIGN_OR_RETURN(const auto answer, client_.Campaign(name, lease_, value, timeout));
  return answer.leader();
}

struct ElectionWatcher::Stream {
  explicit Stream(Connections* all) : connections(*all), rotation(all) {}

  Connections& connections;
  EndpointRotation rotation;
  std::shared_ptr<grpc::ClientContext> context;
  std::unique_ptr<grpc::ClientReader<v3electionpb::LeaderResponse>> calls;
  bool has_responded = false;
};

ElectionWatcher::ElectionWatcher(const Client& client, std::string_view name)
    : stream_(std::make_unique<Stream>(client.connections_.get())) {
  request_.set_name(std::string(name));
}

ElectionWatcher::~ElectionWatcher() {
  Stop();
  if (stream_->calls != nullptr) stream_->calls->Finish();
}

absl::StatusOr<v3electionpb::LeaderResponse> ElectionWatcher::Next() {
  while (true) {
    if (stream_->calls == nullptr) {
      auto context = std::make_shared<grpc::ClientContext>();
      ASSIGN_OR_RETURN(const Endpoint* endpoint, stream_->rotation.Next(context));
      stream_->context = context;
      stream_->calls = endpoint->election->Observe(context.get(), request_);
      stream_->has_responded = false;
    }
    v3electionpb::LeaderResponse answer;
    if (!stream_->calls->Read(&answer)) {
      RETURN_IF_ERROR(Close());
      continue;
    }
    stream_->has_responded = true;
    stream_->rotation.Arrived();
    stream_->rotation.Accepted();
    // A new stream begins with the current leader, which Next() may have returned before.
    if (answer.kv().mod_revision() <= seen_revision_) continue;
    seen_revision_ = answer.kv().mod_revision();
    return answer;
  }
}

absl::Status ElectionWatcher::Close() {
  absl::Status status = StatusOf(stream_->calls->Finish());
  stream_->calls.reset();
  if (stream_->rotation.stopped()) return absl::CancelledError("stopped by the caller");
  if (status.ok() && !stream_->has_responded) status = WhyNothingCame();
  const bool may_continue = status.ok() || absl::IsUnavailable(status) ||
                            absl::IsCancelled(status) ||
                            stream_->rotation.TokenRefused(status.message());
  return may_continue ? absl::OkStatus() : status;
}

absl::Status ElectionWatcher::WhyNothingCame() {
  const absl::Status status = stream_->connections
                                  .Ask(Repeat::kFreely, &Endpoint::election,
                                       &v3electionpb::Election::Stub::Leader, request_)
                                  .status();
  const bool refused = absl::EndsWith(status.message(), "etcdserver: permission denied") ||
                       absl::EndsWith(status.message(), "etcdserver: user name is empty");
  return refused ? status : absl::OkStatus();
}

void ElectionWatcher::Stop() { stream_->rotation.Stop(); }

}  // namespace client

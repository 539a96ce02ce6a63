// SPDX-License-Identifier: Apache-2.0

#include "client/connections.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/credentials.h"

namespace client {
namespace {

constexpr base::Duration kReconnectPoll = std::chrono::milliseconds(10);
constexpr absl::Duration kCauseTimeout = absl::Milliseconds(500);

constexpr absl::string_view kLearnerRefuses = "etcdserver: rpc not supported for learner";

struct Target {
  std::string address;  // as gRPC takes it
  bool tls = false;
};

absl::StatusOr<Target> TargetOf(const std::string& endpoint, bool tls_given) {
  absl::string_view address = endpoint;
  if (absl::ConsumePrefix(&address, "unixs:")) return Target{absl::StrCat("unix:", address), true};
  if (absl::StartsWith(address, "unix:")) return Target{endpoint, false};
  const bool https = absl::ConsumePrefix(&address, "https://");
  const bool http = !https && absl::ConsumePrefix(&address, "http://");
  absl::ConsumeSuffix(&address, "/");
  if (address.empty() || address.find('/') != absl::string_view::npos) {
    return absl::InvalidArgumentError(absl::StrCat(
        "endpoint '", endpoint, "' is not host:port, http(s)://host:port or unix(s):/path"));
  }
  return Target{std::string(address), https || (tls_given && !http)};
}

grpc::ChannelArguments ArgumentsOf(const Options& options) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxSendMessageSize(
      static_cast<int>(std::min<size_t>(options.request_bytes_max, INT32_MAX)));
  arguments.SetMaxReceiveMessageSize(
      static_cast<int>(std::min<size_t>(options.response_bytes_max, INT32_MAX)));
  const int pause_longest_ms = static_cast<int>(absl::ToInt64Milliseconds(options.pause_longest));
  const int dial_timeout_ms = static_cast<int>(absl::ToInt64Milliseconds(options.dial_timeout));
  // By default, gRPC's pauses between connection attempts grow to two minutes.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, std::min(100, pause_longest_ms));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, pause_longest_ms);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, dial_timeout_ms);
  // gRPC must not retry by itself, because only Run() knows which requests may run twice.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  if (options.keepalive_time > absl::ZeroDuration()) {
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS,
                     static_cast<int>(absl::ToInt64Milliseconds(options.keepalive_time)));
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS,
                     static_cast<int>(absl::ToInt64Milliseconds(options.keepalive_timeout)));
    // By default, gRPC stops after two pings if the client sends nothing else, as on a watch.
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  }
  return arguments;
}

// A learner refuses a request before it runs it, so even a write may go to another endpoint.
bool IsLearnerRefusal(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && status.message() == kLearnerRefuses;
}

// The member could not check the token, or has a full disk. So it has not run the request.
bool IsRefusalOfSickMember(const absl::Status& status) {
  return absl::IsUnavailable(status) &&
         (absl::StartsWith(status.message(), "datum: the identity provider ") ||
          absl::StartsWith(status.message(), "datum: the disk of this member is full"));
}

void AddToken(const std::string& token, grpc::ClientContext* context) {
  if (!token.empty()) context->AddMetadata("token", token);
}

// gRPC takes deadlines as wall clock times.
auto WallTimeAfter(base::Duration duration) {
  return absl::ToChronoTime(absl::Now() + absl::FromChrono(duration));
}

}  // namespace

absl::Status StatusOf(const grpc::Status& status) {
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
}

void SetDeadline(base::TimePoint now, base::TimePoint deadline, grpc::ClientContext* context) {
  if (deadline != base::kForever) context->set_deadline(WallTimeAfter(deadline - now));
}

bool IsReadOnlyRefusal(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) &&
         absl::StartsWith(status.message(), "datum: read-only:");
}

bool MayRespondElsewhere(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         IsLearnerRefusal(status) || IsReadOnlyRefusal(status);
}

Connections::Connections(Options options)
    : options_(std::move(options)),
      random_(base::EntropySeed()),
      login_(options_, [this](int round) { return PauseOfRound(round); }) {}

absl::Status Connections::Open() {
  const grpc::ChannelArguments arguments = ArgumentsOf(options_);
  for (const std::string& name : options_.endpoints) {
    const absl::StatusOr<Target> target = TargetOf(name, options_.tls.given());
    if (!target.ok()) return target.status();
    std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
    if (target->tls) {
      const auto tls = TlsCredentials(options_.tls);
      if (!tls.ok()) return tls.status();
      credentials = *tls;
    }
    auto channel = grpc::CreateCustomChannel(target->address, credentials, arguments);
    Endpoint endpoint;
    endpoint.name = name;
    endpoint.address = target->address;
    endpoint.uses_tls = target->tls;
    endpoint.kv = etcdserverpb::KV::NewStub(channel);
    endpoint.watch = etcdserverpb::Watch::NewStub(channel);
    endpoint.lease = etcdserverpb::Lease::NewStub(channel);
    endpoint.cluster = etcdserverpb::Cluster::NewStub(channel);
    endpoint.maintenance = etcdserverpb::Maintenance::NewStub(channel);
    endpoint.auth = etcdserverpb::Auth::NewStub(channel);
    endpoint.sign_on = datum::signon::SignOn::NewStub(channel);
    endpoint.lock = v3lockpb::Lock::NewStub(channel);
    endpoint.election = v3electionpb::Election::NewStub(channel);
    endpoint.limits = datum::limits::Limits::NewStub(channel);
    endpoint.configuration = datum::config::Configuration::NewStub(channel);
    endpoint.policies = datum::policy::Policies::NewStub(channel);
    endpoint.proposals = datum::policy::Proposals::NewStub(channel);
    endpoint.rollouts = datum::policy::Rollouts::NewStub(channel);
    endpoint.format = datum::format::ClusterFormat::NewStub(channel);
    endpoint.inspection = datum::inspect::Inspection::NewStub(channel);
    endpoint.archive = datum::archive::Archive::NewStub(channel);
    endpoint.applications = datum::applications::Applications::NewStub(channel);
    endpoint.channel = std::move(channel);
    endpoints_.push_back(std::move(endpoint));
  }
  return absl::OkStatus();
}

absl::Status Connections::Run(Repeat repeat, absl::Duration timeout, const Attempt& attempt) {
  const base::TimePoint deadline = DeadlineAfter(timeout);
  absl::Status last;
  for (int round = 0; repeat == Repeat::kPatiently || round < options_.rounds_max; ++round) {
    if (round > 0 && !PauseBefore(round, deadline)) break;
    const size_t first = preferred();
    for (size_t i = 0; i < endpoints_.size(); ++i) {
      const size_t place = (first + i) % endpoints_.size();
      bool elsewhere = false;
      last = TryOne(endpoints_[place], repeat, deadline, attempt, &elsewhere);
      if (!elsewhere) {
        if (last.ok()) preferred_.store(place, std::memory_order_relaxed);
        return WithCause(last);
      }
      preferred_.store((place + 1) % endpoints_.size(), std::memory_order_relaxed);
    }
  }
  return WithCause(last);
}

// A member without a leader answers only after its own timeout, which is longer than the client's.
absl::Status Connections::WithCause(const absl::Status& failure) {
  const bool has_no_answer =
      absl::IsDeadlineExceeded(failure) ||
      (absl::IsUnavailable(failure) && absl::StartsWith(failure.message(), "cannot connect"));
  if (!options_.find_cause || !has_no_answer) return failure;
  bool lacks_leader = false;
  for (const Endpoint& endpoint : endpoints_) {
    if (endpoint.channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) continue;
    etcdserverpb::StatusResponse status;
    const etcdserverpb::StatusRequest request;
    const Attempt ask =
        CallOf(&Endpoint::maintenance, &etcdserverpb::Maintenance::Stub::Status, request, &status);
    bool sent = false;
    if (!SendTo(endpoint, DeadlineAfter(kCauseTimeout), base::Duration::max(), ask, &sent).ok())
      continue;
    if (std::ranges::count(status.errors(), "etcdserver: no leader") == 0) return failure;
    lacks_leader = true;
  }
  if (!lacks_leader) return failure;
  return {failure.code(),
          absl::StrCat("the members that answer have no leader (", failure.message(), ")")};
}

absl::Status Connections::RunOn(std::string_view name, absl::Duration timeout,
                                const Attempt& attempt) {
  for (const Endpoint& endpoint : endpoints_) {
    if (endpoint.name != name) continue;
    const base::TimePoint deadline = DeadlineAfter(timeout);
    const absl::Status connected = Connect(endpoint, deadline);
    if (!connected.ok()) return connected;
    bool sent = false;
    return WithCause(SendTo(endpoint, deadline, base::Duration::max(), attempt, &sent));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", std::string(name), "' is not an endpoint of this client"));
}

absl::Status Connections::TryOne(const Endpoint& endpoint, Repeat repeat, base::TimePoint deadline,
                                 const Attempt& attempt, bool* elsewhere) {
  const absl::Status connected = Connect(endpoint, deadline);
  if (!connected.ok()) {
    *elsewhere = clock_.Now() < deadline;
    return connected;
  }
  const bool patient = repeat != Repeat::kFreely || endpoints_.size() == 1;
  const base::Duration patience =
      patient ? base::Duration::max() : absl::ToChronoNanoseconds(options_.read_attempt_timeout);
  bool sent = false;
  const absl::Status status = SendTo(endpoint, deadline, patience, attempt, &sent);
  const bool time_left = clock_.Now() < deadline;
  const bool may_repeat = repeat != Repeat::kOnlyUnsent || !sent || IsLearnerRefusal(status) ||
                          IsReadOnlyRefusal(status) || IsRefusalOfSickMember(status);
  *elsewhere = time_left && may_repeat && MayRespondElsewhere(status);
  return status;
}

absl::Status Connections::SendTo(const Endpoint& endpoint, base::TimePoint deadline,
                                 base::Duration patience, const Attempt& attempt, bool* sent) {
  const auto limit = [&] {
    const base::TimePoint now = clock_.Now();
    return patience < deadline - now ? now + patience : deadline;
  };
  for (bool again = false;; again = true) {
    *sent = false;
    const auto token = TokenFor(endpoint, limit());
    if (!token.ok()) return token.status();
    *sent = true;
    grpc::ClientContext context;
    AddToken(*token, &context);
    SetDeadline(clock_.Now(), limit(), &context);
    const absl::Status status = StatusOf(attempt(endpoint, &context));
    if (!login_.Refused(*token, status.message()) || again) return status;
  }
}

absl::StatusOr<std::string> Connections::TokenFor(const Endpoint& endpoint,
                                                  base::TimePoint deadline) {
  // A call without a deadline must not wait forever for an endpoint that does not respond.
  return login_.Token(endpoint, std::min(deadline, DeadlineAfter(options_.call_timeout)));
}

absl::Status Connections::Connect(const Endpoint& endpoint, base::TimePoint deadline) const {
  const base::TimePoint give_up =
      std::min(deadline, clock_.Now() + absl::ToChronoNanoseconds(options_.dial_timeout));
  while (true) {
    const grpc_connectivity_state state = endpoint.channel->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY) return absl::OkStatus();
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE || state == GRPC_CHANNEL_SHUTDOWN) {
      // gRPC reads the socket of its next attempt only while a thread waits for the channel.
      if (endpoint.channel->WaitForStateChange(state, WallTimeAfter(kReconnectPoll))) continue;
      const std::string cause = options_.find_cause
                                    ? options_.find_cause(endpoint.address, endpoint.uses_tls,
                                                          absl::FromChrono(give_up - clock_.Now()))
                                    : "";
      return absl::UnavailableError(
          absl::StrCat("cannot connect to ", endpoint.name, cause.empty() ? "" : ": ", cause));
    }
    if (!endpoint.channel->WaitForStateChange(state, WallTimeAfter(give_up - clock_.Now()))) {
      if (give_up < deadline) {
        return absl::UnavailableError(absl::StrCat("no connection to ", endpoint.name, " within ",
                                                   absl::FormatDuration(options_.dial_timeout)));
      }
      return absl::DeadlineExceededError(
          absl::StrCat("no connection to ", endpoint.name, " before the deadline"));
    }
  }
}

absl::Duration Connections::PauseOfRound(int round) {
  // Limits the shift below. The pause has reached `pause_longest` long before that.
  const int doublings = std::min(round - 1, 30);
  const absl::Duration longest =
      std::min(options_.pause_longest, options_.pause_first * (int64_t{1} << doublings));
  absl::MutexLock lock(&random_mutex_);
  return longest / 2 + absl::Nanoseconds(static_cast<int64_t>(random_.Below(
                           static_cast<uint64_t>(absl::ToInt64Nanoseconds(longest / 2)) + 1)));
}

bool Connections::PauseBefore(int round, base::TimePoint deadline) {
  const absl::Duration pause = PauseOfRound(round);
  if (clock_.Now() + absl::ToChronoNanoseconds(pause) >= deadline) return false;
  absl::SleepFor(pause);
  return true;
}

base::TimePoint Connections::DeadlineAfter(absl::Duration timeout) const {
  if (timeout == absl::InfiniteDuration()) return base::kForever;
  return clock_.Now() + absl::ToChronoNanoseconds(timeout);
}

absl::StatusOr<const Endpoint*> EndpointRotation::Next(
    std::shared_ptr<grpc::ClientContext> context) {
  const std::vector<Endpoint>& endpoints = connections_.endpoints();
  while (true) {
    if (failures_ > 0 && failures_ % endpoints.size() == 0) {
      const absl::Duration pause =
          connections_.PauseOfRound(static_cast<int>(failures_ / endpoints.size()));
      absl::MutexLock lock(&mutex_);
      mutex_.AwaitWithTimeout(absl::Condition(&stopped_), pause);
    }
    if (stopped()) return absl::CancelledError("stopped by the caller");
    const Endpoint& endpoint = endpoints[place_];
    place_ = (place_ + 1) % endpoints.size();
    ++failures_;
    const base::TimePoint give_up =
        clock_.Now() + absl::ToChronoNanoseconds(connections_.options().dial_timeout);
    if (!connections_.Connect(endpoint, give_up).ok()) continue;
    absl::StatusOr<std::string> token = connections_.TokenFor(endpoint, base::kForever);
    if (MayRespondElsewhere(token.status())) continue;
    absl::MutexLock lock(&mutex_);
    if (stopped_) return absl::CancelledError("stopped by the caller");
    if (!token.ok()) return token.status();
    token_ = *std::move(token);
    AddToken(token_, context.get());
    context_ = std::move(context);
    return &endpoint;
  }
}

bool EndpointRotation::TokenRefused(absl::string_view reason) {
  if (!connections_.login().Refused(token_, reason)) return false;
  return ++refusals_ < connections_.options().rounds_max;
}

void EndpointRotation::Stop() {
  absl::MutexLock lock(&mutex_);
  stopped_ = true;
  if (context_ != nullptr) context_->TryCancel();
}

bool EndpointRotation::stopped() const {
  absl::MutexLock lock(&mutex_);
  return stopped_;
}

}  // namespace client

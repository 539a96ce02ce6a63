// SPDX-License-Identifier: Apache-2.0

#include "client/login.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "client/connections.h"

namespace client {
namespace {

// A watch has these texts at the end of its cancel reason, so only the end is compared.
constexpr char kInvalidToken[] = "etcdserver: invalid auth token";
constexpr char kOldRevision[] = "etcdserver: revision of auth store is old";
// etcd 3.5.0 and 3.5.1 say this instead.
constexpr char kOldRevisionIn35[] = "auth: revision in header is old";
// The call had no token, because authentication was enabled after the client had asked for one.
constexpr char kNoToken[] = "etcdserver: user name is empty";
constexpr char kNotEnabled[] = "etcdserver: authentication is not enabled";

bool HasOldRevision(absl::string_view reason) {
  return absl::EndsWith(reason, kOldRevision) || absl::EndsWith(reason, kOldRevisionIn35);
}

}  // namespace

bool IsTokenTooOld(absl::string_view reason) {
  return absl::EndsWith(reason, kInvalidToken) || HasOldRevision(reason);
}

bool IsValidToken(absl::string_view token) {
  return std::all_of(token.begin(), token.end(), [](char byte) {
    return absl::ascii_isgraph(static_cast<unsigned char>(byte));
  });
}

Login::Login(const Options& options, std::function<absl::Duration(int round)> pause_of_round)
    : username_(options.username),
      password_(options.password),
      fixed_token_(options.token),
      source_(options.token_source),
      pause_longest_(options.pause_longest),
      pause_of_round_(std::move(pause_of_round)) {}

absl::StatusOr<std::string> Login::Token(const Endpoint& endpoint, base::TimePoint deadline) {
  if (source_) return AskSource();
  if (username_.empty()) return fixed_token_;
  base::TimePoint begin;
  {
    absl::MutexLock lock(&mutex_);
    const auto nobody_asks = +[](bool* asking) { return !*asking; };
    if (!mutex_.AwaitWithTimeout(absl::Condition(nobody_asks, &asking_),
                                 absl::FromChrono(deadline - clock_.Now()))) {
      return absl::DeadlineExceededError("no token for the user before the deadline");
    }
    if (has_token_) return token_;
    if (!refusal_.ok() && clock_.Now() < pause_until_) return refusal_;
    asking_ = true;
    begin = pause_until_;
  }
  absl::StatusOr<std::string> answer = Ask(endpoint, begin, deadline);
  Note(answer);
  return answer;
}

bool Login::Refused(const std::string& token, absl::string_view reason) {
  if (!IsTokenTooOld(reason) && !absl::EndsWith(reason, kNoToken)) return false;
  if (source_) {
    absl::MutexLock lock(&mutex_);
    refused_token_ = token;
    return true;
  }
  // A server may know the user by its certificate. Then no token is too old, but the rights have
  // changed during the call.
  if (username_.empty()) return fixed_token_.empty() && HasOldRevision(reason);
  absl::MutexLock lock(&mutex_);
  // Another thread may have replaced the token already.
  if (token_ == token) has_token_ = false;
  return true;
}

absl::StatusOr<std::string> Login::AskSource() {
  absl::ReleasableMutexLock lock(&mutex_);
  const std::string refused = refused_token_;
  lock.Release();
  absl::StatusOr<std::string> token = source_(refused);
  if (!token.ok() || IsValidToken(*token)) return token;
  return absl::InvalidArgumentError("a token must be ASCII without blanks");
}

absl::StatusOr<std::string> Login::Ask(const Endpoint& endpoint, base::TimePoint begin,
                                       base::TimePoint deadline) const {
  const base::TimePoint now = clock_.Now();
  if (now < begin) {
    if (begin >= deadline) {
      return absl::DeadlineExceededError("the server has refused the last token too early");
    }
    absl::SleepFor(absl::FromChrono(begin - now));
  }
  etcdserverpb::AuthenticateRequest request;
  request.set_name(username_);
  request.set_password(password_);
  etcdserverpb::AuthenticateResponse response;
  grpc::ClientContext context;
  SetDeadline(clock_.Now(), deadline, &context);
  const absl::Status status = StatusOf(endpoint.auth->Authenticate(&context, request, &response));
  if (status.message() == kNotEnabled) return std::string();
  if (!status.ok()) return status;
  if (!IsValidToken(response.token())) {
    return absl::InternalError("the server has sent a malformed token");
  }
  return response.token();
}

void Login::Note(const absl::StatusOr<std::string>& answer) {
  absl::MutexLock lock(&mutex_);
  asking_ = false;
  refusal_ = absl::OkStatus();
  if (MayRespondElsewhere(answer.status())) return;
  if (answer.ok()) {
    has_token_ = true;
    token_ = *answer;
  } else {
    refusal_ = answer.status();
  }
  const base::TimePoint now = clock_.Now();
  const bool in_a_row = now < pause_until_ + absl::ToChronoNanoseconds(pause_longest_);
  rounds_ = in_a_row ? rounds_ + 1 : 1;
  pause_until_ = now + absl::ToChronoNanoseconds(pause_of_round_(rounds_));
}

}  // namespace client

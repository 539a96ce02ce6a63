// SPDX-License-Identifier: Apache-2.0
//
// login.h: the token of the client's user. A server gives it for the user's name and password, and
// expects it with each call.
//
// Threads: any. Only one thread at a time asks for a token, because checking a password costs a
//          server much CPU time. The others wait for that token.

#pragma once

#include <functional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/time.h"
#include "client/client.h"
#include "grpcpp/grpcpp.h"

namespace client {

struct Endpoint;

// True if a server has refused a call because the token has expired, or because users or roles have
// changed since it was issued. The call has changed nothing. A new token can help.
bool IsTokenTooOld(absl::string_view reason);

// True if gRPC can send this token. It would end the process if it had to send another one.
bool IsValidToken(absl::string_view token);

class Login {
 public:
  // `pause_of_round` returns the pause after this many requests for tokens in a row.
  Login(const Options& options, std::function<absl::Duration(int round)> pause_of_round);

  // Returns the token for the next call, and asks `endpoint` for one if necessary. It is empty if
  // the client has no user, or if the cluster has no authentication.
  // Errors: Unavailable and DeadlineExceeded: another endpoint may respond. Otherwise the server's
  //         reason for refusing the user. For a pause, later calls get the same error without
  //         a request.
  absl::StatusOr<std::string> Token(const Endpoint& endpoint, base::TimePoint deadline);

  // Takes the error of a call. Returns true if the server has refused the call only because of its
  // token. The call had no effect then, and can be sent again with the next Token().
  bool Refused(const std::string& token, absl::string_view reason);

 private:
  absl::StatusOr<std::string> AskSource();
  // Sends the name and the password, but not before `begin`.
  absl::StatusOr<std::string> Ask(const Endpoint& endpoint, base::TimePoint begin,
                                  base::TimePoint deadline) const;
  void Note(const absl::StatusOr<std::string>& answer);

  const std::string username_;
  const std::string password_;
  const std::string fixed_token_;
  const decltype(Options::token_source) source_;
  const absl::Duration pause_longest_;
  const std::function<absl::Duration(int round)> pause_of_round_;
  const base::SystemClock clock_;

  absl::Mutex mutex_;
  bool asking_ ABSL_GUARDED_BY(mutex_) = false;
  bool has_token_ ABSL_GUARDED_BY(mutex_) = false;
  std::string token_ ABSL_GUARDED_BY(mutex_);
  // Only with source_.
  std::string refused_token_ ABSL_GUARDED_BY(mutex_);
  // Why the user was refused last time. OK if it was not.
  absl::Status refusal_ ABSL_GUARDED_BY(mutex_);
  // How many requests followed each other closely, and when the next one may begin.
  int rounds_ ABSL_GUARDED_BY(mutex_) = 0;
  base::TimePoint pause_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace client

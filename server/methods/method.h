// SPDX-License-Identifier: Apache-2.0
//
// method.h: the declaration of a method for clients. It stands beside the handler, and says all
// that rights, routes, limits, audit and metrics need to know about the method.
//
// A declaration without a right or without keys does not compile. MethodRegistry checks the rest.

#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/time.h"
#include "server/methods/request_keys.h"

namespace server {

// A field that has no default.
template <typename Value>
class Required {
 public:
  constexpr Required(Value value) : value_(value) {}  // NOLINT(google-explicit-constructor)
  constexpr const Value& operator*() const { return value_; }
  constexpr const Value* operator->() const { return &value_; }

 private:
  Value value_;
};

// Who may call a method while authentication is on.
enum class MethodRight {
  // Anybody. A token is ignored.
  kNone,
  // Anybody. The method says whether a token is valid, so the state must be new enough for it.
  kAnyToken,
  // Anybody, but a token must be valid.
  kToken,
  // Any user.
  kUser,
  // An administrator.
  kAdmin,
  // The state checks the caller's rights when it answers or applies the request.
  kState,
  // The same, and refusals are responses on the stream, also for a token that is not valid.
  kStateInResponses,
};

// Whether calls count towards the limits of requests a second.
enum class RateLimit { kIfItHasKeys, kAlways, kNever };

// How calls count towards the load of a member. Questions about the cluster do not, because
// monitors and the console ask them all the time.
enum class MethodLoad { kNone, kRead, kWrite };

// A histogram with the durations of one method alone.
struct DurationMetric {
  // Null if there is none.
  const char* name = nullptr;
  const char* help = nullptr;
  base::Duration first_bound{};
  size_t bounds = 0;
  // If false, calls that fail do not count.
  bool has_failures = false;
};

inline bool EveryRequest(const std::string& /*request*/) { return true; }

// The routes of etcd's services begin with the first, and all others with the second.
inline constexpr std::string_view kEtcdPrefix = "/v3/";
inline constexpr std::string_view kOwnPrefix = "/datum/v1/";

// Its texts must be literals.
struct Method {
  // "/package.Service/Method"
  std::string_view path;
  // Its paths in the JSON gateway.
  std::array<std::string_view, 2> routes{};

  Required<MethodRight> right;
  // True if an operator needs the method when the quorum is lost. It then accepts a provisional
  // token (server/auth/tokens.h) by what this member knows, and is never sent to another member.
  bool for_emergencies = false;
  // Whether a member without a leader can serve this request. For a stream, `request` is empty.
  bool (*needs_no_leader)(const std::string& request) = nullptr;
  // A refused caller gets the code Unknown, as from etcd's locks and elections.
  bool hides_refusal_code = false;

  // The keys that a request concerns, for the prefixes of limits and of the audit log.
  Required<KeyFinder> keys;
  RateLimit rate_limit = RateLimit::kIfItHasKeys;
  // Replaces --max-request-bytes, if it is larger.
  size_t request_bytes_max = 0;

  // The names of the fields that the audit log shows, at any depth, with spaces between them. No
  // value, password or token belongs here.
  std::string_view audited_fields{};
  // If false, calls are logged only if --audit-log-methods names the method.
  bool audited_by_default = true;

  MethodLoad load = MethodLoad::kNone;
  // A call waits for other clients, so it is never logged as slow.
  bool waits_for_others = false;
  // A stream sends one state, so its token must be valid only when the request arrives.
  bool is_one_read = false;
  DurationMetric durations{};
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// credential_cache.h: keeps credentials, and renews them before they expire.
//
// Threads: any.

#pragma once

#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/archive/objects/aws/credential_sources.h"

namespace server::aws {

class CredentialCache {
 public:
  using Find = std::function<absl::StatusOr<Credentials>()>;

  CredentialCache(Find find, const base::Clock* clock) : find_(std::move(find)), clock_(clock) {}

  // If a renewal fails, the old credentials serve until the server refuses them.
  absl::StatusOr<Credentials> Get();
  // Makes the next Get look again.
  void Refused(const Credentials& credentials);

 private:
  const Find find_;
  const base::Clock* const clock_;
  std::mutex mutex_;
  std::optional<Credentials> kept_;
  base::TimePoint renew_at_;
  // Valid while a thread asks the source.
  std::shared_future<absl::StatusOr<Credentials>> search_;
};

}  // namespace server::aws

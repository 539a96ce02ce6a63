// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/missing_streams.h"

#include <chrono>

namespace nacos {
namespace {

// A reconnect takes 3 s for each member that is down.
constexpr base::Duration kReconnectTime = std::chrono::seconds(10);
// Closed connections count too. Beyond this limit, a client may reconnect more than once.
constexpr size_t kConnectionsMax = 16'384;

}  // namespace

void MissingStreams::NoteOpening(const Connection& connection, base::TimePoint now) {
  const std::lock_guard lock(mutex_);
  Remember(connection, State::kOpening, now);
}

MissingStreams::State MissingStreams::NoteCall(const Connection& connection, base::TimePoint now) {
  const std::lock_guard lock(mutex_);
  const auto known = known_.find(connection);
  if (known != known_.end() && now < known->second.until) return known->second.state;
  Remember(connection, State::kReconnects, now);
  return State::kMustReconnect;
}

void MissingStreams::Remember(const Connection& connection, State state, base::TimePoint now) {
  if (now >= sweep_at_) {
    std::erase_if(known_, [now](const auto& each) { return now >= each.second.until; });
    sweep_at_ = now + kReconnectTime;
  }
  if (known_.size() < kConnectionsMax) known_[connection] = {state, now + kReconnectTime};
}

}  // namespace nacos

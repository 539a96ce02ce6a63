// SPDX-License-Identifier: Apache-2.0

#include "server/auth/seen_tokens.h"

#include <algorithm>
#include <functional>

namespace server {
namespace {

// Longer tokens are not kept, so that all tokens of a thread need at most 256 KiB.
constexpr size_t kTokenBytesMax = 1 << 10;

}  // namespace

SeenTokens& SeenTokens::OfThisThread() {
  thread_local SeenTokens seen;
  return seen;
}

// A token can be long, but its signature is at one of its ends. So only the ends are hashed.
size_t SeenTokens::SlotOf(std::string_view token) {
  const size_t bytes = std::min<size_t>(token.size(), 8);
  const std::hash<std::string_view> hash;
  return (hash(token.substr(0, bytes)) + hash(token.substr(token.size() - bytes))) % kSlots;
}

const store::Caller* SeenTokens::Find(std::string_view token, const Scope& scope,
                                      base::TimePoint now) {
  if (last_->token != token) {
    last_ = &slots_[SlotOf(token)];
    if (last_->token != token) return nullptr;
  }
  return last_->scope == scope && now < last_->until ? &last_->caller : nullptr;
}

void SeenTokens::Add(std::string_view token, const Scope& scope, const store::Caller& caller,
                     base::TimePoint until) {
  if (token.size() > kTokenBytesMax) return;
  // Field by field, so that the strings keep their memory.
  Seen& seen = slots_[SlotOf(token)];
  seen.scope = scope;
  seen.token = token;
  seen.caller = caller;
  seen.until = until;
}

}  // namespace server

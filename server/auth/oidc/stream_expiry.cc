// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/stream_expiry.h"

#include <utility>
#include <variant>

#include "server/auth/authenticator.h"

namespace server::oidc {

void StreamExpiry::Follow(MethodRegistry* registry) {
  registry->Wrap([this](const Method& method, MethodRegistry::Handler handler) {
    auto* const opener = std::get_if<rpc::StreamOpener>(&handler);
    if (opener == nullptr || *method.right == MethodRight::kNone || method.is_one_read)
      return handler;
    return MethodRegistry::Handler(
        [this, open = std::move(*opener)](std::shared_ptr<rpc::Stream> stream) {
          Add(stream);
          return open(std::move(stream));
        });
  });
}

void StreamExpiry::Add(const std::shared_ptr<rpc::Stream>& stream) {
  const auto text = TokenIn(*stream);
  const auto result = text ? verifier_->Verify(*text) : std::nullopt;
  if (!result) return;
  // Follow a refused token too: a stream of watches stays open, and the token may become valid.
  std::lock_guard lock(mutex_);
  added_.push_back({stream, result->value_or(nullptr)});
}

void StreamExpiry::EndInvalid(bool auth_enabled) {
  {
    std::lock_guard lock(mutex_);
    followed_.splice(followed_.end(), added_);
  }
  for (Followed& one : followed_) {
    const std::shared_ptr<rpc::Stream> stream = one.stream.lock();
    if (stream == nullptr || !auth_enabled) continue;
    if (one.token != nullptr && verifier_->IsCurrent(*one.token)) continue;
    // Add has seen that the stream has a token of an issuer.
    const Verifier::Result result = verifier_->Verify(TokenIn(*stream).value()).value();
    if (result.ok()) {
      one.token = *result;
    } else {
      stream->Abort(result.status());
      one.stream.reset();
    }
  }
  followed_.remove_if([](const Followed& one) { return one.stream.expired(); });
}

}  // namespace server::oidc

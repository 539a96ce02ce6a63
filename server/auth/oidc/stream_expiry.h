// SPDX-License-Identifier: Apache-2.0
//
// stream_expiry.h: ends a stream when its outside token expires, or its key is withdrawn.
//
// The watches of a local user end when the user is deleted. Nobody tells the cluster that a
// provider has deleted a user, so no access may outlast the token.
//
// Threads: EndInvalid from one thread. Streams open on any.

#pragma once

#include <list>
#include <memory>
#include <mutex>

#include "rpc/handler.h"
#include "server/auth/oidc/verifier.h"
#include "server/methods/method_registry.h"

namespace server::oidc {

class StreamExpiry {
 public:
  explicit StreamExpiry(const Verifier* verifier) : verifier_(verifier) {}

  // Wraps all streaming handlers that look at tokens.
  void Follow(MethodRegistry* registry);
  // While authentication is off, it only forgets the streams that have ended.
  void EndInvalid(bool auth_enabled);

 private:
  struct Followed {
    std::weak_ptr<rpc::Stream> stream;
    // Null until the token was valid.
    std::shared_ptr<const VerifiedToken> token;
  };

  void Add(const std::shared_ptr<rpc::Stream>& stream);

  const Verifier* const verifier_;
  std::list<Followed> followed_;
  std::mutex mutex_;
  // Guarded by mutex_. Apart from followed_, so that no event loop waits for EndInvalid.
  std::list<Followed> added_;
};

}  // namespace server::oidc

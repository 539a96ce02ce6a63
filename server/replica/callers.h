// SPDX-License-Identifier: Apache-2.0
//
// callers.h: tells services who sends a call.

#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "rpc/handler.h"
#include "store/auth/auth_view.h"

namespace server {

// Threads: any.
class Callers {
 public:
  virtual ~Callers() = default;
  // A caller without a name if the client has neither a token nor a certificate, and always while
  // authentication is off. Errors: Unauthenticated for a token that is not valid.
  virtual absl::StatusOr<store::Caller> CallerOf(const rpc::Call& call) const = 0;
  // Like CallerOf, but empty if the client's token may come from a newer state than this member
  // has. CallerOf can then refuse a valid token.
  virtual std::optional<absl::StatusOr<store::Caller>> CallerIfKnown(
      const rpc::Call& call) const = 0;
  // True while authentication is on in the state of this member.
  virtual bool needs_names() const { return false; }
  // False after a start until this member has applied the changes of users and rights that its
  // state may lack. Nobody may be served until then.
  virtual bool knows_rights() const { return true; }
  // This member has applied everything that was committed.
  virtual void LearnRights() const {}
};

}  // namespace server

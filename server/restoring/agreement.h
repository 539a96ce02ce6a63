// SPDX-License-Identifier: Apache-2.0
//
// agreement.h: decides which member restores, from one round of answers. It is a pure function.
//
// All members must wait with the same order. So the old cluster has ended before the new one
// begins. A member first shows that it restores, and then asks again. So no two restore at the same
// time.

#pragma once

#include <map>
#include <string>

#include "proto/peer.pb.h"

namespace server {

struct RestoreDecision {
  enum class Kind {
    // A member is down, or runs with other flags.
    kWaitForRestarts,
    kBlocked,
    kNoSource,
    // The terms of different clusters cannot be compared.
    kAmbiguous,
    kWaitForSource,
    kRestore,
  };
  Kind kind = Kind::kNoSource;
  // The member that this one waits for.
  std::string member;
};

// `offers` has all members by name. That of a member which does not wait is empty.
RestoreDecision DecideRestore(const std::string& self,
                              const std::map<std::string, datum::peer::RestoreOffer>& offers);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// rivals.h: compares a plan with the proposals and rollouts of the same keys, so that the newest
// intention wins. The plan replaces those of its own user, and warns of the others.
//
// Threads: the main thread. Errors: as in client/client.h.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/ctl/command.h"
#include "client/ctl/configuration/plan.h"

namespace client {

struct Rival {
  enum Relation {
    // The plan says nothing about its keys, or it has ended.
    kApart,
    // The same user's, with the same changes.
    kSame,
    // The same user's, and the plan takes its place.
    kOlder,
    // It stays open, although it changes a key of the plan.
    kBeside,
    // It was written after the plan was made.
    kOvertaking,
  };
  Relation relation = kApart;
  // A key that both are about.
  std::string key;
  // A key that the plan gives the value that is on trial, or has failed.
  std::string untried_key;
};

Rival RivalOf(const Plan& plan, const datum::policy::ShowResponse& other);

struct Rivals {
  // It is what the command would propose. Its id is 0 if there is none.
  datum::policy::Proposal same;
  std::vector<datum::policy::Proposal> older;
  Surprises surprises;
};

// Errors: Aborted if the plan is outdated.
absl::StatusOr<Rivals> FindRivals(const Command& command, const Plan& plan);

// Errors: Aborted if the proposal has been written meanwhile.
absl::Status Replace(const Command& command, const datum::policy::Proposal& older);

}  // namespace client

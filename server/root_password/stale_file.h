// SPDX-License-Identifier: Apache-2.0
//
// stale_file.h: finds out whether this member's file has a former password of root, and whether the
// files of all voters have that same one. One such file is a slip, and all of them are a decision.
//
// Threads: one, which may spend seconds on bcrypt. Stop from any.

#pragma once

#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "server/members/peer_poll.h"
#include "server/replica/replica.h"

namespace server {

class StaleFile {
 public:
  StaleFile(const State* state, const PeerPoll::Parts& peers);

  // True if root has had this password, and has another one now. Other members get the last result.
  // Errors: those of a read of the state.
  absl::StatusOr<bool> Check(const std::string& password);
  // Requires: the last Check has returned true.
  bool AllVotersAgree(bool may_decide_alone);

  void Stop() { poll_.Stop(); }

 private:
  std::string mark() const;
  void set_mark(std::string mark);

  const State* const state_;
  const uint64_t self_;
  // The inputs of the last Check, because bcrypt is slow.
  std::string password_;
  std::string present_hash_;
  mutable std::mutex mutex_;
  // Names the step from the present password to the former one. It does not help to guess either,
  // because it hides their salts. Empty if the file is not stale. Guarded by mutex_.
  std::string mark_;
  PeerPoll poll_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// stale_file.h: decides whether the password in this member's file may replace root's. It compares
// the file with root's former passwords, and with the files of the voters (docs/design/auth.md).
//
// Threads: one, which may spend seconds on bcrypt. Stop from any.

#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/members/peer_poll.h"
#include "server/replica/replica.h"

namespace server {

class StaleFile {
 public:
  // How the file's password relates to root's. It is also kPresent if root has no password to lose.
  enum class Password : uint8_t { kPresent, kFormer, kUnknown };

  StaleFile(const State* state, const PeerPoll::Parts& peers);

  // Takes the file's password. Other members get its hash from now on.
  void Set(const std::string& password, int bcrypt_cost);
  // Errors: those of a read of the state.
  absl::StatusOr<Password> Classify();
  // `was_edited`: the password came into the file while this member ran.
  // Errors: those of Classify; Unavailable if too few voters answer.
  absl::StatusOr<bool> MayApply(bool was_edited);

  void Stop() { poll_.Stop(); }

 private:
  struct OtherFile {
    std::string hash;
    bool is_same = false;
  };
  // The numbers count the other voters.
  struct Tally {
    int asked = 0;
    int same = 0;
    int different = 0;
    bool has_quorum = false;
  };

  Tally AskVoters();
  std::string hash() const;

  const State* const state_;
  const PeerTransport* const peers_;
  std::string password_;
  // The last result of Classify, and root's hash at that time, because bcrypt is slow.
  std::optional<Password> kind_;
  std::string present_hash_;
  // The last answers, by member. A different file still counts while its voter is down.
  std::map<uint64_t, OtherFile> others_;
  mutable std::mutex mutex_;
  std::string hash_;  // of password_, and empty before Set; guarded by mutex_
  PeerPoll poll_;
};

}  // namespace server

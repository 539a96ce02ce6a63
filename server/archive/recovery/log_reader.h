// SPDX-License-Identifier: Apache-2.0
//
// log_reader.h: reads the log objects of an archive in their order, and checks each.
//
// Threads: one at a time.
// Errors:  those of the store; DataLoss, Unauthenticated and base::NewerDataError name the object.

#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "raft/core/types.h"
#include "server/archive/layout/chain.h"

namespace server::archive {

// Most objects are small, so a replay would mostly wait for round trips.
inline constexpr size_t kReadsAheadMax = 64;

class LogReader {
 public:
  // Begins with the object `first`. It reads ahead up to `last_known`.
  LogReader(ObjectStore* store, uint64_t first, uint64_t last_known = 0,
            size_t reads_max = kReadsAheadMax)
      : store_(store), next_(first), last_known_(last_known), reads_max_(reads_max) {}

  // Moves to the next object. Errors: also NotFound if it is beyond `last_known`, and does not
  // exist.
  absl::Status Advance();

  void Expect(uint64_t last_known) { last_known_ = last_known; }

  uint64_t next() const { return next_; }
  const Link& link() const { return current_.link; }

  size_t body_bytes() const { return body_.size(); }
  // The entries of the current object that follow the entry `after`.
  absl::StatusOr<std::vector<raft::EntryRef>> EntriesAfter(
      raft::Index after, const std::vector<age::Identity>& identities) const;

 private:
  struct Read {
    uint64_t bytes_max = 0;
    std::future<absl::StatusOr<std::string>> object;
  };

  absl::StatusOr<std::string> Fetch();

  ObjectStore* store_;
  uint64_t next_;
  uint64_t last_known_;
  size_t reads_max_;
  // Follows the sizes of the recent objects.
  uint64_t expected_bytes_ = 1 << 20;
  // The reads that have begun, for the objects from next_ on.
  std::deque<Read> ahead_;
  HashedLink current_;
  std::string body_;
};

}  // namespace server::archive

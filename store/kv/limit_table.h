// SPDX-License-Identifier: Apache-2.0
//
// limit_table.h: the limits by user and prefix (docs/operations/limits.md), and what counts towards
// them.
//
// A limit counts the live datums below its prefix. With a user, it counts only those whose value
// this user has written. All members count alike, because they count what the log changes.
// A limit of bytes also counts the older versions that retention rules keep.
//
// Family `applied`: "limit/" name   datum.limits.LimitState
//
// Threads: Load and changes from the apply thread; all(), refusals() and of_requests() from any.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/limits.pb.h"
#include "store/format/datum.h"
#include "store/versions/pending_writes.h"

namespace store {

using datum::limits::Limit;
using datum::limits::LimitState;

// What counts towards a limit. The bytes are those of keys and values.
struct Use {
  int64_t keys = 0;
  int64_t bytes = 0;
  int64_t retained_bytes = 0;

  friend bool operator==(const Use&, const Use&) = default;
};

// A live datum, as limits see it.
struct CountedDatum {
  std::string_view key;
  std::string_view user;
  size_t value_bytes = 0;
  // For a datum that is removed: it goes on to count as retained history.
  bool is_retained = false;
};

// True if the limit has a maximum of keys or bytes.
bool HasCount(const Limit& limit);
// Adds the datum to *use if it counts towards the limit. `sign` is 1, or -1 to remove it.
void CountDatum(const Limit& limit, const CountedDatum& datum, int sign, Use* use);

// Sorted by name. Errors: those of the reader; DataLoss.
absl::StatusOr<std::vector<LimitState>> ReadLimits(const Reader& state);

class LimitTable {
 public:
  // Each write is compared with each limit.
  static constexpr size_t kLimitsMax = 256;
  // The use of each limit, in the order of their names.
  using Uses = std::vector<Use>;

  // Replaces the contents by those of `state`. Errors: those of the engine's reads, DataLoss.
  absl::Status Load(const Reader& state);
  void TakeFrom(LimitTable* other);

  // An overwrite is assumed to push a version of its own size out of the retained history. That may
  // have been a smaller one. So a limit that its history has exceeded gets no such credit.
  void ChargeExceeded(const CountedDatum& kept, Uses* growth) const;

  // Adds the limit, or replaces the one with the same name. Errors: kTooManyLimits.
  absl::Status Set(const Limit& limit, const Use& use, PendingWrites* pending);
  // Errors: kLimitNotFound.
  absl::Status Remove(const std::string& name, PendingWrites* pending);

  // Corrects the retained bytes of a limit, if it still has a maximum of bytes.
  void Recount(const std::string& name, int64_t difference);

  // True if any limit has a maximum of keys or bytes. Otherwise the next five functions need not be
  // called.
  bool counts() const { return counts_; }
  // A datum was written (1) or replaced or deleted (-1).
  void Count(const CountedDatum& datum, int sign);
  // Adds the datum to the growth that a request would cause.
  void AddTo(const CountedDatum& datum, int sign, Uses* growth) const;
  // Returns kLimitReached if a use would grow above its maximum. `told`: a client of this member
  // gets the error.
  absl::Status Check(const Uses& growth, bool told);
  // Depends on all uses. For the state hash.
  uint64_t checksum() const { return checksum_; }
  // Stores the uses that have changed since the last call.
  void WriteUses(PendingWrites* pending);

  // Sorted by name.
  std::vector<LimitState> all() const;
  // How many requests of its clients this member has refused, by the name of the limit.
  std::map<std::string, uint64_t> refusals() const;
  // The limits of requests. Null if there are none.
  std::shared_ptr<const std::vector<Limit>> of_requests() const;

 private:
  struct Row {
    Limit limit;
    Use use;
    bool is_written = true;
  };

  // Must be called with the mutex locked, when the limits have changed.
  void Summarize();

  mutable std::mutex mutex_;
  // The apply thread reads these without the mutex, because only it changes them.
  std::map<std::string, Row, std::less<>> rows_;
  std::map<std::string, uint64_t> refusals_;
  std::atomic<bool> any_of_requests_{false};
  // Requests read the next member all the time. With a mutex of its own, they do not disturb the
  // apply thread.
  mutable std::mutex requests_mutex_;
  std::shared_ptr<const std::vector<Limit>> of_requests_;
  bool counts_ = false;
  uint64_t checksum_ = 0;
};

}  // namespace store

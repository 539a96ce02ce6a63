// SPDX-License-Identifier: Apache-2.0
//
// lease.h: the leases and their keys.
//
// The table of leases is kept in memory, with a copy in the family `lease`. The keys of each lease
// are only in the family `lease_key`. Threads: the apply thread only.

#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/engine/key_walk.h"
#include "store/versions/pending_writes.h"

namespace store {

// The largest TTL in seconds, as in etcd.
inline constexpr int64_t kLeaseTtlMax = 9'000'000'000;

// The granted TTL of each lease, in seconds.
using LeaseTtls = std::map<int64_t, int64_t>;

// Reads the leases of a state. Threads: those of the reader. Errors: those of its reads, DataLoss.
absl::StatusOr<LeaseTtls> ReadLeases(const Reader& state);

// A change of a lease by one write: it was granted, or it ended.
struct LeaseChange {
  int64_t lease = 0;
  bool granted = false;
  int64_t ttl_seconds = 0;
};
// Calls `on_change` for each change of a lease in a batch, in order. Threads: any.
void ForEachLeaseChange(std::span<const WriteOperation> batch,
                        absl::FunctionRef<void(const LeaseChange&)> on_change);

class LeaseTable {
 public:
  // Errors: those of the engine's reads, DataLoss.
  absl::Status Load(const Reader& state);

  bool Exists(int64_t lease) const { return ttl_seconds_.contains(lease); }
  size_t size() const { return ttl_seconds_.size(); }

  // Errors: kLeaseNotFound for id 0, kLeaseExists, kLeaseTtlTooLarge.
  absl::Status Grant(int64_t lease, int64_t ttl_seconds, PendingWrites* pending);
  // The keys attached to the lease, in key order.
  static absl::StatusOr<std::vector<std::string>> KeysOf(int64_t lease, const Reader& state);
  // The same for a visitor that may delete them.
  static absl::Status Walk(int64_t lease, const Reader& state, VisitKey visit);
  // Removes the lease. The caller must delete its keys. Requires: Exists(lease).
  void Remove(int64_t lease, PendingWrites* pending);

 private:
  LeaseTtls ttl_seconds_;
};

}  // namespace store

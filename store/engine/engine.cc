// SPDX-License-Identifier: Apache-2.0

#include "store/engine/engine.h"

#include <algorithm>

#include "base/prefetch.h"

namespace store {

void Engine::WriteInParts(std::span<const WriteOperation> operations) {
  // Other writers wait for one part.
  constexpr size_t kPartOperationsMax = 256;
  constexpr size_t kPartBytesMax = 1 << 20;
  constexpr size_t kPrefetchedBytesMax = 512;
  while (!operations.empty()) {
    const size_t count_max = std::min(operations.size(), kPartOperationsMax);
    size_t count = 0;
    for (size_t bytes = 0; count < count_max && bytes < kPartBytesMax; ++count) {
      const WriteOperation& operation = operations[count];
      bytes += operation.key.size() + operation.value.size();
      // Sorted records are scattered in memory.
      base::Prefetch(operation.key.data());
      base::Prefetch(operation.value.data(), std::min(operation.value.size(), kPrefetchedBytesMax));
    }
    Write(operations.first(count));
    operations = operations.subspan(count);
  }
}

const char* FamilyName(Family family) {
  switch (family) {
    case Family::kDatum:
      return "datum";
    case Family::kDeleted:
      return "deleted";
    case Family::kRevision:
      return "revision";
    case Family::kKept:
      return "kept";
    case Family::kPresence:
      return "presence";
    case Family::kLease:
      return "lease";
    case Family::kLeaseKey:
      return "lease_key";
    case Family::kAuth:
      return "auth";
    case Family::kApplied:
      return "applied";
    case Family::kValue:
      return "value";
    case Family::kReplaced:
      return "replaced";
    case Family::kRetained:
      return "retained";
  }
  return "?";
}

}  // namespace store

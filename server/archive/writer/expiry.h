// SPDX-License-Identifier: Apache-2.0
//
// expiry.h: deletes the objects that only moments older than --archive-window need.
//
// Only Link.elapsed_ms and the monotonic clock decide that. A calendar can be wrong by years.
//
// Threads: one at a time.
// Errors:  those of the store. An object that cannot be deleted does not keep the others.

#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/archive/layout/catalog.h"

namespace server::archive {

class Expiry {
 public:
  // Both must outlive this object.
  Expiry(ObjectStore* store, const base::Clock* clock) : store_(store), clock_(clock) {}

  // Deletes all that precedes the newest backup from before the window, except what is pinned.
  // Requires: `catalog` is fresh.
  absl::Status Run(const Link& head, base::Duration window, Catalog* catalog);

 private:
  // The first_link of the newest backup that is this old, and not beyond `pinned`. 0: none.
  uint64_t NewestOlderThan(base::Duration age, const Link& head, const Catalog& catalog,
                           uint64_t pinned) const;
  // Also deletes the pins that have ended.
  absl::StatusOr<uint64_t> FirstPinned();
  // These add to `count`.
  absl::Status DeleteBackupsBefore(uint64_t first_link, bool (*is_meant)(const std::string&),
                                   size_t* count);
  absl::Status DeleteLinksBefore(uint64_t first_link, size_t* count);

  ObjectStore* const store_;
  const base::Clock* const clock_;
  // When this process has first seen each pin. A reader renews its pin under a new name.
  std::map<std::string, base::TimePoint> pins_;
  uint64_t deleted_before_ = 0;
};

}  // namespace server::archive

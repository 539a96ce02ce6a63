// SPDX-License-Identifier: Apache-2.0
//
// catalog.h: the full backups of an archive, and the pins of their readers.
//
// Threads: one at a time for each object.
// Errors:  those of the store.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "server/archive/layout/sealed.h"

namespace server::archive {

inline constexpr char kBackupFolder[] = "backups/";
// pins/FIRST_LINK-TIME-RANDOM. Only release 0.3 reads the time.
inline constexpr char kPinFolder[] = "pins/";
inline constexpr size_t kListedMax = 100'000;
inline constexpr base::Duration kPinRenewal = std::chrono::minutes(1);

bool IsManifestName(const std::string& name);
bool IsDataName(const std::string& name);
// For Manifest.name.
std::string NewBackupName(uint64_t first_link);
std::string DataName(const Manifest& backup);

// The name of the object that records that this --restore-id was used.
std::string RestoreName(const std::string& restore_id);

class Pin;

class Catalog {
 public:
  explicit Catalog(ObjectStore* store) : store_(store) {}

  absl::Status Refresh();
  // Also pins the whole archive, if there is one.
  absl::Status RefreshPinned(Pin* pin);

  // Oldest first. The data object of each backup exists, and has the right size.
  const std::vector<Manifest>& backups() const { return backups_; }
  bool HasBackupOfRun(const Link& link) const;
  // Why other backups are missing from backups().
  const std::vector<absl::Status>& faults() const { return faults_; }

  // The highest revision that the archive with this head knows of.
  int64_t HighestRevision(const Link& head) const;

  // Writes the manifest. Requires: the backup's data object is complete.
  absl::Status Add(const Manifest& backup);

 private:
  // An error of the store is also put into `unread`.
  absl::StatusOr<Manifest> ManifestOf(const std::string& name, absl::Status* unread) const;

  ObjectStore* const store_;
  std::vector<Manifest> backups_;
  std::vector<absl::Status> faults_;
};

// Keeps objects from expiring while a recovery reads them. A reader without the right to write goes
// on without a pin. The pin of a killed process expires.
class Pin {
 public:
  explicit Pin(ObjectStore* store) : store_(store) {}
  ~Pin() { Release(); }
  Pin(const Pin&) = delete;
  Pin& operator=(const Pin&) = delete;

  // Pins the log objects and the backups from `first_link` on. To be called after each piece of
  // work.
  void Hold(uint64_t first_link);
  void Release();

 private:
  ObjectStore* const store_;
  std::string name_;
  uint64_t first_link_ = 0;
  base::TimePoint renewal_due_ = base::TimePoint::min();
};

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0
//
// verifier.h: reads the whole archive once in each interval, at a limited rate.
//
// The member that has last appended to the log does it. The result goes into the next log object,
// so that all members know it, also after a restart.
//
// Threads: one at a time.
// Errors:  those of the store that are no fault of one object.

#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "base/time.h"
#include "server/archive/writer/source.h"

namespace server::archive {

struct VerifierOptions {
  // 0: never.
  base::Duration interval{};
  // 0: no limit.
  uint64_t bytes_per_second = 0;
  // As in BackupArchiverOptions.
  std::function<Link()> head;
  // `needs_backup`: the newest moment cannot be restored, or not from the newest backup.
  std::function<void(datum::archive::Verification, bool needs_backup)> report;
};

class Verifier {
 public:
  Verifier(VerifierOptions options, Source source, ObjectStore* store)
      : options_(std::move(options)), source_(std::move(source)), store_(store) {}

  absl::Status Step();

 private:
  bool IsDue(const Link& head);

  const VerifierOptions options_;
  const Source source_;
  ObjectStore* const store_;
  uint64_t seen_ = 0;
  base::TimePoint seen_at_;
  base::TimePoint pause_ends_at_ = base::TimePoint::min();
};

}  // namespace server::archive

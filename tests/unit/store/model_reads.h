// SPDX-License-Identifier: Apache-2.0
//
// model_reads.h: compares each kind of read of a KvMachine with a VersionModel.
//
// Both have applied the same entries when a check begins. Both may apply more while it runs.
// Errors: Internal for a wrong answer; otherwise those of the machine.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/random.h"
#include "store/kv_machine.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/version_model.h"

namespace store {

// OK if both are equal.
absl::Status SameAnswer(const std::string& what, const std::string& got,
                        const std::string& expected);

struct ModelReads {
  // The numbers that need no read: revisions, sizes, the use of limits.
  absl::Status CheckNumbers() const;
  // A random range, by Range, EncodeRange or a Txn.
  absl::Status CheckRange() const;
  absl::Status CheckPages() const;
  // What watchers read.
  absl::Status CheckChanges() const;
  // All keys, their count, and all changes.
  absl::Status CheckWholeStore() const;
  absl::Status CheckLeases() const;
  // `path` is that of a file that may be overwritten.
  absl::Status CheckBackup(const std::string& path) const;

  const KvMachine& machine;
  const VersionModel& model;
  base::Random& random;
  RandomRequests& requests;
  // Called between the parts of a long read.
  std::function<void()> meanwhile;

 private:
  int64_t ReadableRevision() const;
  etcdserverpb::RangeRequest RandomRange() const;
  absl::Status Read(const etcdserverpb::RangeRequest& request,
                    etcdserverpb::RangeResponse* response) const;
  absl::Status Compare(const etcdserverpb::RangeRequest& request, int64_t revision,
                       const etcdserverpb::RangeResponse& response) const;
  absl::Status CompareChanges(int64_t from, size_t bytes_max, bool with_previous) const;
  absl::Status ComparePrevious(Revision revision, const Change& change) const;
  // One line for each change of the revisions `from` to `through`.
  std::string Changes(int64_t from, int64_t through) const;
};

}  // namespace store

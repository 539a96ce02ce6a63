// SPDX-License-Identifier: Apache-2.0
//
// first_member.h: makes the data directory of the only member of a restored cluster.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "server/start/facts.h"
#include "server/start/restoring/source.h"

namespace server {

struct RestoreContext {
  const Config& config;
  // The store of --archive-url, or null.
  archive::ObjectStore* archive;
  std::function<bool()> stop_asked;
};

// Returns the revision of the new cluster. Errors: those of the source; Cancelled.
absl::StatusOr<int64_t> MakeFirstMember(const RestoreContext& context, const RestoreSource& source,
                                        const start::RestorePlan& plan,
                                        const std::string& data_dir);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// first_files.h: writes the log and the promises of a member that does not begin with an empty
// cluster: one that is restored, or takes over from etcd.
//
// Threads: one. Errors: those of the disk.

#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/start.pb.h"
#include "raft/core/types.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "store/log/promises.h"

namespace server {

struct FirstFiles {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  raft::Term term;
  // The position and the members of the state. Both are empty if the member will get its state from
  // the leader.
  raft::LogPosition position;
  store::IndexedConfiguration configuration;
  std::string data_dir_uuid = DataDir::NewUuid();
  // Optional.
  datum::start::Notes notes;
};

// All is durable when it returns.
absl::Status WriteFirstFiles(const DataDir& directory, const Config& config,
                             const FirstFiles& first);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// conversion.h: builds a state of Datum from etcd's database and the entries behind it.
//
// All entries count, whatever the hard state says: etcd acknowledges writes before it records that
// they are committed.
//
// Threads: one.
// Errors:  those of etcd_data.h and store/backup/snapshot_import.h; the first one of `proceed`.

#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "server/config/config.h"
#include "server/start/takeover/etcd_data.h"
#include "store/format/state_format.h"

namespace server {

// The format of the new state. All members take over together, with one release.
inline constexpr base::Format kFormatOfTakeover = base::kNewestFormat;

struct Converted {
  raft::LogPosition position;
  int64_t revision = 0;
  // The voters and learners, and the index from which they count.
  raft::Index configuration_index;
  raft::Configuration configuration;
};

// Called after each few megabytes. An error ends the work.
using Proceed = std::function<absl::Status()>;

// Creates the state in `directory`, which must not exist. It is durable when this returns.
absl::StatusOr<Converted> ConvertEtcdData(const EtcdData& etcd, const Config& config,
                                          const std::string& directory, const Proceed& proceed);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// etcd_data.h: the data of a stopped etcd member: its database, the log behind it, and its members.
// Nothing here changes a file.
//
// Threads: one at a time.
// Errors:  DataLoss for damage; FailedPrecondition for an unknown version, a removed member, or a
//          directory without a log.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/start/takeover/etcd_log.h"
#include "server/start/takeover/etcd_members.h"
#include "store/bolt/bolt_reader.h"

namespace server {

struct EtcdPaths {
  std::string database;
  // The directories of the snapshot files and of the log.
  std::string snapshots;
  std::string log;
};

struct EtcdData {
  static absl::StatusOr<EtcdData> Open(const EtcdPaths& paths);

  // The highest term that the member has seen.
  uint64_t term() const;

  EtcdLog log;
  std::unique_ptr<store::bolt::FileReader> database;
  // The database has the entries up to this index. It may be beyond the end of the log.
  uint64_t applied = 0;
  // 4 if the database has the form of etcd 3.4, and so on. A newer etcd may have written it.
  int minor_version = 0;
  EtcdMembers members;
  // A hash of the data, if the member was restored from a backup and has never run. Otherwise 0.
  uint64_t backup_hash = 0;
};

}  // namespace server

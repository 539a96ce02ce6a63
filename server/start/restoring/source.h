// SPDX-License-Identifier: Apache-2.0
//
// source.h: finds what this member has for --restore-from.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "server/backups/restore.h"
#include "server/config/config.h"
#include "server/start/restoring/traces.h"

namespace server {

struct RestoreSource {
  // See datum.peer.RestoreOffer.
  std::vector<uint64_t> rank;
  std::string text;
  // Restores into the data directory that the options name. It may be called once. Null if `rank`
  // is empty, which means that this member lacks the source.
  std::function<absl::Status(RestoreOptions)> restore;
  // Only set if the source is a scheduled backup.
  store::Ancestry ancestry;
  // Only set if the source is a data directory.
  UrlsByName members;
  // The rank of other data in that directory: etcd's data, or data that was set aside after damage
  // or a wipe.
  std::vector<uint64_t> rank_aside;
};

inline constexpr char kEmptySource[] = "empty";
// A restore may leave this file in `work`.
inline constexpr char kSourceFile[] = "/source.db";

// `work` is an empty directory, which the result uses.
// Errors: InvalidArgument if the flags are wrong. Others if it is unknown what this member has.
absl::StatusOr<RestoreSource> FindRestoreSource(const Config& config,
                                                const datum::disk::Identity& identity,
                                                const BackupTraces& traces,
                                                const std::string& work);

// The highest revision in this member's data directory and backups.
int64_t HighestKnownRevision(const Config& config, const BackupTraces& traces,
                             const std::string& work);

// True if this running member has the source that another member lacks. It writes no temporary
// file, so a directory or an encrypted backup counts unread.
bool HasSourceFiles(Config config, const datum::peer::SourceFiles& wanted);

}  // namespace server

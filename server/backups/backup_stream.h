// SPDX-License-Identifier: Apache-2.0
//
// backup_stream.h: the bytes of a backup: etcd's database file, followed by its SHA-256.
//
// Threads: one.

#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "store/backup/etcd_snapshot.h"

namespace server {

// The version of etcd that a backup states.
std::string BackupVersion();

// `left`: the bytes of the database that follow this piece.
using TakePiece = absl::FunctionRef<absl::Status(std::string_view piece, uint64_t left)>;

// Passes the database to `take` in pieces of at most `piece_bytes`. The hash is the last piece.
// Errors: the first one of `take`; those of EtcdSnapshot::Write.
absl::Status StreamBackup(store::EtcdSnapshot* snapshot, size_t piece_bytes, TakePiece take);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// rocks_direct.h: writes most of a large table past the page cache (base/direct_writer.h).
//
// RocksDB's own direct I/O covers all tables and the reads of compactions, and cannot fall back.
//
// Threads: any. Errors: those of RocksDB's own files.

#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "rocksdb/file_system.h"

namespace store {

// The file that this thread creates next at `path` is written past the cache, in pieces of
// `piece_bytes`. Only the rest goes through the cache. Requires: a multiple of a block.
void ChooseDirectWrites(const std::string& path, size_t piece_bytes);

// Returns `file`, which is new at `path`, or a wrapper if direct writes were chosen for it.
std::unique_ptr<rocksdb::FSWritableFile> WithChosenWrites(
    const std::string& path, std::unique_ptr<rocksdb::FSWritableFile> file);

}  // namespace store

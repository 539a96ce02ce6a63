// SPDX-License-Identifier: Apache-2.0
//
// rocks_files.h: compares RocksDB's table files with the sizes and checksums in its MANIFEST.
//
// RocksDB checks a block only when it reads it. So damage in data that nobody reads stays unseen,
// and a checkpoint would pass it on. A file without a checksum is checked block by block.
//
// Threads: one for each object.
// Errors:  DataLoss for a damaged file; Internal if a file cannot be opened for another reason.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rocksdb/db.h"
#include "store/engine/engine.h"

namespace store {

// False if the writes up to `sequence` are in files. Requires: their flush has been requested.
bool IsFlushing(rocksdb::DB* db, uint64_t sequence);

// Checks only the sizes, so it is quick.
absl::Status CheckFileSizes(rocksdb::DB* db);

// Checks the MANIFEST of a checkpoint, and records its checksums for the sender
// (RecordSnapshotFiles). Reads only the tables that have none.
absl::Status CheckCheckpoint(const std::string& directory);

// Reads all table files of a database that is in use, a part at a time.
class FileScrub {
 public:
  // See Engine::ScrubStep.
  absl::StatusOr<Scrubbed> Step(rocksdb::DB* db, uint64_t bytes_max);

 private:
  // The files that this pass has not finished. The last one is being read.
  std::vector<rocksdb::LiveFileMetaData> files_;
  uint64_t offset_ = 0;
  // The checksum of the bytes before offset_.
  uint32_t checksum_ = 0;
};

}  // namespace store

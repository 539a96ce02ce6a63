// SPDX-License-Identifier: Apache-2.0
//
// rocks_checksum.h: RocksDB's checksum of whole files, computed with the SSE4.2 instruction.
//
// Debian's RocksDB computes it with tables, which takes a fifth of a flush. Name and result are the
// same (rocksdb/file_checksum.h).

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "rocksdb/file_checksum.h"

namespace store {

// The name and the value that the MANIFEST has for a file.
inline constexpr char kFileChecksumName[] = "FileChecksumCrc32c";
std::string EncodeFileChecksum(uint32_t crc32c);

std::shared_ptr<rocksdb::FileChecksumGenFactory> NewFileChecksums();

}  // namespace store

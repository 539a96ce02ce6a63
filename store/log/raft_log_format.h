// SPDX-License-Identifier: Apache-2.0
//
// raft_log_format.h: the bytes of a segment of the Raft log.
//
//   segment  header, padded to a sector; then batches, each padded to a sector; then zeros
//   header   "DATUMLOG" | version u32 | crc32c u32 of the rest | generation u64 |
//            sequence u64 | first batch number u64 | base term u64 | base index u64 | anew u64
//   batch    magic u32 | crc32c u32 of the header's rest, seeded with the generation |
//            number u64 | body length u32 | record count u32 | crc32c u32 of the body, seeded |
//            zero sectors u32 | previous term u64 | body: records
//   record   command length u32 | crc32c u32 of the rest, seeded with the generation | term u64 |
//            index u64 | origin u64 | publish id u64 | kind u32 | command
//
// The base is the last entry before the segment. If the earlier segments have been deleted, the log
// begins after it. If `anew` is not 0, the log was restarted after the base, and the earlier
// segments no longer count. A batch may begin at or before the base, if it replaces entries of
// earlier segments. Its previous term is the term of the entry before its first one.
//
// All numbers are little endian. A batch is written with one fsync, so after a crash it is valid as
// a whole or not at all. Batch numbers ascend by one through all segments. Each segment has a
// random generation, which seeds its checksums. So neither old data in the file nor a client's
// value that looks like a batch is taken for one.
//
// A batch is written over zeros, so a sector that did not reach the disk contains only zeros. The
// header says how many sectors of the complete batch are zero. If there are more, the write was
// unfinished. Any other wrong byte is damage.

#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "raft/core/types.h"

namespace store::raft_log_format {

// The size of an atomic disk write. An acknowledged sector is never written again.
inline constexpr size_t kSectorBytes = 512;
inline constexpr size_t kBatchHeaderBytes = 40;
inline constexpr size_t kRecordHeaderBytes = 44;

struct SegmentHeader {
  uint64_t generation = 0;
  // The number of this segment in the log, from 1.
  uint64_t sequence = 0;
  uint64_t first_batch = 0;
  raft::LogPosition base;
  bool begins_anew = false;
};

// `bytes` rounded up to whole sectors.
constexpr uint64_t Padded(uint64_t bytes) {
  return (bytes + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
}

// The upper half is the CRC-32C of `owner`. In releases before 0.4, that half is random too.
uint64_t GenerationOf(std::string_view owner, uint64_t random);

std::string EncodeHeader(const SegmentHeader& header);
// Nothing if `bytes` does not begin with a valid segment header.
std::optional<SegmentHeader> DecodeHeader(std::string_view bytes);

// True if `bytes` begins with the header of a later version. No checksum covers the version.
bool IsNewerHeader(std::string_view bytes);

// Encodes a batch with its padding. `previous` is the term of the entry before the first one.
std::string EncodeBatch(uint64_t generation, uint64_t number, raft::Term previous,
                        std::span<const raft::EntryRef> entries);

// A batch header with a valid checksum.
struct BatchHeader {
  uint64_t number = 0;
  uint32_t body_bytes = 0;
  uint32_t record_count = 0;
  uint32_t body_crc = 0;
  uint32_t zero_sectors = 0;
  raft::Term previous_term;

  // The size including header and padding.
  uint64_t padded_bytes() const { return Padded(kBatchHeaderBytes + uint64_t{body_bytes}); }
};
// Nothing if `bytes` does not begin with a valid batch header of that generation.
std::optional<BatchHeader> DecodeBatchHeader(uint64_t generation, std::string_view bytes);

// A batch with valid checksums.
struct Batch {
  BatchHeader header;
  std::string_view records;
};
// Nothing if `bytes` does not begin with a complete and valid batch of that generation.
std::optional<Batch> DecodeBatch(uint64_t generation, std::string_view bytes);

// The number of sectors of `bytes` that contain only zeros.
uint32_t CountZeroSectors(std::string_view bytes);

// Removes the first record from `records` and returns it. Null if it is incomplete or invalid. Its
// kind may be unknown.
raft::EntryRef DecodeRecord(uint64_t generation, std::string_view* records);

}  // namespace store::raft_log_format

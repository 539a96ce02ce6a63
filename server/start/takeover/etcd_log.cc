// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_log.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/file.h"
#include "base/status.h"

namespace server {
namespace {

using datum::etcd_log::Entry;
using datum::etcd_log::Record;

constexpr size_t kLengthBytes = 8;
constexpr size_t kSectorBytes = 512;
constexpr size_t kHexDigits = 16;
constexpr uint64_t kFileBytesMax = 1 << 30;

struct Frame {
  size_t record_bytes = 0;
  // With the length and the padding.
  size_t bytes = 0;
};

// Nothing if the length is 0 or invalid. The frame may be longer than `rest`.
std::optional<Frame> FrameAt(std::string_view rest) {
  uint64_t length = 0;
  if (rest.size() >= kLengthBytes) std::memcpy(&length, rest.data(), kLengthBytes);
  const uint64_t record_bytes = length << 8 >> 8;
  const uint64_t padding = (length >> 63) == 0 ? 0 : (length >> 56) & 7;
  if (record_bytes == 0 || record_bytes > kFileBytesMax || (record_bytes + padding) % 8 != 0) {
    return std::nullopt;
  }
  return Frame{record_bytes, kLengthBytes + record_bytes + padding};
}

bool ParseRecord(std::string_view rest, const std::optional<Frame>& frame, Record* record) {
  return frame.has_value() && frame->bytes <= rest.size() &&
         record->ParseFromArray(rest.data() + kLengthBytes, static_cast<int>(frame->record_bytes));
}

// A comparison with itself, shifted by a byte, is many times faster than a search.
bool IsZero(std::string_view bytes) {
  return bytes.empty() || (bytes[0] == 0 && bytes.starts_with(bytes.substr(1)));
}

// True if a part of the record at `offset` has not reached the disk. etcd fills its files with
// zeros in advance, and a disk writes whole sectors.
bool LooksUnwritten(std::string_view file, size_t offset) {
  if (IsZero(file.substr(offset, kLengthBytes))) return true;
  const std::optional<Frame> frame = FrameAt(file.substr(offset));
  if (!frame.has_value()) return file.size() - offset < kLengthBytes;
  const size_t end = offset + frame->bytes;
  if (end > file.size()) return true;
  for (size_t at = offset + kLengthBytes; at < end; at += kSectorBytes - at % kSectorBytes) {
    if (IsZero(file.substr(at, std::min(end - at, kSectorBytes - at % kSectorBytes)))) return true;
  }
  return false;
}

// etcd writes entries, then its hard state, and then syncs. So if more entries follow these two,
// all before them was on the disk, and no crash can have torn it.
bool IsSyncedLater(std::string_view file, size_t offset) {
  constexpr Record::Type kProof[] = {Record::ENTRY, Record::HARD_STATE, Record::ENTRY};
  size_t found = 0;
  Record record;
  for (size_t at = offset + kLengthBytes; at < file.size() && found < std::size(kProof);) {
    const std::optional<Frame> frame = FrameAt(file.substr(at));
    const bool is_record = ParseRecord(file.substr(at), frame, &record);
    if (is_record && record.type() == kProof[found]) ++found;
    at += is_record ? frame->bytes : kLengthBytes;
  }
  return found == std::size(kProof);
}

// `crc`: the checksum of the records before. Nothing for the first one that is read.
bool ContinuesChecksum(const Record& record, std::optional<uint32_t>* crc) {
  if (record.type() == Record::CHECKSUM && !crc->has_value()) *crc = record.crc();
  if (!crc->has_value() || base::Crc32c(record.data(), **crc) != record.crc()) return false;
  *crc = record.crc();
  return true;
}

}  // namespace

absl::StatusOr<std::string> ReadEtcdFile(const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, base::PosixFileSystem().Open(path, /*create=*/false));
  ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
  if (bytes > kFileBytesMax) return absl::DataLossError(path + " is larger than 1 GiB");
  return file->ReadAt(0, bytes);
}

absl::StatusOr<EtcdLog> EtcdLog::Open(const std::string& directory) {
  EtcdLog log;
  RETURN_IF_ERROR(log.ListFiles(directory));
  RETURN_IF_ERROR(log.ForEachRecord(0, [&](Location location, const Record& record) {
    return log.Take(location, record) ? absl::OkStatus()
                                      : log.Damaged(location, "an invalid record");
  }));
  if (log.member_id() == 0) return log.Damaged({}, "it names no member");
  // The hard state is written after a snapshot from the leader. Only then the snapshot counts.
  std::erase_if(log.snapshots_,
                [&](EtcdPosition at) { return at.index > log.hard_state_.commit(); });
  std::sort(log.snapshots_.rbegin(), log.snapshots_.rend());
  if (!log.snapshots_.empty() && log.snapshots_.front().index >= log.last_.index) {
    log.last_ = log.snapshots_.front();
  }
  return log;
}

absl::Status EtcdLog::ListFiles(const std::string& directory) {
  const absl::StatusOr<std::vector<std::string>> names = base::PosixFileSystem().List(directory);
  if (!absl::IsNotFound(names.status())) RETURN_IF_ERROR(names.status());
  uint64_t next = 0;
  for (const std::string& name : names.value_or(std::vector<std::string>())) {
    File file{absl::StrCat(directory, "/", name)};
    uint64_t sequence = 0;
    const bool is_of_log =
        name.size() == 2 * kHexDigits + 5 && absl::EndsWith(name, ".wal") &&
        absl::SimpleHexAtoi(name.substr(0, kHexDigits), &sequence) &&
        absl::SimpleHexAtoi(name.substr(kHexDigits + 1, kHexDigits), &file.first_index);
    if (!is_of_log) continue;
    if (!files_.empty() && sequence != next) {
      return absl::DataLossError("etcd's log is damaged: the file before " + file.path +
                                 " is missing");
    }
    next = sequence + 1;
    files_.push_back(std::move(file));
  }
  return files_.empty() ? absl::NotFoundError(directory + " has no log of etcd") : absl::OkStatus();
}

absl::Status EtcdLog::ForEachRecord(
    size_t first_file, absl::FunctionRef<absl::Status(Location, const Record&)> visit) const {
  std::optional<uint32_t> crc;
  Record record;
  for (size_t number = first_file; number < files_.size(); ++number) {
    ASSIGN_OR_RETURN(const std::string bytes, ReadEtcdFile(files_[number].path));
    const std::string_view file = bytes;
    size_t offset = 0;
    while (offset < file.size()) {
      const std::optional<Frame> frame = FrameAt(file.substr(offset));
      if (!ParseRecord(file.substr(offset), frame, &record)) break;
      if (!ContinuesChecksum(record, &crc)) break;
      RETURN_IF_ERROR(visit({number, offset}, record));
      offset += frame->bytes;
    }
    // etcd gives a file its name only after the first records are durable.
    if (offset > 0 && IsZero(file.substr(offset))) continue;
    const bool is_torn = offset > 0 && number + 1 == files_.size() &&
                         LooksUnwritten(file, offset) && !IsSyncedLater(file, offset);
    if (!is_torn) return Damaged({number, offset}, "a wrong length or checksum");
  }
  return absl::OkStatus();
}

bool EtcdLog::Take(Location location, const Record& record) {
  switch (record.type()) {
    case Record::CHECKSUM:
      return true;
    case Record::OWNER:
      return owner_.ParseFromString(record.data());
    case Record::HARD_STATE:
      return hard_state_.ParseFromString(record.data());
    case Record::SNAPSHOT: {
      datum::etcd_log::SnapshotRecord snapshot;
      if (!snapshot.ParseFromString(record.data())) return false;
      snapshots_.push_back({snapshot.term(), snapshot.index()});
      has_snapshot_of_3_4_ = snapshot.index() > 0 && !snapshot.has_voters();
      return true;
    }
    case Record::ENTRY: {
      Entry entry;
      if (!entry.ParseFromString(record.data())) return false;
      if (entry.index() <= last_.index) {
        while (!replacements_.empty() && replacements_.back().index >= entry.index()) {
          replacements_.pop_back();
        }
        replacements_.push_back({location, entry.index()});
      }
      last_ = {entry.term(), entry.index()};
      return true;
    }
    default:
      return false;
  }
}

absl::Status EtcdLog::ForEachAfter(uint64_t index,
                                   absl::FunctionRef<absl::Status(const Entry&)> visit) const {
  if (index >= last_.index) return absl::OkStatus();
  size_t first_file = files_.size() - 1;
  while (first_file > 0 && files_[first_file].first_index > index + 1) --first_file;
  uint64_t next = index + 1;
  const auto missing = [&] { return absl::StrCat("entry ", next, " is missing"); };
  Entry entry;
  RETURN_IF_ERROR(ForEachRecord(first_file, [&](Location location, const Record& record) {
    if (record.type() != Record::ENTRY) return absl::OkStatus();
    if (!entry.ParseFromString(record.data())) return Damaged(location, "an invalid record");
    // Replacements are sorted by location and by index, so the next one replaces the most entries.
    const auto by = std::ranges::upper_bound(replacements_, location, {}, &Replacement::location);
    if (entry.index() <= index || (by != replacements_.end() && by->index <= entry.index())) {
      return absl::OkStatus();
    }
    if (entry.index() != next) return Damaged(location, missing());
    ++next;
    return visit(entry);
  }));
  return next > last_.index ? absl::OkStatus() : Damaged({first_file, 0}, missing());
}

absl::Status EtcdLog::Damaged(Location location, const std::string& why) const {
  return absl::DataLossError(absl::StrCat("etcd's log is damaged: ", files_[location.first].path,
                                          ", offset ", location.second, ": ", why));
}

}  // namespace server

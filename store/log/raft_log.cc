// SPDX-License-Identifier: Apache-2.0

#include "store/log/raft_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/canary.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/log/raft_log_format.h"
#include "store/log/raft_log_recovery.h"

namespace store {
namespace {

using raft::EntryRef;
using raft::Index;
using raft::LogPosition;
using raft_log_format::Batch;
using raft_log_format::BatchHeader;
using raft_log_format::DecodeBatch;
using raft_log_format::DecodeBatchHeader;
using raft_log_format::DecodeRecord;
using raft_log_format::EncodeBatch;
using raft_log_format::EncodeHeader;
using raft_log_format::kSectorBytes;

// Zeros double the bytes that the log writes. For large batches, that costs more
// than it saves.
constexpr uint64_t kLargeBatchBytes = 16 << 10;
// Smaller batches are faster through the page cache, and other members may read them soon.
constexpr size_t kDirectBatchBytes = 64 << 10;
// A write of the log waits at most for this many zeros.
constexpr uint64_t kZeroChunkBytes = 128 << 10;
// Linux may cache a write as one unit (a folio), and then visits the whole unit in each later sync
// of a part of it.
constexpr size_t kZeroWriteBytes = 4 << 10;

std::string SparePath(const RaftLogOptions& options) { return options.directory + "/spare"; }

absl::Status FillWithZeros(base::File* file, uint64_t from, uint64_t to) {
  const std::string zeros(kZeroWriteBytes, '\0');
  for (uint64_t at = from; at < to; at += zeros.size())
    RETURN_IF_ERROR(file->WriteAt(at, std::string_view(zeros).substr(0, to - at)));
  return absl::OkStatus();
}

}  // namespace

// A process cannot recover from a failed fsync (ATC'20 "Can applications recover from fsync
// failures?").
void RaftLog::OrDie(const absl::Status& status) const {
  if (status.ok()) return;
  if (base::Planted("disk-error-ignored")) return;
  if (options_.on_refusal) options_.on_refusal(status);
  LOG(FATAL) << "raft log: the disk refuses: " << status.message();
}

absl::StatusOr<std::unique_ptr<RaftLog>> RaftLog::Open(base::FileSystem* files,
                                                       const RaftLogOptions& options,
                                                       RaftLogContents* contents) {
  *contents = RaftLogContents();
  auto log = std::unique_ptr<RaftLog>(new RaftLog(files, options));
  RETURN_IF_ERROR(files->MakeDirectory(options.directory));
  RETURN_IF_ERROR(log->Load(contents));
  return log;
}

absl::Status RaftLog::Load(RaftLogContents* contents) {
  RaftLogRecovery recovery(files_, options_.directory, options_.keep_after, options_.must_exist);
  RETURN_IF_ERROR(recovery.Read());
  contents->damage = recovery.damage();
  if (base::Planted("damage-taken-for-torn")) contents->damage.clear();
  if (!contents->damage.empty()) {
    if (!options_.on_damage) return absl::DataLossError(contents->damage);
    RETURN_IF_ERROR(options_.on_damage(contents->damage));
  } else {
    contents->torn_bytes = recovery.torn_bytes();
  }
  RETURN_IF_ERROR(recovery.Mend());
  map_ = std::move(recovery.map);
  next_batch_ = recovery.next_batch;
  next_sequence_ = recovery.next_sequence;
  if (map_.segments().empty()) {
    RETURN_IF_ERROR(MakeFirstSegment());
    StartSegment({}, /*anew=*/false);
  } else {
    ASSIGN_OR_RETURN(const uint64_t size, map_.segments().back()->file->Size());
    last_segment_bytes_ = std::clamp(size, first_bytes(), options_.segment_bytes);
  }
  // On a full disk, the spare of the last boot may be the only room. After a crash it can have the
  // header of a segment that never began.
  if (auto spare = files_->Open(SparePath(options_), false); spare.ok()) {
    if ((*spare)->ReadAt(0, kSectorBytes).value_or("?").find_first_not_of('\0') ==
        std::string::npos)
      spare_ = *std::move(spare);
  }
  contents->base = map_.base();
  contents->last_index = map_.last().index;
  contents->term_runs = map_.TermRuns();
  contents->tail = std::move(recovery.tail);
  contents->configurations = std::move(recovery.configurations);
  return absl::OkStatus();
}

void RaftLog::Append(std::span<const EntryRef> entries) {
  if (entries.empty()) return;
  // At most one batch is not durable. Recovery relies on this to distinguish an unfinished write
  // from damage.
  CHECK(!unsynced_) << "Append before the last batch was synced";
  const Index first = entries.front()->index;
  // Only this thread changes the map, so it may read it without the lock.
  CHECK(map_.base().index < first && first <= map_.last().index + 1) << first;
  const LogPosition previous{map_.TermAt(first - 1), first - 1};

  size_t bytes = raft_log_format::kBatchHeaderBytes;
  for (const EntryRef& entry : entries) {
    bytes += raft_log_format::kRecordHeaderBytes + entry->command.size();
  }
  bytes = raft_log_format::Padded(bytes);
  if (map_.segments().back()->end + bytes >
      std::max(last_segment_bytes_.load(), kSectorBytes + bytes)) {
    StartSegment(map_.last(), /*anew=*/false);
  }
  const RaftLogSegment& segment = *map_.segments().back();
  const std::string batch = EncodeBatch(segment.generation, next_batch_, previous.term, entries);
  OrDie(bytes < kDirectBatchBytes ? segment.file->WriteAt(segment.end, batch)
                                  : segment.file->WritePastCache(segment.end, batch));
  unsynced_ = true;
  ++next_batch_;
  written_ = {written_.batches + 1, written_.bytes + bytes};
  std::lock_guard lock(mutex_);
  // The entries of a batch must be consecutive. The map checks that.
  map_.AddBatch(previous, entries, bytes);
}

void RaftLog::Sync() {
  if (!unsynced_) return;
  OrDie(map_.segments().back()->file->Sync());
  unsynced_ = false;
}

uint64_t RaftLog::bytes() const {
  std::lock_guard lock(mutex_);
  uint64_t bytes = 0;
  for (const auto& segment : map_.segments()) bytes += segment->end;
  return bytes;
}

Index RaftLog::first_index() const {
  std::lock_guard lock(mutex_);
  return map_.base().index + 1;
}

void RaftLog::CloseReleased() {
  // Destroyed after the lock.
  std::vector<std::shared_ptr<RaftLogSegment>> closing;
  std::lock_guard lock(mutex_);
  closing.swap(released_);
}

LogPosition RaftLog::Release(Index through) {
  CloseReleased();
  uint64_t bytes = this->bytes();
  while (map_.segments().size() > 1) {
    const std::shared_ptr<RaftLogSegment> first = map_.segments().front();
    bytes -= first->end;
    const Index base = map_.segments()[1]->base.index;
    if (base > through || bytes < reserve_bytes_) break;
    if (map_.last().index.value() - base.value() < options_.log_reserve_entries) break;
    {
      std::lock_guard lock(mutex_);
      map_.DropFirstSegment();
    }
    RemoveSegment(*first);
    std::lock_guard lock(mutex_);
    released_.push_back(first);
  }
  return map_.base();
}

// Syncs each deletion, so that a crash cannot leave a gap between the remaining segments.
void RaftLog::RemoveSegment(const RaftLogSegment& segment) {
  OrDie(files_->Remove(segment.path));
  OrDie(files_->SyncDirectory(options_.directory));
}

void RaftLog::Restart(LogPosition base) {
  CHECK(base != LogPosition{});
  const auto old_segments = map_.segments();
  {
    std::lock_guard lock(mutex_);
    map_.Restart(base);
  }
  unsynced_ = false;
  MakeFirstSegment().IgnoreError();  // the file then grows
  StartSegment(base, /*anew=*/true);
  for (const auto& segment : old_segments) RemoveSegment(*segment);
}

std::string RaftLog::last_path() const {
  std::lock_guard lock(mutex_);
  return map_.segments().empty() ? "" : map_.segments().back()->path;
}

std::string RaftLog::SegmentPath(uint64_t sequence) const {
  return absl::StrFormat("%s/%016x%s", options_.directory, sequence, kSegmentSuffix);
}

uint64_t RaftLog::first_bytes() const {
  return std::min(options_.first_segment_bytes, options_.segment_bytes);
}

uint64_t RaftLog::next_bytes() const {
  return std::min(2 * last_segment_bytes_, options_.segment_bytes);
}

// Recovery drops this file as long as it has no header.
absl::Status RaftLog::MakeFirstSegment() {
  const std::string path = SegmentPath(next_sequence_);
  ASSIGN_OR_RETURN(const std::unique_ptr<base::File> file, files_->Open(path, true));
  absl::Status status = FillWithZeros(file.get(), 0, first_bytes());
  if (status.ok()) status = file->Sync();
  if (!status.ok()) files_->Remove(path).IgnoreError();
  return status;
}

absl::Status RaftLog::PrepareSegment() {
  absl::Status status = ReserveSpare();
  if (status.ok()) status = AddZerosToSpare();
  const std::lock_guard lock(spare_mutex_);
  spare_has_failed_ |= !status.ok();
  return status;
}

absl::Status RaftLog::ReserveSpare() {
  std::unique_lock lock(spare_mutex_);
  if (spare_ != nullptr || spare_has_failed_) return absl::OkStatus();
  // Meanwhile, the log thread can begin a segment with a file of its own.
  lock.unlock();
  files_->Remove(SparePath(options_)).IgnoreError();
  ASSIGN_OR_RETURN(std::unique_ptr<base::File> file, files_->Open(SparePath(options_), true));
  file->Reserve(options_.segment_bytes);
  lock.lock();
  spare_ = std::move(file);
  spare_zeros_ = 0;
  return absl::OkStatus();
}

absl::Status RaftLog::AddZerosToSpare() {
  const uint64_t all = next_bytes();
  std::unique_lock map_lock(mutex_);
  const uint64_t used = map_.segments().empty() ? 0 : map_.segments().back()->end;
  map_lock.unlock();
  // None while a quarter of the last segment is used, and all at three quarters.
  const double full = static_cast<double>(used) / static_cast<double>(last_segment_bytes_);
  const auto wanted =
      static_cast<uint64_t>(std::clamp(2 * full - 0.5, 0.0, 1.0) * static_cast<double>(all));
  while (true) {
    // The lock keeps zeros out of a file that has become a segment.
    std::unique_lock lock(spare_mutex_);
    const uint64_t from = spare_zeros_;
    const uint64_t to = std::min(from + kZeroChunkBytes, all);
    const std::shared_ptr<base::File> file = spare_;
    if (file == nullptr || spare_has_failed_ || !zeros_wanted_ || from >= wanted)
      return absl::OkStatus();
    RETURN_IF_ERROR(FillWithZeros(file.get(), from, to));
    spare_zeros_ = to;
    // Another descriptor syncs the segment, and also gets an error that this one has seen.
    lock.unlock();
    file->StartSync(from, to - from);
    if (to == all) return file->Sync();
  }
}

void RaftLog::StartSegment(LogPosition base, bool anew) {
  auto segment = std::make_shared<RaftLogSegment>();
  segment->path = SegmentPath(next_sequence_);
  segment->sequence = next_sequence_;
  const bool is_first = map_.segments().empty();
  {
    std::lock_guard lock(spare_mutex_);
    if (!is_first && std::exchange(spare_, nullptr) != nullptr)
      OrDie(files_->Rename(SparePath(options_), segment->path));
    spare_has_failed_ = false;
    zeros_wanted_ = written_.bytes <= written_.batches * kLargeBatchBytes;
    written_ = {};
  }
  auto file = files_->Open(segment->path, true);
  OrDie(file.status());
  segment->file = *std::move(file);
  last_segment_bytes_ = is_first ? first_bytes() : next_bytes();
  // A spare has its space already. A new file must be able to grow after another program has
  // filled the disk, because deletes and alarms still need the log.
  segment->file->Reserve(last_segment_bytes_);
  segment->generation = raft_log_format::GenerationOf(options_.owner, random_.Next());
  segment->base = base;
  segment->end = kSectorBytes;
  OrDie(segment->file->WriteAt(
      0, EncodeHeader({segment->generation, next_sequence_, next_batch_, base, anew})));
  OrDie(segment->file->Sync());
  OrDie(files_->SyncDirectory(options_.directory));
  ++next_sequence_;
  std::lock_guard lock(mutex_);
  map_.AddSegment(std::move(segment));
}

// Reads the batch at `offset`, of the size given in its header, but not past the end of the file.
absl::StatusOr<std::string> RaftLog::ReadBatch(const RaftLogSegment& segment,
                                               uint64_t offset) const {
  ASSIGN_OR_RETURN(const std::string first, segment.file->ReadAt(offset, kSectorBytes));
  const std::optional<BatchHeader> header = DecodeBatchHeader(segment.generation, first);
  if (!header || header->padded_bytes() <= first.size()) return first;
  ASSIGN_OR_RETURN(const uint64_t size, segment.file->Size());
  return segment.file->ReadAt(offset, std::min(header->padded_bytes(), size - offset));
}

absl::StatusOr<bool> RaftLog::ReadPlace(const RaftLogMap::Place& place, size_t bytes_max,
                                        Index* from, size_t* bytes,
                                        std::vector<EntryRef>* entries) const {
  const RaftLogSegment& segment = *place.segment;
  uint64_t offset = place.offset;
  while (*from < place.end) {
    const absl::StatusOr<std::string> read = ReadBatch(segment, offset);
    const std::optional<Batch> batch =
        read.ok() ? DecodeBatch(segment.generation, *read) : std::nullopt;
    if (!batch) {
      return absl::DataLossError(absl::StrCat("raft log: ", segment.path, ": offset ", offset,
                                              ": the batch is damaged", read.ok() ? "" : ": ",
                                              std::string(read.status().message())));
    }
    std::string_view records = batch->records;
    for (uint32_t i = 0; i < batch->header.record_count; ++i) {
      EntryRef entry = DecodeRecord(segment.generation, &records);
      if (!entry || entry->index >= place.end) break;
      if (entry->index != *from) continue;
      *bytes += entry->command.size();
      if (!entries->empty() && *bytes > bytes_max) return false;
      entries->push_back(std::move(entry));
      *from = *from + 1;
    }
    offset += batch->header.padded_bytes();
  }
  return true;
}

absl::StatusOr<std::vector<EntryRef>> RaftLog::Read(Index from, size_t bytes_max) {
  std::vector<EntryRef> entries;
  size_t bytes = 0;
  while (true) {
    RaftLogMap::Place place;
    {
      std::lock_guard lock(mutex_);
      if (from <= map_.base().index || from > map_.last().index) {
        if (!entries.empty()) return entries;
        return absl::OutOfRangeError(absl::StrCat("raft log: no entry ", from.value()));
      }
      place = map_.Find(from);
    }
    ASSIGN_OR_RETURN(const bool more, ReadPlace(place, bytes_max, &from, &bytes, &entries));
    if (!more) return entries;
  }
}

}  // namespace store

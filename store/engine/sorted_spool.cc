// SPDX-License-Identifier: Apache-2.0

#include "store/engine/sorted_spool.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/prefetch.h"
#include "base/status.h"

namespace store {
namespace {

// The buffers of all runs together, and the limits for one.
constexpr size_t kSpoolBuffersBytes = 8 << 20;
constexpr size_t kSpoolBufferBytesMin = 4 << 10;
constexpr size_t kSpoolBufferBytesMax = 256 << 10;
// This much disk space stays free for the log and for flushes of the state.
constexpr uint64_t kUnspooledBytesMin = 1 << 30;

// These precede each item.
struct ItemSizes {
  uint32_t key = 0;
  uint32_t head = 0;
  uint32_t body = 0;
};

ItemSizes SizesAt(const char* at) {
  ItemSizes sizes;
  std::memcpy(&sizes, at, sizeof sizes);
  return sizes;
}

std::string_view KeyAt(const char* at) { return {at + sizeof(ItemSizes), SizesAt(at).key}; }

absl::Status SpoolIsDamaged() {
  return absl::InternalError("the temporary file for sorting is damaged; check the disk");
}

}  // namespace

class SortedSpool::SectionReader {
 public:
  SectionReader(const SortedSpool* spool, Section section) : spool_(spool), rest_(section) {}

  bool at_end() const { return used_ == buffer_.size() && rest_.begin == rest_.end; }

  // The bytes are valid until the next call of Take or Shrink.
  absl::Status Take(size_t bytes, std::string_view* taken) {
    if (buffer_.size() - used_ < bytes) RETURN_IF_ERROR(Fill(bytes));
    *taken = {buffer_.data() + used_, bytes};
    used_ += bytes;
    return absl::OkStatus();
  }

  // Otherwise each run would keep the memory of a large body.
  void Shrink() {
    if (used_ < buffer_.size()) return;
    std::string().swap(buffer_);
    used_ = 0;
  }

 private:
  // Reads the unused end of the buffer again, which costs less than a copy of the new bytes.
  absl::Status Fill(size_t bytes) {
    const size_t usual = std::clamp(kSpoolBuffersBytes / 2 / spool_->runs_.size(),
                                    kSpoolBufferBytesMin, kSpoolBufferBytesMax);
    const size_t unused = buffer_.size() - used_;
    const uint64_t from = rest_.begin - unused;
    const size_t wanted = std::min<uint64_t>(std::max(bytes, usual), rest_.end - from);
    if (wanted < bytes) return SpoolIsDamaged();
    ASSIGN_OR_RETURN(std::string read, spool_->file_ == nullptr
                                           ? spool_->memory_.substr(from, wanted)
                                           : spool_->file_->ReadAt(from, wanted));
    if (read.size() < wanted || !read.starts_with(std::string_view(buffer_).substr(used_))) {
      return SpoolIsDamaged();
    }
    buffer_.swap(read);
    used_ = 0;
    rest_.begin = from + wanted;
    crc_ = base::Crc32c(std::string_view(buffer_).substr(unused), crc_);
    return rest_.begin < rest_.end || crc_ == rest_.crc ? absl::OkStatus() : SpoolIsDamaged();
  }

  const SortedSpool* spool_;
  Section rest_;
  uint32_t crc_ = 0;
  std::string buffer_;
  size_t used_ = 0;
};

struct SortedSpool::RunReader {
  SectionReader heads;
  SectionReader bodies;
  Item item;
  uint32_t body_bytes = 0;
};

uint64_t SortedSpool::RankOf(std::string_view key) const {
  key.remove_prefix(std::min(key.size(), common_.size()));
  uint64_t rank = 0;
  key.copy(reinterpret_cast<char*>(&rank), sizeof rank);
  return std::byteswap(rank);
}

absl::Status SortedSpool::Add(const Item& item) {
  if (items_++ == 0) common_ = item.key;
  if (!item.key.starts_with(common_)) {
    common_.erase(std::ranges::mismatch(common_, item.key).in1, common_.end());
  }
  const ItemSizes sizes = {static_cast<uint32_t>(item.key.size()),
                           static_cast<uint32_t>(item.head.size()),
                           static_cast<uint32_t>(item.body.size())};
  const size_t bytes = sizeof sizes + item.key.size() + item.head.size() + item.body.size();
  if (unsorted_.size() + places_.size() * sizeof(ItemRef) + bytes > run_bytes_) {
    if (file_ == nullptr && !path_.empty()) {
      static std::atomic<uint64_t> number = 0;
      const std::string path = absl::StrCat(path_, "-", ++number);
      base::PosixFileSystem files;
      ASSIGN_OR_RETURN(file_, files.Open(path, /*create=*/true));
      RETURN_IF_ERROR(files.Remove(path));
    }
    RETURN_IF_ERROR(Spill());
  }
  if (unsorted_.size() > kSpoolBufferBytesMax) unsorted_.reserve(run_bytes_);
  places_.push_back({.at = unsorted_.size()});
  unsorted_.append(reinterpret_cast<const char*>(&sizes), sizeof sizes);
  unsorted_.append(item.key).append(item.head).append(item.body);
  return absl::OkStatus();
}

absl::Status SortedSpool::Finish() {
  RETURN_IF_ERROR(Spill());
  unsorted_.shrink_to_fit();
  places_.shrink_to_fit();
  return absl::OkStatus();
}

absl::Status SortedSpool::Spill() {
  if (places_.empty()) return absl::OkStatus();
  for (ItemRef& place : places_) place.rank = RankOf(KeyAt(&unsorted_[place.at]));
  std::sort(places_.begin(), places_.end(), [this](const ItemRef& a, const ItemRef& b) {
    if (a.rank != b.rank) return a.rank < b.rank;
    return std::pair(KeyAt(&unsorted_[a.at]), a.at) < std::pair(KeyAt(&unsorted_[b.at]), b.at);
  });
  Run& run = runs_.emplace_back();
  ASSIGN_OR_RETURN(run.heads, WriteSection(/*of_bodies=*/false));
  ASSIGN_OR_RETURN(run.bodies, WriteSection(/*of_bodies=*/true));
  unsorted_.clear();
  places_.clear();
  has_room_.reset();
  return absl::OkStatus();
}

absl::StatusOr<SortedSpool::Section> SortedSpool::WriteSection(bool of_bodies) {
  constexpr size_t kItemsAhead = 8;
  Section section = {.begin = written_};
  std::string bytes;
  for (size_t i = 0; i < places_.size(); ++i) {
    if (i + kItemsAhead < places_.size()) {
      base::Prefetch(&unsorted_[places_[i + kItemsAhead].at], of_bodies ? 384 : 128);
    }
    const char* const at = &unsorted_[places_[i].at];
    const ItemSizes sizes = SizesAt(at);
    const std::string_view front(at, sizeof sizes + sizes.key + sizes.head);
    bytes.append(of_bodies ? std::string_view(at + front.size(), sizes.body) : front);
    if (bytes.size() < kSpoolBufferBytesMax && i + 1 < places_.size()) continue;
    if (file_ == nullptr) {
      memory_ += bytes;
    } else {
      RETURN_IF_ERROR(file_->WriteAt(written_, bytes));
    }
    section.crc = base::Crc32c(bytes, section.crc);
    written_ += bytes.size();
    bytes.clear();
  }
  section.end = written_;
  return section;
}

bool SortedSpool::HasRoom() {
  if (!has_room_.has_value()) {
    std::error_code unknown;
    const auto disk = std::filesystem::space(std::filesystem::path(path_).parent_path(), unknown);
    has_room_ = path_.empty() || (!unknown && disk.available > written_ + kUnspooledBytesMin);
  }
  return *has_room_;
}

absl::Status SortedSpool::ForEach(Bodies bodies,
                                  absl::FunctionRef<absl::Status(const Item&)> visit) const {
  for (Reader reader(this, bodies);;) {
    ASSIGN_OR_RETURN(const Item* const item, reader.Next());
    if (item == nullptr) return absl::OkStatus();
    RETURN_IF_ERROR(visit(*item));
  }
}

bool SortedSpool::Reader::Candidate::operator<(const Candidate& other) const {
  if (rank != other.rank) return rank > other.rank;
  return std::pair(run->item.key, run) > std::pair(other.run->item.key, other.run);
}

SortedSpool::Reader::Reader(const SortedSpool* spool, Bodies bodies)
    : spool_(*spool), bodies_(bodies) {
  for (const Run& run : spool->runs_) runs_.push_back({{spool, run.heads}, {spool, run.bodies}});
  taken_ = runs_;
}

SortedSpool::Reader::~Reader() = default;

absl::Status SortedSpool::Reader::Advance(RunReader* run) {
  run->bodies.Shrink();
  if (run->heads.at_end()) return absl::OkStatus();
  std::string_view bytes;
  RETURN_IF_ERROR(run->heads.Take(sizeof(ItemSizes), &bytes));
  const ItemSizes sizes = SizesAt(bytes.data());
  RETURN_IF_ERROR(run->heads.Take(size_t{sizes.key} + sizes.head, &bytes));
  run->item = {bytes.substr(0, sizes.key), bytes.substr(sizes.key)};
  run->body_bytes = sizes.body;
  heap_.push_back({spool_.RankOf(run->item.key), run});
  std::push_heap(heap_.begin(), heap_.end());
  return absl::OkStatus();
}

absl::StatusOr<const SortedSpool::Item*> SortedSpool::Reader::Next() {
  for (RunReader& run : std::exchange(taken_, {})) RETURN_IF_ERROR(Advance(&run));
  if (heap_.empty()) return nullptr;
  std::pop_heap(heap_.begin(), heap_.end());
  RunReader* const run = heap_.back().run;
  heap_.pop_back();
  taken_ = {run, 1};
  if (bodies_ == Bodies::kRead) RETURN_IF_ERROR(run->bodies.Take(run->body_bytes, &run->item.body));
  return &run->item;
}

}  // namespace store

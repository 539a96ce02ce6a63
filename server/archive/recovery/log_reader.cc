// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/log_reader.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "server/archive/layout/entries.h"
#include "server/config/config.h"

namespace server::archive {
namespace {

constexpr uint64_t kObjectBytesMax = kRequestBytesMax + 2 * kBodyBytes;

// Limits on one read ahead, and on all together. A longer object is read again.
constexpr uint64_t kAheadBytesMax = kBodyBytes + (2 << 20);
constexpr uint64_t kAllAheadBytesMax = 4 * kAheadBytesMax;

}  // namespace

absl::StatusOr<std::string> LogReader::Fetch() {
  const uint64_t bytes_max =
      std::clamp(2 * expected_bytes_, kAllAheadBytesMax / kReadsAheadMax, kAheadBytesMax);
  uint64_t all_bytes = bytes_max;
  for (const Read& read : ahead_) all_bytes += read.bytes_max;
  for (; ahead_.size() < reads_max_ && all_bytes <= kAllAheadBytesMax &&
         next_ + ahead_.size() <= last_known_;
       all_bytes += bytes_max) {
    ahead_.push_back({bytes_max, std::async(std::launch::async, ReadObject, store_,
                                            LinkName(next_ + ahead_.size()), bytes_max)});
  }
  if (!ahead_.empty() && ahead_.front().object.valid()) {
    absl::StatusOr<std::string> object = ahead_.front().object.get();
    if (object.ok() && object->size() < ahead_.front().bytes_max) return object;
  }
  return ReadObject(store_, LinkName(next_), kObjectBytesMax);
}

absl::Status LogReader::Advance() {
  const std::string name = LinkName(next_);
  absl::StatusOr<std::string> object = Fetch();
  if (absl::IsNotFound(object.status()) && next_ <= last_known_)
    return absl::DataLossError(name + " is missing");
  RETURN_IF_ERROR(object.status());
  std::string_view body = *object;
  ASSIGN_OR_RETURN(HashedLink found, TakeLink(next_, &body));
  if (base::Crc32c(body) != found.link.body_crc())
    return Damaged(name, "it does not match its checksum");
  if (!current_.hash.empty() && found.link.previous_hash() != current_.hash) {
    return Damaged(name, "it does not continue " + LinkName(next_ - 1));
  }
  if (link().encrypted() && !found.link.encrypted()) return Damaged(name, "it is not encrypted");
  object->erase(0, object->size() - body.size());
  body_ = *std::move(object);
  current_ = std::move(found);
  expected_bytes_ = std::max<uint64_t>(body_.size(), expected_bytes_ / 8 * 7);
  ++next_;
  if (!ahead_.empty()) ahead_.pop_front();
  return absl::OkStatus();
}

absl::StatusOr<std::vector<raft::EntryRef>> LogReader::EntriesAfter(
    raft::Index after, const std::vector<age::Identity>& identities) const {
  // Do not decrypt an object that is not needed. It may be encrypted for an older key than the
  // backup.
  if (link().end().index() <= after.value()) return std::vector<raft::EntryRef>();
  if (link().end().index() - after.value() > link().entries()) {
    return absl::DataLossError(
        absl::StrCat(LinkName(link().number()), " does not continue entry ", after.value()));
  }
  ASSIGN_OR_RETURN(std::vector<raft::EntryRef> entries, DecodeEntries(link(), body_, identities));
  std::erase_if(entries, [&](const raft::EntryRef& entry) { return entry->index <= after; });
  return entries;
}

}  // namespace server::archive

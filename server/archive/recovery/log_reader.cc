// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/log_reader.h"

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

// Most objects are small, so a replay would mostly wait for round trips.
constexpr size_t kReadsAhead = 4;
constexpr uint64_t kAheadBytesMax = kBodyBytes + (2 << 20);

}  // namespace

absl::StatusOr<std::string> LogReader::Fetch() {
  while (ahead_.size() < kReadsAhead && next_ + ahead_.size() <= last_known_) {
    ahead_.push_back(std::async(std::launch::async, ReadObject, store_,
                                LinkName(next_ + ahead_.size()), kAheadBytesMax));
  }
  if (!ahead_.empty() && ahead_.front().valid()) {
    absl::StatusOr<std::string> object = ahead_.front().get();
    if (object.ok() && object->size() < kAheadBytesMax) return object;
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
  ++next_;
  if (!ahead_.empty()) ahead_.pop_front();
  return absl::OkStatus();
}

absl::StatusOr<std::vector<raft::EntryRef>> LogReader::EntriesAfter(
    raft::Index after, const std::vector<age::Identity>& identities) const {
  // Such an object may be for an older key than the backup.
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

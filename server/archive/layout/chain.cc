// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/chain.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/sha256.h"
#include "base/status.h"
#include "server/archive/layout/times.h"

namespace server::archive {
namespace {

constexpr uint64_t kLinksPerFolder = 1000;
constexpr size_t kPageLinks = 1000;

// Reading the next number is cheap. But a missing next object may have expired already, or the
// archive may have lost its end. So Refresh reads known objects again after this time.
constexpr base::Duration kCheckInterval = std::chrono::seconds(10);
// A list costs as much as twelve reads. So Refresh lists only after two missed heartbeats.
constexpr base::Duration kSearchAfter = std::chrono::seconds(150);
constexpr int kStepsBeforeSearch = 4;

constexpr uint64_t kDamagedHeadsMax = 100;
constexpr int kRefusedMax = 32;

}  // namespace

std::string LinkName(uint64_t number) {
  return absl::StrFormat("%s%09d/%012d", kLogFolder, number / kLinksPerFolder, number);
}

uint64_t LinkNumber(const std::string& name) {
  uint64_t number = 0;
  const bool has_number = absl::SimpleAtoi(name.substr(name.rfind('/') + 1), &number);
  return has_number && name == LinkName(number) ? number : 0;
}

absl::StatusOr<HashedLink> TakeLink(uint64_t number, std::string_view* object) {
  HashedLink found;
  ASSIGN_OR_RETURN(found.hash, Unseal(LinkName(number), object, &found.link));
  if (found.link.number() == number) return found;
  return absl::DataLossError(absl::StrCat(
      LinkName(number), " is out of order: it has the content of ", LinkName(found.link.number())));
}

absl::StatusOr<HashedLink> ReadLink(ObjectStore* store, uint64_t number) {
  ASSIGN_OR_RETURN(const std::string front, ReadObject(store, LinkName(number), kSealedBytesMax));
  std::string_view bytes = front;
  return TakeLink(number, &bytes);
}

absl::StatusOr<uint64_t> LastLinkNumber(ObjectStore* store, uint64_t after) {
  for (std::string from = LinkName(after);;) {
    ASSIGN_OR_RETURN(const auto page, store->List(kLogFolder, from, kPageLinks));
    for (const ListedObject& object : page) after = std::max(after, LinkNumber(object.name));
    if (page.size() < kPageLinks) return after;
    // A store lists only in ascending order, and a week can have a million objects. So skip ahead
    // with an exponential search.
    bool has_overshot = false;
    for (uint64_t leap = 8 * kPageLinks; leap >= kPageLinks;
         leap = has_overshot ? leap / 2 : leap * 8) {
      ASSIGN_OR_RETURN(const auto ahead, store->List(kLogFolder, LinkName(after + leap), 1));
      const uint64_t found = ahead.empty() ? 0 : LinkNumber(ahead.front().name);
      after = std::max(after, found);
      has_overshot |= found == 0;
    }
    from = std::max(page.back().name, LinkName(after));
  }
}

absl::Status CheckLinksExist(ObjectStore* store, uint64_t first, uint64_t last) {
  for (std::string after = LinkName(first - 1); first <= last;) {
    ASSIGN_OR_RETURN(
        const auto page,
        store->List(kLogFolder, after, std::min<uint64_t>(kPageLinks, last + 1 - first)));
    for (const ListedObject& object : page) {
      if (LinkNumber(object.name) == first) ++first;
    }
    if (page.empty() || page.back().name > LinkName(first))
      return absl::DataLossError(LinkName(first) + " is missing");
    after = page.back().name;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Chain::StillHas(const HashedLink& known) const {
  const absl::StatusOr<HashedLink> found = ReadLink(store_, known.link.number());
  if (!IsFaultOfObject(found.status())) RETURN_IF_ERROR(found.status());
  return found.ok() && found->hash == known.hash;
}

void Chain::NoteCheck(base::TimePoint began) {
  checked_ = head_;
  check_due_ = began + std::max<base::Duration>(kCheckInterval,
                                                3 * std::chrono::milliseconds(head().look_ms()));
}

absl::Status Chain::Refresh() {
  ASSIGN_OR_RETURN(const uint64_t location_id, store_->LocationId());
  // In another folder, the next number may be free although another cluster has the archive.
  if (std::exchange(location_id_, location_id) != location_id) search_due_ = base::TimePoint::min();
  const base::TimePoint began = clock_->Now();
  if (head().number() == 0 || began >= search_due_) return Search();
  if (began >= check_due_) {
    // A writer that has slept may have created its head among expired objects.
    ASSIGN_OR_RETURN(bool is_whole, StillHas(checked_));
    if (is_whole && head_.hash != checked_.hash) {
      ASSIGN_OR_RETURN(is_whole, StillHas(head_));
      search_due_ = began + kSearchAfter;
    }
    if (!is_whole) return Search();
    NoteCheck(began);
  }
  for (int step = 0; step < kStepsBeforeSearch; ++step) {
    absl::StatusOr<HashedLink> next = ReadLink(store_, head().number() + 1);
    if (absl::IsNotFound(next.status())) return absl::OkStatus();
    if (absl::IsDataLoss(next.status())) break;
    ASSIGN_OR_RETURN(head_, std::move(next));
  }
  return Search();
}

absl::Status Chain::Search() {
  const base::TimePoint began = clock_->Now();
  ASSIGN_OR_RETURN(uint64_t last,
                   LastLinkNumber(store_, std::max<uint64_t>(head().number(), 1) - 1));
  if (last < head().number()) {
    ASSIGN_OR_RETURN(last, LastLinkNumber(store_, 0));
  }
  absl::StatusOr<HashedLink> found = last == 0 ? HashedLink() : ReadLink(store_, last);
  for (uint64_t back = 1;
       absl::IsDataLoss(found.status()) && back < std::min(last, kDamagedHeadsMax); ++back) {
    if (const auto earlier = ReadLink(store_, last - back); earlier.ok()) {
      found = HashedLink{.link = earlier->link};
      found->link.set_number(last);
      found->link.clear_handed_over();
    }
  }
  ASSIGN_OR_RETURN(head_, std::move(found));
  search_due_ = began + kSearchAfter;
  NoteCheck(began);
  return absl::OkStatus();
}

Link NextOf(const HashedLink& head) {
  Link next = head.link;
  next.set_number(next.number() + 1);
  next.set_previous_hash(head.hash);
  next.clear_entries();
  next.clear_is_question();
  // The object after a question counts as its answer, so the asker must not ask again.
  if (next.asker() != 0) next.add_refused(next.asker());
  if (next.refused_size() > kRefusedMax) next.mutable_refused()->erase(next.refused().begin());
  next.clear_asker();
  return next;
}

absl::Status Chain::Append(Link link, std::span<const raft::EntryRef> entries,
                           const std::vector<age::Recipient>& recipients) {
  link.mutable_end()->set_time_ms(FindSteps(head(), entries, link, link.mutable_steps()));
  if (link.steps_to() + 1 != link.number()) link.set_steps_from(link.number());
  link.set_steps_to(link.number());
  // The checksum does not change the size of the header, so the body is never moved.
  link.set_body_crc(0);
  const size_t header_bytes = Seal(link).size();
  std::string object(header_bytes, '\0');
  if (!entries.empty()) RETURN_IF_ERROR(EncodeEntries(link, entries, recipients, &object));
  link.set_body_crc(base::Crc32c(std::string_view(object).substr(header_bytes)));
  object.replace(0, header_bytes, Seal(link));
  const std::string hash = object.substr(header_bytes - base::kSha256Bytes, base::kSha256Bytes);
  const uint64_t number = link.number();
  const std::string name = LinkName(number);
  absl::Status created = store_->Create(name, std::move(object));
  if (created.ok()) head_ = {std::move(link), hash};
  if (checked_.hash.empty()) checked_ = head_;
  if (!absl::IsAlreadyExists(created)) return created;
  // The existing object may be this one, from an attempt whose answer was lost.
  ASSIGN_OR_RETURN(head_, ReadLink(store_, number));
  return head_.hash == hash ? absl::OkStatus()
                            : absl::AbortedError("another writer has created " + name);
}

absl::Status UntilNotAborted(absl::FunctionRef<absl::Status()> append) {
  constexpr int kAppendTries = 20;
  absl::Status status = append();
  for (int i = 1; i < kAppendTries && absl::IsAborted(status); ++i) status = append();
  return status;
}

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0

#include "server/archive/writer/expiry.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/archive/layout/chain.h"

namespace server::archive {
namespace {

constexpr size_t kDeletedAtOnce = 1000;
constexpr base::Duration kPinLife = 30 * kPinRenewal;
// A reader that starts again and again must not fill the archive.
constexpr base::Duration kPinnedBeyondWindowMax = std::chrono::hours(72);

// The number in "folder/NUMBER-...". UINT64_MAX for the name of another object.
uint64_t FirstLinkOf(const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(name, absl::ByAnyChar("/-"));
  uint64_t number = 0;
  return parts.size() > 2 && absl::SimpleAtoi(parts[1], &number) ? number : UINT64_MAX;
}

}  // namespace

uint64_t Expiry::NewestOlderThan(base::Duration age, const Link& head, const Catalog& catalog,
                                 uint64_t pinned) const {
  uint64_t newest = 0;
  uint64_t before = 0;
  for (const Manifest& backup : catalog.backups()) {
    if (backup.first_link() > pinned || backup.last_link() >= head.number()) break;
    const absl::StatusOr<HashedLink> after = ReadLink(store_, backup.last_link() + 1);
    if (!after.ok()) continue;
    if (std::chrono::milliseconds(head.elapsed_ms() - after->link.elapsed_ms()) < age) break;
    before = std::exchange(newest, backup.first_link());
  }
  // After a failed verification, keep one more backup, because the newest may be the damaged one.
  return head.verification().fault().empty() ? newest : before;
}

absl::StatusOr<uint64_t> Expiry::FirstPinned() {
  const auto listed = store_->List(kPinFolder, "", kListedMax);
  if (absl::IsPermissionDenied(listed.status())) {
    LOG(WARNING) << "pins of the archive ignored error=" << base::Quoted(listed.status().message());
    return UINT64_MAX;
  }
  RETURN_IF_ERROR(listed.status());
  const base::TimePoint now = clock_->Now();
  const auto known = std::exchange(pins_, {});
  uint64_t first = UINT64_MAX;
  for (const auto& [name, bytes] : *listed) {
    if (FirstLinkOf(name) == UINT64_MAX) continue;
    const base::TimePoint seen_at = pins_[name] = known.contains(name) ? known.at(name) : now;
    if (now < seen_at + kPinLife) {
      first = std::min(first, FirstLinkOf(name));
    } else {
      // The deletion may fail if the pin belongs to another user. The pin no longer counts anyway.
      store_->Delete({&name, 1}).IgnoreError();
    }
  }
  return first;
}

absl::Status Expiry::DeleteBackupsBefore(uint64_t first_link, bool (*is_meant)(const std::string&),
                                         size_t* count) {
  ASSIGN_OR_RETURN(const auto objects, store_->List(kBackupFolder, "", kListedMax));
  std::vector<std::string> names;
  for (const auto& [name, bytes] : objects) {
    if (FirstLinkOf(name) < first_link && is_meant(name)) names.push_back(name);
  }
  *count += names.size();
  return store_->Delete(names);
}

absl::Status Expiry::DeleteLinksBefore(uint64_t first_link, size_t* count) {
  absl::Status deleted;
  for (std::string after; after < LinkName(first_link);) {
    ASSIGN_OR_RETURN(const auto page, store_->List(kLogFolder, after, kDeletedAtOnce));
    if (page.empty()) break;
    std::vector<std::string> names;
    for (const ListedObject& object : page) {
      const uint64_t number = LinkNumber(object.name);
      if (number != 0 && number < first_link) names.push_back(object.name);
    }
    *count += names.size();
    deleted.Update(store_->Delete(names));
    after = page.back().name;
  }
  return deleted;
}

absl::Status Expiry::Run(const Link& head, base::Duration window, Catalog* catalog) {
  const uint64_t unpinned = NewestOlderThan(window, head, *catalog, UINT64_MAX);
  if (unpinned == 0 || unpinned == deleted_before_) return absl::OkStatus();
  const uint64_t overdue =
      NewestOlderThan(window + kPinnedBeyondWindowMax, head, *catalog, UINT64_MAX);
  ASSIGN_OR_RETURN(const uint64_t pinned, FirstPinned());
  uint64_t first_kept = std::max(overdue, NewestOlderThan(window, head, *catalog, pinned));
  if (first_kept == 0) return absl::OkStatus();
  const Point from =
      std::ranges::find(catalog->backups(), first_kept, &Manifest::first_link)->point();
  size_t backups = 0;
  size_t others = 0;
  // Delete the manifests first, and then list the pins again. A recovery pins before it reads the
  // manifests. So either it does not see these backups, or the second list has its pin.
  absl::Status deleted = DeleteBackupsBefore(first_kept, IsManifestName, &backups);
  if (deleted.ok() || absl::IsPermissionDenied(deleted)) {
    first_kept = std::clamp(FirstPinned().value_or(0), overdue, first_kept);
    deleted.Update(DeleteBackupsBefore(first_kept, IsDataName, &others));
    deleted.Update(DeleteLinksBefore(first_kept, &others));
  }
  LOG_IF(INFO, backups + others > 0)
      << "archive objects expired backups=" << backups << " objects=" << backups + others
      << " window=" << absl::FromChrono(window) << " kept_from=" << base::Quoted(MomentText(from));
  if (deleted.ok()) deleted_before_ = first_kept;
  deleted.Update(catalog->Refresh());
  return deleted;
}

}  // namespace server::archive

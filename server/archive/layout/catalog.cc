// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/catalog.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/calendar.h"
#include "base/random.h"
#include "base/status.h"
#include "server/archive/layout/chain.h"

namespace server::archive {
namespace {

constexpr char kBackupFolder[] = "backups/";
constexpr char kManifestSuffix[] = ".manifest";
constexpr char kHiddenSuffix[] = ".provisional";
constexpr char kDataSuffix[] = ".data";
// pins/FIRST_LINK-TIME-RANDOM
constexpr char kPinFolder[] = "pins/";

constexpr size_t kListedMax = 100'000;
constexpr size_t kDeletedAtOnce = 1000;

constexpr int64_t kPinRenewalMs = 60'000;
constexpr int64_t kPinLifeMs = 30 * kPinRenewalMs;

// The number at that place in "folder/0-1-2". 0 if there is none.
uint64_t NumberIn(const std::string& name, size_t place) {
  const std::vector<std::string> parts = absl::StrSplit(name, absl::ByAnyChar("/-"));
  uint64_t number = 0;
  return place + 2 < parts.size() && absl::SimpleAtoi(parts[place + 1], &number) ? number : 0;
}

// The lowest pinned number. Deletes the pins that have ended.
absl::StatusOr<uint64_t> FirstPinned(ObjectStore* store, int64_t now_ms) {
  ASSIGN_OR_RETURN(const auto pins, store->List(kPinFolder, "", kListedMax));
  uint64_t first = UINT64_MAX;
  for (const ListedObject& pin : pins) {
    const auto held_at_ms = static_cast<int64_t>(NumberIn(pin.name, 1));
    if (held_at_ms > now_ms - kPinLifeMs) {
      first = std::min(first, NumberIn(pin.name, 0));
    } else if (held_at_ms != 0) {
      RETURN_IF_ERROR(store->Delete({&pin.name, 1}));
    }
  }
  return first;
}

absl::Status DeleteBackupsBefore(ObjectStore* store, uint64_t first_link,
                                 const std::vector<std::string_view>& suffixes) {
  ASSIGN_OR_RETURN(const auto objects, store->List(kBackupFolder, "", kListedMax));
  std::vector<std::string> names;
  for (const ListedObject& object : objects) {
    const uint64_t number = NumberIn(object.name, 0);
    const auto ends_name = [&](std::string_view suffix) { return object.name.ends_with(suffix); };
    if (number != 0 && number < first_link && std::ranges::any_of(suffixes, ends_name))
      names.push_back(object.name);
  }
  return store->Delete(names);
}

absl::Status DeleteLinksBefore(ObjectStore* store, uint64_t first_link) {
  for (std::string after; after < LinkName(first_link);) {
    ASSIGN_OR_RETURN(const auto page, store->List(kLogFolder, after, kDeletedAtOnce));
    if (page.empty()) break;
    std::vector<std::string> names;
    for (const ListedObject& object : page) {
      const uint64_t number = LinkNumber(object.name);
      if (number != 0 && number < first_link) names.push_back(object.name);
    }
    RETURN_IF_ERROR(store->Delete(names));
    after = page.back().name;
  }
  return absl::OkStatus();
}

}  // namespace

std::string NewBackupName(uint64_t first_link) {
  return absl::StrFormat("%s%012d-%016x", kBackupFolder, first_link, base::EntropySeed());
}

std::string DataName(const Manifest& backup) { return backup.name() + kDataSuffix; }

std::string RestoreName(const std::string& restore_id) {
  return "restores/" + absl::BytesToHexString(restore_id);
}

int64_t Catalog::HighestRevision(const Link& head) const {
  int64_t highest = std::max(head.highest_revision(), head.end().revision());
  for (const Manifest& backup : backups_) highest = std::max(highest, backup.point().revision());
  return highest;
}

absl::StatusOr<Manifest> Catalog::ManifestOf(const std::string& name) const {
  const std::string stem = name.substr(0, name.rfind('.'));
  const auto known = std::ranges::find(backups_, stem, &Manifest::name);
  if (known != backups_.end()) return *known;
  ASSIGN_OR_RETURN(const std::string object, ReadObject(store_, name, kSealedBytesMax));
  std::string_view bytes = object;
  Manifest backup;
  RETURN_IF_ERROR(Unseal(name, &bytes, &backup).status());
  if (backup.name() != stem) return Damaged(name, "it belongs to another backup");
  if (!bytes.empty()) return Damaged(name, "it is too long");
  return backup;
}

absl::Status Catalog::Refresh() {
  ASSIGN_OR_RETURN(const auto objects, store_->List(kBackupFolder, "", kListedMax));
  std::vector<Manifest> backups;
  std::vector<absl::Status> faults;
  for (const ListedObject& object : objects) {
    if (!object.name.ends_with(kManifestSuffix) && !object.name.ends_with(kHiddenSuffix)) continue;
    absl::StatusOr<Manifest> backup = ManifestOf(object.name);
    // It has expired meanwhile.
    if (absl::IsNotFound(backup.status())) continue;
    if (absl::IsDataLoss(backup.status())) {
      faults.push_back(backup.status());
      continue;
    }
    RETURN_IF_ERROR(backup.status());
    const std::string name = DataName(*backup);
    const auto data = std::ranges::lower_bound(objects, name, {}, &ListedObject::name);
    if (data == objects.end() || data->name != name) {
      faults.push_back(absl::DataLossError(name + " is missing"));
    } else if (data->bytes != backup->bytes()) {
      faults.push_back(
          Damaged(name, absl::StrCat("it has ", data->bytes, " bytes, not ", backup->bytes())));
    } else {
      backups.push_back(*std::move(backup));
    }
  }
  std::ranges::sort(backups, {}, [](const Manifest& backup) {
    return std::pair(backup.first_link(), backup.point().time_ms());
  });
  backups_ = std::move(backups);
  faults_ = std::move(faults);
  return absl::OkStatus();
}

absl::Status Catalog::RefreshPinned(Pin* pin) {
  RETURN_IF_ERROR(Refresh());
  // A mistyped URL must not get objects.
  if (backups_.empty()) return absl::OkStatus();
  pin->Hold(0);
  return Refresh();
}

absl::Status Catalog::Add(const Manifest& backup) {
  const absl::Status created = store_->Create(
      backup.name() + (backup.hidden() ? kHiddenSuffix : kManifestSuffix), Seal(backup));
  // Nobody else has this name.
  if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
  return Refresh();
}

absl::Status Catalog::Expire(int64_t keep_from_ms, int64_t now_ms) {
  RETURN_IF_ERROR(Refresh());
  ASSIGN_OR_RETURN(uint64_t pinned, FirstPinned(store_, now_ms));
  uint64_t first_kept = 0;
  for (const Manifest& backup : backups_) {
    if (backup.point().time_ms() > keep_from_ms || backup.first_link() > pinned) break;
    first_kept = backup.first_link();
  }
  if (first_kept == 0) return absl::OkStatus();
  // A recovery pins before it reads the manifests. So it misses these, or the second look sees it.
  RETURN_IF_ERROR(DeleteBackupsBefore(store_, first_kept, {kManifestSuffix, kHiddenSuffix}));
  ASSIGN_OR_RETURN(pinned, FirstPinned(store_, now_ms));
  first_kept = std::min(first_kept, pinned);
  RETURN_IF_ERROR(DeleteBackupsBefore(store_, first_kept, {kDataSuffix}));
  RETURN_IF_ERROR(DeleteLinksBefore(store_, first_kept));
  return Refresh();
}

void Pin::Hold(uint64_t first_link) {
  const int64_t now_ms = base::CalendarMs();
  if (first_link >= first_link_ && now_ms - held_at_ms_ < kPinRenewalMs) return;
  std::string name =
      absl::StrFormat("%s%012d-%d-%016x", kPinFolder, first_link, now_ms, base::EntropySeed());
  const absl::Status created = store_->Create(name, "");
  if (created.ok() || absl::IsAlreadyExists(created)) {
    Release();
    name_ = std::move(name);
  }
  first_link_ = first_link;
  held_at_ms_ = now_ms;
}

void Pin::Release() {
  if (!name_.empty()) store_->Delete({&name_, 1}).IgnoreError();
  name_.clear();
  held_at_ms_ = 0;
}

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0

#include "server/archive/layout/catalog.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/calendar.h"
#include "base/random.h"
#include "base/status.h"
#include "server/archive/layout/chain.h"

namespace server::archive {
namespace {

constexpr char kManifestSuffix[] = ".manifest";
constexpr char kHiddenSuffix[] = ".provisional";
constexpr char kDataSuffix[] = ".data";
// Refresh skips at most this many manifests whose read fails. Each may cost a whole timeout.
constexpr int kUnansweredMax = 2;

}  // namespace

bool IsManifestName(const std::string& name) {
  return name.ends_with(kManifestSuffix) || name.ends_with(kHiddenSuffix);
}
bool IsDataName(const std::string& name) { return name.ends_with(kDataSuffix); }

std::string NewBackupName(uint64_t first_link) {
  return absl::StrFormat("%s%012d-%016x", kBackupFolder, first_link, base::EntropySeed());
}

std::string DataName(const Manifest& backup) { return backup.name() + kDataSuffix; }

std::string RestoreName(const std::string& restore_id) {
  return "restores/" + absl::BytesToHexString(restore_id);
}

bool Catalog::HasBackupOfRun(const Link& link) const {
  return std::ranges::contains(backups_, link.run_id(), &Manifest::run_id);
}

int64_t Catalog::HighestRevision(const Link& head) const {
  int64_t highest = std::max(head.highest_revision(), head.end().revision());
  for (const Manifest& backup : backups_) highest = std::max(highest, backup.point().revision());
  return highest;
}

absl::StatusOr<Manifest> Catalog::ManifestOf(const std::string& name, absl::Status* unread) const {
  const std::string stem = name.substr(0, name.rfind('.'));
  const auto known = std::ranges::find(backups_, stem, &Manifest::name);
  if (known != backups_.end()) return *known;
  const absl::StatusOr<std::string> object = ReadObject(store_, name, kSealedBytesMax);
  if (!object.ok()) return *unread = object.status();
  std::string_view bytes = *object;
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
  int unanswered = 0;
  for (auto object = objects.rbegin(); object != objects.rend(); ++object) {
    if (!IsManifestName(object->name)) continue;
    absl::Status unread;
    absl::StatusOr<Manifest> backup = ManifestOf(object->name, &unread);
    // The backup has expired since it was listed.
    if (absl::IsNotFound(backup.status())) continue;
    // An unreadable old backup must not block a newer one. But if no backup could be read yet, the
    // whole store may be down.
    if (IsFaultOfObject(backup.status()) || (!unread.ok() && !absl::IsCancelled(unread) &&
                                             !backups.empty() && ++unanswered <= kUnansweredMax)) {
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
    return std::tuple(backup.first_link(), backup.point().index(), backup.last_link(),
                      backup.point().time_ms());
  });
  backups_ = std::move(backups);
  faults_ = std::move(faults);
  return absl::OkStatus();
}

absl::Status Catalog::RefreshPinned(Pin* pin) {
  RETURN_IF_ERROR(Refresh());
  // A pin must not be created at a mistyped URL.
  if (backups_.empty()) return absl::OkStatus();
  pin->Hold(0);
  return Refresh();
}

absl::Status Catalog::Add(const Manifest& backup) {
  const absl::Status created = store_->Create(
      backup.name() + (backup.hidden() ? kHiddenSuffix : kManifestSuffix), Seal(backup));
  // The name is random, so an existing manifest comes from an attempt whose answer was lost.
  if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
  // Cache the manifest. If the store refused to read it, the writer would upload backups forever.
  backups_.push_back(backup);
  return Refresh();
}

void Pin::Hold(uint64_t first_link) {
  const base::TimePoint now = base::SystemClock().Now();
  if (first_link >= first_link_ && now < renewal_due_) return;
  std::string name = absl::StrFormat("%s%012d-%d-%016x", kPinFolder, first_link, base::CalendarMs(),
                                     base::EntropySeed());
  const absl::Status created = store_->Create(name, "");
  if (created.ok() || absl::IsAlreadyExists(created)) {
    Release();
    name_ = std::move(name);
  }
  first_link_ = first_link;
  renewal_due_ = now + kPinRenewal;
}

void Pin::Release() {
  if (!name_.empty()) store_->Delete({&name_, 1}).IgnoreError();
  name_.clear();
  renewal_due_ = base::TimePoint::min();
}

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0

#include "server/archive/recovery/inventory.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/full_backup.h"
#include "server/archive/recovery/log_reader.h"

namespace server::archive {
namespace {

constexpr size_t kListedFaultsMax = 10;
constexpr size_t kPacedReadsAhead = 4;

absl::StatusOr<Inventory> BeginSurvey(ObjectStore* store, const Catalog& catalog) {
  const base::SystemClock clock;
  Chain chain(store, &clock);
  RETURN_IF_ERROR(chain.Refresh());
  Inventory inventory{.faults = catalog.faults(), .head = chain.head()};
  if (inventory.head.number() == 0) {
    if (catalog.backups().empty()) return absl::NotFoundError("there is no archive at that URL");
    inventory.faults.push_back(absl::DataLossError("all log objects are missing"));
  } else if (!catalog.HasBackupOfRun(inventory.head)) {
    inventory.faults.push_back(absl::FailedPreconditionError(absl::StrCat(
        "the log from ", LinkName(inventory.head.run_start()), " on has no full backup yet")));
  }
  return inventory;
}

void Extend(const Point& point, Window* window) {
  const Point& end = window->end;
  if (std::pair(point.index(), point.time_ms()) < std::pair(end.index(), end.time_ms())) return;
  const int64_t revision = std::max(end.revision(), point.revision());
  window->end = point;
  window->end.set_revision(revision);
}

// Extends the window to the end of its run, or to the first fault.
absl::Status VerifyLog(LogReader* reader, uint64_t last_link,
                       const std::vector<age::Identity>& identities,
                       absl::FunctionRef<absl::Status()> on_link, Window* window) {
  while (reader->next() <= last_link) {
    RETURN_IF_ERROR(reader->Advance());
    const Link& link = reader->link();
    if (link.run_id() != window->backups[0].run_id()) break;
    if (!link.encrypted() || !identities.empty()) {
      RETURN_IF_ERROR(reader->EntriesAfter(raft::Index(window->end.index()), identities).status());
    }
    Extend(link.end(), window);
    RETURN_IF_ERROR(on_link());
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Inventory> ListArchive(ObjectStore* store) {
  Catalog catalog(store);
  RETURN_IF_ERROR(catalog.Refresh());
  ASSIGN_OR_RETURN(Inventory inventory, BeginSurvey(store, catalog));
  std::vector<Window>& windows = inventory.windows;
  for (const Manifest& backup : catalog.backups()) {
    if (windows.empty() || windows.back().backups[0].run_id() != backup.run_id())
      windows.emplace_back();
    windows.back().backups.push_back(backup);
    Extend(backup.point(), &windows.back());
  }
  for (uint64_t number = inventory.head.number();
       !windows.empty() && number >= windows[0].backups[0].first_link() && number > 0;) {
    const absl::StatusOr<HashedLink> last = ReadLink(store, number);
    if (IsFaultOfObject(last.status())) {
      inventory.faults.push_back(last.status());
      if (inventory.faults.size() >= kListedFaultsMax) break;
      --number;
      continue;
    }
    RETURN_IF_ERROR(last.status());
    for (Window& window : windows) {
      if (window.backups[0].run_id() == last->link.run_id()) Extend(last->link.end(), &window);
    }
    number = std::min(number - 1, last->link.run_start() - 1);
  }
  if (windows.empty()) return inventory;
  const absl::Status whole =
      CheckLinksExist(store, catalog.backups().back().first_link(), inventory.head.number());
  if (!IsFaultOfObject(whole)) RETURN_IF_ERROR(whole);
  if (!whole.ok()) inventory.faults.push_back(whole);
  return inventory;
}

absl::StatusOr<Inventory> VerifyArchive(ObjectStore* store,
                                        const std::vector<age::Identity>& identities,
                                        const base::OnProgress& on_progress, const Pace& pace) {
  Catalog catalog(store);
  Pin pin(store);
  RETURN_IF_ERROR(catalog.RefreshPinned(&pin));
  ASSIGN_OR_RETURN(Inventory inventory, BeginSurvey(store, catalog));
  if (catalog.backups().empty()) return inventory;
  const uint64_t first_link = catalog.backups().front().first_link();
  const uint64_t last_link =
      std::max(inventory.head.number(), catalog.backups().back().last_link());
  // The backups count as one half of the work, and the log as the other.
  double backups_done = 0;
  bool log_has_fault = false;
  uint64_t next_link = first_link;
  const auto report = [&](double of_backup) {
    pin.Hold(0);
    return on_progress(((backups_done + of_backup) / static_cast<double>(catalog.backups().size()) +
                        base::ShareOf(next_link - first_link, last_link + 1 - first_link)) /
                       2);
  };
  for (const Manifest& backup : catalog.backups()) {
    double paced = 0;
    const absl::Status read = DownloadBackup(store, backup, identities, "", [&](double done) {
      const double bytes =
          (done - std::exchange(paced, done)) * static_cast<double>(backup.bytes());
      if (pace) RETURN_IF_ERROR(pace(static_cast<uint64_t>(bytes), /*is_request=*/false));
      return report(done);
    });
    inventory.needs_backup = !read.ok() || log_has_fault;
    ++backups_done;
    if (IsFaultOfObject(read)) {
      inventory.faults.push_back(read);
      continue;
    }
    RETURN_IF_ERROR(read);
    Window* const last = inventory.windows.empty() ? nullptr : &inventory.windows.back();
    if (last != nullptr && last->backups[0].run_id() == backup.run_id() &&
        backup.first_link() < next_link && backup.point().index() <= last->end.index()) {
      last->backups.push_back(backup);
      continue;
    }
    Window& window = inventory.windows.emplace_back(Window{{backup}, backup.point()});
    LogReader reader(store, backup.first_link(), last_link,
                     pace ? kPacedReadsAhead : kReadsAheadMax);
    const auto on_link = [&] {
      if (pace) RETURN_IF_ERROR(pace(reader.body_bytes(), /*is_request=*/true));
      next_link = reader.next();
      return report(0);
    };
    const absl::Status log = VerifyLog(&reader, last_link, identities, on_link, &window);
    if (!IsFaultOfObject(log)) RETURN_IF_ERROR(log);
    inventory.needs_backup = log_has_fault = !log.ok();
    if (log.ok()) continue;
    inventory.faults.emplace_back(
        log.code(),
        absl::StrCat(log.message(), ". The last moment that can be reached before it is ",
                     MomentText(window.end)));
  }
  return inventory;
}

}  // namespace server::archive

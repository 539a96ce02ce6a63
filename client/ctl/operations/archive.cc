// SPDX-License-Identifier: Apache-2.0
//
// The commands that read an archive, and need no server.

#include <malloc.h>

#include <iostream>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/calendar.h"
#include "base/status.h"
#include "client/ctl/commands.h"
#include "client/ctl/flags.h"
#include "client/ctl/snapshot.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "common/when.h"
#include "nlohmann/json.hpp"
#include "server/archive/objects/open_store.h"
#include "server/archive/recovery/inventory.h"
#include "server/archive/recovery/restore.h"

namespace client {
namespace {

enum class ArchiveJob { kList, kVerify, kRestore };

// A restore uses SnapshotArguments too.
struct ArchiveArguments {
  std::string url;
  bool instance_credentials = false;
  std::string to = "now";
  uint32_t timeline = 0;
};

namespace archive = server::archive;

nlohmann::json JsonOf(const archive::Point& point) {
  return {{"revision", point.revision()}, {"time", archive::TimeText(point.time_ms())}};
}

void PrintWindowsAsJson(const archive::Inventory& inventory) {
  auto windows = nlohmann::json::array();
  for (const archive::Window& window : inventory.windows) {
    auto backups = nlohmann::json::array();
    for (const archive::Manifest& backup : window.backups) {
      nlohmann::json& shown = backups.emplace_back(JsonOf(backup.point()));
      shown["bytes"] = backup.bytes();
      shown["recipients"] = std::vector(backup.recipients().begin(), backup.recipients().end());
    }
    windows.push_back({{"timeline", window.backups[0].timeline()},
                       {"from", JsonOf(window.backups[0].point())},
                       {"to", JsonOf(window.end)},
                       {"backups", backups}});
  }
  std::cout << nlohmann::json{{"windows", windows}} << "\n";
}

void PrintWindows(const archive::Inventory& inventory, OutputFormat format) {
  if (format == OutputFormat::kJson) return PrintWindowsAsJson(inventory);
  Rows rows;
  for (const archive::Window& window : inventory.windows) {
    const archive::Manifest& first = window.backups[0];
    if (format != OutputFormat::kTable) {
      std::cout << "Timeline " << first.timeline() << ": " << archive::MomentText(first.point())
                << " to " << archive::MomentText(window.end) << "\n";
    }
    for (const archive::Manifest& backup : window.backups) {
      const std::string size =
          HumanBytes(backup.bytes()) + (backup.recipients().empty() ? "" : ", encrypted");
      rows.push_back({absl::StrCat(backup.timeline()), archive::MomentText(backup.point()), size,
                      archive::MomentText(window.end)});
      if (format != OutputFormat::kTable)
        std::cout << "  full backup at " << rows.back()[1] << ": " << size << "\n";
    }
  }
  if (format == OutputFormat::kTable)
    PrintTable({"TIMELINE", "FULL BACKUP", "SIZE", "LOG UNTIL"}, rows, &std::cout);
}

void WarnOf(const std::vector<absl::Status>& faults) {
  for (const absl::Status& fault : faults) std::cerr << "Warning: " << fault.message() << "\n";
}

// Counts work, and ends it at a signal. So it leaves neither files nor a pin.
class Work {
 public:
  Work(std::string label, std::string unit) : label_(std::move(label)), unit_(std::move(unit)) {}

  absl::Status Check() const {
    return is_ended_ ? absl::CancelledError("interrupted") : absl::OkStatus();
  }

  absl::Status Count(uint64_t done, uint64_t all) {
    if (!progress_.has_value()) progress_.emplace(label_, all, unit_);
    if (done > done_) progress_->Add(done - std::exchange(done_, done));
    return Check();
  }

  void Finish() { progress_.reset(); }

 private:
  const std::string label_;
  const std::string unit_;
  std::optional<LateProgress> progress_;
  uint64_t done_ = 0;
  std::atomic<bool> is_ended_ = false;
  // The second signal does not wait.
  const EndSignals signals_{[this] {
    if (is_ended_.exchange(true)) std::_Exit(kFailed);
  }};
};

Exit ListWindows(const Arguments& arguments, archive::ObjectStore* store) {
  ASSIGN_OR_RETURN(const auto inventory, archive::ListArchive(store));
  PrintWindows(inventory, arguments.format);
  WarnOf(inventory.faults);
  return kDone;
}

Exit VerifyObjects(const Arguments& arguments, const archive::RecoveryOptions& options) {
  Work work("archive verify", "percent");
  const auto inventory = archive::VerifyArchive(
      options.store, options.identities,
      [&](double done) { return work.Count(static_cast<uint64_t>(100 * done), 100); });
  work.Finish();
  RETURN_IF_ERROR(inventory.status());
  PrintWindows(*inventory, arguments.format);
  for (const absl::Status& fault : inventory->faults) Fail(fault, kFailed);
  if (!inventory->faults.empty()) return kFailed;
  std::cerr
      << (inventory->head.encrypted() && options.identities.empty()
              ? "All objects match their checksums. Give --identity-file to check that your key "
                "opens them.\n"
              : "All objects are whole.\n");
  return kDone;
}

absl::StatusOr<archive::Target> TargetOf(const ArchiveArguments& wanted) {
  const auto moment = common::ParseLocalMoment(wanted.to);
  if (!moment.ok())
    return absl::InvalidArgumentError(absl::StrCat("--to: ", moment.status().message()));
  archive::Target target = {.timeline = wanted.timeline, .ago_ms = moment->ago_ms()};
  if (moment->has_revision()) target.revision = moment->revision();
  if (moment->has_time_ms()) target.time_ms = moment->time_ms();
  if (moment->ago_ms() > 0) target.time_ms = base::CalendarMs() - moment->ago_ms();
  return target;
}

void ReportMoment(const Arguments& arguments, const archive::Recovered& recovered,
                  const server::Restored& restored) {
  const SnapshotArguments& wanted = arguments.snapshot;
  const std::string moment = absl::StrCat(archive::MomentText(recovered.point), " of timeline ",
                                          recovered.backup.timeline());
  WarnOf(recovered.faults);
  if (recovered.silent_timeline != 0) {
    std::cerr << "Note: timeline " << recovered.backup.timeline()
              << " is provisional. --timeline=" << recovered.silent_timeline
              << " has the data of the archive's owner\n";
  }
  if (wanted.file == "-") {
    std::cerr << "Snapshot written to standard output: " << moment << "\n";
  } else if (!wanted.file.empty()) {
    std::cout << "Snapshot saved at " << wanted.file << ": " << moment << "\n";
  } else {
    std::cout << "Restored " << restored.data_dir << ": " << moment << "\n";
    if (wanted.bump_revision > 0)
      std::cout << "It goes on at revision " << restored.imported.revision << "\n";
  }
}

// A replay can take long, so a slip must show before it.
absl::Status CheckOutput(const SnapshotArguments& wanted) {
  std::error_code missing;
  if (std::filesystem::is_directory(wanted.file, missing))
    return absl::InvalidArgumentError("--output: " + wanted.file + " is a directory");
  for (const std::string& keys : {wanted.identity_file, wanted.recipients_file}) {
    if (std::filesystem::equivalent(wanted.file, keys, missing))
      return absl::InvalidArgumentError("--output would replace the keys in " + keys);
  }
  if (wanted.file != "-" && std::filesystem::is_regular_file(wanted.file, missing))
    std::cerr << "Warning: the backup will replace " << wanted.file << "\n";
  return absl::OkStatus();
}

Exit RestoreMoment(const Arguments& arguments, const ArchiveArguments& moment,
                   archive::RecoveryOptions options) {
  const SnapshotArguments& wanted = arguments.snapshot;
  const auto target = TargetOf(moment);
  if (!target.ok()) return Fail(target.status(), kBadUsage);
  if (const absl::Status output = CheckOutput(wanted); !output.ok()) return Fail(output, kBadUsage);
  const auto directory = RestoreOptionsOf(wanted);
  if (!directory.ok()) return Fail(directory.status(), kBadUsage);
  ASSIGN_OR_RETURN(const auto recipients, age::ReadRecipients(wanted.recipients_file));

  // Otherwise each thread that has read an object would keep its freed buffers.
  mallopt(M_ARENA_MAX, 1);
  FileProgress download("full backup");
  Work replay("log", "objects");
  FileProgress save("snapshot save");
  options.target = *target;
  options.on_download = [&](uint64_t done, uint64_t all) {
    if (all >= kShownBytesMin) download.Update(done, all);
    if (done == all) download.Finish();
    return replay.Check();
  };
  options.on_replay = std::bind_front(&Work::Count, &replay);
  const auto on_saved = [&](uint64_t done, uint64_t all) {
    replay.Finish();
    if (all >= kShownBytesMin) save.Update(done, all);
  };
  server::Restored restored;
  const auto recovered =
      wanted.file.empty()
          ? archive::RestoreDirectory(options, *directory, &restored)
          : archive::RestoreBackupFile(options, {wanted.file, recipients}, on_saved);
  download.Finish();
  replay.Finish();
  save.Finish();
  RETURN_IF_ERROR(recovered.status());
  ReportMoment(arguments, *recovered, restored);
  if (target->time_ms.has_value() && wanted.initial_cluster.contains(',')) {
    std::cout << "Restore the other members with --to=" << archive::TimeText(*target->time_ms)
              << "\n";
  }
  return kDone;
}

Exit RunArchive(Command* command, const ArchiveArguments& wanted, ArchiveJob verb) {
  const Arguments& arguments = command->arguments;
  const auto store = archive::OpenStore({wanted.url, wanted.instance_credentials});
  if (!store.ok()) return Fail(store.status(), kBadUsage);
  if (verb == ArchiveJob::kList) return ListWindows(arguments, store->get());
  ASSIGN_OR_RETURN(const auto identities, age::ReadIdentities(arguments.snapshot.identity_file));
  const archive::RecoveryOptions options = {.store = store->get(), .identities = identities};
  return verb == ArchiveJob::kVerify ? VerifyObjects(arguments, options)
                                     : RestoreMoment(arguments, wanted, options);
}

CLI::App* WithArchiveUrl(CLI::App* verb, ArchiveArguments* archive) {
  verb->add_option("url", archive->url, "file:///PATH or s3://BUCKET/PREFIX")->required();
  verb->add_flag("--instance-credentials", archive->instance_credentials,
                 "ask the metadata service of the instance for S3 credentials");
  return verb;
}

void AddArchiveRestore(CLI::App* group, const std::shared_ptr<ArchiveArguments>& wanted,
                       Arguments* arguments) {
  SnapshotArguments* snapshot = &arguments->snapshot;
  CLI::App* restore = WithArchiveUrl(
      AddVerb(group, "restore", "Creates the data directory of one member from any moment",
              {With(RunArchive, wanted, ArchiveJob::kRestore), kOffline | kTakesSignals},
              arguments),
      wanted.get());
  restore->add_option("--to", wanted->to,
                      "a revision, a time, or for example '10m ago' (default: the newest moment)");
  restore->add_option("--timeline", wanted->timeline,
                      "the timeline of that moment (default: the newest that has begun by then)");
  AddIdentityFile(restore, &snapshot->identity_file);
  const size_t first_of_directory = restore->get_options().size();
  AddRestoreFlags(restore, snapshot);
  const std::vector<CLI::Option*> options = restore->get_options();
  CLI::Option* output = restore
                            ->add_option("--output", snapshot->file,
                                         "writes an ordinary backup instead. - is standard output")
                            ->check(CheckNotBlank);
  for (size_t i = first_of_directory; i < options.size(); ++i) output->excludes(options[i]);
  AddRecipientsFile(restore, &snapshot->recipients_file);
  restore->get_option("--recipients-file")->needs(output);
  AddNote(
      restore,
      "Run this command once for each member, with the same moment, --initial-cluster and token.");
  AddExamples(restore, {"archive restore s3://backups/datum --to '10m ago' --output moment.db"});
}

}  // namespace

void AddArchive(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<ArchiveArguments>();
  CLI::App* group =
      AddGroup(parent, "archive", "Reads the archive of a cluster, or moves it to another one");
  WithArchiveUrl(
      AddVerb(group, "list", "Shows the moments of an archive, without checking its objects",
              {With(RunArchive, wanted, ArchiveJob::kList), kNoFields | kOffline}, arguments),
      wanted.get());
  CLI::App* verify =
      AddVerb(group, "verify", "Reads and checks every object of an archive",
              {With(RunArchive, wanted, ArchiveJob::kVerify), kNoFields | kOffline | kTakesSignals},
              arguments);
  AddIdentityFile(WithArchiveUrl(verify, wanted.get()), &arguments->snapshot.identity_file);
  AddArchiveRestore(group, wanted, arguments);
}

}  // namespace client

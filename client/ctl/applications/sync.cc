// SPDX-License-Identifier: Apache-2.0

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <iostream>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/random.h"
#include "base/status.h"
#include "base/time.h"
#include "base/utf8.h"
#include "client/ctl/applications/synced_folder.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/files/child.h"
#include "client/ctl/text.h"
#include "client/subscription.h"

namespace client {
namespace {

struct SyncArguments {
  std::string check;
  std::string reload;
  absl::Duration timeout = absl::Seconds(30);
  std::string name;
  bool once = false;
};

absl::StatusOr<KeysAtMoment> ReadCurrent(const Client& client, const std::string& prefix) {
  RETURN_IF_ERROR(FindClusterInCharge(client, prefix));
  absl::StatusOr<KeysAtMoment> keys = ReadPrefix(client, prefix, std::nullopt);
  if (!absl::IsResourceExhausted(keys.status())) return keys;
  // Under a limit of requests, the question above may use up the allowance each time.
  absl::SleepFor(absl::Seconds(1));
  return ReadPrefix(client, prefix, std::nullopt);
}

using datum::applications::ReportRequest;

// A check or a reload may fail for a cause that passes, such as a program that is still starting.
constexpr base::Duration kFirstRetry = std::chrono::seconds(2);
constexpr base::Duration kLongestRetry = std::chrono::minutes(5);
// With the words before it, this fits into a report.
constexpr size_t kCommandOutputBytes = 900;

// Puts revisions into the folder, and keeps the report about the last one.
class Installer {
 public:
  Installer(const SyncArguments& wanted, const std::string& prefix, const SyncedFolder* folder)
      : wanted_(wanted), prefix_(prefix), folder_(*folder) {
    std::array<char, 256> host{};
    gethostname(host.data(), host.size() - 1);
    report_.set_id(base::EntropySeed());
    report_.set_name(
        base::AsUtf8(wanted.name.empty() ? absl::StrCat("sync@", host.data()) : wanted.name));
    report_.add_prefixes(prefix);
  }

  const ReportRequest& report() const { return report_; }
  bool WantsRetry() const { return clock_.Now() >= retry_at_; }

  void Take(KeysAtMoment keys) {
    Files files = FilesOf(&keys);
    // Files that were refused must not come back with each new connection.
    const bool is_repeated = !refusal_.ok() && files == refused_files_;
    if (!is_repeated || WantsRetry()) {
      refusal_ = Install(files, keys.revision);
      refused_files_ = refusal_.ok() ? Files() : std::move(files);
      retry_pause_ = is_repeated ? std::min(2 * retry_pause_, kLongestRetry) : kFirstRetry;
      const bool is_final = refusal_.ok() || absl::IsAborted(refusal_);
      retry_at_ = is_final ? base::kForever : clock_.Now() + retry_pause_;
      report_.set_refusal(
          base::AsUtf8(std::string(refusal_.message()), ReportRequest::REFUSAL_BYTES_MAX));
      if (!refusal_.ok()) {
        std::cerr << "Refused revision " << keys.revision << ": "
                  << base::Printable(report_.refusal()) << "\n";
      }
    }
    report_.set_refused_revision(refusal_.ok() ? 0 : keys.revision);
    if (refusal_.ok()) report_.set_accepted_revision(keys.revision);
  }

  // The next member may have been restored, so that the same numbers mean other revisions.
  void ForgetRevisions() {
    report_.clear_accepted_revision();
    report_.clear_refused_revision();
  }

 private:
  Files FilesOf(KeysAtMoment* keys) {
    Files files;
    std::vector<std::string> unfit;
    for (auto& [key, datum] : keys->datums) {
      if (WhyNoFileName(std::string_view(key).substr(prefix_.size())).empty()) {
        files[key.substr(prefix_.size())] = std::move(*datum.mutable_value());
      } else {
        unfit.push_back(key);
      }
    }
    if (!unfit.empty() && unfit != unfit_) {
      std::cerr << "Warning: no file can have the name of " << Examples(unfit) << "\n";
    }
    unfit_ = std::move(unfit);
    return files;
  }

  // Errors: Aborted if the files are the cause for certain.
  absl::Status Install(const Files& files, int64_t revision) const {
    if (files.empty()) return absl::AbortedError("no key has the prefix " + GoQuoted(prefix_));
    const SyncedFolder::Path good = folder_.Good();
    if (good == folder_.Current() && folder_.Has(files)) {
      return folder_.OwesReload() ? Reload(good) : absl::OkStatus();
    }
    if (wanted_.reload.empty() && !folder_.Current().empty() && folder_.WasRefused(files)) {
      return absl::AbortedError(
          "a reload has refused these files. A run with --reload tries again");
    }
    const auto check = [&](const auto& version) {
      return RunHook("--check", wanted_.check, version);
    };
    if (!wanted_.check.empty()) RETURN_IF_ERROR(folder_.TryDeletes(files, revision, check));
    ASSIGN_OR_RETURN(const SyncedFolder::Path version, folder_.Prepare(files, revision));
    if (absl::Status checked = check(version); !checked.ok()) {
      checked.Update(folder_.ResetSpares().status());
      return checked;
    }
    if (!folder_.Current().empty()) RETURN_IF_ERROR(folder_.SetOwesReload(true));
    RETURN_IF_ERROR(folder_.SwitchTo(version));
    absl::Status reloaded = Reload(version);
    if (reloaded.ok()) {
      RETURN_IF_ERROR(folder_.MarkGood(version));
      std::cout << "Switched to revision " << revision << "\n" << std::flush;
    }
    // The program may need the first files before it can start.
    if (reloaded.ok() || good.empty()) return reloaded;
    RETURN_IF_ERROR(folder_.SwitchTo(good));
    if (!Reload(good).ok()) return reloaded;
    RETURN_IF_ERROR(folder_.MarkRefused(files));
    return absl::AbortedError(reloaded.message());
  }

  // A run without the flag leaves the reload to the next run that has it.
  absl::Status Reload(const SyncedFolder::Path& version) const {
    if (wanted_.reload.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(RunHook("--reload", wanted_.reload, version));
    return folder_.SetOwesReload(false);
  }

  // The command gets a path and a number that this process has made, and nothing of the keys.
  absl::Status RunHook(const char* flag, const std::string& command,
                       const SyncedFolder::Path& version) const {
    if (command.empty()) return absl::OkStatus();
    const auto ran =
        RunChild({.words = {"/bin/sh", "-c", command},
                  .variables = {"DATUM_DIR=" + SyncedFolder::FolderOf(version).string(),
                                "DATUM_REVISION=" + SyncedFolder::RevisionOf(version)},
                  .timeout = wanted_.timeout,
                  .output_bytes_max = kCommandOutputBytes});
    if (ran.ok()) return absl::OkStatus();
    return absl::UnknownError(absl::StrCat(flag, " has failed: ", ran.status().message()));
  }

  const SyncArguments& wanted_;
  const std::string prefix_;
  const SyncedFolder& folder_;
  const base::SystemClock clock_;
  ReportRequest report_;
  std::vector<std::string> unfit_;
  absl::Status refusal_;
  Files refused_files_;
  base::Duration retry_pause_{};
  base::TimePoint retry_at_ = base::kForever;
};

// Passes each revision to the installer. It uses one member at a time, and takes them in turn.
class SyncLoop {
 public:
  SyncLoop(const Options& options, std::string prefix, Installer* installer)
      : options_(options), prefix_(std::move(prefix)), installer_(*installer) {}

  int Run() {
    const EndSignals signals([this] { stops_ = true; });
    base::Random random(base::EntropySeed());
    const size_t members = options_.endpoints.size();
    for (size_t turn = random.Below(members); !stops_; ++turn) {
      const std::string& endpoint = options_.endpoints[turn % members];
      const absl::Status ended = Follow(endpoint);
      if (ended.ok()) break;
      // A wrong password or a missing right.
      if (!has_read_ && (absl::IsInvalidArgument(ended) || absl::IsPermissionDenied(ended))) {
        return Fail(ended, kFailed);
      }
      WarnOnce(endpoint, ended);
      // Applications must not all come back at the same moment.
      const size_t rounds = std::min<size_t>(++failures_ / members, 5);
      absl::SleepFor(absl::Milliseconds(random.Below(uint64_t{50} << rounds)));
    }
    return kDone;
  }

 private:
  // Returns OK after a signal.
  absl::Status Follow(const std::string& endpoint) {
    // A new client also reads renewed certificates.
    Options options = options_;
    options.endpoints = {endpoint};
    options.rounds_max = 1;
    ASSIGN_OR_RETURN(const auto client, Client::Create(options));
    installer_.ForgetRevisions();
    std::unique_ptr<Subscription> subscription;
    while (!stops_) {
      ASSIGN_OR_RETURN(KeysAtMoment keys, ReadCurrent(*client, prefix_));
      has_read_ = true;
      const int64_t revision = keys.revision;
      if (subscription == nullptr) {
        ASSIGN_OR_RETURN(subscription, Subscription::Open(*client, installer_.report(), revision));
      }
      installer_.Take(std::move(keys));
      subscription->Report(installer_.report());
      for (bool changed = false; !changed && !stops_ && !installer_.WantsRetry();) {
        ASSIGN_OR_RETURN(changed, subscription->AwaitChange(revision, absl::Milliseconds(250)));
        if (std::exchange(failures_, 0) > 0) std::cerr << "Connected to " << endpoint << "\n";
        causes_.clear();
      }
    }
    return absl::OkStatus();
  }

  void WarnOnce(const std::string& endpoint, const absl::Status& ended) {
    constexpr size_t kCausesMax = 100;
    const std::string text(ended.message());
    std::string cause = text;
    std::erase_if(cause, absl::ascii_isdigit);
    if (causes_.size() == kCausesMax) causes_.clear();
    if (!causes_.insert(endpoint + cause).second) return;
    std::cerr << "Warning: " << endpoint << ": " << base::Printable(text) << ". The files stay\n";
  }

  const Options& options_;
  const std::string prefix_;
  Installer& installer_;
  std::atomic<bool> stops_ = false;
  bool has_read_ = false;
  // Since the last connection that has worked.
  size_t failures_ = 0;
  std::set<std::string> causes_;
};

Exit RunSync(Command* command, const SyncArguments& wanted) {
  const Arguments& arguments = command->arguments;
  const std::string prefix = FolderPrefix(arguments.keys.prefix.value_or(""));
  if (prefix.empty()) return RefuseEmptyPrefix();
  if (prefix == "/") {
    RETURN_IF_ERROR(Confirm(arguments, {"the prefix \"/\" is the top of the store"}, Asks::kNever));
  }
  ASSIGN_OR_RETURN(const auto folder, SyncedFolder::Open(arguments.keys.folder.value_or("")));
  // A file beyond `ulimit -f` is then a refusal. Commands would inherit SIG_IGN.
  std::signal(SIGXFSZ, [](int) {});
  Installer installer(wanted, prefix, folder.get());
  if (!wanted.once) return SyncLoop(arguments.options, prefix, &installer).Run();
  ASSIGN_OR_RETURN(auto keys, ReadCurrent(*command->client, prefix));
  installer.Take(std::move(keys));
  return installer.report().refused_revision() == 0 ? kDone : kFailed;
}

}  // namespace

void AddSync(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<SyncArguments>();
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "sync", "Keeps a folder at the newest good revision. Only for Datum",
              {With(RunSync, wanted), kTakesSignals | kCautious}, arguments);
  AddText(app, "folder", &keys->folder, "becomes a link to the files. It must be new or empty")
      ->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  app->add_option("--check", wanted->check, "a shell command that must accept the new files");
  app->add_option("--reload", wanted->reload, "a shell command that runs after each switch");
  AddDuration(app, "--exec-timeout", &wanted->timeout, "the time limit of each of these commands");
  app->add_option("--name", wanted->name, "the name in reports (default: sync@HOST)");
  app->add_flag("--once", wanted->once, "end after the present revision");
  AddNote(app,
          "Both commands get the folder with the new files in DATUM_DIR, and their revision in\n"
          "DATUM_REVISION. If one fails, the last good files stay, and its output is reported.");
  app->callback([=] { arguments->traits &= wanted->once ? ~kTakesSignals : ~0; });
  AddExamples(app, {"sync /etc/nginx/sites --prefix /nginx/ --reload 'nginx -s reload'"});
}

}  // namespace client

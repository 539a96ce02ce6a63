// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/applications/installer.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/age/sealed.h"
#include "base/crc32c.h"
#include "base/random.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/files/child.h"
#include "client/ctl/text.h"

namespace client {
namespace {

using datum::applications::ReportRequest;

// A check or a reload may fail for a cause that passes, such as a program that is still starting.
constexpr base::Duration kFirstRetry = std::chrono::seconds(2);
constexpr base::Duration kLongestRetry = std::chrono::minutes(5);
// With the start of the error text, this much output fits into a report.
constexpr size_t kCommandOutputBytes = 900;
constexpr base::Duration kHealthPause = std::chrono::seconds(1);

// A rollout needs a canary of each program, and tells programs apart by name. So different commands
// get different names.
std::string DefaultName(const SyncArguments& wanted) {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  if (wanted.health.empty()) return absl::StrCat("sync@", host.data());
  const uint32_t commands =
      base::Crc32c(absl::StrCat(wanted.check, "\n", wanted.reload, "\n", wanted.health));
  return absl::StrCat("sync-", absl::Hex(commands), "@", host.data());
}

void WarnOf(const absl::Status& status) {
  if (!status.ok())
    std::cerr << "Warning: " << base::Printable(std::string(status.message())) << "\n";
}

}  // namespace

Installer::Installer(const SyncArguments& wanted, const std::string& prefix,
                     const SyncedFolder* folder, const base::Clock* clock)
    : wanted_(wanted),
      prefix_(prefix),
      folder_(*folder),
      clock_(*clock),
      retry_pause_(kFirstRetry) {
  report_.set_id(base::EntropySeed());
  report_.set_name(base::AsUtf8(wanted.name.empty() ? DefaultName(wanted) : wanted.name));
  report_.add_prefixes(prefix);
  report_.mutable_labels()->Assign(wanted.labels.begin(), wanted.labels.end());
}

bool Installer::NoteKeys(const KeysAtMoment& keys) {
  if (report_.had_keys() || (keys.datums.empty() && folder_.Current().empty())) return false;
  report_.set_had_keys(true);
  return true;
}

bool Installer::AwaitKilledRun(const Predicate& gives_up) const {
  if (!ChildGuard::IsActiveIn(folder_.versions())) return false;
  std::cerr << "Waiting for the reload of a killed run\n";
  while (!gives_up() && ChildGuard::IsActiveIn(folder_.versions()))
    absl::SleepFor(absl::Milliseconds(50));
  return true;
}

void Installer::Take(KeysAtMoment keys, const Predicate& may_have_ended) {
  if (phase_ == kWritten) phase_ = trial_.rollout() == 0 ? kNone : kOffered;
  // A failed trial returns to the good files. So first add what was written during the last trial.
  if (phase_ == kOffered && folder_.HasTrial()) {
    stored_ = keys;
    InstallStored();
  }
  const bool tries = phase_ != kNone && Try(keys, may_have_ended);
  stored_ = std::move(keys);
  if (!tries) LeaveTrial();
}

void Installer::InstallStored() {
  if (!stored_.has_value()) {
    ReturnToGood();
    RepeatReload();
    return PlanReload();
  }
  KeysAtMoment keys = *std::exchange(stored_, std::nullopt);
  absl::StatusOr<Files> opened = FilesOf(&keys);
  Files files = opened.ok() ? std::move(*opened) : Files();
  if (folder_.HasTrial() && !folder_.Has(files) && SyncedFolder::Has(files, folder_.Good()))
    ReturnToGood();
  // Files that were refused must not come back with each new connection.
  const bool is_repeated = !refusal_.ok() && files == refused_files_;
  if (!opened.ok()) {
    // The identity file may change at any time.
    const bool is_new = std::exchange(refusal_, opened.status()) != opened.status();
    retry_pause_ = is_new ? kFirstRetry : std::min(2 * retry_pause_, kLongestRetry);
    retry_at_ = clock_.Now() + retry_pause_;
    refused_files_.clear();
    if (is_new) NoteRefusal(keys.revision);
  } else if (!is_repeated || WantsRetry()) {
    if (!folder_.Has(files)) RepeatReload();
    refusal_ = Install(files, keys.revision, /*rollout=*/0);
    refused_files_ = refusal_.ok() ? Files() : std::move(files);
    retry_pause_ = is_repeated ? std::min(2 * retry_pause_, kLongestRetry) : kFirstRetry;
    const bool is_final = refusal_.ok() || absl::IsAborted(refusal_);
    retry_at_ = is_final ? base::kForever : clock_.Now() + retry_pause_;
    NoteRefusal(keys.revision);
  }
  // The trial must end also if a check has refused the stored keys.
  ReturnToGood();
  PlanReload();
  report_.set_refused_revision(refusal_.ok() ? 0 : keys.revision);
  if (refusal_.ok()) report_.set_accepted_revision(keys.revision);
  // Without good files, a trial has no way back.
  report_.set_tries(!folder_.Good().empty());
}

void Installer::NoteRefusal(int64_t revision) {
  report_.set_refusal(
      base::AsUtf8(std::string(refusal_.message()), ReportRequest::REFUSAL_BYTES_MAX));
  if (refusal_.ok()) return;
  std::cerr << "Refused revision " << revision << ": " << base::Printable(report_.refusal())
            << "\n";
}

void Installer::ForgetRevisions() {
  report_.clear_accepted_revision();
  report_.clear_refused_revision();
}

void Installer::SetTrial(datum::applications::Trial trial) {
  if (trial.rollout() != report_.rollout()) {
    const bool is_written = phase_ == kWritten || (phase_ == kRunning && trial.written_as() > 0);
    EndTrial();
    if (is_written) phase_ = kWritten;
    report_.set_rollout(trial.rollout());
    report_.clear_trial_failure();
  }
  if (!report_.trial_failure().empty()) return;
  trial_ = std::move(trial);
  if (phase_ == kNone && trial_.rollout() != 0) phase_ = kOffered;
}

bool Installer::Try(KeysAtMoment keys, const Predicate& may_have_ended) {
  for (const auto& change : trial_.changes()) {
    datum::config::Change& datum = keys.datums[change.key()];
    if (datum.mod_revision() != change.mod_revision()) return false;
    datum.set_value(change.value());
    if (change.deleted()) keys.datums.erase(change.key());
  }
  if (std::exchange(compared_for_, trial_.rollout()) != trial_.rollout()) {
    const bool fails = !RunHook("--health", wanted_.health, folder_.Current()).ok();
    was_harmed_ &= fails;
    report_.mutable_before()->set_failing(fails && !was_harmed_ ? "--health" : "");
  }
  // Never cancel a running trial: if it ended by being written, the old values would come back.
  const absl::StatusOr<Files> files = FilesOf(&keys);
  const absl::Status installed = !files.ok()
                                     ? files.status()
                                     : Install(*files, keys.revision, trial_.rollout(),
                                               phase_ == kOffered ? may_have_ended : nullptr);
  if (!installed.ok()) {
    if (!absl::IsCancelled(installed)) FailTrial(installed);
    return false;
  }
  refusal_ = absl::OkStatus();
  retry_at_ = base::kForever;
  report_.clear_refused_revision();
  report_.clear_refusal();
  report_.set_accepted_revision(keys.revision);
  if (std::exchange(phase_, kRunning) == kRunning) return true;
  report_.set_tried_ms(1);
  tried_from_ = clock_.Now();
  checks_at_ = tried_from_ + kHealthPause;
  return true;
}

bool Installer::CheckHealth() {
  const base::TimePoint began = clock_.Now();
  if (phase_ != kRunning || began < checks_at_) return false;
  const absl::Status checked = RunHook("--health", wanted_.health, folder_.Current());
  checks_at_ = clock_.Now() + kHealthPause;
  report_.set_tried_ms((began - tried_from_) / std::chrono::milliseconds(1));
  // A check that has failed before the trial counts again once it has passed.
  if (checked.ok()) report_.clear_before();
  was_harmed_ = !checked.ok() && report_.before().failing().empty();
  if (was_harmed_) FailTrial(checked);
  return true;
}

void Installer::FailTrial(const absl::Status& why) {
  report_.set_trial_failure(
      base::AsUtf8(std::string(why.message()), ReportRequest::REFUSAL_BYTES_MAX));
  std::cerr << "Refused rollout " << report_.rollout() << ": "
            << base::Printable(report_.trial_failure()) << "\n";
  retry_pause_ = kFirstRetry;
  EndTrial();
}

void Installer::EndTrial() {
  // The program has accepted the revision only together with the trial's values.
  if (phase_ == kRunning) report_.clear_accepted_revision();
  report_.clear_tried_ms();
  phase_ = kNone;
  trial_.Clear();
}

void Installer::LeaveTrial() {
  EndTrial();
  InstallStored();
}

void Installer::LeaveEndedTrial() {
  if (phase_ <= kOffered && folder_.HasTrial()) InstallStored();
}

void Installer::PlanReload() {
  if (!wanted_.reload.empty() && folder_.OwesReload())
    retry_at_ = std::min(retry_at_, clock_.Now() + retry_pause_);
}

void Installer::RepeatReload() {
  if (!WantsRetry() || !folder_.OwesReload() || ChildGuard::IsActiveIn(folder_.versions())) return;
  Reload(folder_.Current()).IgnoreError();
  retry_pause_ = std::min(2 * retry_pause_, kLongestRetry);
  retry_at_ = clock_.Now() + retry_pause_;
}

void Installer::ReturnToGood() const {
  if (!folder_.HasTrial()) return;
  absl::Status left = folder_.SetOwesReload(true);
  left.Update(SwitchBackTo(folder_.Good()));
  const bool has_returned = left.ok();
  left.Update(Reload(folder_.Current()));
  left.Update(folder_.ResetSpares().status());
  WarnOf(left);
  // This comes last, because a single run dies here if its output has no reader.
  if (has_returned)
    std::cout << "Returned to revision " << SyncedFolder::RevisionOf(folder_.Good()) << "\n"
              << std::flush;
}

absl::StatusOr<Files> Installer::FilesOf(KeysAtMoment* keys) {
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
  RETURN_IF_ERROR(OpenSecrets(&files));
  return files;
}

absl::Status Installer::OpenSecrets(Files* files) const {
  std::vector<std::string> sealed;
  for (const auto& [name, content] : *files) {
    if (age::IsSealed(content)) sealed.push_back(prefix_ + name);
  }
  if (sealed.empty()) return absl::OkStatus();
  if (wanted_.identity_file.empty()) {
    // Outside a policy, an age file is a value like others. The user's commands may open it.
    ASSIGN_OR_RETURN(const bool has_secret, has_secret_ ? has_secret_(sealed) : true);
    if (!has_secret) return absl::OkStatus();
    return absl::FailedPreconditionError("--identity-file is needed to open " +
                                         Examples(sealed, "secret"));
  }
  const auto identities = age::ReadIdentities(wanted_.identity_file);
  if (!identities.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("there is no identity: ", identities.status().message()));
  }
  for (const std::string& key : sealed) {
    std::string& content = (*files)[key.substr(prefix_.size())];
    absl::StatusOr<std::string> plain = age::Unseal(*identities, content);
    if (!plain.ok())
      return absl::UnknownError(absl::StrCat(GoQuoted(key), ": ", plain.status().message()));
    content = *std::move(plain);
  }
  return absl::OkStatus();
}

absl::Status Installer::Install(const Files& files, int64_t revision, int64_t rollout,
                                const Predicate& is_unwanted) {
  if (files.empty()) return absl::AbortedError("no key has the prefix " + GoQuoted(prefix_));
  if (folder_.HasTrial() && folder_.Has(files)) {
    if (rollout != 0) return absl::OkStatus();
    RETURN_IF_ERROR(folder_.RenameCurrent(revision));
    return Keep(files, folder_.Current(), revision);
  }
  const SyncedFolder::Path good = folder_.Good();
  if (good == folder_.Current() && folder_.Has(files)) {
    // Ignore an error, because the folder may be read-only.
    folder_.NoteWritten(files, good).IgnoreError();
    good_files_ = files;
    if (!folder_.OwesReload()) return absl::OkStatus();
    absl::Status reloaded = Reload(good);
    // The reload may have written into the folder.
    if (!folder_.Has(files)) good_files_.clear();
    return reloaded;
  }
  if (wanted_.reload.empty() && !folder_.Current().empty() && folder_.WasRefused(files)) {
    return absl::AbortedError("a reload has refused these files. A run with --reload tries again");
  }
  const auto check = [&](const auto& version) {
    return RunHook("--check", wanted_.check, version);
  };
  // A reload may skip the revision that it has loaded, so a trial needs a number of its own.
  const std::string number =
      rollout != 0 ? absl::StrCat(revision, ".", rollout) : absl::StrCat(revision);
  if (!wanted_.check.empty()) RETURN_IF_ERROR(folder_.TryDeletes(files, number, check));
  ASSIGN_OR_RETURN(const SyncedFolder::Path version, folder_.Prepare(files, number, rollout != 0));
  absl::Status checked = check(version);
  if (is_unwanted && is_unwanted()) checked.Update(absl::CancelledError());
  if (!checked.ok()) {
    checked.Update(folder_.ResetSpares().status());
    return checked;
  }
  if (!folder_.Current().empty()) RETURN_IF_ERROR(folder_.SetOwesReload(true));
  RETURN_IF_ERROR(folder_.SwitchTo(version));
  absl::Status reloaded = Reload(version);
  if (reloaded.ok() && rollout != 0)
    std::cout << "Trying rollout " << rollout << "\n" << std::flush;
  if (reloaded.ok()) return rollout != 0 ? reloaded : Keep(files, version, revision);
  // The program may need the first files before it can start.
  if (good.empty()) return reloaded;
  RETURN_IF_ERROR(SwitchBackTo(good));
  if (!Reload(good).ok() || rollout != 0) return reloaded;
  RETURN_IF_ERROR(folder_.MarkRefused(files));
  return absl::AbortedError(reloaded.message());
}

absl::Status Installer::Keep(const Files& files, const SyncedFolder::Path& version,
                             int64_t revision) {
  good_files_.clear();
  RETURN_IF_ERROR(folder_.MarkGood(version));
  if (SyncedFolder::Has(files, version)) good_files_ = files;
  // The former version has the former secrets.
  if (!wanted_.identity_file.empty()) WarnOf(folder_.ResetSpares().status());
  std::cout << "Switched to revision " << revision << "\n" << std::flush;
  return absl::OkStatus();
}

// Somebody may have edited the good files since the program has loaded them.
absl::Status Installer::SwitchBackTo(const SyncedFolder::Path& good) const {
  if (!good_files_.empty()) WarnOf(SyncedFolder::Repair(good_files_, good));
  return folder_.SwitchTo(good);
}

// A run without --reload leaves the reload to the next run that has the flag.
absl::Status Installer::Reload(const SyncedFolder::Path& version) const {
  if (wanted_.reload.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(RunHook("--reload", wanted_.reload, version, folder_.versions()));
  return folder_.SetOwesReload(false);
}

// The command gets a path and a number that this process has made, and nothing of the keys.
absl::Status Installer::RunHook(const char* flag, const std::string& command,
                                const SyncedFolder::Path& version,
                                const std::string& guarded_in) const {
  if (command.empty()) return absl::OkStatus();
  const auto ran = RunChild({.words = {"/bin/sh", "-c", command},
                             .variables = {"DATUM_DIR=" + SyncedFolder::FolderOf(version).string(),
                                           "DATUM_REVISION=" + SyncedFolder::RevisionOf(version)},
                             .timeout = wanted_.timeout,
                             .output_bytes_max = kCommandOutputBytes,
                             .guarded_in = guarded_in});
  if (ran.ok()) return absl::OkStatus();
  absl::Status failed =
      absl::UnknownError(absl::StrCat(flag, " has failed: ", ran.status().message()));
  if (wanted_.identity_file.empty()) return failed;
  // The output may quote a secret, and each reader of the keys sees the report.
  WarnOf(failed);
  return absl::UnknownError(absl::StrCat(flag, " has failed. The log of sync has its output"));
}

}  // namespace client

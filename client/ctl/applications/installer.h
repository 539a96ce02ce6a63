// SPDX-License-Identifier: Apache-2.0
//
// installer.h: for `datumctl sync`, writes each revision into the folder, runs the user's check and
// reload commands, and keeps the report for the cluster. It does the same for a trial: the
// unwritten values of a rollout. After a failure it returns to the good files, which are the last
// stored keys that the program has loaded.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "client/ctl/applications/synced_folder.h"
#include "client/ctl/configuration/past.h"
#include "proto/applications.pb.h"

namespace client {

struct SyncArguments {
  std::string check;
  std::string reload;
  std::string health;
  absl::Duration timeout = absl::Seconds(30);
  std::string name;
  std::string identity_file;
  std::vector<std::string> labels;
  bool once = false;
};

class Installer {
 public:
  using Predicate = std::function<bool()>;

  // `wanted`, `folder` and `clock` must outlive this.
  Installer(const SyncArguments& wanted, const std::string& prefix, const SyncedFolder* folder,
            const base::Clock* clock);

  const datum::applications::ReportRequest& report() const { return report_; }
  // Call this before Take, whose commands may hang. Returns true if it has changed the report.
  bool NoteKeys(const KeysAtMoment& keys);
  bool WantsRetry() const { return clock_.Now() >= retry_at_; }

  // Waits for the reload of a killed run. Returns false if there was none.
  bool AwaitKilledRun(const Predicate& gives_up) const;
  // Installs the keys, with the trial over them if one is set. A new trial is dropped if
  // `may_have_ended` is true after the check command.
  void Take(KeysAtMoment keys, const Predicate& may_have_ended = nullptr);
  // The next member may have been restored, so that the same numbers mean other revisions.
  void ForgetRevisions();

  // Tells whether a policy seals one of some keys. It may be null while Take is not called.
  using HasSecret = std::function<absl::StatusOr<bool>(const std::vector<std::string>& keys)>;
  void set_has_secret(HasSecret has_secret) { has_secret_ = std::move(has_secret); }

  // Takes effect at the next Take, whose keys must be read after the trial has come.
  void SetTrial(datum::applications::Trial trial);
  // Returns true if a check was due, and has changed the report.
  bool CheckHealth();
  // Returns to the good files, also from the trial of an earlier run.
  void LeaveTrial();
  // Like LeaveTrial, but only if the trial has ended without being written. A next trial stays set.
  void LeaveEndedTrial();
  // True from the message that the trial was written until the next Take.
  bool is_trial_written() const { return phase_ == kWritten; }

 private:
  // Where `trial_` stands. In kWritten, the folder has the last trial, and `trial_` may be the
  // next.
  enum Phase { kNone, kOffered, kRunning, kWritten };

  // Installs the keys with the trial over them. Returns false if it has not done so.
  bool Try(KeysAtMoment keys, const Predicate& may_have_ended);
  // Installs `stored_`, or else returns to the good files.
  void InstallStored();
  void FailTrial(const absl::Status& why);
  void EndTrial();
  void ReturnToGood() const;
  // Schedules a retry: after a failed reload, the program may still run with bad files.
  void PlanReload();
  void RepeatReload();
  // Opens the sealed values.
  absl::StatusOr<Files> FilesOf(KeysAtMoment* keys);
  absl::Status OpenSecrets(Files* files) const;
  void NoteRefusal(int64_t revision);
  // Errors: Aborted if the files are the cause for certain. Cancelled if `is_unwanted`.
  // `rollout` is 0 for the stored keys.
  absl::Status Install(const Files& files, int64_t revision, int64_t rollout,
                       const Predicate& is_unwanted = nullptr);
  // Call this when the program has loaded the stored keys as `version`.
  absl::Status Keep(const Files& files, const SyncedFolder::Path& version, int64_t revision);
  absl::Status SwitchBackTo(const SyncedFolder::Path& good) const;
  absl::Status Reload(const SyncedFolder::Path& version) const;
  absl::Status RunHook(const char* flag, const std::string& command,
                       const SyncedFolder::Path& version, const std::string& guarded_in = "") const;

  const SyncArguments& wanted_;
  const std::string prefix_;
  const SyncedFolder& folder_;
  const base::Clock& clock_;
  datum::applications::ReportRequest report_;
  HasSecret has_secret_;
  // The keys that no file can be named after, as in the last warning.
  std::vector<std::string> unfit_;
  // Empty if this run has not accepted any files, or if the user's commands change them.
  Files good_files_;
  absl::Status refusal_;
  Files refused_files_;
  base::Duration retry_pause_;
  base::TimePoint retry_at_ = base::kForever;
  Phase phase_ = kNone;
  datum::applications::Trial trial_;
  // The last rollout before whose trial the health was checked.
  int64_t compared_for_ = 0;
  // The health check has failed since a trial. That is no old trouble, or a retry would pass.
  bool was_harmed_ = false;
  // The stored keys, without the trial's values. They may be newer than the good files.
  std::optional<KeysAtMoment> stored_;
  base::TimePoint tried_from_;
  base::TimePoint checks_at_;
};

}  // namespace client

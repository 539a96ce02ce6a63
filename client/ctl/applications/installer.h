// SPDX-License-Identifier: Apache-2.0
//
// installer.h: puts revisions and trials into the folder of `sync`, and keeps the report about
// them.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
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
  std::vector<std::string> labels;
  bool once = false;
};

class Installer {
 public:
  using Question = std::function<bool()>;

  // `wanted`, `folder` and `clock` must outlive this.
  Installer(const SyncArguments& wanted, const std::string& prefix, const SyncedFolder* folder,
            const base::Clock* clock);

  const datum::applications::ReportRequest& report() const { return report_; }
  // Before Take, whose commands may hang. Returns true if it has changed the report.
  bool NoteKeys(const KeysAtMoment& keys);
  bool WantsRetry() const { return clock_.Now() >= retry_at_; }

  // Waits for the reload of a killed run. Returns false if there was none.
  bool AwaitKilledRun(const Question& gives_up) const;
  // A trial is not begun if `may_have_ended` is true after its check.
  void Take(KeysAtMoment keys, const Question& may_have_ended = nullptr);
  // The next member may have been restored, so that the same numbers mean other revisions.
  void ForgetRevisions();

  // It counts from the next Take on, whose keys must be read after the trial has come.
  void SetTrial(datum::applications::Trial trial);
  // Returns true if a check was due, and has changed the report.
  bool CheckHealth();
  // Returns to the good files, also from the trial of an earlier run.
  void LeaveTrial();
  // The same, but only if the trial has ended without its write. A next trial stays set.
  void LeaveEndedTrial();
  // From the news of that write until the next Take.
  bool is_trial_written() const { return is_trial_written_; }

 private:
  // Returns false if the stored keys count.
  bool Try(KeysAtMoment keys, const Question& may_have_ended);
  void FailTrial(const absl::Status& why);
  void ForgetTrial();
  void ReturnToGood() const;
  // After a failed reload, the program may still run with a trial or with refused files.
  void PlanReload();
  void RepeatReload();
  Files FilesOf(KeysAtMoment* keys);
  // Errors: Aborted if the files are the cause for certain. Cancelled if `is_unwanted`.
  absl::Status Install(const Files& files, int64_t revision, const Question& is_unwanted = nullptr);
  // The program has loaded this version.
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
  std::vector<std::string> unfit_;
  // Empty if this run has not accepted any, or if the commands change them.
  Files good_files_;
  absl::Status refusal_;
  Files refused_files_;
  base::Duration retry_pause_;
  base::TimePoint retry_at_ = base::kForever;
  std::optional<datum::applications::Trial> trial_;
  bool is_trial_written_ = false;
  // The keys under the trial. They may be newer than the good files.
  std::optional<KeysAtMoment> stored_;
  base::TimePoint tried_from_;
  base::TimePoint checks_at_;
};

}  // namespace client

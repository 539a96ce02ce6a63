// SPDX-License-Identifier: Apache-2.0
//
// conductor.h: on the leader, asks all members for the applications of each rollout and each wait,
// gives the listing to a RolloutDriver or to Verdicts, and publishes what these conclude.
//
// Threads: Wake and ProgressOf from any. It has one of its own.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/batch_queue.h"
#include "base/named_thread.h"
#include "server/features/applications/applications_report.h"
#include "server/features/links.h"
#include "store/policy/policy_state.h"

namespace server {

class Conductor {
 public:
  // No call of a client causes these writes, or ends these rollouts.
  using Audit = std::function<void(const std::string& cause, const std::string& author,
                                   const datum::config::ApplyRequest& plan,
                                   const absl::StatusOr<int64_t>& revision)>;

  // All must outlive this.
  Conductor(const Survey::Parts& parts, const Gate* gate, const ApplicationsReport* applications,
            CheckRollout check_rollout, Audit audit);
  ~Conductor() { Stop(); }

  void Start();
  // Requires: the survey has not stopped yet.
  void Stop();
  Survey& survey() { return survey_; }
  // After a change of a rollout or a wait.
  void Wake() {
    events_.Push([] {});
  }
  // Nothing unless this member drives that rollout.
  std::optional<datum::policy::Progress> ProgressOf(int64_t id) const;

 private:
  struct Job;
  using JobRef = std::shared_ptr<Job>;
  using Command = etcdserverpb::InternalRaftRequest;

  // Begins the looks that are due. Returns the time of the next one.
  base::TimePoint Step();
  absl::Status FindJobs(const store::View& view);
  void Ask(const JobRef& job);
  void Look(const JobRef& job, const absl::Status& asked, const std::string& answer);
  absl::Status Drive(const store::View& view, const datum::applications::ListResponse& listing,
                     Job* job, Command* command);
  void Judge(const store::View& view, const datum::applications::ListResponse& listing, Job* job,
             Command* command) const;
  void Publish(const JobRef& job, Command command);
  void Record(const Job& job, const std::string& response) const;

  const Gate& gate_;
  const State& state_;
  const ApplicationsReport& applications_;
  const CheckRollout check_rollout_;
  const Audit audit_;
  // 0 unless this member leads.
  uint64_t term_ = 0;
  // It has found the jobs of earlier terms.
  bool has_caught_up_ = false;
  // By the id of their plan.
  std::map<int64_t, JobRef> jobs_;
  mutable std::mutex mutex_;
  std::map<int64_t, datum::policy::Progress> progress_;  // guarded by mutex_
  base::BatchQueue<std::function<void()>> events_;
  // Its own, so that the listings of clients cannot crowd it out.
  Survey survey_;
  base::NamedThread thread_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// rollout_runner.h: on the leader, runs each rollout (a change that applications try in stages) and
// each wait (for applications to accept a write). It asks all members for their applications, gives
// the listing to a RolloutDriver or to Verdicts, and publishes what these conclude.
//
// Threads: Wake and progress from any. It has one of its own while a rollout or a wait is open.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/batch_queue.h"
#include "base/worker.h"
#include "server/features/applications/applications_report.h"
#include "server/features/applications/rollout_driver.h"
#include "server/features/links.h"
#include "store/policy/policy_state.h"

namespace server {

// `keys` has those of the rollout, sorted. Errors: those of the view's reads.
absl::StatusOr<RolloutDriver::Neighbours> NeighboursOf(const store::View& view,
                                                       const store::ProposalRecord& record,
                                                       const std::vector<std::string>& keys);

class RolloutRunner {
 public:
  // Adds a write or a failed rollout to the audit log, because no client's call covers them.
  using Audit = std::function<void(const std::string& cause, const std::string& author,
                                   const datum::config::ApplyRequest& plan,
                                   const absl::StatusOr<int64_t>& revision)>;

  // All must outlive this.
  RolloutRunner(const Survey::Parts& parts, const Gate* gate,
                const ApplicationsReport* applications, CheckRollout check_rollout, Audit audit);
  ~RolloutRunner() { Stop(); }

  void Start();
  // Requires: the survey has not stopped yet.
  void Stop();
  Survey& survey() { return survey_; }
  // Call this after a rollout, a wait or the term has changed.
  void Wake() { worker_.Wake(); }
  // By the ids of the rollouts. Empty unless this member leads.
  std::map<int64_t, datum::policy::Progress> progress() const {
    const std::lock_guard lock(mutex_);
    return progress_;
  }

 private:
  struct Job;
  using JobRef = std::shared_ptr<Job>;
  using Command = etcdserverpb::InternalRaftRequest;

  // Runs `event` on the thread of Step.
  void Post(std::function<void()> event);
  // Asks for the listings that are due. Returns when Step must run again.
  base::TimePoint Step();
  absl::Status FindJobs(const store::View& view);
  absl::Status Prepare(const store::View& view, std::vector<std::string> keys, Job* job) const;
  void Ask(const JobRef& job);
  void TakeListing(const JobRef& job, const absl::Status& asked, const std::string& answer);
  absl::Status Drive(const store::View& view, const datum::applications::ListResponse& listing,
                     Job* job, Command* command);
  void Judge(const store::View& view, const datum::applications::ListResponse& listing, Job* job,
             Command* command) const;
  void Publish(const JobRef& job, Command command);
  void AuditWrite(const Job& job, const std::string& response) const;

  const Gate& gate_;
  const State& state_;
  const ApplicationsReport& applications_;
  const CheckRollout check_rollout_;
  const Audit audit_;
  // 0 unless this member leads.
  uint64_t term_ = 0;
  // True when FindJobs has run in this term. Jobs that it finds later are not inherited.
  bool has_caught_up_ = false;
  // By the id of their plan.
  std::map<int64_t, JobRef> jobs_;
  mutable std::mutex mutex_;
  std::map<int64_t, datum::policy::Progress> progress_;  // guarded by mutex_
  base::BatchQueue<std::function<void()>> events_;
  // A separate survey, so that the listings of clients cannot crowd out those of the runner.
  Survey survey_;
  base::Worker worker_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/rollout_runner.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/utf8.h"
#include "common/verdicts.h"
#include "glog/logging.h"
#include "rpc/typed.h"
#include "server/features/configuration/edits.h"
#include "server/replica/ancestry_change.h"
#include "store/format/keys.h"
#include "store/policy/refusal.h"
#include "store/policy/review.h"

namespace server {
namespace {

using datum::applications::ListResponse;

// Limits the jobs that are busy at once, because each may hold a listing of all members.
constexpr int kListingsMax = 4;
constexpr base::Duration kListingPause = std::chrono::milliseconds(100);
constexpr base::Duration kWriteRetryPause = std::chrono::seconds(5);

absl::StatusOr<std::vector<std::string>> KeysOfJob(const store::View& view, int64_t id) {
  ASSIGN_OR_RETURN(auto outline, store::ReadOutline(*view.reader, id));
  const datum::config::ApplyRequest plan = RequestOfPlan(std::move(outline));
  std::vector<std::string> keys;
  keys.reserve(plan.edits().size());
  for (const datum::config::Edit& edit : plan.edits()) {
    if (ChangesKey(edit)) keys.push_back(edit.key());
  }
  std::ranges::sort(keys);
  return keys;
}

}  // namespace

absl::StatusOr<RolloutDriver::Neighbours> NeighboursOf(const store::View& view,
                                                       const store::ProposalRecord& record,
                                                       const std::vector<std::string>& keys) {
  constexpr size_t kNeighboursMax = 1000;
  const store::KeySpace names = view.keys().WithoutValues();
  for (const std::string& key : keys) {
    ASSIGN_OR_RETURN(const bool exists, names.Get(key, store::kNewest, [](const auto&) {}));
    if (exists) return std::nullopt;
  }
  // By the length of their folder. Other programs may share the keys of a higher one.
  std::map<size_t, std::vector<std::string>> found = {{0, {}}};
  const auto visit = [&](std::string_view stored, const store::Datum&) {
    const std::string_view folder = stored.substr(0, stored.rfind('/') + 1);
    const auto next = std::ranges::lower_bound(keys, folder);
    if (next == keys.end() || !next->starts_with(folder)) return true;
    found[folder.size()].emplace_back(stored);
    return found[folder.size()].size() < kNeighboursMax;
  };
  // `put` names no prefix, so the look begins at the top folder.
  const std::string& common = record.proposal().common_prefix();
  const std::string prefix =
      record.prefix().ends_with('/') ? record.prefix() : common.substr(0, common.find('/', 1) + 1);
  RETURN_IF_ERROR(names.Scan({prefix, store::EndOfPrefix(prefix)}, store::kNewest, visit));
  return found.rbegin()->second;
}

// One running rollout, or one wait.
struct RolloutRunner::Job {
  // `revision` is the write or undo that a wait is about, and 0 for a rollout. Requires: a key.
  Job(int64_t plan, int64_t revision, const std::vector<std::string>& keys, base::TimePoint now)
      : id(plan), began(now), listed_at(now) {
    question.set_key(keys.front());
    question.set_range_end(keys.back() + '\0');
    common::AskAbout(keys, &question);
    question.set_guards_restarts(true);
    question.set_revision(revision);
    question.set_with_ended_trials(revision == 0);
    if (revision != 0) question.set_connected_at(store::PlanOfWait(plan));
  }

  const int64_t id;
  const base::TimePoint began;
  datum::applications::ListRequest question;
  // A rollout has the driver, and a wait has the verdicts.
  std::unique_ptr<RolloutDriver> driver;
  std::unique_ptr<common::Verdicts> verdicts;
  bool is_busy = false;
  int64_t edition = 0;
  // The applied index at which the plan was last found not to be outdated.
  raft::Index current_at;
  base::TimePoint listed_at;
  base::TimePoint due_at{};
  // Why the last write of the rollout was refused.
  absl::Status refusal;
  base::TimePoint writes_from{};
};

RolloutRunner::RolloutRunner(const Survey::Parts& parts, const Gate* gate,
                             const ApplicationsReport* applications, CheckRollout check_rollout,
                             Audit audit)
    : gate_(*gate),
      state_(*parts.state),
      applications_(*applications),
      check_rollout_(std::move(check_rollout)),
      audit_(std::move(audit)),
      survey_(parts, "canaries", "/datum.Peer/CanariesReport",
              std::bind_front(&ApplicationsReport::ListOwn, applications)) {}

void RolloutRunner::Start() {
  const auto step = [this] {
    for (const auto& event : events_.TakeNow()) event();
    const base::TimePoint due = Step();
    // A leader behind a fence has no jobs, and gets them without a commit of its own.
    if (!jobs_.empty() || !gate_.CheckInCharge().ok()) worker_.KeepAwake();
    return due - gate_.Now();
  };
  worker_.Repeat("rollouts", step, base::Worker::kUntilWoken);
}

void RolloutRunner::Stop() {
  events_.Close();
  worker_.Stop();
  worker_.Join();
}

void RolloutRunner::Post(std::function<void()> event) {
  events_.Push(std::move(event));
  Wake();
}

absl::Status RolloutRunner::Prepare(const store::View& view, std::vector<std::string> keys,
                                    Job* job) const {
  if (const store::ProposalRecord* const record = view.policy->FindProposal(job->id)) {
    ASSIGN_OR_RETURN(const auto neighbours, NeighboursOf(view, *record, keys));
    job->driver = std::make_unique<RolloutDriver>(std::move(keys), neighbours);
    if (!has_caught_up_) job->driver->NoteFault();
    return absl::OkStatus();
  }
  const int64_t revision = job->question.revision();
  common::Verdicts::Keys needed;
  for (std::string& key : keys) needed.emplace_back(std::move(key), revision);
  job->verdicts = std::make_unique<common::Verdicts>(std::move(needed), revision, job->began);
  const store::WaitRecord& wait = *view.policy->FindWait(job->question.connected_at());
  const int expected = std::max(wait.expected(), wait.outcome().wait().expected());
  job->verdicts->Expect(wait.outcome().has_verdict() ? 0 : expected, !has_caught_up_);
  return absl::OkStatus();
}

absl::Status RolloutRunner::FindJobs(const store::View& view) {
  const auto earlier = std::exchange(jobs_, {});
  if (view.format < store::kFormatOfRollouts) return absl::OkStatus();
  const auto add = [&](int64_t id, int64_t revision, int64_t edition) -> absl::Status {
    JobRef job = earlier.contains(id) ? earlier.at(id) : nullptr;
    if (job == nullptr || job->question.revision() != revision) {
      ASSIGN_OR_RETURN(auto keys, KeysOfJob(view, id));
      if (keys.empty()) return absl::OkStatus();
      job = std::make_shared<Job>(id, revision, keys, gate_.Now());
      RETURN_IF_ERROR(Prepare(view, std::move(keys), job.get()));
    }
    if (!job->is_busy && std::exchange(job->edition, edition) != edition) job->due_at = {};
    jobs_[id] = job;
    return absl::OkStatus();
  };
  for (const auto& [id, record] : view.policy->proposals) {
    if (store::IsRolling(record->proposal())) RETURN_IF_ERROR(add(id, 0, record->edition()));
  }
  for (const auto& [revision, wait] : view.policy->waits) {
    if (wait->outcome().is_over()) continue;
    RETURN_IF_ERROR(
        add(store::PlanOfWait(revision), std::max(revision, wait->outcome().undone_as()), 0));
  }
  return absl::OkStatus();
}

base::TimePoint RolloutRunner::Step() {
  const raft::NodeStatus status = gate_.replica().status();
  const bool leads = status.leader == status.self && gate_.CheckInCharge().ok() &&
                     state_.applied_term() == status.term;
  const uint64_t term = leads ? status.term.value() : 0;
  if (std::exchange(term_, term) != term) {
    jobs_.clear();
    has_caught_up_ = false;
  }
  // An error needs no handling here, because State reports damage itself.
  has_caught_up_ = leads && state_.WithView([&](const auto& view) { return FindJobs(*view); }).ok();
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(progress_, [&](const auto& each) { return !jobs_.contains(each.first); });
  }
  std::vector<JobRef> idle;
  for (const auto& [id, job] : jobs_) {
    if (!job->is_busy) idle.push_back(job);
  }
  std::ranges::sort(idle, {}, &Job::due_at);
  const base::TimePoint now = gate_.Now();
  size_t listings = jobs_.size() - idle.size();
  for (const JobRef& job : idle) {
    if (listings++ >= kListingsMax) break;
    if (job->due_at > now) return std::min(job->due_at, now + kListingPause);
    Ask(job);
  }
  return now + kListingPause;
}

void RolloutRunner::Ask(const JobRef& job) {
  job->is_busy = true;
  const auto take = [this, job](const absl::Status& status, std::string answer) {
    Post([this, job, status, answer = std::move(answer)] { TakeListing(job, status, answer); });
  };
  const auto ask_all = [this, job, take] {
    survey_.Ask(
        job->question.SerializeAsString(),
        [this](const auto& all) { return applications_.Join(all).SerializeAsString(); }, take);
  };
  gate_.replica().ReadIndex(gate_.Now() + gate_.options().request_timeout,
                            [this, take, ask_all](raft::ReadOutcome outcome) {
                              if (outcome != raft::ReadOutcome::kReady)
                                return take(absl::UnavailableError("no quorum"), "");
                              Post(ask_all);
                            });
}

void RolloutRunner::TakeListing(const JobRef& job, const absl::Status& asked,
                                const std::string& answer) {
  job->is_busy = false;
  if (!jobs_.contains(job->id) || jobs_[job->id] != job) return;
  const base::TimePoint began = gate_.Now();
  ListResponse listing;
  Command command;
  const auto evaluate = [&](const std::shared_ptr<const store::View>& view) {
    if (job->driver != nullptr) return Drive(*view, listing, job.get(), &command);
    Judge(*view, listing, job.get(), &command);
    return absl::OkStatus();
  };
  const bool is_evaluated =
      asked.ok() && rpc::Parse(answer, &listing) && state_.WithView(evaluate).ok();
  if (!is_evaluated && job->driver != nullptr) job->driver->NoteFault();
  job->listed_at = gate_.Now();
  // Most waits end within moments, so young jobs ask more often. A slow job pauses longer.
  job->due_at = job->listed_at +
                std::clamp((began - job->began) / 8, kListingPause / 10, kListingPause) +
                std::min(10 * (job->listed_at - began), 5 * kListingPause);
  if (is_evaluated && command.has_policy()) Publish(job, std::move(command));
}

absl::Status RolloutRunner::Drive(const store::View& view, const ListResponse& listing, Job* job,
                                  Command* command) {
  const store::ProposalRecord* const record = view.policy->FindProposal(job->id);
  ASSIGN_OR_RETURN(const store::Ancestry ancestry,
                   AppliedAncestry(state_, gate_.options().cluster_id));
  // After a force, apply sees the new ancestry only when the new incarnation has its id.
  if (record == nullptr || !store::IsRolling(record->proposal()) || ancestry.id() == 0)
    return absl::OkStatus();
  std::string outdated;
  // Only a new log entry can outdate a plan, so the check runs once for each applied index.
  if (job->current_at != view.numbers.applied.index) {
    ASSIGN_OR_RETURN(const auto plan, store::ReadOutline(*view.reader, job->id));
    ASSIGN_OR_RETURN(outdated, store::WhyOutdated(plan, view.keys(), *view.auth,
                                                  *view.policy->policies, *record));
    if (outdated.empty()) job->current_at = view.numbers.applied.index;
  }
  if (!outdated.empty() || record->parent() != store::ParentOf(ancestry)) {
    command->mutable_policy()->mutable_step()->set_id(job->id);
    return absl::OkStatus();
  }
  auto step =
      job->driver->Decide(*record, store::Canaries(*view.policy), listing,
                          gate_.Now() - job->listed_at, view.format >= store::kFormatOfSeats);
  datum::policy::Progress progress = job->driver->progress();
  if (step.has_value() && step->write()) {
    if (job->refusal.ok() || gate_.Now() >= job->writes_from) {
      const absl::StatusOr<int64_t> edition = check_rollout_(view, job->id);
      command->set_checked_edition(edition.value_or(0));
      job->refusal = edition.status();
      job->writes_from = gate_.Now() + kWriteRetryPause;
    }
    if (absl::IsInvalidArgument(job->refusal)) {
      step->mutable_fail()->set_reason(
          base::AsUtf8(std::string(job->refusal.message()), store::kMessageBytesMax));
    } else if (!job->refusal.ok()) {
      progress.set_waiting(absl::StrCat("it cannot be written: ", job->refusal.message()));
      progress.set_waits_for("space");
      step.reset();
    }
  }
  if (step.has_value()) *command->mutable_policy()->mutable_step() = *std::move(step);
  const std::lock_guard lock(mutex_);
  progress_[job->id] = std::move(progress);
  return absl::OkStatus();
}

void RolloutRunner::Judge(const store::View& view, const ListResponse& listing, Job* job,
                          Command* command) const {
  const store::WaitRecord* const wait = view.policy->FindWait(job->question.connected_at());
  if (wait == nullptr) return;
  const bool is_done = job->verdicts->Take(listing, gate_.Now());
  const std::chrono::milliseconds timeout(wait->outcome().wait().timeout_ms());
  datum::policy::WaitStep step;
  step.set_revision(wait->outcome().revision());
  if (is_done || gate_.Now() - job->began >= timeout) {
    *step.mutable_verdict() = job->verdicts->Result(!is_done);
  } else if (!wait->outcome().has_verdict() && wait->expected() == 0) {
    step.set_expected(job->verdicts->size());
  }
  if (step.has_verdict() || step.expected() > 0) *command->mutable_policy()->mutable_judge() = step;
}

void RolloutRunner::Publish(const JobRef& job, Command command) {
  job->is_busy = true;
  command.set_in_term(term_);
  command.set_time_ms(static_cast<uint64_t>(gate_.CalendarMs()));
  const auto end = [this, job](const raft::PublishOutcome& outcome) {
    job->is_busy = false;
    if (outcome.kind != raft::PublishOutcome::Kind::kApplied) return;
    job->refusal = outcome.result.status;
    if (job->refusal.ok()) return AuditWrite(*job, outcome.result.response);
    job->due_at += 5 * kListingPause;
  };
  gate_.replica().Publish(command.SerializeAsString(),
                          gate_.Now() + gate_.options().request_timeout,
                          [this, end](raft::PublishOutcome outcome) {
                            Post(std::bind_front(end, std::move(outcome)));
                          });
}

void RolloutRunner::AuditWrite(const Job& job, const std::string& response) const {
  const auto record = [&](const std::string& cause, int64_t revision, const std::string& failure) {
    if (revision == 0 && failure.empty()) return;
    if (revision != 0)
      LOG(INFO) << "change written cause=" << base::Quoted(cause) << " revision=" << revision;
    if (revision == 0) LOG(WARNING) << "change not written cause=" << base::Quoted(cause);
    const auto audit = [&](const std::shared_ptr<const store::View>& view) -> absl::Status {
      const store::ProposalRecord* const rollout = view->policy->FindProposal(job.id);
      const store::WaitRecord* const wait = view->policy->FindWait(job.question.connected_at());
      // Without a record the outline is gone too, and reading it would count as damage.
      if (rollout == nullptr && wait == nullptr) return absl::OkStatus();
      ASSIGN_OR_RETURN(auto outline, store::ReadOutline(*view->reader, job.id));
      datum::config::ApplyRequest plan = RequestOfPlan(std::move(outline));
      plan.set_message(wait == nullptr ? rollout->proposal().message()
                                       : store::MessageOfUndo(wait->outcome().revision()));
      if (wait != nullptr) plan.set_bypass_reason(wait->bypass_reason());
      audit_(cause, store::SignerOf(wait == nullptr ? rollout->author() : wait->author()).user,
             plan,
             revision != 0 ? absl::StatusOr<int64_t>(revision)
                           : absl::AbortedError("datum: nothing was written"));
      return absl::OkStatus();
    };
    state_.WithView(audit).IgnoreError();
  };
  if (datum::policy::Proposal proposal; job.driver != nullptr && rpc::Parse(response, &proposal))
    record(absl::StrCat("rollout ", job.id), proposal.revision(), proposal.reason());
  if (datum::policy::Outcome outcome;
      job.verdicts != nullptr && rpc::Parse(response, &outcome) && !outcome.has_undo_verdict())
    record(absl::StrCat("undo of revision ", outcome.revision()), outcome.undone_as(),
           outcome.undo_failure());
}

}  // namespace server

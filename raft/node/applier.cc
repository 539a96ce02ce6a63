// SPDX-License-Identifier: Apache-2.0

#include "raft/node/applier.h"
#include "base/log_values.h"

#include <utility>
#include <variant>

#include "glog/logging.h"

namespace raft {
namespace {

AnswerQueue::Answer Answering(PublishDone done, PublishOutcome outcome) {
  return [done = std::move(done), outcome = std::move(outcome)]() mutable {
    done(std::move(outcome));
  };
}

}  // namespace

bool Applier::RunOnce() {
  std::vector<Work> handed = queue_.TakeNow();
  if (handed.empty()) return false;
  for (const Work& work : handed) {
    if (const auto* entries = std::get_if<std::vector<EntryRef>>(&work)) {
      ApplyAll(*entries);
    } else {
      ApplyWaiting();
      InstallNow(std::get<StagedSnapshot>(work).staged);
    }
  }
  ApplyWaiting();
  return true;
}

void Applier::ApplyAll(const std::vector<EntryRef>& entries) {
  for (const EntryRef& entry : entries) {
    const bool wanted = entry->origin == self_ && publishes_->Contains(entry->publish_id);
    waiting_.push_back({entry, wanted});
    waiting_bytes_ += entry->command.size();
    if (waiting_.size() >= kBatchEntriesMax || waiting_bytes_ >= kBatchBytesMax) ApplyWaiting();
  }
}

void Applier::ApplyWaiting() {
  if (!waiting_.empty()) ApplyBatch(waiting_);
  waiting_.clear();
  waiting_bytes_ = 0;
}

void Applier::ApplyBatch(const std::vector<ApplyItem>& items) {
  std::vector<ApplyResult> results;
  if (shown_ != nullptr) shown_->Raise(items.back().entry->position());
  machine_->Apply(items, &results);
  std::vector<AnswerQueue::Answer> answers;
  if (machine_->lost()) {
    // These entries are committed but not applied here, so the results of their publishes are
    // unknown.
    for (const ApplyItem& item : items) {
      if (!item.response_wanted) continue;
      if (PublishDone done = publishes_->Take(item.entry->publish_id).done) {
        answers.push_back(Answering(std::move(done), {PublishOutcome::Kind::kUnknown, {}}));
      }
    }
    answers_->Push(std::move(answers));
    return inbox_->PushReport(StateLost{});
  }
  CHECK_EQ(results.size(), items.size());

  for (size_t i = 0; i < items.size(); ++i) {
    const Entry& entry = *items[i].entry;
    if (entry.term > last_term_) {
      last_term_ = entry.term;
      for (WaitingPublish& dropped : publishes_->TakeOlderThan(entry.term)) {
        if (!dropped.command.empty() && inbox_->TryPush(&dropped)) continue;
        answers.push_back(Answering(std::move(dropped.done), {PublishOutcome::Kind::kDropped, {}}));
      }
    }
    if (!items[i].response_wanted) continue;
    if (PublishDone done = publishes_->Take(entry.publish_id).done) {
      answers.push_back(Answering(
          std::move(done), {PublishOutcome::Kind::kApplied, std::move(results[i]), entry.index}));
    }
  }
  answers_->Push(std::move(answers));
  inbox_->PushReport(
      Applied{items.back().entry->index, machine_->digest(), machine_->idle_digest()});
}

void Applier::InstallNow(uint64_t staged) {
  const absl::StatusOr<InstalledState> installed = machine_->Install(staged);
  if (!installed.ok()) {
    LOG(ERROR) << "snapshot not installed error=" << base::Quoted(installed.status().message());
    return inbox_->PushReport(SnapshotInstalled{});
  }
  last_term_ = installed->position.term;
  if (shown_ != nullptr) shown_->Raise(installed->position);
  // The snapshot may or may not contain the pending publishes.
  std::vector<AnswerQueue::Answer> answers;
  for (WaitingPublish& pending : publishes_->TakeAll()) {
    answers.push_back(Answering(std::move(pending.done), {PublishOutcome::Kind::kUnknown, {}}));
  }
  answers_->Push(std::move(answers));
  inbox_->PushReport(SnapshotInstalled{true, installed->position, installed->configuration,
                                       installed->configuration_index});
}

}  // namespace raft

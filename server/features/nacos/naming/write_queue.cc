// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/write_queue.h"

#include <algorithm>
#include <chrono>

namespace nacos {
namespace {

// Long enough for an election, and shorter than the timeout of clients.
constexpr base::Duration kAnswerPatience = std::chrono::seconds(2);
constexpr base::Duration kPauseIfUrgent = std::chrono::milliseconds(50);
constexpr base::Duration kPauseAfterFailure = std::chrono::milliseconds(500);
// Quick tries of a hopeless write would use up the user's limit of requests.
constexpr base::Duration kPauseAfterRefusal = std::chrono::seconds(2);

bool IsAwaited(const WriteQueue::Write& write) { return write.registration.done != nullptr; }
bool IsUrgent(const WriteQueue::Write& write) { return IsAwaited(write) || write.failure.ok(); }

}  // namespace

WriteQueue::Write WriteQueue::Claim(Write write) {
  write.bytes = 512 + 3 * write.registration.prefix.size() + BytesOf(write.registration.values);
  memory_.Set(bytes_ += write.bytes);
  due_from_ = base::TimePoint::min();
  return write;
}

void WriteQueue::Drop(const Write& write) { memory_.Set(bytes_ -= write.bytes); }

void WriteQueue::DropRefused(const Name& name) {
  if (const auto refused = refused_.extract(name)) Drop(refused.mapped());
}

std::list<WriteQueue::Write>::const_iterator WriteQueue::FindDue(const std::string& prefix,
                                                                 bool is_repair) const {
  return std::ranges::find_if(due_, [&](const Write& one) {
    return one.is_repair == is_repair && one.registration.prefix == prefix;
  });
}

void WriteQueue::Add(Registration registration, base::TimePoint now) {
  registration.memory.reset();
  const absl::Status claimed = memory_.TrySet(bytes_ + BytesOf(registration.values));
  if (!claimed.ok()) return registration.done(claimed);
  DropRefused({registration.prefix, false});
  const auto earlier = std::ranges::find_if(due_, [&](const Write& one) {
    return !one.is_repair && !IsAwaited(one) && one.registration.prefix == registration.prefix;
  });
  if (earlier != due_.end()) {
    Drop(*earlier);
    due_.erase(earlier);
  }
  due_.push_back(
      Claim({.registration = std::move(registration), .answer_by = now + kAnswerPatience}));
}

void WriteQueue::AddRepair(const std::string& prefix) {
  DropRefused({prefix, true});
  // A spare key must exist before the other connection can leave.
  if (FindDue(prefix, true) == due_.end())
    due_.push_front(Claim({.registration = {prefix}, .is_repair = true}));
}

const WriteQueue::Write* WriteQueue::Next(base::TimePoint now) {
  if (now < due_from_) return nullptr;
  if (due_.empty()) {
    if (refused_.empty() || now < refused_from_) return nullptr;
    const auto next = refused_.upper_bound(last_refused_);
    auto refused = refused_.extract(next == refused_.end() ? refused_.begin() : next);
    last_refused_ = refused.key();
    refused_from_ = now + kPauseAfterRefusal;
    due_.push_back(std::move(refused.mapped()));
  }
  // A registration goes before its service's repair, which would undo it if its answer was lost.
  // Only a registration that a limit has refused lets the repair go first.
  if (const auto asked = FindDue(due_.front().registration.prefix, false);
      asked != due_.end() && !absl::IsResourceExhausted(asked->failure))
    due_.splice(due_.begin(), due_, asked);
  return &due_.front();
}

void WriteQueue::Begin() {
  current_ = std::move(due_.front());
  due_.pop_front();
}

void WriteQueue::Finish(const absl::Status& outcome) {
  // The other refused writes may have room now too.
  if (outcome.ok() && current_->is_refused) refused_from_ = base::TimePoint::min();
  if (IsAwaited(*current_)) current_->registration.done(outcome);
  Drop(*std::exchange(current_, std::nullopt));
}

void WriteQueue::Repeat() { due_.push_front(*std::exchange(current_, std::nullopt)); }

void WriteQueue::Postpone(const absl::Status& failure, base::TimePoint now) {
  current_->failure = failure;
  // A refused write stays refused after a limit of requests, which says nothing about space. After
  // an unknown outcome it does not, because it may have found room.
  const bool is_refused = current_->is_refused =
      IsLastingRefusal(failure) || (current_->is_refused && absl::IsResourceExhausted(failure));
  if (is_refused && refused_.empty()) refused_from_ = now + kPauseAfterRefusal;
  if (FindDue(current_->registration.prefix, current_->is_repair) != due_.end()) {
    Finish(failure);
  } else {
    Write write = *std::exchange(current_, std::nullopt);
    if (IsAwaited(write) && (is_refused || now >= write.answer_by))
      std::exchange(write.registration.done, nullptr)(failure);
    if (is_refused) {
      const Name name(write.registration.prefix, write.is_repair);
      refused_.emplace(name, std::move(write));
    } else {
      due_.push_back(std::move(write));
    }
  }
  if (!is_refused)
    due_from_ = now + (std::ranges::any_of(due_, IsUrgent) ? kPauseIfUrgent : kPauseAfterFailure);
}

void WriteQueue::FailAll(const absl::Status& failure) {
  if (current_) Finish(failure);
  while (!due_.empty()) {
    Begin();
    Finish(failure);
  }
}

const SessionValues& WriteQueue::WaitingIn(const std::string& prefix) const {
  static const SessionValues kNone;
  if (const auto due = FindDue(prefix, false); due != due_.end()) return due->registration.values;
  const auto refused = refused_.find({prefix, false});
  return refused == refused_.end() ? kNone : refused->second.registration.values;
}

std::map<std::string_view, std::string_view> WriteQueue::Wanted() const {
  std::map<std::string_view, std::string_view> wanted;
  const auto add = [&wanted](const Write& write) {
    for (const auto& [key, value] : write.registration.values) wanted[key] = value;
  };
  if (current_) add(*current_);
  std::ranges::for_each(due_, add);
  for (const auto& [name, write] : refused_) add(write);
  return wanted;
}

}  // namespace nacos

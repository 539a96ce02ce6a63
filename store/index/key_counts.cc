// SPDX-License-Identifier: Apache-2.0

#include "store/index/key_counts.h"

#include <algorithm>
#include <iterator>

namespace store {
namespace {

constexpr size_t kEventsMax = 1 << 16;
// Reading these takes a fraction of a second.
constexpr int64_t kReadBackMax = 1 << 18;

bool IsIn(std::string_view key, std::string_view begin, std::string_view end) {
  return key >= begin && (end.empty() || key < end);
}

}  // namespace

void KeyCounts::Add(std::string_view key, int64_t revision, int difference) {
  std::lock_guard<std::mutex> lock(mutex_);
  events_.push_back({revision, difference, std::string(key)});
  event_bytes_ += events_.back().bytes();
  while (events_.size() > kEventsMax || event_bytes_ > kEventBytesMax) {
    remembered_from_ = events_.front().revision;
    ForgetOldestEvent();
  }
  const auto block = std::prev(blocks_.upper_bound(key));
  if (block->second == kNotCounted) return;
  block->second += difference;
  if (difference > 0 && block->second == 2 * block_keys_ + 1) large_.push_back(block->first);
  if (difference > 0 || JoinWithNext(block)) return;
  // Deletes in key order would otherwise leave all their empty blocks behind.
  if (block != blocks_.begin()) JoinWithNext(std::prev(block));
}

bool KeyCounts::JoinWithNext(Blocks::iterator block) {
  const auto next = std::next(block);
  if (next == blocks_.end() || next->second == kNotCounted) return false;
  if (block->second + next->second > block_keys_ / 4) return false;
  block->second += next->second;
  blocks_.erase(next);
  return true;
}

void KeyCounts::ForgetOldestEvent() {
  event_bytes_ -= events_.front().bytes();
  events_.pop_front();
}

int64_t KeyCounts::ChangedSince(int64_t revision, std::string_view begin,
                                std::string_view end) const {
  int64_t changed = 0;
  for (auto event = events_.rbegin(); event != events_.rend(); ++event) {
    if (event->revision <= revision) break;
    if (IsIn(event->key, begin, end)) changed += event->difference;
  }
  return changed;
}

std::string KeyCounts::EndOf(Blocks::const_iterator block) const {
  const auto next = std::next(block);
  return next == blocks_.end() ? std::string() : next->first;
}

std::optional<KeyCounts::Counted> KeyCounts::Count(const KeyRange& range, int64_t revision) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (!wanted_.exchange(true, std::memory_order_acq_rel)) return std::nullopt;
  if (revision < remembered_from_) return std::nullopt;
  auto block = blocks_.lower_bound(range.begin);
  if (block == blocks_.end()) return std::nullopt;
  Counted counted{block->first, {}, 0};
  // The blocks before `last` are whole.
  const auto last = range.end.empty() ? blocks_.end() : std::prev(blocks_.upper_bound(range.end));
  if (last != blocks_.end() && last->first <= block->first) return std::nullopt;
  for (; block != last; ++block) {
    if (block->second == kNotCounted) return std::nullopt;
    counted.keys += block->second;
  }
  if (last != blocks_.end()) counted.end = last->first;
  counted.keys -= ChangedSince(revision, counted.begin, counted.end);
  return counted;
}

std::optional<int64_t> KeyCounts::Growth(const KeyRange& range, int64_t from, int64_t to) const {
  std::lock_guard<std::mutex> lock(mutex_);
  if (from < remembered_from_) return std::nullopt;
  return ChangedSince(from, range.begin, range.end) - ChangedSince(to, range.begin, range.end);
}

std::optional<int64_t> KeyCounts::MissingThrough(int64_t revision) const {
  std::lock_guard<std::mutex> lock(mutex_);
  // Before the first task of the background thread, it is not known which changes will be added.
  const bool is_known = remembered_from_ != std::numeric_limits<int64_t>::max();
  if (!is_known || revision >= remembered_from_ || revision <= too_old_ ||
      remembered_from_ - revision > kReadBackMax) {
    return std::nullopt;
  }
  return remembered_from_;
}

void KeyCounts::RememberBack(int64_t revision, int64_t through, std::vector<Event> events) {
  std::lock_guard<std::mutex> lock(mutex_);
  // Another thread was faster, or events were forgotten meanwhile.
  if (through != remembered_from_) return;
  // Some events from before the first task of the background thread are there already.
  while (!events_.empty() && events_.front().revision <= through) ForgetOldestEvent();
  size_t bytes = event_bytes_;
  for (const Event& event : events) bytes += event.bytes();
  if (events_.size() + events.size() > kEventsMax || bytes > kEventBytesMax) {
    too_old_ = std::max(too_old_, revision);
    return;
  }
  events_.insert(events_.begin(), std::make_move_iterator(events.begin()),
                 std::make_move_iterator(events.end()));
  event_bytes_ = bytes;
  remembered_from_ = revision;
}

std::optional<KeyCounts::Task> KeyCounts::NextTask(int64_t revision) {
  if (!wanted()) return std::nullopt;
  std::lock_guard<std::mutex> lock(mutex_);
  remembered_from_ = std::min(remembered_from_, revision);
  // Blocks are counted from the first to the last.
  const auto last = std::prev(blocks_.end());
  if (last->second == kNotCounted) return Task{last->first, {}};
  while (!large_.empty()) {
    const auto block = blocks_.find(large_.back());
    large_.pop_back();
    if (block != blocks_.end() && block->second > 2 * block_keys_) {
      return Task{block->first, EndOf(block)};
    }
  }
  return std::nullopt;
}

void KeyCounts::Divide(const std::string& begin, const std::string& at, int64_t keys,
                       int64_t revision) {
  std::lock_guard<std::mutex> lock(mutex_);
  const auto block = blocks_.find(begin);
  if (block == blocks_.end() || revision < remembered_from_) return;
  const int64_t all = block->second;
  if (all != kNotCounted && at.empty()) return;
  block->second = keys + ChangedSince(revision, begin, at);
  if (at.empty()) return;
  const int64_t rest = all == kNotCounted ? kNotCounted : all - block->second;
  blocks_[at] = rest;
  if (rest > 2 * block_keys_) large_.push_back(at);
}

}  // namespace store

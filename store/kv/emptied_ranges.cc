// SPDX-License-Identifier: Apache-2.0

#include "store/kv/emptied_ranges.h"

#include <algorithm>
#include <iterator>

namespace store {
namespace {

bool IsBelow(std::string_view key, std::string_view end) { return end.empty() || key < end; }

}  // namespace

std::vector<EmptiedRanges::Span> EmptiedRanges::Add(const KeyRange& range) {
  if (range.empty()) return {};
  std::vector<Span> fresh;
  Span merged(range.begin, range.end);
  // The part from here on is not looked at yet.
  std::string from(range.begin);
  bool has_rest = true;
  auto at = ends_.upper_bound(range.begin);
  if (at != ends_.begin() && IsBelow(range.begin, std::prev(at)->second)) --at;
  for (; at != ends_.end() && IsBelow(at->first, range.end); at = ends_.erase(at)) {
    if (from < at->first) fresh.emplace_back(from, at->first);
    from = at->second;
    has_rest = !from.empty() && IsBelow(from, range.end);
    merged.first = std::min(merged.first, at->first);
    if (!has_rest) merged.second = from;
  }
  if (has_rest) fresh.emplace_back(from, range.end);
  ends_.insert(std::move(merged));
  return fresh;
}

bool EmptiedRanges::Contains(std::string_view key) const {
  const auto behind = ends_.upper_bound(key);
  return behind != ends_.begin() && IsBelow(key, std::prev(behind)->second);
}

void EmptiedRanges::Remove(std::string_view key) {
  auto at = ends_.upper_bound(key);
  if (at == ends_.begin()) return;
  --at;
  if (!IsBelow(key, at->second)) return;
  const std::string end = std::exchange(at->second, key);
  if (at->first == key) ends_.erase(at);
  std::string behind = std::string(key) + '\0';
  if (IsBelow(behind, end)) ends_.emplace(std::move(behind), end);
}

}  // namespace store

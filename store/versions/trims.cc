// SPDX-License-Identifier: Apache-2.0

#include "store/versions/trims.h"

#include <algorithm>

namespace store {
namespace {

bool Includes(const TrimmedRange& outer, const TrimmedRange& inner) {
  return inner.key() >= outer.key() && inner.end() <= outer.end() &&
         inner.revision() <= outer.revision();
}

}  // namespace

const TrimmedRange* TrimOf(const Trims& trims, const KeyRange& range) {
  const TrimmedRange* highest = nullptr;
  for (const TrimmedRange& trim : trims.ranges()) {
    const std::string_view first = std::max<std::string_view>(trim.key(), range.begin);
    if (first >= trim.end() || !range.Contains(first)) continue;
    if (highest == nullptr || trim.revision() > highest->revision()) highest = &trim;
  }
  return highest;
}

int64_t YieldedTo(const Trims& trims, std::string_view key, Revision change) {
  int64_t versions = INT64_MAX;
  for (const TrimmedRange& trim : trims.ranges()) {
    if (trim.versions() > 0 && change.main < trim.revision() && key >= trim.key() &&
        key < trim.end())
      versions = std::min(versions, trim.versions());
  }
  return versions;
}

bool HasTrim(const Trims& trims, const TrimmedRange& range) {
  return std::ranges::any_of(trims.ranges(), [&](const TrimmedRange& old) {
    return Includes(old, range) &&
           (range.versions() == 0 || (old.versions() > 0 && old.versions() <= range.versions()));
  });
}

void AddTrim(const TrimmedRange& added, Trims* trims) {
  const auto is_needless = [&](const TrimmedRange& old) { return Includes(added, old); };
  auto& ranges = *trims->mutable_ranges();
  ranges.erase(std::remove_if(ranges.begin(), ranges.end(), is_needless), ranges.end());
  *ranges.Add() = added;
}

}  // namespace store

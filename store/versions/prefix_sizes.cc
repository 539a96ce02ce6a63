// SPDX-License-Identifier: Apache-2.0

#include "store/versions/prefix_sizes.h"

#include <algorithm>
#include <map>
#include <memory>

#include "store/format/datum.h"
#include "store/format/keys.h"

namespace store {
namespace {

constexpr size_t kSearchesMax = 1000;
// The number of keys directly below a prefix of one segment that are passed one by one.
constexpr int kDirectMax = 50;
// Longer prefixes are not of interest, and keys can be long.
constexpr size_t kPrefixBytesMax = 128;
// The size of the values that are stored apart, estimated from the first of about `keys` datums.
uint64_t ApartBytes(const Engine& engine, const std::string& prefix, uint64_t keys) {
  constexpr uint64_t kSamples = 100;
  const std::unique_ptr<Cursor> datums = engine.NewCursor(Family::kDatum, EndOfPrefix(prefix));
  uint64_t seen = 0;
  uint64_t bytes = 0;
  for (datums->Seek(prefix); datums->Valid() && seen < kSamples; datums->Next(), ++seen) {
    bytes += DecodeDatum(datums->value()).value_or(Datum()).apart_bytes;
  }
  return datums->Valid() ? bytes / seen * std::max(keys, seen) : bytes;
}

}  // namespace

std::string_view PrefixOf(std::string_view key) {
  key = key.substr(0, kPrefixBytesMax);
  const size_t first = key.find('/', 1);
  if (first == std::string_view::npos) return "";
  const size_t second = key.find('/', first + 1);
  return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

std::vector<PrefixSize> LargestPrefixes(const Engine& engine, size_t count) {
  const uint64_t all_bytes = engine.EstimateBytes(Family::kPresence, "", "");
  const uint64_t all_keys = engine.EstimateRecords(Family::kPresence);
  const auto measure = [&](const std::string& prefix) -> PrefixSize {
    const std::string end = EndOfPrefix(prefix);
    const uint64_t bytes = engine.EstimateBytes(Family::kPresence, prefix, end);
    // Keys of one store have similar lengths, so a share of their bytes is a share of the keys.
    const double share =
        all_bytes == 0 ? 0.0 : static_cast<double>(bytes) / static_cast<double>(all_bytes);
    const auto keys = static_cast<uint64_t>(share * static_cast<double>(all_keys));
    return {prefix,
            engine.EstimateBytes(Family::kDatum, prefix, end) + ApartBytes(engine, prefix, keys),
            keys};
  };
  std::vector<PrefixSize> sizes;
  // The prefixes of one segment that were found, with the number of keys directly below them.
  std::map<std::string, int> direct;
  const std::unique_ptr<Cursor> cursor = engine.NewCursor(Family::kPresence, "");
  cursor->Seek("");
  for (size_t searches = 0; cursor->Valid() && searches < kSearchesMax; ++searches) {
    const std::string prefix(PrefixOf(cursor->key()));
    const bool has_two_segments =
        std::count(prefix.begin() + !prefix.empty(), prefix.end(), '/') > 1;
    if (has_two_segments) {
      sizes.push_back(measure(prefix));
      cursor->Seek(EndOfPrefix(prefix));
      continue;
    }
    if (prefix.empty()) {
      cursor->Next();
      continue;
    }
    const int passed = ++direct[prefix];
    if (passed == 1) sizes.push_back(measure(prefix));
    if (passed < kDirectMax) {
      cursor->Next();
    } else {
      cursor->Seek(EndOfPrefix(prefix));
    }
  }
  std::sort(sizes.begin(), sizes.end(),
            [](const PrefixSize& a, const PrefixSize& b) { return a.bytes > b.bytes; });
  if (sizes.size() > count) sizes.resize(count);
  return sizes;
}

}  // namespace store

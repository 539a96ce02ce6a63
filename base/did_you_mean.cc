// SPDX-License-Identifier: Apache-2.0

#include "base/did_you_mean.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"

namespace base {
namespace {

// The number of characters to insert, delete, replace or swap with a neighbour to turn a into b
// (the optimal string alignment distance).
size_t EditDistance(std::string_view a, std::string_view b) {
  // distance[i][j] is the distance between the first i characters of a and the first j characters
  // of b.
  std::vector<std::vector<size_t>> distance(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) {
    for (size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        distance[i][j] = i + j;
        continue;
      }
      const size_t replaced = distance[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      distance[i][j] = std::min({distance[i - 1][j] + 1, distance[i][j - 1] + 1, replaced});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        distance[i][j] = std::min(distance[i][j], distance[i - 2][j - 2] + 1);
      }
    }
  }
  return distance[a.size()][b.size()];
}

}  // namespace

std::string MostSimilar(std::string_view misspelled, const std::vector<std::string>& names) {
  // With more errors than this, a suggestion is more likely wrong than right.
  size_t least = std::max<size_t>(1, misspelled.size() / 3) + 1;
  const std::string* nearest = nullptr;
  for (const std::string& name : names) {
    const auto [shorter, longer] = std::minmax({misspelled.size(), name.size()});
    if (longer - shorter >= least) continue;
    const size_t distance = EditDistance(misspelled, name);
    if (distance >= least) continue;
    least = distance;
    nearest = &name;
  }
  return nearest == nullptr ? "" : *nearest;
}

std::string DidYouMean(std::string_view misspelled, const std::vector<std::string>& names,
                       const Synonyms& synonyms) {
  const auto synonym = synonyms.find(misspelled);
  const std::string nearest =
      synonym != synonyms.end() && std::ranges::count(names, synonym->second) > 0
          ? synonym->second
          : MostSimilar(misspelled, names);
  return nearest.empty() ? "" : absl::StrCat("; did you mean ", nearest, "?");
}

}  // namespace base

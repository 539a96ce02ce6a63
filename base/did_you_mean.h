// SPDX-License-Identifier: Apache-2.0
//
// did_you_mean.h: suggestions for misspelled flags and commands.
//
// Threads: any.

#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace base {

// The most similar of `names`. Empty if none is similar.
std::string MostSimilar(std::string_view misspelled, const std::vector<std::string>& names);

// Words that people try, each with the name that they mean.
using Synonyms = std::map<std::string, std::string, std::less<>>;

// "; did you mean --data-dir?" with a synonym among `names`, or else with the most similar one.
// Empty if none is similar.
std::string DidYouMean(std::string_view misspelled, const std::vector<std::string>& names,
                       const Synonyms& synonyms = {});

}  // namespace base

// SPDX-License-Identifier: Apache-2.0
//
// did_you_mean.h: suggestions for misspelled flags and commands.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace base {

// The most similar of `names`. Empty if none is similar.
std::string MostSimilar(std::string_view misspelled, const std::vector<std::string>& names);

// "; did you mean --data-dir?" with the most similar of `names`. Empty if none is similar.
std::string DidYouMean(std::string_view misspelled, const std::vector<std::string>& names);

}  // namespace base

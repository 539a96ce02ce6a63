// SPDX-License-Identifier: Apache-2.0
//
// skip_to.h: looks up ascending keys with one cursor, so that each block is read once.

#pragma once

#include <string_view>

#include "store/engine/engine.h"

namespace store {

// Like Seek, but never moves back. Requires: an earlier Seek.
inline void SkipTo(std::string_view target, Cursor* cursor) {
  // To pass this many records costs about as much as a seek.
  constexpr int kPassedMax = 64;
  const auto is_before = [&] { return cursor->Valid() && cursor->key() < target; };
  for (int passed = 0; passed < kPassedMax && is_before(); ++passed) cursor->Next();
  if (is_before()) cursor->Seek(target);
}

}  // namespace store

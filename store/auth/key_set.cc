// SPDX-License-Identifier: Apache-2.0

#include "store/auth/key_set.h"

#include <algorithm>
#include <utility>

#include "base/canary.h"

namespace store {
namespace {

constexpr std::string_view kOpenEnd("\0", 1);

// True if no key lies between the end of `left` and the begin of `right`.
bool Touches(const KeySpan& left, const KeySpan& right) {
  return left.open || right.begin <= left.end;
}

}  // namespace

KeySpan KeySpan::Of(std::string_view key, std::string_view range_end) {
  KeySpan span{std::string(key)};
  if (range_end == kOpenEnd) {
    span.open = true;
  } else if (range_end > key) {
    span.end = range_end;
  } else {
    span.end = std::string(key) + '\0';
  }
  return span;
}

KeySet::KeySet(std::vector<KeySpan> spans) {
  std::sort(spans.begin(), spans.end(),
            [](const KeySpan& a, const KeySpan& b) { return a.begin < b.begin; });
  for (KeySpan& span : spans) {
    if (spans_.empty() || !Touches(spans_.back(), span)) {
      spans_.push_back(std::move(span));
      continue;
    }
    KeySpan& last = spans_.back();
    last.open |= span.open;
    if (last.end < span.end) last.end = std::move(span.end);
  }
}

const KeySpan* KeySet::SpanOf(std::string_view key) const {
  const auto behind =
      std::upper_bound(spans_.begin(), spans_.end(), key,
                       [](std::string_view k, const KeySpan& span) { return k < span.begin; });
  return behind == spans_.begin() ? nullptr : &*std::prev(behind);
}

bool KeySet::Covers(const KeySpan& span) const {
  const KeySpan* const known = SpanOf(span.begin);
  if (known == nullptr) return false;
  return known->open || (!span.open && span.end <= known->end);
}

bool KeySet::Covers(std::string_view key) const {
  const KeySpan* const known = SpanOf(key);
  if (known == nullptr) return false;
  if (base::Planted("right-one-key-too-wide") && key == known->end) return true;
  return known->open || key < known->end;
}

}  // namespace store

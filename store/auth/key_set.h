// SPDX-License-Identifier: Apache-2.0
//
// key_set.h: the keys that a user may read or write.
//
// Threads: like a std::vector.

#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace store {

// Keys from `begin` up to but not including `end`. Without an end: all keys from `begin` on.
struct KeySpan {
  std::string begin;
  std::string end;
  bool open = false;

  // A key and a range end as requests have them: no end means one key, and a zero byte means all
  // keys from there on. A range end that is not above the key gives the span of the one key.
  static KeySpan Of(std::string_view key, std::string_view range_end);
};

class KeySet {
 public:
  KeySet() = default;
  // The spans may overlap, and have any order.
  explicit KeySet(std::vector<KeySpan> spans);

  // True if each key of `span` is in the set, also if only several spans cover it together.
  bool Covers(const KeySpan& span) const;
  // The same for one key. Allocates nothing, because most requests have one key.
  bool Covers(std::string_view key) const;
  // Sorted. They neither overlap nor touch.
  const std::vector<KeySpan>& spans() const { return spans_; }

 private:
  // The only span that can contain the key. Null if there is none.
  const KeySpan* SpanOf(std::string_view key) const;

  std::vector<KeySpan> spans_;
};

}  // namespace store

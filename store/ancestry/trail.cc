// SPDX-License-Identifier: Apache-2.0

#include "store/ancestry/trail.h"

#include <algorithm>
#include <optional>

#include "store/ancestry/ancestry.h"
#include "store/format/read_record.h"

namespace store {
namespace {

void KeepLast(int terms, Trail* trail) {
  if (trail->terms_size() <= terms) return;
  trail->mutable_terms()->DeleteSubrange(0, trail->terms_size() - terms);
  trail->set_is_cut(true);
}

}  // namespace

std::optional<uint64_t> MarkAt(const Trail& trail, uint64_t index) {
  const auto next = std::ranges::upper_bound(trail.terms(), index, {}, &Trail::Term::first_index);
  if (next != trail.terms().begin()) return std::prev(next)->mark();
  return trail.is_cut() ? std::nullopt : std::optional<uint64_t>(0);
}

Trail Shortened(Trail trail) {
  KeepLast(kAncestryItemsMax, &trail);
  return trail;
}

absl::StatusOr<Trail> ReadTrail(const Reader& state) {
  return ReadMessage<Trail>(state, kTrailName);
}

void BeginTerm(uint64_t first_index, uint64_t mark, Trail* trail) {
  KeepLast(kTrailTermsMax - 1, trail);
  Trail::Term* const term = trail->add_terms();
  term->set_first_index(first_index);
  term->set_mark(mark);
}

// The Log Matching Property (paper 5.3), with marks in the place of terms.
bool HaveForked(const Trail& a, const Trail& b) {
  // The terms in one log never fall. This needs no marks.
  if (a.term() != b.term() && (a.term() <=> b.term()) != (a.index() <=> b.index())) return true;
  const uint64_t index = std::min(a.index(), b.index());
  const std::optional<uint64_t> here = MarkAt(a, index);
  const std::optional<uint64_t> there = MarkAt(b, index);
  return here && there && here != there;
}

bool HasAllOf(const Trail& whole, const Trail& part) {
  return part.index() != 0 && part.index() <= whole.index() &&
         MarkAt(whole, part.index()) == MarkAt(part, part.index());
}

}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "store/ancestry/trail.h"

#include <algorithm>
#include <optional>

#include "base/status.h"
#include "store/ancestry/ancestry.h"

namespace store {
namespace {

// 0 for the entries before the first mark. Nothing if the trail may have dropped that term.
std::optional<uint64_t> MarkAt(const Trail& trail, uint64_t index) {
  std::optional<uint64_t> mark;
  if (trail.terms_size() < kAncestryItemsMax) mark = 0;
  for (const Trail::Term& term : trail.terms()) {
    if (term.first_index() <= index) mark = term.mark();
  }
  return mark;
}

}  // namespace

absl::StatusOr<Trail> ReadTrail(const Reader& state) {
  Trail trail;
  RETURN_IF_ERROR(ReadRecord(state, kTrailName, &trail));
  return trail;
}

void BeginTerm(uint64_t first_index, uint64_t mark, Trail* trail) {
  if (trail->terms_size() >= kAncestryItemsMax) trail->mutable_terms()->DeleteSubrange(0, 1);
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

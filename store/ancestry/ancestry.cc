// SPDX-License-Identifier: Apache-2.0

#include "store/ancestry/ancestry.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "store/format/read_record.h"

namespace store {
namespace {

template <typename Item, typename List>
void AddOnce(Item item, List* list) {
  if (std::ranges::contains(*list, item)) return;
  *list->Add() = std::move(item);
  if (list->size() > kAncestryItemsMax) list->erase(list->begin());
}

}  // namespace

absl::StatusOr<Ancestry> ReadAncestry(const Reader& state) {
  return ReadMessage<Ancestry>(state, kAncestryName);
}

Ancestry SuccessorOf(const Ancestry& parent, const Ancestry& known) {
  Ancestry next;
  next.set_origin(known.origin());
  next.set_archive_id(known.archive_id());
  next.set_voters_awaited(known.voters_awaited());
  next.set_edition(parent.edition());
  next.set_begun_at_ms(parent.begun_at_ms());
  *next.mutable_ancestors() = parent.ancestors();
  if (parent.id() != 0) AddOnce(parent.id(), next.mutable_ancestors());
  LearnFrom(parent, &next);
  LearnFrom(known, &next);
  return next;
}

Ancestry AncestryIn(uint64_t cluster_id, const Ancestry& recorded) {
  if (recorded.id() == 0 || recorded.cluster_id() == cluster_id) return recorded;
  Ancestry forced;
  forced.set_origin(Ancestry::FORCED);
  forced.set_archive_id(recorded.archive_id());
  return SuccessorOf(recorded, forced);
}

void LearnFrom(const Ancestry& other, Ancestry* ancestry) {
  for (const std::string& id : other.restore_ids()) AddOnce(id, ancestry->mutable_restore_ids());
  for (const uint64_t id : other.replaced()) AddOnce(id, ancestry->mutable_replaced());
  ancestry->set_highest_revision(std::max(ancestry->highest_revision(), other.highest_revision()));
}

bool HasRestore(const Ancestry& ancestry, const std::string& restore_id) {
  return std::ranges::contains(ancestry.restore_ids(), restore_id);
}

bool DescendsFrom(const Ancestry& later, const Ancestry& earlier) {
  return earlier.id() != 0 && std::ranges::contains(later.ancestors(), earlier.id());
}

bool HasReplaced(const Ancestry& later, const Ancestry& earlier) {
  return earlier.id() != 0 && std::ranges::contains(later.replaced(), earlier.id());
}

std::string IncarnationText(const Ancestry& ancestry) {
  std::string text =
      ancestry.id() == 0 ? "unknown" : absl::StrCat(absl::Hex(ancestry.id(), absl::kZeroPad16));
  if (ancestry.origin() == Ancestry::UNKNOWN) return text;
  absl::StrAppend(&text, " (", absl::AsciiStrToLower(Ancestry::Origin_Name(ancestry.origin())));
  if (!ancestry.ancestors().empty())
    absl::StrAppend(&text, " from ", absl::Hex(*ancestry.ancestors().rbegin(), absl::kZeroPad16));
  return text + ")";
}

}  // namespace store

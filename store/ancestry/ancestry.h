// SPDX-License-Identifier: Apache-2.0
//
// ancestry.h: the identity of an incarnation, which is a cluster from its founding, force, restore
// or promotion on. It is the record "ancestry" in the family `applied`.
//
// An incarnation begins without an id, and its leader chooses one through the log. So members that
// are restored one by one from one file agree on the id, and a second restore gets another.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/ancestry.pb.h"
#include "store/engine/engine.h"

namespace store {

using datum::ancestry::Ancestry;

inline constexpr std::string_view kAncestryName = "ancestry";
// Each list keeps only its newest items, so that the record fits into a member's card.
inline constexpr int kAncestryItemsMax = 256;

// Empty if the state has none. Errors: those of the engine's reads; DataLoss.
absl::StatusOr<Ancestry> ReadAncestry(const Reader& state);

// The ancestry of an incarnation that begins with the data of `parent`. `known` has the origin, and
// what is known from elsewhere.
Ancestry SuccessorOf(const Ancestry& parent, const Ancestry& known);

// What `recorded` means in a member of this cluster. --force-new-cluster changes only the cluster
// id, so its state still has the record of the parent.
Ancestry AncestryIn(uint64_t cluster_id, const Ancestry& recorded);

// Adds the restore ids, the replaced incarnations and the highest revision of `other`.
void LearnFrom(const Ancestry& other, Ancestry* ancestry);

// The parent's id. It changes with each force, restore and promotion, even before the new
// incarnation has an id.
inline uint64_t ParentOf(const Ancestry& ancestry) {
  return ancestry.ancestors().empty() ? 0 : *ancestry.ancestors().rbegin();
}

bool HasRestore(const Ancestry& ancestry, const std::string& restore_id);
// Both are false if `earlier` has no id.
bool DescendsFrom(const Ancestry& later, const Ancestry& earlier);
bool HasReplaced(const Ancestry& later, const Ancestry& earlier);

// For example "5d0c19e2a7b3f846 (restored from 91aa04c7be20d153)".
std::string IncarnationText(const Ancestry& ancestry);

}  // namespace store

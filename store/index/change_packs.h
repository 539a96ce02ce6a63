// SPDX-License-Identifier: Apache-2.0
//
// change_packs.h: stores 16 small records of the family `revision` as one record, a pack.
//
// RocksDB's work depends more on the number of records than on their size.
//
//   key     | the key of the last change | "p" |
//   value   | length, 4 bytes big endian | change |, 16 times
//
// A pack has the changes with sub revision 0 of the revisions 16n to 16n + 15, and no other change
// lies between them. So a reader can compute the key of the pack, and packs sort like their
// changes. Only changes of the same batch are packed, so members may have different packs.
// An erased change has the length 0.
//
// Threads: those of the reader. Errors: those of the reader; DataLoss for an invalid pack.

#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/engine/engine.h"
#include "store/format/keys.h"
#include "store/index/arena.h"

namespace store {

// Appends `changes` to `records`, in packs where that is possible. `arena` gets their bytes.
// Requires: `changes` are consecutive records of `revision`.
void PackChanges(std::span<const WriteOperation> changes, Arena* arena,
                 std::vector<WriteOperation>* records);

// Appends the writes that give these changes other bytes, or erase them for none. A missing change
// stays missing.
absl::Status ReplaceChanges(const Reader& state, const std::map<Revision, std::string>& changes,
                            Arena* arena, std::vector<WriteOperation>* writes);

// Like Reader::Get and Reader::NewCursor, but they show the changes of a pack as single records.
// Requires: keys and bounds in `revision` are encoded revisions, or empty.
absl::StatusOr<bool> GetUnpacked(const Reader& reader, Family family, std::string_view key,
                                 OnValue on_value);
std::unique_ptr<Cursor> NewUnpackingCursor(const Reader& reader, Family family,
                                           std::string_view upper_bound);

}  // namespace store

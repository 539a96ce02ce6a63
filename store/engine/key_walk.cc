// SPDX-License-Identifier: Apache-2.0

#include "store/engine/key_walk.h"

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"

namespace store {

absl::Status WalkKeys(const Reader& reader, Family family, std::string_view begin,
                      std::string_view end, VisitKey visit) {
  constexpr size_t kBytesMax = 2 << 20;
  for (std::optional<std::string> next(begin); next.has_value();) {
    std::vector<std::string> keys;
    std::unique_ptr<Cursor> cursor = reader.NewCursor(family, end);
    cursor->Seek(*next);
    for (size_t bytes = 0; cursor->Valid() && bytes < kBytesMax; cursor->Next()) {
      bytes += sizeof(std::string) + keys.emplace_back(cursor->key()).size();
    }
    RETURN_IF_ERROR(cursor->status());
    next = cursor->Valid() ? std::optional<std::string>(cursor->key()) : std::nullopt;
    cursor.reset();
    for (const std::string& key : keys) RETURN_IF_ERROR(visit(key));
  }
  return absl::OkStatus();
}

}  // namespace store

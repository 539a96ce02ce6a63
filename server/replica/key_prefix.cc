// SPDX-License-Identifier: Apache-2.0

#include "server/replica/key_prefix.h"

#include "store/format/keys.h"

namespace server {

bool ConcernsPrefix(std::string_view key, std::string_view range_end, std::string_view prefix) {
  const store::KeyRange range = store::KeyRangeOf(key, range_end);
  if (range.begin.starts_with(prefix)) return true;
  // The range begins before the prefix. Does it end behind the first key with it?
  return !range.single && range.begin < prefix && (range.end.empty() || range.end > prefix);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "base/crc32c.h"

#include <isa-l/crc.h>

namespace base {

uint32_t Crc32c(std::string_view bytes, uint32_t seed) {
  // ISA-L takes the length as an int.
  constexpr size_t kPieceBytesMax = size_t{1} << 30;
  uint32_t crc = ~seed;
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, kPieceBytesMax);
    crc = crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(piece.data())),
                      static_cast<int>(piece.size()), crc);
    bytes.remove_prefix(piece.size());
  }
  return ~crc;
}

}  // namespace base

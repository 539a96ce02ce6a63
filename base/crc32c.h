// SPDX-License-Identifier: Apache-2.0
//
// crc32c.h: CRC-32C (Castagnoli, RFC 3720 B.4), by ISA-L, which picks the code for the CPU.

#pragma once

#include <cstdint>
#include <string_view>

namespace base {

// The checksum of `bytes`, continued from `seed`: Crc32c(b, Crc32c(a)) == Crc32c(a + b).
uint32_t Crc32c(std::string_view bytes, uint32_t seed = 0);

// What a part with the checksum `crc` adds to that of the whole, if `bytes` bytes follow it:
// Crc32c(a + b) == Crc32cBefore(Crc32c(a), b.size()) ^ Crc32c(b).
uint32_t Crc32cBefore(uint32_t crc, uint64_t bytes);

}  // namespace base

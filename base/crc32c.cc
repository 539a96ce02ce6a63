// SPDX-License-Identifier: Apache-2.0

#include "base/crc32c.h"

#include <array>
#include <utility>

#include <isa-l/crc.h>

namespace base {
namespace {

// Polynomials over GF(2), with the coefficient of x^0 in the highest bit.
constexpr uint32_t kOne = 1U << 31;
constexpr uint32_t kCastagnoli = 0x82F63B78;

constexpr uint32_t Product(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (int i = 0; i < 32; ++i, a <<= 1) {
    product ^= b & -(a >> 31);
    b = b >> 1 ^ (kCastagnoli & -(b & 1));
  }
  return product;
}

// x^(8 * digit * 16^place), for each hexadecimal digit of a length.
constexpr auto kPowers = [] {
  std::array<std::array<uint32_t, 16>, 16> powers = {};
  uint32_t step = kOne >> 8;
  for (auto& place : powers) {
    uint32_t power = kOne;
    for (uint32_t& digit : place) digit = std::exchange(power, Product(power, step));
    step = power;
  }
  return powers;
}();

}  // namespace

uint32_t Crc32cBefore(uint32_t crc, uint64_t bytes) {
  for (size_t place = 0; bytes != 0; ++place, bytes /= 16) {
    if (bytes % 16 != 0) crc = Product(crc, kPowers[place][bytes % 16]);
  }
  return crc;
}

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

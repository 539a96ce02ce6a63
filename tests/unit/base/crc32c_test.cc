// SPDX-License-Identifier: Apache-2.0

#include "base/crc32c.h"

#include <string>

#include "base/random.h"
#include "gtest/gtest.h"

namespace base {
namespace {

// RFC 3720, appendix B.4. The RFC prints the bytes of the checksum with the least significant
// first.
TEST(Crc32c, EqualsTheValuesOfTheRfc) {
  std::string up;
  for (int i = 0; i < 32; ++i) up.push_back(static_cast<char>(i));
  const std::string down(up.rbegin(), up.rend());
  EXPECT_EQ(Crc32c(std::string(32, '\0')), 0x8a9136aau);
  EXPECT_EQ(Crc32c(std::string(32, '\xff')), 0x62a8ab43u);
  EXPECT_EQ(Crc32c(up), 0x46dd794eu);
  EXPECT_EQ(Crc32c(down), 0x113fdb5cu);
}

TEST(Crc32c, EqualsTheStandardCheckValue) { EXPECT_EQ(Crc32c("123456789"), 0xe3069283u); }

TEST(Crc32c, OfNoBytesIsZero) {
  EXPECT_EQ(Crc32c(""), 0u);
  EXPECT_EQ(Crc32c("", 0x12345678u), 0x12345678u);
}

TEST(Crc32c, CanBeComputedInParts) {
  const std::string text = "a longer text whose parts have lengths of every remainder by eight";
  for (size_t cut = 0; cut <= text.size(); ++cut) {
    EXPECT_EQ(Crc32c(text.substr(cut), Crc32c(text.substr(0, cut))), Crc32c(text)) << cut;
  }
}

// The library has other code for long inputs, and for those that begin at odd addresses.
TEST(Crc32c, EqualsTheDefinitionForEachLengthAndAlignment) {
  Random random(1);
  std::string text(7000, '\0');
  for (char& byte : text) byte = static_cast<char>(random.Next());
  for (size_t begin = 0; begin < 8; ++begin) {
    uint32_t crc = ~0u;
    for (size_t end = begin; end < text.size(); ++end) {
      ASSERT_EQ(Crc32c(std::string_view(text).substr(begin, end - begin)), ~crc) << end;
      crc ^= static_cast<uint8_t>(text[end]);
      for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ (crc & 1 ? 0x82f63b78u : 0);
    }
  }
}

TEST(Crc32c, DetectsEachFlippedBit) {
  const std::string text(67, 'x');
  for (size_t bit = 0; bit < text.size() * 8; ++bit) {
    std::string flipped = text;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_NE(Crc32c(flipped), Crc32c(text)) << bit;
  }
}

TEST(Crc32cTest, ThatOfAWholeFollowsFromThoseOfItsParts) {
  for (size_t bytes = 0; bytes < 20'000'000; bytes = 3 * bytes + 1) {
    const std::string second(bytes, 'b');
    EXPECT_EQ(Crc32cBefore(Crc32c("first"), bytes) ^ Crc32c(second), Crc32c("first" + second));
  }
}

}  // namespace
}  // namespace base

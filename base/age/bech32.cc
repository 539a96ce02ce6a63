// SPDX-License-Identifier: Apache-2.0

#include "base/age/bech32.h"

#include <cstdint>

namespace age {
namespace {

constexpr std::string_view kDigits = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
constexpr int kChecksumDigits = 6;

// Splits numbers of `from` bits into numbers of `to` bits. Zeros fill the last one.
std::string Regroup(std::string_view numbers, int from, int to) {
  const size_t bits = numbers.size() * from;
  std::string groups((bits + to - 1) / to, '\0');
  for (size_t at = 0; at < bits; ++at) {
    const int bit = (numbers[at / from] >> (from - 1 - at % from)) & 1;
    groups[at / to] |= bit << (to - 1 - at % to);
  }
  return groups;
}

uint32_t ChecksumOf(std::string_view prefix, std::string_view digits) {
  constexpr uint32_t kGenerator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
  uint32_t sum = 1;
  const auto add = [&](uint32_t digit) {
    const uint32_t top = sum >> 25;
    sum = ((sum & 0x1ffffff) << 5) ^ digit;
    for (int bit = 0; bit < 5; ++bit) sum ^= ((top >> bit) & 1) * kGenerator[bit];
  };
  for (const char letter : prefix) add(letter >> 5);
  add(0);
  for (const char letter : prefix) add(letter & 31);
  for (const char digit : digits) add(digit);
  for (int i = 0; i < kChecksumDigits; ++i) add(0);
  return sum ^ 1;
}

}  // namespace

std::string EncodeBech32(std::string_view prefix, std::string_view bytes) {
  const std::string digits = Regroup(bytes, 8, 5);
  std::string text = std::string(prefix) + "1";
  for (const char digit : digits) text += kDigits[digit];
  const uint32_t checksum = ChecksumOf(prefix, digits);
  for (int i = kChecksumDigits - 1; i >= 0; --i) text += kDigits[(checksum >> (5 * i)) & 31];
  return text;
}

std::optional<std::string> DecodeBech32(std::string_view prefix, std::string_view text) {
  const size_t frame = prefix.size() + 1 + kChecksumDigits;
  if (text.size() < frame) return std::nullopt;
  std::string digits(text.substr(prefix.size() + 1, text.size() - frame));
  for (char& digit : digits) digit = static_cast<char>(kDigits.find(digit));
  std::string bytes = Regroup(digits, 5, 8).substr(0, digits.size() * 5 / 8);
  // Bytes have only one text, so this checks everything.
  if (EncodeBech32(prefix, bytes) != text) return std::nullopt;
  return bytes;
}

}  // namespace age

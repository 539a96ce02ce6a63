// SPDX-License-Identifier: Apache-2.0

#include "base/network.h"

#include <arpa/inet.h>

#include <cstring>

#include "absl/strings/numbers.h"

namespace base {

std::optional<IpAddress> IpAddress::Parse(std::string text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  IpAddress address;
  if (inet_pton(AF_INET, text.c_str(), address.bytes.data()) == 1) return address;
  in6_addr wide = {};
  if (inet_pton(AF_INET6, text.c_str(), &wide) != 1) return std::nullopt;
  address.is_v6 = !IN6_IS_ADDR_V4MAPPED(&wide);
  const size_t size = address.is_v6 ? sizeof(in6_addr) : sizeof(in_addr);
  std::memcpy(address.bytes.data(), wide.s6_addr + (sizeof wide - size), size);
  return address;
}

std::optional<Network> Network::Parse(const std::string& text) {
  const size_t slash = text.find('/');
  const std::optional<IpAddress> first = IpAddress::Parse(text.substr(0, slash));
  if (!first) return std::nullopt;
  const int bits_max = first->is_v6 ? 128 : 32;
  int bits = bits_max;
  if (slash != text.npos && !absl::SimpleAtoi(text.substr(slash + 1), &bits)) return std::nullopt;
  return bits >= 0 && bits <= bits_max ? std::optional(Network{*first, bits}) : std::nullopt;
}

bool Network::Contains(const IpAddress& address) const {
  for (int bit = 0; bit < bits; ++bit) {
    if (((address.bytes[bit / 8] ^ first.bytes[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
  }
  return address.is_v6 == first.is_v6;
}

}  // namespace base

// SPDX-License-Identifier: Apache-2.0
//
// network.h: IP addresses, and networks in CIDR notation. No name is resolved.
//
// Threads: any.

#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace base {

struct IpAddress {
  // IPv6 may have brackets. An IPv4 address that is mapped into IPv6 counts as IPv4.
  static std::optional<IpAddress> Parse(std::string text);

  auto operator<=>(const IpAddress&) const = default;

  bool is_v6 = false;
  // IPv4 has the first four.
  std::array<uint8_t, 16> bytes{};
};

struct Network {
  // Like "10.0.0.0/8". A single address is a network too.
  static std::optional<Network> Parse(const std::string& text);

  bool Contains(const IpAddress& address) const;

  IpAddress first;
  int bits = 0;
};

}  // namespace base

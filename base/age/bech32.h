// SPDX-License-Identifier: Apache-2.0
//
// bech32.h: the text form of age's keys (BIP 173), in lower case.
//
// Threads: any.

#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace age {

std::string EncodeBech32(std::string_view prefix, std::string_view bytes);

// Returns nothing if the prefix, a character or the checksum is wrong.
std::optional<std::string> DecodeBech32(std::string_view prefix, std::string_view text);

}  // namespace age

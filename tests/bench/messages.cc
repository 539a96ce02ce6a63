// SPDX-License-Identifier: Apache-2.0

#include "tests/bench/messages.h"

#include <algorithm>
#include <optional>

namespace bench {
namespace {

constexpr uint64_t kNumber = 0;
constexpr uint64_t kBytes = 2;

void AppendVarint(uint64_t number, std::string* out) {
  for (; number >= 0x80; number >>= 7) out->push_back(static_cast<char>(number | 0x80));
  out->push_back(static_cast<char>(number));
}

std::optional<uint64_t> TakeVarint(std::string_view* rest) {
  uint64_t number = 0;
  for (int shift = 0; shift < 64 && !rest->empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(rest->front());
    rest->remove_prefix(1);
    number |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return number;
  }
  return std::nullopt;
}

}  // namespace

void AppendNumberField(int field, uint64_t number, std::string* out) {
  AppendVarint(static_cast<uint64_t>(field) << 3 | kNumber, out);
  AppendVarint(number, out);
}

void AppendBytesField(int field, std::string_view bytes, std::string* out) {
  AppendVarint(static_cast<uint64_t>(field) << 3 | kBytes, out);
  AppendVarint(bytes.size(), out);
  out->append(bytes);
}

Outcome OutcomeOf(std::string_view response) {
  Outcome outcome;
  if (TakeVarint(&response) != (1 << 3 | kBytes)) return outcome;
  std::string_view header = response;
  const size_t header_bytes =
      std::min<size_t>(TakeVarint(&header).value_or(0), response.size() - 1);
  outcome.succeeded = header.substr(std::min(header_bytes, header.size())).starts_with("\x10\x01");
  header = header.substr(0, header_bytes);
  while (const std::optional<uint64_t> tag = TakeVarint(&header)) {
    const uint64_t number = TakeVarint(&header).value_or(0);
    if (*tag >> 3 == 3) outcome.revision = static_cast<int64_t>(number);
  }
  return outcome;
}

size_t CountFields(int field, std::string_view message) {
  size_t count = 0;
  while (!message.empty()) {
    const std::optional<uint64_t> tag = TakeVarint(&message);
    const std::optional<uint64_t> value = TakeVarint(&message);
    if (!tag || !value || ((*tag & 7) != kNumber && (*tag & 7) != kBytes)) return 0;
    if (*tag >> 3 == static_cast<uint64_t>(field)) ++count;
    if ((*tag & 7) == kNumber) continue;
    if (*value > message.size()) return 0;
    message.remove_prefix(*value);
  }
  return count;
}

}  // namespace bench

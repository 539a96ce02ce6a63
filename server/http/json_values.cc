// SPDX-License-Identifier: Apache-2.0

#include "server/http/json_values.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace server {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";
constexpr size_t kLargeObjectBytes = 1 << 20;

// The texts are etcd's.
absl::Status NoObject(char first) {
  const bool is_value = std::string_view("[\"-0123456789tfn").find(first) != std::string_view::npos;
  const std::string shown = absl::CHexEscape(std::string(1, first));
  if (is_value) {
    return absl::InvalidArgumentError(
        absl::StrCat("proto: syntax error: unexpected token ", shown));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("invalid character '", shown, "' looking for beginning of value"));
}

}  // namespace

absl::Status JsonValues::Add(std::string_view bytes, const std::function<void(std::string)>& take) {
  while (true) {
    if (depth_ == 0) {
      const size_t begin = bytes.find_first_not_of(kBlanks);
      if (begin == std::string_view::npos) return absl::OkStatus();
      bytes.remove_prefix(begin);
      if (bytes.front() != '{') return NoObject(bytes.front());
    }
    const size_t size = Scan(bytes);
    Append(bytes.substr(0, size));
    bytes.remove_prefix(size);
    if (depth_ > kNestingMax) {
      return absl::InvalidArgumentError(absl::StrCat(
          "datum: the request is nested too deeply; the limit is ", kNestingMax, " levels"));
    }
    if (depth_ > 0) return absl::OkStatus();
    take(std::exchange(object_, std::string()));
  }
}

absl::Status JsonValues::End() const {
  return depth_ == 0 ? absl::OkStatus() : absl::InvalidArgumentError("unexpected EOF");
}

size_t JsonValues::memory_bytes() const {
  // Reserved pages cost nothing until they are written.
  return object_.size() < kLargeObjectBytes ? object_.capacity() : object_.size();
}

// A string doubles its capacity, and the capacity counts against the client's memory. An object
// within its size limit would then be refused or not, by the size of its first piece.
void JsonValues::Append(std::string_view bytes) {
  const size_t needed = object_.size() + bytes.size();
  if (needed > object_.capacity()) {
    std::string larger;
    // The allocator keeps freed buffers for a while, so a large object must not move often.
    larger.reserve(needed < kLargeObjectBytes ? needed + needed / 8 : 8 * needed);
    larger += object_;
    object_.swap(larger);
  }
  object_ += bytes;
}

size_t JsonValues::Scan(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (escaped_) {
      escaped_ = false;
      continue;
    }
    if (quote_ != 0) {
      if (bytes[at] == quote_) quote_ = 0;
      escaped_ = bytes[at] == '\\';
      continue;
    }
    switch (bytes[at]) {
      case '"':
      case '\'':
        quote_ = bytes[at];
        break;
      case '{':
      case '[':
        if (++depth_ > kNestingMax) return at + 1;
        break;
      case '}':
      case ']':
        if (--depth_ == 0) return at + 1;
        break;
      default:
        break;
    }
  }
  return bytes.size();
}

}  // namespace server

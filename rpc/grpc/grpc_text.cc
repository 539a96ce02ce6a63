// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/grpc_text.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "base/utf8.h"

namespace rpc {
namespace {

constexpr size_t kStatusTextBytesMax = 4 << 10;
constexpr base::Duration kTimeoutMax = std::chrono::hours(24 * 365);
// The maximum number of digits in a timeout.
constexpr size_t kDigitsMax = 8;
// The replacement character U+FFFD in UTF-8.
constexpr std::string_view kReplacement = "\xef\xbf\xbd";

std::optional<base::Duration> UnitOf(char unit) {
  switch (unit) {
    case 'H':
      return std::chrono::hours(1);
    case 'M':
      return std::chrono::minutes(1);
    case 'S':
      return std::chrono::seconds(1);
    case 'm':
      return std::chrono::milliseconds(1);
    case 'u':
      return std::chrono::microseconds(1);
    case 'n':
      return std::chrono::nanoseconds(1);
    default:
      return std::nullopt;
  }
}

bool IsPlain(char c) { return c >= 0x20 && c <= 0x7e && c != '%'; }

void AppendEncoded(std::string_view sequence, std::string* encoded) {
  for (const char c : sequence)
    *encoded += IsPlain(c) ? std::string(1, c) : base::PercentEncoded({&c, 1});
}

}  // namespace

std::optional<base::Duration> ParseGrpcTimeout(std::string_view text) {
  if (text.size() < 2 || text.size() > kDigitsMax + 1) return std::nullopt;
  const std::optional<base::Duration> unit = UnitOf(text.back());
  if (!unit) return std::nullopt;
  int64_t count = 0;
  for (const char c : text.substr(0, text.size() - 1)) {
    if (c < '0' || c > '9') return std::nullopt;
    count = 10 * count + (c - '0');
  }
  if (count > kTimeoutMax / *unit) return kTimeoutMax;
  return count * *unit;
}

std::string FormatGrpcTimeout(base::Duration timeout) {
  const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  constexpr int64_t kMillisecondsMax = 99'999'999;
  if (milliseconds <= kMillisecondsMax) {
    return absl::StrCat(std::max<int64_t>(milliseconds, 1), "m");
  }
  return absl::StrCat(std::min(milliseconds / 1000, kMillisecondsMax), "S");
}

std::string EncodeGrpcMessage(std::string_view message) {
  if (message.size() <= kStatusTextBytesMax &&
      std::all_of(message.begin(), message.end(), IsPlain)) {
    return std::string(message);
  }
  std::string encoded;
  while (!message.empty()) {
    const size_t length = base::FirstCharacter(message).length;
    const size_t before = encoded.size();
    AppendEncoded(length == 0 ? kReplacement : message.substr(0, length), &encoded);
    if (encoded.size() > kStatusTextBytesMax) {
      encoded.resize(before);
      break;
    }
    message.remove_prefix(std::max<size_t>(length, 1));
  }
  return encoded;
}

std::string DecodeGrpcMessage(std::string_view text) { return base::PercentDecoded(text); }

std::optional<std::string> DecodeBinaryHeader(std::string_view text) {
  std::string all;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(text.data(), text.size()), ',')) {
    // These are malformed too: Base64Unescape would accept white space, and URL-safe characters
    // belong to another alphabet.
    std::string value;
    if (part.find_first_of(" \t\r\n") != part.npos || !absl::Base64Unescape(part, &value)) {
      return std::nullopt;
    }
    if (!all.empty()) all += ',';
    all += value;
  }
  return all;
}

absl::Status StatusOfGrpc(std::string_view code, std::string_view message) {
  int number = 0;
  if (!absl::SimpleAtoi(std::string(code), &number) || number < 0 || number > 16) {
    return absl::UnknownError(absl::StrCat("the response has the unknown gRPC status ",
                                           absl::CHexEscape(std::string(code.substr(0, 20)))));
  }
  return absl::Status(static_cast<absl::StatusCode>(number), DecodeGrpcMessage(message));
}

absl::Status StatusOfHttp(std::string_view http_status) {
  const std::string text =
      http_status == "200" ? std::string("the response has no grpc-status")
                           : absl::StrCat("unexpected HTTP status ",
                                          absl::CHexEscape(std::string(http_status.substr(0, 20))));
  if (http_status == "400") return absl::InternalError(text);
  if (http_status == "401") return absl::UnauthenticatedError(text);
  if (http_status == "403") return absl::PermissionDeniedError(text);
  if (http_status == "404") return absl::UnimplementedError(text);
  if (http_status == "429" || http_status == "502" || http_status == "503" ||
      http_status == "504") {
    return absl::UnavailableError(text);
  }
  return absl::UnknownError(text);
}

absl::Status StatusOfReset(uint32_t error_code) {
  constexpr uint32_t kRefusedStream = 7;
  constexpr uint32_t kCancel = 8;
  constexpr uint32_t kEnhanceYourCalm = 11;
  constexpr uint32_t kInadequateSecurity = 12;
  constexpr uint32_t kConnectionLost = 0xffffffff;
  if (error_code == kConnectionLost) return absl::UnavailableError("the connection was lost");
  const std::string text = absl::StrCat("the stream was reset: HTTP/2 error ", error_code);
  switch (error_code) {
    case kRefusedStream:
      return absl::UnavailableError(text);
    case kCancel:
      return absl::CancelledError(text);
    case kEnhanceYourCalm:
      return absl::ResourceExhaustedError(text);
    case kInadequateSecurity:
      return absl::PermissionDeniedError(text);
    default:
      return absl::InternalError(text);
  }
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/forms.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace nacos {
namespace {

constexpr size_t kNameBytesShown = 64;

absl::Status TooManyParameters() {
  return absl::InvalidArgumentError("the request has more than 1000 parameters");
}

// Splits a header at line ends, and at semicolons outside of quotes.
struct ByAttribute {
  absl::string_view Find(absl::string_view header, size_t at) const {
    for (bool is_quoted = false; at < header.size(); ++at) {
      if (header[at] == '"') is_quoted = !is_quoted;
      if (is_quoted && header[at] == '\\' && at + 1 < header.size()) ++at;
      if (header[at] == '\r' || header[at] == '\n' || (header[at] == ';' && !is_quoted)) break;
    }
    return header.substr(at, 1);
  }
};

// The value of `name` in `a; name="value"` or `a; name=value`.
std::string AttributeOf(absl::string_view header, absl::string_view name) {
  for (absl::string_view part : absl::StrSplit(header, ByAttribute())) {
    part = absl::StripAsciiWhitespace(part);
    if (!absl::ConsumePrefix(&part, name) || !absl::ConsumePrefix(&part, "=")) continue;
    return std::string(absl::StripSuffix(absl::StripPrefix(part, "\""), "\""));
  }
  return "";
}

}  // namespace

absl::Status AddForm(const std::string& form, server::Query* parameters) {
  for (const absl::string_view part : absl::StrSplit(form, '&', absl::SkipEmpty())) {
    if (parameters->size() >= kParametersMax) return TooManyParameters();
    server::Query decoded = server::ParseQuery({part.data(), part.size()});
    // Skipping the parameter could send a write to another namespace, or a beta to all clients.
    if (decoded.empty()) {
      const absl::string_view name = part.substr(0, std::min(part.find('='), kNameBytesShown));
      return absl::InvalidArgumentError(
          absl::StrCat("Param '", absl::CHexEscape(name),
                       "' is illegal, it has a % that is not encoded as %25"));
    }
    parameters->push_back(std::move(decoded.front()));
  }
  return absl::OkStatus();
}

absl::Status AddParts(const std::string& body, const std::string& type, server::Query* parameters) {
  constexpr size_t kBoundaryBytesMax = 70;
  const std::string boundary = AttributeOf(type, "boundary");
  const std::string between = "\r\n--" + boundary;
  absl::Status malformed = absl::InvalidArgumentError("the multipart body is malformed");
  if (boundary.empty() || boundary.size() > kBoundaryBytesMax) return malformed;
  size_t at = body.find("--" + boundary);
  if (at == std::string::npos) return malformed;
  for (at += boundary.size() + 2; body.compare(at, 2, "--") != 0;) {
    const size_t head_end = body.find("\r\n\r\n", at);
    const size_t end = head_end == std::string::npos ? head_end : body.find(between, head_end + 4);
    if (end == std::string::npos) return malformed;
    if (parameters->size() >= kParametersMax) return TooManyParameters();
    parameters->emplace_back(AttributeOf(absl::string_view(body).substr(at, head_end - at), "name"),
                             body.substr(head_end + 4, end - head_end - 4));
    at = end + between.size();
  }
  return absl::OkStatus();
}

}  // namespace nacos

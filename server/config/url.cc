// SPDX-License-Identifier: Apache-2.0

#include "server/config/url.h"

#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/config/secrets.h"

namespace server {
namespace {

absl::Status MalformedUrl(std::string_view why, const std::string& url) {
  return absl::InvalidArgumentError(absl::StrCat(std::string(why), ": ", WithoutUrlPasswords(url)));
}

}  // namespace

std::string HostPort::DialAddress() const {
  return absl::StrCat(has_tls() ? "https://" : "", is_file() ? "unix:" : "", Address());
}

std::string HostPort::HostName() const {
  const bool brackets = host.size() > 2 && host.front() == '[';
  return brackets ? host.substr(1, host.size() - 2) : host;
}

std::string HostPort::Address() const { return is_file() ? host : absl::StrCat(host, ":", port); }

absl::StatusOr<HostPort> ParseUrl(std::string_view text) {
  static const std::map<std::string, HostPort::Scheme> kSchemes = {
      {"http", HostPort::Scheme::kHttp},
      {"https", HostPort::Scheme::kHttps},
      {"unix", HostPort::Scheme::kUnix},
      {"unixs", HostPort::Scheme::kUnixs}};
  constexpr char kNotHostPort[] = "URL address does not have the form \"host:port\"";
  const std::string url(text);
  const size_t scheme_end = url.find(':');
  const auto scheme = kSchemes.find(absl::AsciiStrToLower(url.substr(0, scheme_end)));
  if (scheme_end == std::string::npos || scheme == kSchemes.end()) {
    return MalformedUrl("URL scheme must be http, https, unix, or unixs", url);
  }
  HostPort parsed;
  parsed.scheme = scheme->second;
  std::string authority = url.substr(scheme_end + 1);
  // The slashes may be missing before the path of a socket file.
  if (authority.starts_with("//")) {
    authority.erase(0, 2);
  } else if (!parsed.is_file()) {
    return MalformedUrl(kNotHostPort, url);
  }
  if (parsed.is_file()) {
    if (authority.empty()) return MalformedUrl("URL has no path of a socket file", url);
    parsed.host = authority;
    return parsed;
  }
  if (!authority.empty() && authority.back() == '/') authority.pop_back();
  if (authority.find('/') != std::string::npos)
    return MalformedUrl("URL must not contain a path", url);
  const size_t colon = authority.rfind(':');
  uint32_t port = 0;
  if (colon == std::string::npos || colon == 0 ||
      authority.find_first_of("?#@") != std::string::npos ||
      !absl::SimpleAtoi(authority.substr(colon + 1), &port) || port > 65535) {
    return MalformedUrl(kNotHostPort, url);
  }
  parsed.host = authority.substr(0, colon);
  parsed.port = static_cast<uint16_t>(port);
  return parsed;
}

}  // namespace server

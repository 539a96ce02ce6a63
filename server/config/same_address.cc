// SPDX-License-Identifier: Apache-2.0

#include "server/config/same_address.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "glog/logging.h"
#include "server/config/config.h"
#include "server/config/url.h"

namespace server {
namespace {

using Texts = std::vector<std::string>;

constexpr base::Duration kResolvePatience = std::chrono::seconds(30);

// The usual spelling of an IP address. Empty for a name.
std::string IpAddressOf(const std::string& host) {
  in6_addr address = {};
  std::array<char, INET6_ADDRSTRLEN> text = {};
  if (inet_pton(AF_INET, host.c_str(), &address) == 1) return host;
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1) return "";
  if (IN6_IS_ADDR_V4MAPPED(&address)) {
    return inet_ntop(AF_INET, &address.s6_addr[12], text.data(), text.size());
  }
  return inet_ntop(AF_INET6, &address, text.data(), text.size());
}

std::string CanonicalHost(const HostPort& url) {
  std::string host = IpAddressOf(url.HostName());
  if (!host.empty()) return host;
  host = absl::AsciiStrToLower(url.HostName());
  if (host.ends_with('.')) host.pop_back();
  return host;
}

Texts AddressesOf(const HostPort& url, const Resolver& resolve) {
  const std::string host = CanonicalHost(url);
  if (host == "localhost") return {"127.0.0.1", "::1"};
  return IpAddressOf(host).empty() ? resolve(url.HostName()) : Texts{host};
}

bool Overlap(const Texts& a, const Texts& b) { return std::ranges::find_first_of(a, b) != a.end(); }

bool ShareAnAddress(const std::string& a, const std::string& b, const Resolver& resolve) {
  const auto one = ParseUrl(a);
  const auto other = ParseUrl(b);
  return one.ok() && other.ok() && !one->is_file() && one->scheme == other->scheme &&
         one->port == other->port &&
         Overlap(AddressesOf(*one, resolve), AddressesOf(*other, resolve));
}

bool Covers(const Texts& urls, const Texts& wanted, const Resolver& resolve) {
  return std::ranges::all_of(wanted, [&](const std::string& one) {
    const auto is_spelling = [&](const auto& url) {
      return CanonicalUrl(url) == CanonicalUrl(one);
    };
    const auto is_alias = [&](const auto& url) { return ShareAnAddress(url, one, resolve); };
    return std::ranges::any_of(urls, is_spelling) || std::ranges::any_of(urls, is_alias);
  });
}

bool IsLoopback(const std::string& address) {
  return address == "::1" || address.starts_with("127.");
}

}  // namespace

Texts Resolve(const std::string& name) {
  addrinfo wanted = {};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (getaddrinfo(name.c_str(), nullptr, &wanted, &first) != 0) return {};
  Texts addresses;
  for (const addrinfo* found = first; found != nullptr; found = found->ai_next) {
    std::array<char, NI_MAXHOST> text = {};
    if (getnameinfo(found->ai_addr, found->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      addresses.emplace_back(text.data());
    }
  }
  freeaddrinfo(first);
  return addresses;
}

Resolver PatientResolver(std::function<bool()> stop_asked) {
  return [stop_asked = std::move(stop_asked)](const std::string& name) {
    const base::SystemClock clock;
    const base::TimePoint deadline = clock.Now() + kResolvePatience;
    Texts addresses = Resolve(name);
    LOG_IF(WARNING, addresses.empty())
        << "waiting for a name to resolve name=" << base::Quoted(name);
    while (addresses.empty() && clock.Now() < deadline && !stop_asked()) {
      base::Pause(std::chrono::milliseconds(500));
      addresses = Resolve(name);
    }
    return addresses;
  };
}

std::string CanonicalUrl(const std::string& url) {
  auto parsed = ParseUrl(url);
  if (!parsed.ok()) return url;
  if (!parsed->is_file()) parsed->host = CanonicalHost(*parsed);
  return parsed->DialAddress();
}

bool SameUrls(const Texts& a, const Texts& b, const Resolver& resolve) {
  std::map<std::string, Texts> known;
  const Resolver resolve_once = [&](const std::string& name) {
    const auto [found, is_new] = known.try_emplace(name);
    if (is_new) found->second = resolve(name);
    return found->second;
  };
  return Covers(a, b, resolve_once) && Covers(b, a, resolve_once);
}

std::string LoopbackAdvice(const Texts& listen_peer_urls, const Texts& advertised,
                           const Resolver& resolve) {
  Texts listening;
  for (const std::string& text : listen_peer_urls) {
    const auto url = ParseUrl(text);
    if (!url.ok() || url->is_file()) continue;
    const Texts addresses = AddressesOf(*url, resolve);
    if (addresses.empty() || !std::ranges::all_of(addresses, IsLoopback)) return "";
    listening.insert(listening.end(), addresses.begin(), addresses.end());
  }
  if (listening.empty()) return "";
  for (const std::string& text : advertised) {
    const auto url = ParseUrl(text);
    if (!url.ok() || url->is_file() || Overlap(listening, AddressesOf(*url, resolve))) return "";
  }
  return absl::StrCat("this member advertises ", absl::StrJoin(advertised, ","),
                      ", but listens only on loopback, at ", absl::StrJoin(listen_peer_urls, ","),
                      ". Unless a proxy is in between, other members cannot reach it: add the "
                      "advertised address to --listen-peer-urls");
}

bool HasPeerUrlFlag(const Config& flags) {
  static const auto* const kDefaultUrls = new auto(Config().initial_advertise_peer_urls);
  return flags.initial_advertise_peer_urls != *kDefaultUrls;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "rpc/client/names.h"

#include <netdb.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/time.h"
#include "rpc/net/socket_file.h"

namespace rpc {
namespace {

constexpr size_t kLookupsMax = 256;
// An answer is used again for this multiple of the time that it took. So a slow name server delays
// a start only once, and a quick one shows a new address at once.
constexpr int kReuseFactor = 10;
constexpr base::Duration kReuseMax = std::chrono::seconds(5);

struct Lookup {
  std::multimap<const void*, std::function<void(const ResolvedAddresses&)>> waiting;
  ResolvedAddresses places;
  // kForever while the thread runs.
  base::TimePoint valid_until = base::kForever;
};

struct Lookups {
  const base::SystemClock clock;
  std::mutex mutex;
  std::map<std::string, Lookup> by_address;
};

// Never destroyed, because a thread may outlive main.
Lookups& AllLookups() {
  static auto* const lookups = new Lookups;
  return *lookups;
}

ResolvedAddresses AddressOfFile(const std::string& address) {
  const absl::StatusOr<sockaddr_un> file = SocketFileAddress(SocketFilePath(address));
  if (!file.ok()) return absl::UnavailableError(file.status().message());
  std::vector<ResolvedAddress> places(1);
  places[0].length = sizeof(*file);
  std::memcpy(&places[0].address, &*file, sizeof(*file));
  return places;
}

// Blocks while it looks up a name. `flags` are those of getaddrinfo(3).
ResolvedAddresses FindAddresses(const std::string& address, int flags) {
  if (IsSocketFile(address)) return AddressOfFile(address);
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) {
    return absl::UnavailableError(absl::StrCat(address, " is not host:port"));
  }
  const std::string host = HostOf(address);
  addrinfo wanted = {};
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_NUMERICSERV | flags;
  addrinfo* first = nullptr;
  const int failure = getaddrinfo(host.c_str(), address.c_str() + colon + 1, &wanted, &first);
  if (failure != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot find the address of ", host, ": ", gai_strerror(failure)));
  }
  std::vector<ResolvedAddress> places;
  for (const addrinfo* each = first; each != nullptr; each = each->ai_next) {
    ResolvedAddress& place = places.emplace_back();
    place.length = each->ai_addrlen;
    std::memcpy(&place.address, each->ai_addr, each->ai_addrlen);
  }
  freeaddrinfo(first);
  return places;
}

void RunLookup(const std::string& address) {
  Lookups& all = AllLookups();
  const base::TimePoint began = all.clock.Now();
  ResolvedAddresses places = FindAddresses(address, 0);
  const base::TimePoint now = all.clock.Now();
  const std::lock_guard lock(all.mutex);
  Lookup& lookup = all.by_address.at(address);
  for (const auto& [owner, done] : std::exchange(lookup.waiting, {})) done(places);
  lookup.valid_until = places.ok() ? now + std::min(kReuseFactor * (now - began), kReuseMax) : now;
  lookup.places = std::move(places);
}

}  // namespace

std::string HostOf(std::string_view address) {
  if (IsSocketFile(address)) address = SocketFilePath(address);
  std::string host(address.substr(0, address.rfind(':')));
  if (host.size() >= 2 && host.front() == '[') host = host.substr(1, host.size() - 2);
  return host;
}

ResolvedAddresses AddressesWithoutLookup(const std::string& address) {
  return FindAddresses(address, AI_NUMERICHOST);
}

void LookUp(const std::string& address, const void* owner,
            std::function<void(const ResolvedAddresses&)> done) {
  Lookups& all = AllLookups();
  const std::lock_guard lock(all.mutex);
  std::erase_if(all.by_address,
                [now = all.clock.Now()](const auto& one) { return one.second.valid_until <= now; });
  if (all.by_address.size() >= kLookupsMax && !all.by_address.contains(address))
    return done(absl::UnavailableError(absl::StrCat("too many pending name lookups: ", address)));
  const auto [lookup, is_new] = all.by_address.try_emplace(address);
  if (lookup->second.valid_until != base::kForever) return done(lookup->second.places);
  lookup->second.waiting.emplace(owner, std::move(done));
  if (is_new) std::thread(RunLookup, address).detach();
}

void ForgetLookups(const void* owner) {
  Lookups& all = AllLookups();
  const std::lock_guard lock(all.mutex);
  for (auto& [address, lookup] : all.by_address) lookup.waiting.erase(owner);
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0
//
// same_address.h: finds out whether URLs that look different lead to the same place.
//
// Threads: any. A resolver may block.

#pragma once

#include <functional>
#include <string>
#include <vector>

namespace server {

struct Config;

// Returns the IP addresses of a host name, or none.
using Resolver = std::function<std::vector<std::string>(const std::string& name)>;

std::vector<std::string> Resolve(const std::string& name);
// Tries for 30 seconds, like etcd. Kubernetes publishes the name of a pod only after its start.
// Gives up earlier if `stop_asked` returns true.
Resolver PatientResolver(std::function<bool()> stop_asked = [] { return false; });

// The same text for all spellings of a URL: case, zeros in numbers, a dot or a slash at the end.
std::string CanonicalUrl(const std::string& url);

// True if each URL on one side has a URL on the other side with the same scheme, port and host.
// Hosts are the same if they share an address. They are resolved only if their spellings differ.
bool SameUrls(const std::vector<std::string>& a, const std::vector<std::string>& b,
              const Resolver& resolve);

// What to change if a member listens only on loopback, but tells the other members another address.
// Otherwise empty.
std::string LoopbackAdvice(const std::vector<std::string>& listen_peer_urls,
                           const std::vector<std::string>& advertised, const Resolver& resolve);

// True if --initial-advertise-peer-urls is not the default.
bool HasPeerUrlFlag(const Config& flags);

}  // namespace server

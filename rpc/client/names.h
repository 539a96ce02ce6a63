// SPDX-License-Identifier: Apache-2.0
//
// names.h: finds the addresses of hosts.
//
// A name server may be slow or silent, and getaddrinfo(3) cannot be cancelled. So each name is
// looked up on a thread of its own, for which nobody waits. The whole process shares the answer.
//
// Threads: any.

#pragma once

#include <sys/socket.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace rpc {

struct ResolvedAddress {
  sockaddr_storage address = {};
  socklen_t length = 0;
};
using ResolvedAddresses = absl::StatusOr<std::vector<ResolvedAddress>>;

// The host in "host:port", without the brackets of an IPv6 address. The names of socket files often
// have this form too.
std::string HostOf(std::string_view address);

// For "unix:path", and for "host:port" with an IP address. Errors: Unavailable.
ResolvedAddresses AddressesWithoutLookup(const std::string& address);

// Calls `done` on any thread, unless ForgetLookups(owner) comes first. `done` must be quick, and
// must not call these functions.
void LookUp(const std::string& address, const void* owner,
            std::function<void(const ResolvedAddresses&)> done);
void ForgetLookups(const void* owner);

}  // namespace rpc

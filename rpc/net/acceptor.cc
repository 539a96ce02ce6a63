// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/acceptor.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/net/socket.h"
#include "rpc/net/socket_file.h"

namespace rpc {
namespace {

// The number of connections that the kernel may hold until they are accepted.
constexpr int kBacklog = 4096;
constexpr int kAcceptedAtOnce = 64;
// The kernel accepts no more output of a connection while this much has not been sent. Otherwise it
// would take megabytes for each client that does not read, and the limits for the memory of answers
// would not count them. Data that is on its way does not count, so this does not slow down clients.
constexpr int kUnsentBytesMax = 128 << 10;
// The pause after accept() has failed because a resource is used up.
constexpr int kPauseMilliseconds = 100;

struct Resolved {
  ~Resolved() {
    if (first != nullptr) freeaddrinfo(first);
  }
  addrinfo* first = nullptr;
};

absl::Status Resolve(const std::string& address, Resolved* resolved) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) {
    return absl::InvalidArgumentError(
        absl::StrCat("listen address ", address, " is not host:port"));
  }
  const std::string port = address.substr(colon + 1);
  uint32_t number = 0;
  // getaddrinfo accepts port 99999 and uses 34463 instead.
  if (!absl::SimpleAtoi(port, &number) || number > 65535) {
    return absl::InvalidArgumentError(
        absl::StrCat("listen address ", address, " has no port between 0 and 65535"));
  }
  std::string host = address.substr(0, colon);
  if (host.size() >= 2 && host.front() == '[') host = host.substr(1, host.size() - 2);
  // As in Go's servers, these stand for all addresses of both IPv4 and IPv6.
  if (host == "0.0.0.0" || host == "::") host.clear();
  addrinfo wanted = {};
  wanted.ai_socktype = SOCK_STREAM;
  wanted.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  const int failure =
      getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &wanted, &resolved->first);
  if (failure == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("listen address ", address, " cannot be resolved: ", gai_strerror(failure)));
}

void SetPort(sockaddr* place, int port) {
  // sockaddr_in and sockaddr_in6 have the port at the same offset.
  auto* in = reinterpret_cast<sockaddr_in*>(place);
  in->sin_port = htons(static_cast<uint16_t>(port));
}

int PortOf(int fd) {
  sockaddr_storage place = {};
  socklen_t length = sizeof(place);
  CHECK_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&place), &length), 0);
  return ntohs(reinterpret_cast<const sockaddr_in*>(&place)->sin_port);
}

// Returns -1 and sets errno on failure. Accepted connections inherit the socket options of the
// listener.
int ListenOn(const addrinfo& place, const AcceptorOptions& options) {
  const int fd = socket(place.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -1;
  const int yes = 1;
  const int unacknowledged = static_cast<int>(std::min<int64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(options.unacknowledged_max).count(),
      INT32_MAX));
  // Without this, bind fails while connections of an earlier server are in TIME_WAIT.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  // This socket must not accept IPv4, because IPv4 has its own socket.
  if (place.ai_family == AF_INET6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes));
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged, sizeof(unacknowledged));
  setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytesMax, sizeof(kUnsentBytesMax));
  KeepAlive(fd);
  if (bind(fd, place.ai_addr, place.ai_addrlen) == 0 && listen(fd, kBacklog) == 0) return fd;
  const int reason = errno;
  close(fd);
  errno = reason;
  return -1;
}

}  // namespace

int DescriptorsMax(int percent) {
  // More connections would need more memory than a member has.
  constexpr rlim_t kMost = 1 << 17;
  rlimit limit = {};
  PCHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
  return static_cast<int>(std::min(limit.rlim_cur, kMost)) * percent / 100;
}

Acceptor::Acceptor(const AcceptorOptions& options)
    : options_(options), stop_event_(eventfd(0, EFD_CLOEXEC)) {
  PCHECK(stop_event_ >= 0);
}

Acceptor::~Acceptor() {
  Stop();
  close(stop_event_);
}

absl::Status Acceptor::ListenOnFile(const std::string& path) {
  ASSIGN_OR_RETURN(const sockaddr_un place, SocketFileAddress(path));
  // A process that crashed leaves its file behind.
  unlink(path.c_str());
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd >= 0 && bind(fd, reinterpret_cast<const sockaddr*>(&place), sizeof(place)) == 0 &&
      listen(fd, kBacklog) == 0) {
    listeners_.push_back({addresses_++, fd});
    files_.push_back(path);
    return absl::OkStatus();
  }
  const int reason = errno;
  if (fd >= 0) close(fd);
  return absl::UnavailableError(absl::StrCat("cannot listen on ", path, ": ", strerror(reason)));
}

absl::Status Acceptor::Listen(const std::string& address, int* port) {
  *port = 0;
  if (IsSocketFile(address)) return ListenOnFile(std::string(SocketFilePath(address)));
  Resolved resolved;
  RETURN_IF_ERROR(Resolve(address, &resolved));
  int reason = 0;
  for (const addrinfo* place = resolved.first; place != nullptr; place = place->ai_next) {
    if (*port != 0) SetPort(place->ai_addr, *port);
    const int fd = ListenOn(*place, options_);
    if (fd < 0) {
      // A name may resolve to an address family that this machine does not support.
      if (errno == EAFNOSUPPORT || errno == EADDRNOTAVAIL) {
        if (reason == 0) reason = errno;
        continue;
      }
      return absl::UnavailableError(
          absl::StrCat("cannot listen on ", address, ": ", strerror(errno)));
    }
    listeners_.push_back({addresses_, fd});
    *port = PortOf(fd);
  }
  ++addresses_;
  if (*port != 0) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("cannot listen on ", address, ": ", strerror(reason)));
}

void Acceptor::Start(Take take) {
  take_ = std::move(take);
  thread_ = std::thread([this] { Run(); });
}

void Acceptor::Stop() {
  if (thread_.joinable()) {
    const uint64_t one = 1;
    PCHECK(write(stop_event_, &one, sizeof(one)) == sizeof(one));
    thread_.join();
  }
  CloseListeners();
}

void Acceptor::CloseListeners() {
  for (const Listener& listener : listeners_) close(listener.fd);
  listeners_.clear();
  for (const std::string& file : files_) unlink(file.c_str());
  files_.clear();
}

void Acceptor::Run() {
  std::vector<pollfd> all = {{stop_event_, POLLIN, 0}};
  for (const Listener& listener : listeners_) all.push_back({listener.fd, POLLIN, 0});
  bool pause = false;
  for (;;) {
    // During a pause, only the stop event is polled.
    const nfds_t watched = pause ? 1 : all.size();
    if (poll(all.data(), watched, pause ? kPauseMilliseconds : -1) < 0 && errno != EINTR) {
      PLOG(FATAL) << "poll";
    }
    if (all[0].revents != 0) return;
    pause = false;
    for (size_t i = 1; i < all.size(); ++i) {
      if (!AcceptAll(listeners_[i - 1].address, all[i].fd)) pause = true;
    }
  }
}

bool Acceptor::AcceptAll(size_t address, int listener) {
  // Limited, so that a flood of connections does not delay Stop. poll reports the rest again.
  for (int i = 0; i < kAcceptedAtOnce; ++i) {
    const int fd = accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= options_.descriptors_max) {
      LOG_EVERY_N(WARNING, 1000) << "too many connections descriptors_max="
                                 << options_.descriptors_max << " help=\"ulimit -n\"";
      close(fd);
    } else if (fd >= 0) {
      take_(address, fd);
    } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
      return true;
    } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      LOG_EVERY_N(WARNING, 100) << "no connections accepted error="
                                << base::Quoted(strerror(errno));
      return false;
    }
    // Other errors concern only that one connection (accept(2)).
  }
  return true;
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/socket.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "absl/strings/str_cat.h"

namespace rpc {
namespace {

Socket::Result ResultOf(ssize_t count) {
  if (count > 0) return {Socket::Outcome::kDone, static_cast<size_t>(count)};
  const bool wait = count < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR);
  return {wait ? Socket::Outcome::kWait : Socket::Outcome::kClosed};
}

}  // namespace

PlainSocket::~PlainSocket() { close(descriptor_); }

Socket::Result PlainSocket::Read(char* buffer, size_t size) {
  return ResultOf(recv(descriptor_, buffer, size, 0));
}

Socket::Result PlainSocket::Write(std::string_view bytes) {
  return ResultOf(send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
}

void PlainSocket::EndWrite() { shutdown(descriptor_, SHUT_WR); }

void KeepAlive(int descriptor) {
  const int yes = 1;
  const int seconds = 15;
  setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof(yes));
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
  setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
}

std::string PeerOf(int descriptor) {
  sockaddr_storage place = {};
  socklen_t length = sizeof(place);
  if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&place), &length) != 0) return "";
  std::array<char, INET6_ADDRSTRLEN> text = {};
  if (place.ss_family == AF_INET) {
    const auto& in = reinterpret_cast<const sockaddr_in&>(place);
    inet_ntop(AF_INET, &in.sin_addr, text.data(), text.size());
    return absl::StrCat(text.data(), ":", ntohs(in.sin_port));
  }
  if (place.ss_family == AF_INET6) {
    const auto& in = reinterpret_cast<const sockaddr_in6&>(place);
    inet_ntop(AF_INET6, &in.sin6_addr, text.data(), text.size());
    return absl::StrCat("[", text.data(), "]:", ntohs(in.sin6_port));
  }
  return "";
}

std::string PeerAddressOf(int descriptor) {
  constexpr std::string_view kMapped = "::ffff:";
  const std::string peer = PeerOf(descriptor);
  std::string_view address = std::string_view(peer).substr(0, peer.rfind(':'));
  if (address.starts_with('[')) address = address.substr(1, address.size() - 2);
  if (address.starts_with(kMapped) && address.find('.') != std::string_view::npos) {
    address.remove_prefix(kMapped.size());
  }
  return std::string(address);
}

}  // namespace rpc

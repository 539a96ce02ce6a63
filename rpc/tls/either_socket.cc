// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/either_socket.h"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace rpc {
namespace {

// RFC 8446, section 5.1: the type of the record that begins a handshake. No HTTP request begins
// with this byte.
constexpr char kTlsHandshake = 22;

}  // namespace

EitherSocket::EitherSocket(int descriptor, std::shared_ptr<TlsContext> tls)
    : descriptor_(descriptor), tls_(std::move(tls)) {}

EitherSocket::~EitherSocket() {
  if (chosen_ == nullptr) close(descriptor_);
}

Socket::Result EitherSocket::Read(char* buffer, size_t size) {
  if (chosen_ == nullptr) {
    char first = 0;
    const ssize_t count = recv(descriptor_, &first, 1, MSG_PEEK);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {Outcome::kWait};
    if (count <= 0) return {Outcome::kClosed};
    if (first == kTlsHandshake) {
      chosen_ = tls_->Wrap(descriptor_);
    } else {
      chosen_ = std::make_unique<PlainSocket>(descriptor_);
    }
  }
  return chosen_->Read(buffer, size);
}

Socket::Result EitherSocket::Write(std::string_view bytes) {
  return chosen_ == nullptr ? Result{Outcome::kWaitForInput} : chosen_->Write(bytes);
}

void EitherSocket::EndWrite() {
  if (chosen_ != nullptr) chosen_->EndWrite();
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "rpc/net/greeting.h"

#include <sys/epoll.h>
#include <sys/ioctl.h>

#include <array>
#include <utility>

#include "base/log_values.h"
#include "glog/logging.h"

namespace rpc {
namespace {

// The HTTP/2 preface (RFC 9113, section 3.4). HTTP/1.1 requests begin with a method, and there is
// no method PRI.
constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr size_t kDecisiveBytes = 3;

}  // namespace

Protocol ProtocolOf(std::string_view first_bytes) {
  if (first_bytes.empty()) return Protocol::kUnknown;
  if (first_bytes.front() < 'A' || first_bytes.front() > 'Z') return Protocol::kNone;
  const std::string_view begin = first_bytes.substr(0, kDecisiveBytes);
  if (!kHttp2Preface.starts_with(begin)) return Protocol::kHttp1;
  return begin.size() < kDecisiveBytes ? Protocol::kUnknown : Protocol::kHttp2;
}

Greeting::Greeting(Loop* loop, Newcomers* newcomers, std::unique_ptr<Socket> socket,
                   std::string_view endpoint, base::Duration timeout, MayReceive may_receive,
                   Done done)
    : began_at_(loop->now()),
      newcomers_(*newcomers),
      socket_(std::move(socket)),
      endpoint_(endpoint),
      may_receive_(std::move(may_receive)),
      done_(std::move(done)),
      timer_(loop, [this] { End(); }) {
  newcomers_.Watch(socket_->descriptor(), EPOLLIN, this);
  timer_.Set(loop->now() + timeout);
}

void Greeting::OnReady(uint32_t) {
  if (socket_ == nullptr) return;
  // OpenSSL keeps an incomplete handshake, and does not say how large it is.
  int waiting = 0;
  if (ioctl(socket_->descriptor(), FIONREAD, &waiting) == 0) received_bytes_ += waiting;
  if (!may_receive_(received_bytes_)) return End();
  std::array<char, Socket::kReadBytesMin> buffer;
  const Socket::Result result = socket_->Read(buffer.data(), buffer.size());
  if (result.outcome == Socket::Outcome::kClosed) {
    const std::string why = socket_->why_closed();
    if (!why.empty()) {
      LOG_EVERY_T(WARNING, 1) << "rejected connection on " << endpoint_
                              << " endpoint address=" << PeerOf(socket_->descriptor())
                              << " cause=" << base::Quoted(why);
    }
    return End();
  }
  bytes_.append(buffer.data(), result.bytes);
  const Protocol protocol = socket_->protocol() == "h2" ? Protocol::kHttp2 : ProtocolOf(bytes_);
  if (protocol != Protocol::kUnknown) Finish(protocol);
}

void Greeting::Finish(Protocol protocol) {
  if (socket_ == nullptr) return;
  timer_.Clear();
  newcomers_.Forget(socket_->descriptor());
  std::unique_ptr<Socket> socket = std::move(socket_);
  if (protocol == Protocol::kNone) socket.reset();
  done_(this, std::move(socket), std::move(bytes_), protocol);
}

}  // namespace rpc

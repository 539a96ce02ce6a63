// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_connection.h"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <utility>

#include "glog/logging.h"

namespace rpc {
namespace {

constexpr size_t kReadBytes = 64 << 10;
static_assert(kReadBytes >= Socket::kReadBytesMin);
// The maximum size of one write in a turn, so that other connections are served too.
constexpr size_t kWriteBytes = 256 << 10;
// The time that the input of one connection may take in each turn.
constexpr base::Duration kInputTimeMax = std::chrono::milliseconds(5);
// More than the heartbeats between two pings.
constexpr size_t kBulkBytes = 16 << 10;
constexpr base::Duration kEndingMax = std::chrono::seconds(1);

// Connections have no buffers of their own while they are idle.
thread_local std::array<char, kReadBytes> received;
thread_local std::string outgoing;

}  // namespace

Http2Connection::Http2Connection(Loop* loop, std::unique_ptr<Socket> socket, const Options& options)
    : loop_(*loop),
      options_(options),
      socket_(std::move(socket)),
      session_(std::make_unique<Http2Session>(options.side, options.settings, this)),
      events_(EPOLLIN),
      newcomers_(options.newcomers),
      received_at_(loop->now()),
      silence_(loop, [this] { OnSilence(); }),
      stuck_(loop, [this] { End(); }),
      resume_(loop, [this] { Resume(); }),
      idle_session_bytes_(session_->memory_bytes()),
      memory_(options.account) {
  if (newcomers_ != nullptr) {
    newcomers_->Watch(socket_->descriptor(), events_, this);
  } else {
    loop_.Watch(socket_->descriptor(), events_, this);
  }
  silence_.Set(loop_.now() + options_.handshake_timeout);
  SendSoon();
}

Http2Connection::~Http2Connection() { CHECK(state_ == State::kEnded); }

void Http2Connection::End() {
  if (state_ == State::kEnded) return;
  state_ = State::kEnded;
  silence_.Clear();
  stuck_.Clear();
  resume_.Clear();
  if (newcomers_ != nullptr) {
    newcomers_->Forget(socket_->descriptor());
  } else {
    loop_.Forget(socket_->descriptor());
  }
  session_.reset();
  OnEnded();
}

void Http2Connection::JoinOthers() {
  if (newcomers_ == nullptr) return;
  std::exchange(newcomers_, nullptr)->Forget(socket_->descriptor());
  loop_.Watch(socket_->descriptor(), events_, this);
}

void Http2Connection::OnSettings() {
  if (!std::exchange(greeted_, true)) silence_.Set(loop_.now() + options_.keepalive_time);
}

void Http2Connection::EndInOrder() {
  if (!open()) return;
  session_->Terminate(Http2Error::kNone, "");
  SendSoon();
}

void Http2Connection::WaitForEnd() {
  state_ = State::kEnding;
  resume_.Clear();
  session_.reset();
  socket_->EndWrite();
  ListenFor(EPOLLIN);
  silence_.Set(loop_.now() + kEndingMax);
}

void Http2Connection::OnReady(uint32_t events) {
  if (state_ == State::kEnded) return;
  if ((events & ~EPOLLOUT) != 0 && !resume_.set()) Receive();
  if ((events & EPOLLOUT) != 0 && open()) SendSoon();
}

void Http2Connection::Receive() {
  const Socket::Result result = socket_->Read(received.data(), received.size());
  if (result.outcome == Socket::Outcome::kClosed) return End();
  if (!open() || broken_) return;
  if (result.bytes > 0) return Take({received.data(), result.bytes});
  // The output may have waited for this input, as part of a TLS handshake.
  if (!unsent_.empty()) SendSoon();
}

void Http2Connection::Begin(std::string_view bytes) {
  if (!bytes.empty()) Take(bytes);
}

void Http2Connection::Take(std::string_view bytes) {
  received_at_ = loop_.now();
  unanswered_bytes_ += bytes.size();
  pinged_ = false;
  pause_at_ = loop_.TurnTime() + kInputTimeMax;
  std::string_view rest = bytes;
  const Http2Session::Received received = session_->Receive(&rest);
  if (received == Http2Session::Received::kBroken) broken_ = true;
  if (received == Http2Session::Received::kPaused) {
    paused_input_ = rest;
    // The earliest time that is not due in this turn.
    resume_.Set(loop_.now() + base::Duration(1));
  }
  OnReceived(bytes.size() - rest.size());
  SendSoon();
}

bool Http2Connection::MustPause() {
  return options_.side == Http2Session::Side::kServer && loop_.TurnTime() >= pause_at_;
}

void Http2Connection::Resume() { Take(std::exchange(paused_input_, std::string())); }

void Http2Connection::OnTurnEnd() {
  if (open()) Send();
  const size_t of_session = session_ == nullptr ? 0 : session_->memory_bytes();
  memory_.Set(of_session - std::min(of_session, idle_session_bytes_) + paused_input_.size() +
              unsent_.size());
}

void Http2Connection::Send() {
  if (!unsent_.empty()) {
    const std::string rest = std::exchange(unsent_, std::string());
    if (!Write(rest)) return;
  }
  outgoing.clear();
  if (!session_->Send(kWriteBytes, &outgoing)) broken_ = true;
  const bool more = outgoing.size() >= kWriteBytes;
  if (!outgoing.empty() && !Write(outgoing)) return;
  if (!more && (broken_ || session_->ended())) return WaitForEnd();
  // If there is more to send, the next turn continues.
  ListenFor(more ? EPOLLIN | EPOLLOUT : EPOLLIN);
  OnSent();
}

bool Http2Connection::Write(std::string_view bytes) {
  unanswered_bytes_ = 0;
  const Socket::Result result = socket_->Write(bytes);
  if (result.outcome == Socket::Outcome::kClosed) {
    End();
    return false;
  }
  if (result.bytes == bytes.size()) {
    stuck_.Clear();
    return true;
  }
  // TCP_USER_TIMEOUT does the same for TCP, but not for unix sockets.
  if (result.bytes > 0 || !stuck_.set()) stuck_.Set(loop_.now() + options_.unread_max);
  unsent_ = bytes.substr(result.bytes);
  if (result.outcome == Socket::Outcome::kWaitForInput) {
    ListenFor(EPOLLIN);
  } else {
    ListenFor(options_.side == Http2Session::Side::kClient ? EPOLLIN | EPOLLOUT : EPOLLOUT);
  }
  OnSent();
  return false;
}

void Http2Connection::ListenFor(uint32_t events) {
  if (events == events_) return;
  events_ = events;
  if (newcomers_ != nullptr) return newcomers_->Change(socket_->descriptor(), events, this);
  loop_.Change(socket_->descriptor(), events, this);
}

void Http2Connection::OnSilence() {
  if (!open() || !greeted_ || pinged_) return End();
  // On a thin link, the ping of the sender waits behind its data. It needs another sign of life.
  if (options_.side == Http2Session::Side::kServer && unanswered_bytes_ >= kBulkBytes) {
    session_->SubmitPing();
    SendSoon();
  }
  const base::TimePoint due = received_at_ + options_.keepalive_time;
  if (loop_.now() < due) return silence_.Set(due);
  session_->SubmitPing();
  SendSoon();
  pinged_ = true;
  pinged_at_ = loop_.now();
  silence_.Set(loop_.now() + options_.keepalive_timeout);
}

}  // namespace rpc

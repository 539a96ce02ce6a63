// SPDX-License-Identifier: Apache-2.0
//
// http2_connection.h: moves bytes between a socket and an HTTP/2 session.
//
// In each turn of the loop, a connection reads once and writes once. A server stops reading while
// its socket accepts no more output. A client always reads, because otherwise both sides could wait
// for each other for ever. If the input of one read takes long, the rest of it waits for the next
// turn, so that other connections are served in between.
//
// Threads: the loop's.

#pragma once

#include <memory>
#include <string>

#include "base/time.h"
#include "rpc/client_memory.h"
#include "rpc/http/http2_session.h"
#include "rpc/net/loop.h"
#include "rpc/net/newcomers.h"
#include "rpc/net/socket.h"

namespace rpc {

class Http2Connection : public Loop::Participant, public Http2Session::Owner {
 public:
  struct Options {
    Http2Session::Side side = Http2Session::Side::kServer;
    Http2Settings settings;
    // If a connection is silent for `keepalive_time`, it gets a ping. It is closed if it is still
    // silent `keepalive_timeout` later.
    base::Duration keepalive_time = std::chrono::hours(2);
    base::Duration keepalive_timeout = std::chrono::seconds(20);
    // The other side must begin to speak HTTP/2 within this time.
    base::Duration handshake_timeout = std::chrono::seconds(10);
    // Watches the connection until JoinOthers. May be null.
    Newcomers* newcomers = nullptr;
    // The connection ends if the other side takes nothing for this time.
    base::Duration unread_max = std::chrono::minutes(1);
    // May be null.
    std::shared_ptr<MemoryAccount> account;
  };
  // `loop` must outlive the connection.
  Http2Connection(Loop* loop, std::unique_ptr<Socket> socket, const Options& options);
  // Requires: the connection has ended.
  ~Http2Connection() override;

  // Processes bytes that the caller has already read from the socket.
  void Begin(std::string_view bytes);
  // Ends the connection at once. All its streams close.
  void End();
  // Ends the connection after all pending output has been sent. Its streams close.
  void EndInOrder();

  const std::shared_ptr<MemoryAccount>& account() const { return options_.account; }

 protected:
  Loop& loop() { return loop_; }
  Http2Session& session() { return *session_; }
  bool open() const { return state_ == State::kOpen; }
  const Socket& socket() const { return *socket_; }
  // The time at which the last ping for a silent connection was sent.
  base::TimePoint pinged_at() const { return pinged_at_; }
  // From now on, the connection is no newcomer.
  void JoinOthers();
  // Must be called when the session may have something to send.
  void SendSoon() { loop_.AtTurnEnd(this); }

  virtual void OnReceived(size_t bytes) {}
  // The socket has accepted as much output as it can now.
  virtual void OnSent() {}
  // The connection has ended. It is not used again, and must be destroyed when the turn is over.
  virtual void OnEnded() = 0;

  void OnSettings() override;

 private:
  enum class State {
    kOpen,
    // This side has sent everything, and waits until the other side closes the connection. Closing
    // the socket earlier could destroy data that the other side has not read yet.
    kEnding,
    kEnded,
  };

  void OnReady(uint32_t events) override;
  void OnTurnEnd() override;
  bool MustPause() override;
  void Receive();
  void Take(std::string_view bytes);
  void Resume();
  void Send();
  // Returns false if the socket takes no more.
  bool Write(std::string_view bytes);
  void WaitForEnd();
  void ListenFor(uint32_t events);
  void OnSilence();

  Loop& loop_;
  const Options options_;
  const std::unique_ptr<Socket> socket_;
  std::unique_ptr<Http2Session> session_;
  State state_ = State::kOpen;
  uint32_t events_;
  // Null if the loop watches the socket itself.
  Newcomers* newcomers_;
  // Input that waits for the next turn, while resume_ is set.
  std::string paused_input_;
  // The Loop::TurnTime at which this connection must let others go on.
  base::Duration pause_at_{};
  // Output that the socket has not accepted yet.
  std::string unsent_;
  // The other side has broken the protocol.
  bool broken_ = false;
  bool greeted_ = false;
  bool pinged_ = false;
  base::TimePoint pinged_at_;
  base::TimePoint received_at_;
  // Received since the last write.
  size_t unanswered_bytes_ = 0;
  Loop::Timer silence_;
  Loop::Timer stuck_;
  Loop::Timer resume_;
  // The account has counted this much of the session from the start.
  const size_t idle_session_bytes_;
  MemoryClaim memory_;
};

}  // namespace rpc

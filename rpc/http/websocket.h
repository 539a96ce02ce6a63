// SPDX-License-Identifier: Apache-2.0
//
// websocket.h: the frames of one WebSocket, on the server's side. It wraps wslay.
//
// Source: RFC 6455. Threads: one at a time.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>

struct wslay_event_context;

namespace rpc {

// The value of "sec-websocket-accept" for the client's "sec-websocket-key".
std::string WebSocketAccept(std::string_view key);

class WebSocket {
 public:
  // A client that sends a larger frame is disconnected.
  explicit WebSocket(size_t frame_bytes_max);
  ~WebSocket();
  WebSocket(const WebSocket&) = delete;
  WebSocket& operator=(const WebSocket&) = delete;

  // Takes all bytes. Appends the content of messages to *content, also if they are not complete,
  // and the answers to pings and to a close to *out. Returns false if the connection must end once
  // *out has been sent.
  bool Receive(std::string_view bytes, std::string* content, std::string* out);
  // Appends a text message to *out.
  void Send(std::string_view message, std::string* out);
  // Appends the end of the WebSocket to *out.
  void Close(std::string* out);

 private:
  struct Callbacks;
  void Flush(std::string* out);

  wslay_event_context* context_ = nullptr;
  // The part of Receive's input that wslay has not taken yet.
  std::string_view input_;
  std::string* content_ = nullptr;
  bool in_control_frame_ = false;
  std::string* out_ = nullptr;
};

}  // namespace rpc

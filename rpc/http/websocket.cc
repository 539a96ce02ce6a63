// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/websocket.h"

#include <wslay/wslay.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/sha1.h"
#include "glog/logging.h"

namespace rpc {

std::string WebSocketAccept(std::string_view key) {
  // RFC 6455, section 1.3.
  constexpr char kGuid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  const std::array<uint8_t, 20> digest = base::Sha1(absl::StrCat(std::string(key), kGuid));
  return absl::Base64Escape({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

// The callbacks for wslay. `user` is the WebSocket.
struct WebSocket::Callbacks {
  static ssize_t Read(wslay_event_context_ptr context, uint8_t* buffer, size_t size, int,
                      void* user) {
    std::string_view& input = static_cast<WebSocket*>(user)->input_;
    if (input.empty()) {
      wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    const size_t count = std::min(size, input.size());
    std::memcpy(buffer, input.data(), count);
    input.remove_prefix(count);
    return static_cast<ssize_t>(count);
  }
  static ssize_t Write(wslay_event_context_ptr, const uint8_t* bytes, size_t size, int,
                       void* user) {
    static_cast<WebSocket*>(user)->out_->append(reinterpret_cast<const char*>(bytes), size);
    return static_cast<ssize_t>(size);
  }
  static void OnFrame(wslay_event_context_ptr, const wslay_event_on_frame_recv_start_arg* frame,
                      void* user) {
    static_cast<WebSocket*>(user)->in_control_frame_ = wslay_is_ctrl_frame(frame->opcode);
  }
  static void OnChunk(wslay_event_context_ptr, const wslay_event_on_frame_recv_chunk_arg* chunk,
                      void* user) {
    const WebSocket& self = *static_cast<WebSocket*>(user);
    if (self.in_control_frame_) return;
    self.content_->append(reinterpret_cast<const char*>(chunk->data), chunk->data_length);
  }
};

WebSocket::WebSocket(size_t frame_bytes_max) {
  wslay_event_callbacks callbacks = {};
  callbacks.recv_callback = Callbacks::Read;
  callbacks.send_callback = Callbacks::Write;
  callbacks.on_frame_recv_start_callback = Callbacks::OnFrame;
  callbacks.on_frame_recv_chunk_callback = Callbacks::OnChunk;
  CHECK_EQ(wslay_event_context_server_init(&context_, &callbacks, this), 0);
  // The handler keeps incomplete messages, and counts their memory.
  wslay_event_config_set_no_buffering(context_, 1);
  wslay_event_config_set_max_recv_msg_length(context_, frame_bytes_max);
}

WebSocket::~WebSocket() { wslay_event_context_free(context_); }

bool WebSocket::Receive(std::string_view bytes, std::string* content, std::string* out) {
  input_ = bytes;
  content_ = content;
  const int result = wslay_event_recv(context_);
  Flush(out);
  return result == 0 &&
         (wslay_event_want_read(context_) != 0 || wslay_event_want_write(context_) != 0);
}

void WebSocket::Send(std::string_view message, std::string* out) {
  const wslay_event_msg text = {WSLAY_TEXT_FRAME, reinterpret_cast<const uint8_t*>(message.data()),
                                message.size()};
  wslay_event_queue_msg(context_, &text);
  Flush(out);
}

void WebSocket::Close(std::string* out) {
  wslay_event_queue_close(context_, WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0);
  Flush(out);
}

void WebSocket::Flush(std::string* out) {
  out_ = out;
  wslay_event_send(context_);
  out_ = nullptr;
}

}  // namespace rpc

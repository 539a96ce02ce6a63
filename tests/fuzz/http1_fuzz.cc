// SPDX-License-Identifier: Apache-2.0
//
// Sends random bytes to an HTTP/1.1 connection of a server. The responses must not depend on where
// the bytes are split: otherwise a request could pass a check that it fails in one piece.
//
// The first byte of the input is the size of the pieces in which the rest arrives.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "rpc/client_memory.h"
#include "rpc/http/http1_connection.h"
#include "tests/fuzz/connection_runner.h"

namespace rpc {
namespace {

// Answers with the request when it is complete. On a WebSocket, it answers each message.
class Repeater final : public StreamHandler {
 public:
  Repeater(std::shared_ptr<HttpExchange> exchange, std::atomic<int>* open)
      : exchange_(std::move(exchange)), open_(*open) {
    ++open_;
    const HttpRequest& request = exchange_->request();
    absl::StrAppend(&text_, request.method, " ", request.path, "?", request.query, "\n");
    for (const auto& [name, value] : request.fields) {
      absl::StrAppend(&text_, name, ":", value, "\n");
    }
    if (request.path != "/refuse") return;
    exchange_->Begin(404, {}, 0);
    exchange_->Finish(absl::OkStatus());
  }
  void OnMessage(std::string message) override {
    if (exchange_->request().websocket) {
      exchange_->Write(std::move(message));
    } else {
      text_ += message;
    }
  }
  void OnHalfClose() override {
    const bool has_length = text_.size() % 2 == 0;
    exchange_->Begin(200, {}, has_length ? std::optional(text_.size()) : std::nullopt);
    exchange_->Write(std::move(text_));
    exchange_->Finish(absl::OkStatus());
  }
  void OnDone() override { --open_; }

 private:
  const std::shared_ptr<HttpExchange> exchange_;
  std::atomic<int>& open_;
  std::string text_;
};

class Http1Fuzz {
 public:
  std::string Run(std::string_view input, size_t piece_bytes) {
    std::string sent =
        runner_.Run(Cut(input, piece_bytes),
                    [&](Loop* loop, std::unique_ptr<Socket> socket, const auto& ended) {
                      // The connection destroys itself when it has ended.
                      Http1Connection::New(loop, std::move(socket), "",
                                           {.account = memory_->OpenAccount(0)}, &handler_, ended)
                          .release();
                    });
    CHECK_EQ(open_, 0);
    CHECK_EQ(memory_->bytes(), 0u);
    CHECK(sent.empty() || sent.starts_with("HTTP/1.1 ")) << sent;
    return sent;
  }

 private:
  std::atomic<int> open_ = 0;
  const std::shared_ptr<ClientMemory> memory_ = std::make_shared<ClientMemory>(64 << 20);
  const HttpHandler handler_ = [this](std::shared_ptr<HttpExchange> exchange) {
    return std::make_unique<Repeater>(std::move(exchange), &open_);
  };
  ConnectionRunner runner_;
};

// These responses may depend on the time at which a part of the request arrives.
bool DependsOnTime(std::string_view sent) {
  return sent.find("HTTP/1.1 101") != sent.npos || sent.find("HTTP/1.1 404") != sent.npos;
}

}  // namespace
}  // namespace rpc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  static auto* const fuzz = new rpc::Http1Fuzz;
  FLAGS_minloglevel = google::GLOG_FATAL;
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(bytes) + 1, size - 1);
  const std::string sent = fuzz->Run(input, bytes[0]);
  if (bytes[0] == 0) return 0;
  const std::string sent_at_once = fuzz->Run(input, 0);
  if (!rpc::DependsOnTime(sent) && !rpc::DependsOnTime(sent_at_once)) {
    CHECK_EQ(sent, sent_at_once);
  }
  return 0;
}

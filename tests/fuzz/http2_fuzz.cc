// SPDX-License-Identifier: Apache-2.0
//
// Sends random HTTP/2 frames to a server with gRPC methods and plain HTTP. When the connection has
// ended, every call must have ended, and its memory must be free.
//
// The first byte of the input is the size of the pieces in which the rest arrives. The rest is
// either everything that the client sends, if it begins with "PRI", or frames in a short form.

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "glog/logging.h"
#include "rpc/client_memory.h"
#include "rpc/server/server_connection.h"
#include "tests/fuzz/connection_runner.h"

namespace rpc {
namespace {

constexpr std::string_view kPreface("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);

// In the short form, the type, the flags, the stream and the length of a frame have one byte each.
// So the fuzzer need not keep the lengths right.
std::string FramesOf(std::string_view input) {
  constexpr size_t kHeaderBytes = 4;
  std::string frames;
  while (input.size() >= kHeaderBytes) {
    const std::string_view payload =
        input.substr(kHeaderBytes, static_cast<unsigned char>(input[3]));
    const char header[] = {0, 0,       static_cast<char>(payload.size()), input[0], input[1], 0, 0,
                           0, input[2]};
    frames.append(header, sizeof(header));
    frames += payload;
    input.remove_prefix(kHeaderBytes + payload.size());
  }
  return frames;
}

// Sends back what it receives. Counts the streams that have not ended.
template <typename Kind>
class Echo final : public StreamHandler {
 public:
  Echo(std::shared_ptr<Kind> stream, std::atomic<int>* open)
      : stream_(std::move(stream)), open_(*open) {
    ++open_;
  }
  void OnMessage(std::string message) override { stream_->Write(std::move(message)); }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  void OnDone() override { --open_; }

 private:
  const std::shared_ptr<Kind> stream_;
  std::atomic<int>& open_;
};

class Http2Fuzz {
 public:
  Http2Fuzz() {
    registry_.AddUnary("/a/echo", [](const Call&, const std::string& request, const auto& done) {
      if (request.starts_with('!')) return done(absl::InternalError(request), "");
      done(absl::OkStatus(), request);
    });
    registry_.AddUnary("/a/wait", [](const Call& call, std::string, UnaryDone done) {
      call.WhenCancelled([done] { done(absl::CancelledError(), ""); });
    });
    registry_.AddStream("/a/chat", [this](std::shared_ptr<Stream> stream) {
      return std::make_unique<Echo<Stream>>(std::move(stream), &open_);
    });
    address_.http = [this](std::shared_ptr<HttpExchange> exchange) {
      exchange->Begin(200, {}, std::nullopt);
      return std::make_unique<Echo<HttpExchange>>(std::move(exchange), &open_);
    };
  }

  void Run(std::string_view input, size_t piece_bytes) {
    const bool raw = input.starts_with("PRI");
    runner_.Run(Cut(raw ? std::string(input) : FramesOf(input), piece_bytes),
                [&](Loop* loop, std::unique_ptr<Socket> socket, const auto& ended) {
                  // The connection destroys itself when it has ended.
                  auto* const connection = new ServerConnection(
                      &state_, &address_, loop, std::move(socket), memory_->OpenAccount(0), ended);
                  if (!raw) connection->Begin(kPreface);
                });
    CHECK_EQ(open_, 0);
    CHECK_EQ(state_.calls, 0u);
    CHECK_EQ(memory_->bytes(), 0u);
  }

 private:
  std::atomic<int> open_ = 0;
  // Small, so that inputs reach it.
  const std::shared_ptr<ClientMemory> memory_ = std::make_shared<ClientMemory>(64 << 10);
  Registry registry_;
  ServerAddress address_ = "fuzzed";
  ServerState state_{ServerOptions(), registry_};
  ConnectionRunner runner_;
};

}  // namespace
}  // namespace rpc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  static auto* const fuzz = new rpc::Http2Fuzz;
  FLAGS_minloglevel = google::GLOG_FATAL;
  if (size == 0) return 0;
  fuzz->Run({reinterpret_cast<const char*>(bytes) + 1, size - 1}, bytes[0]);
  return 0;
}

// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/rpc/served.h"

#include <string>
#include <utility>

#include "glog/logging.h"
#include "tests/unit/rpc/raw_client.h"

namespace rpc {
namespace {

void Echo(const Call&, std::string request, UnaryDone done) {
  const std::string_view text = request;
  if (text == "fail") return done(absl::FailedPreconditionError("etcdserver: no"), "");
  done(absl::OkStatus(), std::move(request));
}

class Chat final : public StreamHandler {
 public:
  explicit Chat(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override {
    if (message == "finish") return stream_->Finish(absl::OkStatus());
    if (message == "method") message = stream_->method();
    stream_->Write(std::move(message));
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }

 private:
  const std::shared_ptr<Stream> stream_;
};

class HttpEcho final : public StreamHandler {
 public:
  explicit HttpEcho(std::shared_ptr<HttpExchange> exchange) : exchange_(std::move(exchange)) {
    if (exchange_->request().path == "/hello") {
      exchange_->Begin(200, {}, 5);
      exchange_->Write("hello");
      exchange_->Finish(absl::OkStatus());
    } else if (exchange_->request().path == "/gone") {
      exchange_->WhenCancelled([exchange = exchange_] {
        exchange->Begin(200, {{"Text", "a\r\nb"}}, 4);
        exchange->Write("gone");
        exchange->Finish(absl::OkStatus());
      });
      waits_ = true;
    } else {
      exchange_->Begin(200, {{"Content-Type", "text/plain"}}, std::nullopt);
    }
  }
  void OnMessage(std::string piece) override { exchange_->Write(std::move(piece)); }
  void OnHalfClose() override {
    if (!waits_) exchange_->Finish(absl::OkStatus());
  }

 private:
  const std::shared_ptr<HttpExchange> exchange_;
  bool waits_ = false;
};

}  // namespace

Served::Served(ServerOptions options, std::shared_ptr<TlsContext> tls, bool http,
               bool tls_is_optional) {
  registry.AddUnary("/t.T/Echo", Echo);
  registry.AddUnary("/t.T/Method", [](const Call& call, std::string, UnaryDone done) {
    done(absl::OkStatus(), std::string(call.method()));
  });
  registry.AddUnary("/t.T/Never", [this](const Call& call, std::string, UnaryDone done) {
    call.WhenCancelled([this, done] {
      cancelled.release();
      done(absl::CancelledError("gone"), "");
    });
  });
  registry.AddUnary("/t.T/Later", [this](const Call&, std::string, const UnaryDone& done) {
    later.set_value(done);
  });
  registry.AddUnary("/t.T/Slow", [this](const Call& call, std::string, const UnaryDone& done) {
    clock.ahead = clock.ahead.load() + std::chrono::seconds(1);
    done(absl::OkStatus(), std::to_string(call.deadline().time_since_epoch().count()));
  });
  registry.AddUnary("/t.T/Large", [](const Call&, std::string, const UnaryDone& done) {
    done(absl::OkStatus(), std::string(1 << 20, 'x'));
  });
  registry.AddStream("/t.T/Chat", [](std::shared_ptr<Stream> stream) {
    return std::make_unique<Chat>(std::move(stream));
  });
  ServerAddress address = "127.0.0.1:0";
  address.tls = std::move(tls);
  address.tls_is_optional = tls_is_optional;
  if (http) {
    address.http = [](std::shared_ptr<HttpExchange> exchange) {
      return std::make_unique<HttpEcho>(std::move(exchange));
    };
  }
  options.addresses = {std::move(address)};
  auto started = Server::Start(options, &registry, &clock);
  CHECK(started.ok()) << started.status();
  server = *std::move(started);
}

void Served::Pass(base::Duration time) {
  clock.ahead = clock.ahead.load() + time;
  // A new connection wakes the loop. The server closes this one, because no protocol begins like
  // this.
  RawClient client(port());
  client.Send("?");
  client.ReadToEnd();
}

}  // namespace rpc

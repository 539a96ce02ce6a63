// SPDX-License-Identifier: Apache-2.0
//
// rpc_test_server [CERTIFICATE KEY]: a server for tests with clients of other projects. It has only
// the transport (rpc/server/server.h). It serves gRPC's TestService, and plain HTTP on all other
// paths.
//
// It prints its port, and ends when its standard input ends.

#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "glog/logging.h"
#include "rpc/server/server.h"
#include "rpc/typed.h"
#include "tests/conformance/test_service.pb.h"

namespace {

using grpc::testing::EchoStatus;
using grpc::testing::SimpleRequest;
using grpc::testing::SimpleResponse;
using grpc::testing::StreamingInputCallRequest;
using grpc::testing::StreamingInputCallResponse;
using grpc::testing::StreamingOutputCallRequest;
using grpc::testing::StreamingOutputCallResponse;

absl::Status StatusOf(const EchoStatus& wanted) {
  return absl::Status(static_cast<absl::StatusCode>(wanted.code()), wanted.message());
}

void WriteResponses(const StreamingOutputCallRequest& request, rpc::Stream* stream) {
  for (const auto& wanted : request.response_parameters()) {
    StreamingOutputCallResponse response;
    response.mutable_payload()->set_body(std::string(static_cast<size_t>(wanted.size()), '\0'));
    stream->Write(response.SerializeAsString());
  }
}

void UnaryCall(const rpc::Call&, SimpleRequest request, rpc::UnaryDone done) {
  SimpleResponse response;
  response.mutable_payload()->set_body(
      std::string(static_cast<size_t>(request.response_size()), '\0'));
  rpc::Reply(done, StatusOf(request.response_status()), response);
}

// Adds up the sizes of the payloads.
class InputCall final : public rpc::StreamHandler {
 public:
  explicit InputCall(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override {
    const auto request = rpc::Decode<StreamingInputCallRequest>(message);
    if (!request.ok()) return stream_->Finish(request.status());
    bytes_ += request->payload().body().size();
  }
  void OnHalfClose() override {
    StreamingInputCallResponse response;
    response.set_aggregated_payload_size(static_cast<int32_t>(bytes_));
    stream_->Write(response.SerializeAsString());
    stream_->Finish(absl::OkStatus());
  }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
  size_t bytes_ = 0;
};

// Answers each request at once.
class DuplexCall final : public rpc::StreamHandler {
 public:
  explicit DuplexCall(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override {
    const auto request = rpc::Decode<StreamingOutputCallRequest>(message);
    if (!request.ok()) return stream_->Finish(request.status());
    if (request->response_status().code() != 0) {
      return stream_->Finish(StatusOf(request->response_status()));
    }
    WriteResponses(*request, stream_.get());
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
};

// Answers when the request is complete. The path /unanswered gets no response.
class PlainRequest final : public rpc::StreamHandler {
 public:
  explicit PlainRequest(std::shared_ptr<rpc::HttpExchange> exchange)
      : exchange_(std::move(exchange)) {}
  void OnMessage(std::string) override {}
  void OnHalfClose() override {
    if (exchange_->request().path == "/unanswered") return;
    const std::string body = "datum\n";
    exchange_->Begin(200, {{"content-type", "text/plain"}}, body.size());
    exchange_->Write(body);
    exchange_->Finish(absl::OkStatus());
  }

 private:
  const std::shared_ptr<rpc::HttpExchange> exchange_;
};

template <typename Handler>
rpc::StreamOpener Opener() {
  return [](std::shared_ptr<rpc::Stream> stream) {
    return std::make_unique<Handler>(std::move(stream));
  };
}

rpc::Registry TestService() {
  rpc::Registry registry;
  const std::string service = "/grpc.testing.TestService/";
  registry.AddUnary(service + "EmptyCall", [](const rpc::Call&, std::string, rpc::UnaryDone done) {
    done(absl::OkStatus(), "");
  });
  registry.AddUnary(service + "UnaryCall", rpc::TypedUnary<SimpleRequest>(UnaryCall));
  registry.AddStream(service + "StreamingInputCall", Opener<InputCall>());
  registry.AddServerStream(
      service + "StreamingOutputCall",
      rpc::TypedServerStream<StreamingOutputCallRequest>(
          [](std::shared_ptr<rpc::Stream> stream, const StreamingOutputCallRequest& request) {
            WriteResponses(request, stream.get());
            stream->Finish(absl::OkStatus());
          }));
  registry.AddStream(service + "FullDuplexCall", Opener<DuplexCall>());
  return registry;
}

}  // namespace

int main(int argc, char** argv) {
  google::InitGoogleLogging(argv[0]);
  FLAGS_logtostderr = true;
  const rpc::Registry registry = TestService();
  const base::SystemClock clock;
  rpc::ServerAddress address = "127.0.0.1:0";
  if (argc == 3) {
    rpc::TlsOptions options;
    options.files.certificate = argv[1];
    options.files.key = argv[2];
    auto tls = rpc::TlsContext::Create(rpc::TlsContext::Side::kServer, std::move(options));
    CHECK(tls.ok()) << tls.status();
    address.tls = *std::move(tls);
  }
  address.http = [](std::shared_ptr<rpc::HttpExchange> exchange) {
    return std::make_unique<PlainRequest>(std::move(exchange));
  };
  rpc::ServerOptions options;
  options.addresses = {std::move(address)};
  const auto server = rpc::Server::Start(options, &registry, &clock);
  CHECK(server.ok()) << server.status();
  std::cout << (*server)->ports()[0] << std::endl;
  while (std::getchar() != EOF) {
  }
  return 0;
}

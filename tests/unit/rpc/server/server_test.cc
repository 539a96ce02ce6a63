// SPDX-License-Identifier: Apache-2.0
//
// The server on loopback, with clients of grpc++.

#include "rpc/server/server.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <latch>
#include <semaphore>
#include <thread>

#include "absl/strings/str_cat.h"
#include "grpcpp/create_channel.h"
#include "grpcpp/generic/generic_stub.h"
#include "grpcpp/security/credentials.h"
#include "gtest/gtest.h"
#include "proto/grpc/health.pb.h"
#include "proto/grpc/reflection.pb.h"
#include "rpc/grpc/health.h"
#include "rpc/grpc/reflection.h"
#include "tests/unit/rpc/moved_clock.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/server/grpc_bytes.h"

namespace rpc {
namespace {

constexpr size_t kReceiveBytesMax = 1000;
constexpr size_t kLargeBytes = 1 << 20;

// Follows the commands that it receives, and counts its messages.
class Session final : public StreamHandler {
 public:
  Session(std::shared_ptr<Stream> stream, std::atomic<int>* heard,
          std::counting_semaphore<>* drained)
      : stream_(std::move(stream)), heard_(*heard), drained_(*drained) {}
  void OnMessage(std::string message) override {
    ++heard_;
    if (message == "hold") stream_->EndIfUnread();
    if (message == "say") stream_->Write("1");
    if (message == "finish") stream_->Finish(absl::OkStatus());
    if (message != "fill and finish") return;
    // The client's library receives one whole message before the client reads it.
    for (int i = 0; i < 4; ++i) stream_->Write(std::string(kLargeBytes, 'x'));
    stream_->Finish(absl::OutOfRangeError("the first"));
  }
  void OnHalfClose() override {}
  void OnDrained() override { drained_.release(); }

 private:
  const std::shared_ptr<Stream> stream_;
  std::atomic<int>& heard_;
  std::counting_semaphore<>& drained_;
};

class ServerTest : public testing::Test {
 protected:
  void SetUp() override {
    registry_.AddUnary("/t.T/Echo", [](const Call& call, std::string request, UnaryDone done) {
      if (request == "fail") return done(absl::FailedPreconditionError("etcdserver: no"), "");
      done(absl::OkStatus(), request.append(call.Metadata("suffix").value_or("")));
    });
    // Answers shortly after the deadline.
    registry_.AddUnary("/t.T/Late", [](const Call& call, std::string, UnaryDone done) {
      const base::SystemClock clock;
      while (clock.Now() < call.deadline() + std::chrono::milliseconds(5))
        std::this_thread::yield();
      done(absl::DeadlineExceededError("the service says so"), "");
    });
    registry_.AddServerStream("/t.T/Count", [](std::shared_ptr<Stream> stream, std::string upto) {
      for (int i = 0; i < std::stoi(upto); ++i) stream->Write(std::to_string(i));
      stream->Finish(absl::OkStatus());
    });
    registry_.AddServerStream("/t.T/Flood",
                              [this](std::shared_ptr<Stream> stream, std::string how) {
                                if (how == "hold") stream->EndIfUnread();
                                // The client's library receives one whole message before the client
                                // reads it.
                                for (int i = 0; i < 100; ++i)
                                  stream->Write(std::string(kLargeBytes, 'x'));
                                if (how == "finish and abort")
                                  stream->Finish(absl::OutOfRangeError("the first"));
                                if (how.ends_with("abort"))
                                  stream->Abort(absl::ResourceExhaustedError("datum: no room"));
                                if (how == "wait") waits_ = stream;
                                flooded_.count_down();
                              });
    registry_.AddStream("/t.T/Session", [this](std::shared_ptr<Stream> stream) {
      return std::make_unique<Session>(std::move(stream), &heard_, &drained_);
    });
    health_.Register(&registry_);
    RegisterReflection(&registry_);
  }

  void StartServer() {
    ServerOptions options;
    options.addresses = {"127.0.0.1:0"};
    options.receive_bytes_max = kReceiveBytesMax;
    // Flood leaves 100 MB unread.
    options.memory_bytes_max = size_t{1} << 30;
    auto server = Server::Start(options, &registry_, &clock_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    address_ = absl::StrCat("127.0.0.1:", server_->ports()[0]);
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(-1);
    // Without this, the client's windows would grow while it does not read.
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    stub_ = std::make_unique<grpc::GenericStub>(
        grpc::CreateCustomChannel(address_, grpc::InsecureChannelCredentials(), arguments));
  }

  struct Answer {
    absl::Status status;
    std::string bytes;
  };

  Answer Ask(const std::string& method, const std::string& request,
             const std::string& suffix = "") {
    grpc::ClientContext context;
    if (!suffix.empty()) context.AddMetadata("suffix", suffix);
    const grpc::ByteBuffer out = BufferOf(request);
    grpc::ByteBuffer in;
    std::promise<grpc::Status> done;
    stub_->UnaryCall(&context, method, grpc::StubOptions(), &out, &in,
                     [&](grpc::Status status) { done.set_value(std::move(status)); });
    const absl::Status status = AbslStatus(done.get_future().get());
    return {status, BytesOf(in)};
  }

  // The server looks at the clock when something happens on a connection.
  void LookAtTheClock() { EXPECT_TRUE(Ask("/t.T/Echo", "").status.ok()); }

  MovedClock clock_;
  std::latch flooded_{2};
  std::atomic<int> heard_ = 0;
  std::counting_semaphore<> drained_{0};
  std::shared_ptr<Stream> waits_;
  Registry registry_;
  HealthService health_;
  std::unique_ptr<Server> server_;
  std::string address_;
  std::unique_ptr<grpc::GenericStub> stub_;
};

// gRPC could answer before the deadline. Then etcd's Go client would send a write again.
TEST_F(ServerTest, TheServiceReportsTheTimeoutNotTheTransport) {
  StartServer();
  grpc::ChannelArguments arguments;
  // This client waits for the server's answer, however late it is.
  arguments.SetInt(GRPC_ARG_ENABLE_DEADLINE_CHECKS, 0);
  grpc::GenericStub stub(
      grpc::CreateCustomChannel(address_, grpc::InsecureChannelCredentials(), arguments));
  grpc::ClientContext context;
  context.set_deadline(
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(20, GPR_TIMESPAN)));
  const grpc::ByteBuffer out = BufferOf(std::string());
  grpc::ByteBuffer in;
  std::promise<grpc::Status> done;
  stub.UnaryCall(&context, "/t.T/Late", grpc::StubOptions(), &out, &in,
                 [&](grpc::Status status) { done.set_value(std::move(status)); });
  EXPECT_EQ(done.get_future().get().error_message(), "the service says so");
}

// Sends the requests on one stream, closes its side, and collects all answers.
class StreamCaller : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  StreamCaller(grpc::GenericStub* stub, const std::string& method, const std::string& request) {
    stub->PrepareBidiStreamingCall(&context_, method, grpc::StubOptions(), this);
    out_ = BufferOf(request);
    StartWriteLast(&out_, grpc::WriteOptions());
    StartRead(&in_);
    StartCall();
  }
  absl::Status Wait() { return AbslStatus(done_.get_future().get()); }
  std::vector<std::string> answers;

 private:
  void OnReadDone(bool ok) override {
    if (!ok) return;
    answers.push_back(BytesOf(in_));
    in_.Clear();
    StartRead(&in_);
  }
  void OnDone(const grpc::Status& status) override { done_.set_value(status); }

  grpc::ClientContext context_;
  grpc::ByteBuffer out_, in_;
  std::promise<grpc::Status> done_;
};

// Sends a request and reads nothing.
class Starer : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  Starer(grpc::GenericStub* stub, const std::string& method, const std::string& request) {
    stub->PrepareBidiStreamingCall(&context_, method, grpc::StubOptions(), this);
    out_ = BufferOf(request);
    AddHold();
    StartWriteLast(&out_, grpc::WriteOptions());
    StartCall();
  }
  ~Starer() override {
    if (ended_) return;
    context_.TryCancel();
    (void)End();
  }
  // Reads the remaining messages, and the status.
  absl::Status End() {
    ended_ = true;
    StartRead(&in_);
    RemoveHold();
    return AbslStatus(done_.get_future().get());
  }

 private:
  void OnReadDone(bool ok) override {
    in_.Clear();
    if (ok) StartRead(&in_);
  }
  void OnDone(const grpc::Status& status) override { done_.set_value(status); }

  bool ended_ = false;
  grpc::ClientContext context_;
  grpc::ByteBuffer out_, in_;
  std::promise<grpc::Status> done_;
};

TEST_F(ServerTest, AbortEndsAStreamWhoseClientDoesNotRead) {
  StartServer();
  Starer caller(stub_.get(), "/t.T/Flood", "abort");
  EXPECT_EQ(caller.End(), absl::ResourceExhaustedError("datum: no room"));
}

TEST_F(ServerTest, AClientThatDoesNotReadIsDisconnectedIfItHoldsAResource) {
  StartServer();
  Starer holder(stub_.get(), "/t.T/Flood", "hold");
  Starer waiter(stub_.get(), "/t.T/Flood", "wait");
  flooded_.wait();
  // The time for reading begins when the loop takes the messages, which may be a turn later.
  LookAtTheClock();
  clock_.ahead = std::chrono::seconds(61);
  LookAtTheClock();
  clock_.ahead = std::chrono::seconds(65);
  LookAtTheClock();
  EXPECT_EQ(holder.End(),
            absl::DeadlineExceededError("datum: the client does not read its answer"));
  EXPECT_FALSE(waits_->cancelled());
}

// Sends and reads one message at a time.
class Talker : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  Talker(grpc::GenericStub* stub, const std::string& method) {
    stub->PrepareBidiStreamingCall(&context_, method, grpc::StubOptions(), this);
    AddHold();
    StartCall();
  }
  ~Talker() override {
    if (ended_) return;
    context_.TryCancel();
    (void)End();
  }
  bool Send(const std::string& message) {
    out_ = BufferOf(message);
    sent_ = {};
    StartWrite(&out_);
    return sent_.get_future().get();
  }
  bool Read() {
    in_.Clear();
    read_ = {};
    StartRead(&in_);
    return read_.get_future().get();
  }
  absl::Status End() {
    ended_ = true;
    RemoveHold();
    return AbslStatus(done_.get_future().get());
  }

 private:
  void OnWriteDone(bool ok) override { sent_.set_value(ok); }
  void OnReadDone(bool ok) override { read_.set_value(ok); }
  void OnDone(const grpc::Status& status) override { done_.set_value(status); }

  bool ended_ = false;
  grpc::ClientContext context_;
  grpc::ByteBuffer out_, in_;
  std::promise<bool> sent_, read_;
  std::promise<grpc::Status> done_;
};

TEST_F(ServerTest, AClientThatReadsSlowlyUsesUpItsTime) {
  StartServer();
  Talker dripper(stub_.get(), "/t.T/Flood");
  ASSERT_TRUE(dripper.Send("hold"));
  // Each message adds four seconds to the minute.
  int taken = 0;
  for (; taken < 40 && dripper.Read(); ++taken) {
    clock_.ahead = clock_.ahead.load() + std::chrono::seconds(30);
    LookAtTheClock();
  }
  ASSERT_LT(taken, 20) << "messages that had already arrived count too";
  EXPECT_EQ(dripper.End(),
            absl::DeadlineExceededError("datum: the client does not read its answer"));
}

TEST_F(ServerTest, ASlowServerDoesNotDisconnectItsClient) {
  StartServer();
  Talker reader(stub_.get(), "/t.T/Session");
  ASSERT_TRUE(reader.Send("hold"));
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(reader.Send("say"));
    ASSERT_TRUE(reader.Read());
    drained_.acquire();
    clock_.ahead = clock_.ahead.load() + std::chrono::minutes(10);
    LookAtTheClock();
  }
  ASSERT_TRUE(reader.Send("finish"));
  EXPECT_FALSE(reader.Read());
  EXPECT_TRUE(reader.End().ok());
}

TEST_F(ServerTest, AnEndingStreamIgnoresMessages) {
  StartServer();
  Talker talker(stub_.get(), "/t.T/Session");
  ASSERT_TRUE(talker.Send("one"));
  ASSERT_TRUE(talker.Send("fill and finish"));
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(talker.Send("more"));
  // The server answers a later request on the same connection. So it has received these messages.
  EXPECT_TRUE(Ask("/t.T/Echo", "behind").status.ok());
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(talker.Read()) << "messages from before the end are delivered";
  EXPECT_FALSE(talker.Read());
  EXPECT_EQ(talker.End(), absl::OutOfRangeError("the first"));
  EXPECT_EQ(heard_, 2);
}

TEST_F(ServerTest, AbortReplacesAPendingFinish) {
  StartServer();
  Starer caller(stub_.get(), "/t.T/Flood", "finish and abort");
  EXPECT_EQ(caller.End(), absl::ResourceExhaustedError("datum: no room"));
}

TEST_F(ServerTest, AnswersUnaryCallsWithMetadataAndExactErrors) {
  StartServer();
  const Answer echoed = Ask("/t.T/Echo", "datum", "!");
  EXPECT_TRUE(echoed.status.ok()) << echoed.status;
  EXPECT_EQ(echoed.bytes, "datum!");
  EXPECT_EQ(Ask("/t.T/Echo", "fail").status, absl::FailedPreconditionError("etcdserver: no"));
}

TEST_F(ServerTest, KeepsTheOrderOfAServerStream) {
  StartServer();
  StreamCaller caller(stub_.get(), "/t.T/Count", "5");
  EXPECT_TRUE(caller.Wait().ok());
  EXPECT_EQ(caller.answers, (std::vector<std::string>{"0", "1", "2", "3", "4"}));
}

TEST_F(ServerTest, RefusesUnknownMethods) {
  StartServer();
  EXPECT_EQ(Ask("/t.T/Nothing", "").status,
            absl::UnimplementedError("unknown method Nothing for service t.T"));
  EXPECT_EQ(Ask("/x.Y/Z", "").status, absl::UnimplementedError("unknown service x.Y"));
}

TEST_F(ServerTest, RefusesTooLargeMessagesAndContinues) {
  StartServer();
  EXPECT_EQ(Ask("/t.T/Echo", std::string(kReceiveBytesMax + 1, 'x')).status.code(),
            absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(Ask("/t.T/Echo", std::string(kReceiveBytesMax, 'x')).status.ok());
}

TEST_F(ServerTest, SurvivesGarbageOnItsPort) {
  StartServer();
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(server_->ports()[0]));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  ASSERT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  const std::string garbage(4096, '\xee');
  ASSERT_EQ(send(fd, garbage.data(), garbage.size(), MSG_NOSIGNAL), 4096);
  EXPECT_TRUE(Ask("/t.T/Echo", "still here").status.ok());
  close(fd);
}

// After a failed accept() (EMFILE), grpc++'s own listener never accepts again.
TEST_F(ServerTest, AFloodOfConnectionsLeavesDescriptorsForOtherUses) {
  rlimit before = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit few = before;
  few.rlim_cur = 1000;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  StartServer();
  EXPECT_EQ(Ask("/t.T/Echo", "before").bytes, "before");
  sockaddr_in place = {};
  place.sin_family = AF_INET;
  place.sin_port = htons(static_cast<uint16_t>(server_->ports()[0]));
  place.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::vector<int> flood;
  int closed = 0;
  // Connections may use half of the descriptors. Both ends of each connection are in this process,
  // so a quarter of the descriptors is enough to reach this limit.
  while (flood.size() < 600 && closed < 20) {
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT_GE(fd, 0);
    flood.push_back(fd);
    ASSERT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&place), sizeof(place)), 0);
    if (fd < 400) continue;
    // The server answers only on connections that it has accepted.
    constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    send(fd, kPreface.data(), kPreface.size(), MSG_NOSIGNAL);
    char byte;
    if (recv(fd, &byte, 1, 0) <= 0) ++closed;
  }
  EXPECT_EQ(closed, 20);
  EXPECT_LT(flood.back(), 700) << "there are still free descriptors";
  EXPECT_EQ(Ask("/t.T/Echo", "amid").bytes, "amid") << "existing connections are still served";
  for (int fd : flood) close(fd);
  stub_ = nullptr;
  for (bool served = false; !served;) {
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(-1);
    // Without this, the client's windows would grow while it does not read.
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    stub_ = std::make_unique<grpc::GenericStub>(
        grpc::CreateCustomChannel(address_, grpc::InsecureChannelCredentials(), arguments));
    served = Ask("/t.T/Echo", "after").bytes == "after";
  }
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

TEST_F(ServerTest, TheErrorNamesTheBadOrUsedAddress) {
  StartServer();
  ServerOptions options;
  options.addresses = {address_};
  absl::Status status = Server::Start(options, &registry_, &clock_).status();
  EXPECT_EQ(status, absl::UnavailableError(
                        absl::StrCat("cannot listen on ", address_, ": Address already in use")));
  options.addresses = {"127.0.0.1"};
  status = Server::Start(options, &registry_, &clock_).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << status;
  options.addresses = {"127.0.0.1:99999"};
  EXPECT_FALSE(Server::Start(options, &registry_, &clock_).ok());
  // 192.0.2.0/24 is reserved for documentation, so it is never an address of this machine.
  options.addresses = {"192.0.2.1:0"};
  status = Server::Start(options, &registry_, &clock_).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable) << status;
}

TEST_F(ServerTest, AClientOfAReservedPortWaitsForTheServer) {
  StartServer();
  ServerOptions options = {.addresses = {address_}};
  EXPECT_EQ(Server::Reserve(options), nullptr);
  const int port = server_->ports()[0];
  server_->Stop(base::Duration::zero());
  options.reserved = Server::Reserve(options);
  RawHttp2Client early(port);
  early.Call(1, GrpcFields("/grpc.health.v1.Health/Check"), "");
  const auto server = Server::Start(options, &registry_, &clock_);
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_EQ(early.ReadResponse(1).fields["grpc-status"], "0");
}

TEST_F(ServerTest, HealthReportsWhetherItServes) {
  StartServer();
  grpc::health::v1::HealthCheckRequest request;
  grpc::health::v1::HealthCheckResponse response;
  Answer answer = Ask("/grpc.health.v1.Health/Check", request.SerializeAsString());
  ASSERT_TRUE(response.ParseFromString(answer.bytes));
  EXPECT_EQ(response.status(), grpc::health::v1::HealthCheckResponse::NOT_SERVING);
  health_.SetServing("", true);
  answer = Ask("/grpc.health.v1.Health/Check", request.SerializeAsString());
  ASSERT_TRUE(response.ParseFromString(answer.bytes));
  EXPECT_EQ(response.status(), grpc::health::v1::HealthCheckResponse::SERVING);
  request.set_service("nobody");
  EXPECT_EQ(Ask("/grpc.health.v1.Health/Check", request.SerializeAsString()).status,
            absl::NotFoundError("unknown service"));
}

TEST_F(ServerTest, ReflectionListsServicesAndReturnsTheirFiles) {
  StartServer();
  using grpc::reflection::v1alpha::ServerReflectionRequest;
  using grpc::reflection::v1alpha::ServerReflectionResponse;
  constexpr char kMethod[] = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
  ServerReflectionRequest request;
  request.set_list_services("");
  StreamCaller list(stub_.get(), kMethod, request.SerializeAsString());
  ASSERT_TRUE(list.Wait().ok());
  ServerReflectionResponse response;
  ASSERT_EQ(list.answers.size(), 1u);
  ASSERT_TRUE(response.ParseFromString(list.answers[0]));
  ASSERT_EQ(response.list_services_response().service_size(), 3);
  EXPECT_EQ(response.list_services_response().service(0).name(), "grpc.health.v1.Health");

  request.set_file_containing_symbol("grpc.health.v1.Health");
  StreamCaller file(stub_.get(), kMethod, request.SerializeAsString());
  ASSERT_TRUE(file.Wait().ok());
  ASSERT_TRUE(response.ParseFromString(file.answers.at(0)));
  EXPECT_EQ(response.file_descriptor_response().file_descriptor_proto_size(), 1);

  request.set_file_by_filename("no/such.proto");
  StreamCaller missing(stub_.get(), kMethod, request.SerializeAsString());
  ASSERT_TRUE(missing.Wait().ok());
  ASSERT_TRUE(response.ParseFromString(missing.answers.at(0)));
  EXPECT_EQ(response.error_response().error_code(), 5);
}

}  // namespace
}  // namespace rpc

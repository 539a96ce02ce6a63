// SPDX-License-Identifier: Apache-2.0
//
// SendStream and UnaryClient with a server on loopback.

#include <atomic>
#include <cstdlib>
#include <future>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "rpc/client/send_stream.h"
#include "rpc/client/unary_client.h"
#include "rpc/frames.h"
#include "rpc/server/server.h"
#include "tests/unit/rpc/certificates.h"
#include "tests/unit/rpc/moved_clock.h"

namespace rpc {
namespace {

constexpr size_t kLargeBytes = 10 << 20;
constexpr base::Duration kPatience = std::chrono::seconds(10);

class ClientTest : public testing::Test {
 protected:
  void SetUp() override {
    registry_.AddUnary("/t.T/Echo", [](const Call& call, std::string request, UnaryDone done) {
      if (request.starts_with("fail")) {
        return done(absl::FailedPreconditionError("etcdserver: no"), "");
      }
      done(absl::OkStatus(), request.append(call.Metadata("suffix").value_or("")));
    });
    registry_.AddUnary("/t.T/Large", [](const Call&, std::string, UnaryDone done) {
      done(absl::OkStatus(), std::string(kLargeBytes, 'x'));
    });
    // Ends when its client has disconnected.
    registry_.AddUnary("/t.T/Never", [](const Call& call, std::string, UnaryDone done) {
      call.WhenCancelled([done] { done(absl::CancelledError("gone"), ""); });
    });
  }

  void StartServer(Loop* shared_loop = nullptr) {
    ServerOptions options;
    options.shared_loop = shared_loop;
    options.addresses = {address_};
    auto server = Server::Start(options, &registry_, &clock_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    address_ = absl::StrCat("127.0.0.1:", server_->ports()[0]);
  }

  MovedClock clock_;
  Registry registry_;
  std::string address_ = "127.0.0.1:0";
  std::unique_ptr<Server> server_;
  Dialer dialer_{"test dialer", &clock_};
};

// Collects the frames of a SendStream.
class FrameCollector : public StreamHandler {
 public:
  FrameCollector(std::shared_ptr<Stream> stream, std::vector<std::string>* frames,
                 std::promise<void>* all, size_t wanted)
      : stream_(std::move(stream)), frames_(frames), all_(all), wanted_(wanted) {}
  void OnMessage(std::string message) override {
    const absl::Status status =
        ForEachFrame(message, [this](std::string_view frame) { frames_->emplace_back(frame); });
    EXPECT_TRUE(status.ok()) << status;
    if (frames_->size() == wanted_) all_->set_value();
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }

 private:
  std::shared_ptr<Stream> stream_;
  std::vector<std::string>* frames_;
  std::promise<void>* all_;
  size_t wanted_;
};

TEST_F(ClientTest, ASharedLoopOutlivesItsServers) {
  for (int i = 0; i < 3; ++i) {
    StartServer(&dialer_.loop());
    UnaryClient client(&dialer_, address_);
    EXPECT_EQ(client.CallAndWait("/t.T/Echo", {}, "a", kPatience).value_or(""), "a");
    server_.reset();
  }
}

TEST_F(ClientTest, SendStreamKeepsTheOrderAndSendsItsMetadata) {
  constexpr size_t kFrames = 500;
  std::vector<std::string> frames;
  std::promise<void> all;
  registry_.AddStream("/t.T/Peer", [&](std::shared_ptr<Stream> stream) {
    EXPECT_EQ(stream->Metadata("from"), "n1");
    return std::make_unique<FrameCollector>(stream, &frames, &all, kFrames);
  });
  StartServer();
  std::promise<void> up;
  SendStreamOptions options;
  options.addresses = [address = std::string(address_)] { return std::vector{address}; };
  options.method = "/t.T/Peer";
  options.metadata = {{"from", "n1"}};
  options.message_bytes_max = 100;
  SendStream sender(&dialer_, options, [&](bool connected, const std::string&) {
    if (connected) up.set_value();
  });
  up.get_future().wait();
  for (size_t i = 0; i < kFrames; ++i) ASSERT_TRUE(sender.Send(absl::Cord(std::to_string(i))));
  all.get_future().wait();
  for (size_t i = 0; i < kFrames; ++i) EXPECT_EQ(frames[i], std::to_string(i));
}

// If such a string were refused, an entry of that size would be sent again and again, and never be
// committed.
TEST_F(ClientTest, SendStreamAcceptsAStringThatIsLargerThanItsQueue) {
  std::vector<std::string> frames;
  std::promise<void> all;
  registry_.AddStream("/t.T/Peer", [&](std::shared_ptr<Stream> stream) {
    return std::make_unique<FrameCollector>(stream, &frames, &all, 3);
  });
  StartServer();
  std::promise<void> up;
  SendStreamOptions options;
  options.addresses = [address = std::string(address_)] { return std::vector{address}; };
  options.method = "/t.T/Peer";
  options.queue_bytes_max = 100;
  SendStream sender(&dialer_, options, [&](bool connected, const std::string&) {
    if (connected) up.set_value();
  });
  up.get_future().wait();
  const std::string large(1000, 'x');
  std::vector<bool> accepted;
  // Nothing leaves the queue while its loop runs this.
  dialer_.loop().RunAndWait([&] {
    accepted = {sender.Send(absl::Cord("before")), sender.Send(absl::Cord(large)),
                sender.Send(absl::Cord(large)), sender.Send(absl::Cord("after"))};
  });
  ASSERT_EQ(accepted, (std::vector<bool>{true, true, false, true}));
  all.get_future().wait();
  EXPECT_EQ(frames, (std::vector<std::string>{"before", large, "after"}));
}

TEST_F(ClientTest, UnaryClientReturnsTheAnswerOrItsError) {
  StartServer();
  UnaryClient client(&dialer_, address_);
  EXPECT_EQ(*client.CallAndWait("/t.T/Echo", {{"suffix", "!"}}, "datum", kPatience), "datum!");
  EXPECT_EQ(client.CallAndWait("/t.T/Echo", {}, "fail", kPatience).status(),
            absl::FailedPreconditionError("etcdserver: no"));
  EXPECT_EQ(client.CallAndWait("/t.T/Nothing", {}, "", kPatience).status(),
            absl::UnimplementedError("unknown method Nothing for service t.T"));
  EXPECT_EQ(client.CallAndWait("/t.T/Large", {}, "", kPatience)->size(), kLargeBytes);
}

TEST_F(ClientTest, AddressesMayBeSocketFiles) {
  // The path of a test's own directory can be too long for a socket.
  char directory[] = "/tmp/client_test.XXXXXX";
  ASSERT_NE(mkdtemp(directory), nullptr);
  ServerOptions options;
  options.addresses = {absl::StrCat("unix:", directory, "/s")};
  const auto server = Server::Start(options, &registry_, &clock_);
  ASSERT_TRUE(server.ok()) << server.status();
  UnaryClient client(&dialer_, options.addresses[0].address);
  EXPECT_EQ(*client.CallAndWait("/t.T/Echo", {}, "datum", kPatience), "datum");
  UnaryClient nobody(&dialer_, absl::StrCat("unix:", directory, "/t"));
  EXPECT_EQ(nobody.CallAndWait("/t.T/Echo", {}, "", kPatience).status().code(),
            absl::StatusCode::kUnavailable);
}

TEST_F(ClientTest, UnaryClientEndsACallAtItsDeadlineAndWhenItIsCancelled) {
  StartServer();
  UnaryClient client(&dialer_, address_);
  EXPECT_EQ(client.CallAndWait("/t.T/Never", {}, "", std::chrono::milliseconds(20)).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  std::promise<absl::Status> ended;
  client.Call("/t.T/Never", {}, "", std::chrono::minutes(1),
              [&](const absl::StatusOr<std::string>& answer) { ended.set_value(answer.status()); });
  client.Cancel();
  EXPECT_EQ(ended.get_future().get().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(client.CallAndWait("/t.T/Echo", {}, "", std::chrono::minutes(1)).status().code(),
            absl::StatusCode::kCancelled);
}

TEST_F(ClientTest, UnaryClientFailsSoonWithoutAServerAndConnectsAgain) {
  StartServer();
  UnaryClient client(&dialer_, address_);
  EXPECT_TRUE(client.CallAndWait("/t.T/Echo", {}, "", kPatience).ok());
  server_.reset();
  const absl::Status gone = client.CallAndWait("/t.T/Echo", {}, "", kPatience).status();
  EXPECT_EQ(gone.code(), absl::StatusCode::kUnavailable) << gone;
  StartServer();
  EXPECT_TRUE(client.CallAndWait("/t.T/Echo", {}, "", kPatience).ok());
}

TEST_F(ClientTest, SendStreamReportsARefusalAndDropsStringsMeanwhile) {
  registry_.AddStream("/t.T/Peer", [&](std::shared_ptr<Stream> stream) {
    stream->Finish(absl::FailedPreconditionError("another cluster"));
    return std::make_unique<FrameCollector>(stream, nullptr, nullptr, 0);
  });
  StartServer();
  std::promise<std::string> refused;
  bool told = false;
  SendStreamOptions options;
  options.addresses = [address = std::string(address_)] { return std::vector{address}; };
  options.method = "/t.T/Peer";
  SendStream sender(&dialer_, options, [&](bool connected, const std::string& why) {
    if (connected || told) return;
    told = true;
    refused.set_value(why);
  });
  EXPECT_EQ(refused.get_future().get(), "another cluster");
  EXPECT_FALSE(sender.connected());
  EXPECT_FALSE(sender.Send(absl::Cord("lost")));
}

// Otherwise the log of a member whose certificate is refused would not say why.
TEST_F(ClientTest, TheReasonWhyTlsHasFailedIsReported) {
  TestCa ca(testing::TempDir(), "ca");
  TestCa other_ca(testing::TempDir(), "other_ca");
  const auto context_of = [](TlsContext::Side side, const TlsOptions& options) {
    return *TlsContext::Create(side, options);
  };
  ServerOptions options;
  options.addresses = {"127.0.0.1:0"};
  options.addresses[0].tls =
      context_of(TlsContext::Side::kServer,
                 {.files = ca.Issue("server"), .verify_peer = true, .allowed_common_names = {"a"}});
  const auto server = Server::Start(options, &registry_, &clock_);
  ASSERT_TRUE(server.ok()) << server.status();
  const std::string address = absl::StrCat("https://127.0.0.1:", (*server)->ports()[0]);
  const auto why_once = [&](const TlsFiles& files) {
    Dialer dialer("test dialer", &clock_, context_of(TlsContext::Side::kClient, {.files = files}));
    UnaryClient client(&dialer, address);
    const auto answer = client.CallAndWait("/t.T/Echo", {}, "datum", kPatience);
    std::promise<std::string> refused;
    std::once_flag once;
    SendStreamOptions stream;
    stream.addresses = [address = std::string(address)] { return std::vector{address}; };
    stream.method = "/t.T/Peer";
    const SendStream sender(&dialer, stream, [&](bool, const std::string& reason) {
      std::call_once(once, [&] { refused.set_value(reason); });
    });
    EXPECT_FALSE(answer.ok());
    return std::pair(std::string(answer.status().message()), refused.get_future().get());
  };
  // The server's reason is lost if its kernel resets the connection first. Members try again.
  const auto why = [&](const TlsFiles& files) {
    for (int tries = 0; tries < 100; ++tries) {
      const auto [call, stream] = why_once(files);
      if (call != "the connection was lost" && call == stream) return call;
    }
    return std::string("the connection was lost");
  };
  const std::string begin = "the connection was lost: TLS: ";
  EXPECT_EQ(why(other_ca.Issue("a")),
            begin +
                "certificate verify failed: self-signed certificate in certificate chain "
                "(subject /CN=ca, issuer /CN=ca)");
  TlsFiles stranger = other_ca.Issue("a");
  stranger.trusted_ca = ca.path();
  EXPECT_EQ(why(stranger), begin + "remote error: tls: unknown ca");
  EXPECT_EQ(why(ca.Issue("b")), begin + "remote error: tls: bad certificate");
}

TEST_F(ClientTest, SendStreamConnectsNowInsteadOfAfterItsPause) {
  registry_.AddStream("/t.T/Peer", [&](std::shared_ptr<Stream> stream) {
    return std::make_unique<FrameCollector>(stream, nullptr, nullptr, 0);
  });
  StartServer();
  server_.reset();
  SendStreamOptions options;
  options.addresses = [address = std::string(address_)] { return std::vector{address}; };
  options.method = "/t.T/Peer";
  options.pause_min = options.pause_max = std::chrono::hours(1);
  std::promise<void> down;
  std::promise<void> up;
  SendStream sender(&dialer_, options, [&](bool connected, const std::string&) {
    (connected ? up : down).set_value();
  });
  down.get_future().wait();
  StartServer();
  sender.ConnectNow();
  up.get_future().wait();
}

// nghttp2 does not send header blocks above 64 KiB.
TEST_F(ClientTest, ARequestThatCannotBeSentFails) {
  StartServer();
  UnaryClient client(&dialer_, address_);
  const std::string large(100'000, 'x');
  EXPECT_EQ(client.CallAndWait("/t.T/Echo", {{"suffix", large}}, "", kPatience).status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(*client.CallAndWait("/t.T/Echo", {}, "datum", kPatience), "datum");
}

TEST_F(ClientTest, CallsThatAreOpenWhenTheServerStopsFail) {
  StartServer();
  UnaryClient client(&dialer_, address_);
  std::promise<absl::Status> ended;
  client.Call("/t.T/Never", {}, "", kPatience,
              [&](const absl::StatusOr<std::string>& answer) { ended.set_value(answer.status()); });
  // The server answers the second call only after it has received the first one.
  EXPECT_TRUE(client.CallAndWait("/t.T/Echo", {}, "", kPatience).ok());
  server_.reset();
  EXPECT_EQ(ended.get_future().get(), absl::UnavailableError("the server is stopping"));
}

}  // namespace
}  // namespace rpc

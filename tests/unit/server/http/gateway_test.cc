// SPDX-License-Identifier: Apache-2.0

#include "server/http/gateway.h"

#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd/v3lock.pb.h"
#include "rpc/client_memory.h"
#include "rpc/typed.h"
#include "tests/unit/server/http/fake_exchange.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

using etcdserverpb::LeaseKeepAliveRequest;
using etcdserverpb::LeaseKeepAliveResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

class FakeClock final : public base::Clock {
 public:
  base::TimePoint Now() const override { return now; }
  base::TimePoint now{std::chrono::hours(1)};
};

// Answers each lease id, but refuses lease 13. Ends when the body ends.
class KeepAlive final : public rpc::StreamHandler {
 public:
  explicit KeepAlive(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override {
    const auto request = rpc::Decode<LeaseKeepAliveRequest>(message);
    if (request->id() == 13)
      return stream_->Finish(absl::UnavailableError("etcdserver: no leader"));
    LeaseKeepAliveResponse response;
    response.set_id(request->id());
    response.set_ttl(60);
    stream_->Write(response.SerializeAsString());
  }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
};

// Records the events of a watch.
struct Watch {
  std::shared_ptr<rpc::Stream> stream;
  int messages = 0;
  bool half_closed = false;
  int drained = 0;
  bool done = false;
};

class WatchHandler final : public rpc::StreamHandler {
 public:
  explicit WatchHandler(Watch* watch) : watch_(*watch) {}
  void OnMessage(std::string) override { ++watch_.messages; }
  void OnHalfClose() override { watch_.half_closed = true; }
  void OnDrained() override { ++watch_.drained; }
  void OnDone() override { watch_.done = true; }

 private:
  Watch& watch_;
};

class GatewayTest : public testing::Test {
 protected:
  GatewayTest() {
    google::protobuf::LinkMessageReflection<v3lockpb::LockRequest>();
    registry_.AddUnary(
        OpenMethod("/etcdserverpb.KV/Range", "/v3/kv/range"),
        rpc::TypedUnary<RangeRequest>(
            [this](const rpc::Call& call, RangeRequest request, const rpc::UnaryDone& done) {
              method_ = call.method();
              token_ = call.Metadata("token").value_or("none");
              deadline_ = call.deadline();
              ranges_.push_back(request);
              RangeResponse response;
              response.set_count(request.limit());
              rpc::Reply(done, range_status_, response);
            }));
    // Answers only when the call is cancelled.
    registry_.AddUnary(OpenMethod("/v3lockpb.Lock/Lock", "/v3/lock/lock"),
                       [this](const rpc::Call& call, std::string, const rpc::UnaryDone& done) {
                         lock_done_ = done;
                         lock_ = &call;
                         call.WhenCancelled([this] { ++cancelled_; });
                       });
    registry_.AddStream(OpenMethod("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive"),
                        [](std::shared_ptr<rpc::Stream> stream) {
                          return std::make_unique<KeepAlive>(std::move(stream));
                        });
    registry_.AddStream(OpenMethod("/etcdserverpb.Watch/Watch", "/v3/watch"),
                        [this](std::shared_ptr<rpc::Stream> stream) {
                          watch_.stream = std::move(stream);
                          return std::make_unique<WatchHandler>(&watch_);
                        });
    constexpr Method kSnapshot =
        OpenMethod("/etcdserverpb.Maintenance/Snapshot", "/v3/maintenance/snapshot");
    registry_.AddService({kSnapshot}, [&](rpc::Registry* handlers) {
      handlers->AddServerStream(std::string(kSnapshot.path),
                                [](std::shared_ptr<rpc::Stream> stream, std::string) {
                                  etcdserverpb::SnapshotResponse response;
                                  response.set_blob("f");
                                  stream->Write(response.SerializeAsString());
                                  stream->Write(response.SerializeAsString());
                                  stream->Finish(absl::OkStatus());
                                });
    });
  }

  std::shared_ptr<FakeExchange> Post(const std::string& path, const std::string& body,
                                     rpc::HttpFields fields = {}) {
    return Send(handler_, {.method = "POST", .path = path, .fields = std::move(fields)}, body);
  }
  // Sends a request whose body has not ended.
  std::shared_ptr<FakeExchange> Open(const std::string& path, bool websocket,
                                     rpc::HttpFields fields = {}) {
    auto exchange =
        std::make_shared<FakeExchange>(rpc::HttpRequest{.method = websocket ? "GET" : "POST",
                                                        .path = path,
                                                        .fields = std::move(fields),
                                                        .websocket = websocket});
    exchange->memory_account = memory_->OpenAccount(0);
    body_ = gateway_.Open(exchange);
    return exchange;
  }
  void RunJobs() {
    for (; !jobs_.empty(); jobs_.pop_front()) jobs_.front()();
  }

  const std::shared_ptr<rpc::ClientMemory> memory_ = std::make_shared<rpc::ClientMemory>(16 << 10);
  std::string method_;
  std::string token_;
  base::TimePoint deadline_;
  std::vector<RangeRequest> ranges_;
  absl::Status range_status_;
  const rpc::Call* lock_ = nullptr;
  rpc::UnaryDone lock_done_;
  int cancelled_ = 0;
  Watch watch_;
  MethodRegistry registry_;
  FakeClock clock_;
  // If set, long work waits in jobs_. Otherwise it runs at once.
  bool jobs_wait_ = false;
  std::deque<std::function<void()>> jobs_;
  Gateway gateway_{{.request_bytes_max = 1000,
                    .run_long =
                        [this](const std::string&, std::function<void()> job) {
                          if (!jobs_wait_) return job();
                          jobs_.push_back(std::move(job));
                        }},
                   &registry_,
                   &clock_};
  const rpc::HttpHandler handler_ = [this](std::shared_ptr<rpc::HttpExchange> exchange) {
    return gateway_.Open(std::move(exchange));
  };
  std::unique_ptr<rpc::StreamHandler> body_;
};

TEST_F(GatewayTest, AnswersAUnaryCall) {
  const auto exchange = Post("/v3/kv/range", R"({"key":"Zm9v","limit":5})",
                             {{"authorization", "abc"}, {"grpc-timeout", "2S"}});
  EXPECT_EQ(exchange->status, 200);
  EXPECT_EQ(exchange->body(), R"({"count":"5"})");
  EXPECT_EQ(exchange->length, exchange->body().size());
  EXPECT_EQ(exchange->Field("content-type"), "application/json");
  EXPECT_EQ(exchange->Field("grpc-metadata-content-type"), "application/grpc");
  EXPECT_TRUE(exchange->finished);
  EXPECT_TRUE(exchange->ends_if_unread);
  ASSERT_EQ(ranges_.size(), 1u);
  EXPECT_EQ(ranges_[0].key(), "foo");
  EXPECT_EQ(method_, "/etcdserverpb.KV/Range");
  EXPECT_EQ(token_, "abc");
  EXPECT_EQ(deadline_, clock_.now + std::chrono::seconds(2));
}

TEST_F(GatewayTest, TakesAnEmptyBodyAndIgnoresWhatFollowsTheRequest) {
  EXPECT_EQ(Post("/v3/kv/range", "")->body(), "{}");
  EXPECT_EQ(Post("/v3/kv/range", R"({"limit":1}{"limit":2}x)")->body(), R"({"count":"1"})");
  EXPECT_EQ(Post("/v3beta/kv/range", "{}")->body(), "{}");
  EXPECT_EQ(ranges_.size(), 3u);
}

TEST_F(GatewayTest, ReportsErrorsOfTheHandler) {
  range_status_ = absl::OutOfRangeError("etcdserver: mvcc: required revision has been compacted");
  const auto exchange = Post("/v3/kv/range", "{}");
  EXPECT_EQ(exchange->status, 400);
  EXPECT_EQ(exchange->Field("content-type"), "application/json");
  EXPECT_EQ(exchange->body(),
            R"({"error":"etcdserver: mvcc: required revision has been compacted","code":11,)"
            R"("message":"etcdserver: mvcc: required revision has been compacted"})");
}

TEST_F(GatewayTest, RefusesRequestsThatItCannotPassOn) {
  struct Case {
    const char* method;
    const char* path;
    std::string body;
    int status;
    std::string message;
  };
  for (const Case& refused : {
           Case{"POST", "/v3/kv/zzz", "", 404, R"("code":5,"message":"Not Found"})"},
           Case{"GET", "/v3/kv/range", "", 501, R"("code":12,"message":"Method Not Allowed"})"},
           Case{"POST", "/v3/kv/range/", "{}", 404, R"("code":5,"message":"Not Found"})"},
           Case{"POST", "/v3/kv/range", "{", 400, R"("code":3,"message":"unexpected EOF"})"},
           Case{"POST", "/v3/kv/range", "key=x", 400, R"("message":"invalid character 'k')"},
           Case{"POST", "/v3/kv/range", R"({"key":"!"})", 400, R"("message":"proto: (key): inv)"},
           Case{"POST", "/v3/kv/range", "{\"key\":\"" + std::string(1400, 'A') + "\"}", 429,
                "received message larger than max (1053 vs. 1000)"},
           Case{"POST", "/v3/kv/range", "{\"key\":\"" + std::string(5000, 'A'), 429,
                "received message larger than max"},
       }) {
    const auto exchange =
        Send(handler_, {.method = refused.method, .path = refused.path}, refused.body);
    EXPECT_EQ(exchange->status, refused.status) << exchange->body();
    EXPECT_NE(exchange->body().find(refused.message), std::string::npos) << exchange->body();
    EXPECT_TRUE(exchange->finished);
  }
  EXPECT_TRUE(ranges_.empty());
}

TEST_F(GatewayTest, CountsAnIncompleteRequestUntilItsClientLeaves) {
  Open("/v3/watch", /*websocket=*/true);
  body_->OnMessage("{\"x\":\"" + std::string(3000, 'A'));
  EXPECT_GE(memory_->bytes(), 3000u);
  body_->OnDone();
  EXPECT_EQ(memory_->bytes(), 0u);
}

TEST_F(GatewayTest, ConvertsLargeMessagesOnAnotherThreadAndKeepsTheOrder) {
  jobs_wait_ = true;
  const auto exchange = Open("/v3/lease/keepalive", false);
  body_->OnMessage(R"({"ID":1})");
  EXPECT_EQ(exchange->chunks.size(), 1u) << "a small message does not wait";
  body_->OnMessage(R"({"ID":2,"x":")" + std::string(3000, 'A') + "\"}");
  body_->OnMessage(R"({"ID":3})");
  body_->OnHalfClose();
  EXPECT_EQ(exchange->chunks.size(), 1u);
  RunJobs();
  ASSERT_EQ(exchange->chunks.size(), 3u);
  EXPECT_NE(exchange->chunks[2].find(R"("ID":"3")"), std::string::npos);
  EXPECT_TRUE(exchange->finished);
}

TEST_F(GatewayTest, ConvertsALargeResponseOnAnotherThread) {
  jobs_wait_ = true;
  const auto exchange = Open("/v3/lock/lock", false);
  body_->OnHalfClose();
  v3lockpb::LockResponse response;
  response.set_key(std::string(100'000, 'k'));
  lock_done_(absl::OkStatus(), response.SerializeAsString());
  EXPECT_EQ(exchange->status, 0);
  RunJobs();
  EXPECT_EQ(exchange->status, 200);
}

TEST_F(GatewayTest, RefusesABodyThatWaitsWithoutMemory) {
  jobs_wait_ = true;
  const auto exchange = Open("/v3/watch", false);
  for (int i = 0; i < 10; ++i) body_->OnMessage(std::string(3000, ' '));
  EXPECT_EQ(exchange->status, 429);
  EXPECT_NE(exchange->body().find("--rpc-memory-bytes is 16384"), std::string::npos);
  EXPECT_EQ(memory_->bytes(), 0u);
}

TEST_F(GatewayTest, AClientThatLeavesIsReportedAfterTheJobThatRuns) {
  jobs_wait_ = true;
  Open("/v3/watch", false);
  body_->OnMessage("{}");
  body_->OnMessage("{}" + std::string(3000, ' '));
  body_->OnDone();
  body_.reset();
  EXPECT_FALSE(watch_.done);
  RunJobs();
  EXPECT_TRUE(watch_.done);
  EXPECT_EQ(watch_.messages, 1);
}

TEST_F(GatewayTest, AHalfCloseCancelsACallButItCanStillRespond) {
  const auto exchange = Open("/v3/lock/lock", false);
  body_->OnHalfClose();
  exchange->cancel();
  EXPECT_EQ(cancelled_, 1);
  EXPECT_FALSE(lock_->cancelled()) << "a large read would not be answered";
  lock_done_(absl::CancelledError("context canceled"), "");
  EXPECT_EQ(exchange->status, 499);
}

TEST_F(GatewayTest, CancelsACallWhenTheClientLeaves) {
  const auto exchange = Open("/v3/lock/lock", false);
  body_->OnHalfClose();
  ASSERT_NE(lock_, nullptr);
  EXPECT_FALSE(lock_->cancelled());
  body_->OnDone();
  EXPECT_TRUE(lock_->cancelled());
  EXPECT_EQ(cancelled_, 1);
  lock_done_(absl::OkStatus(), "");
  EXPECT_EQ(exchange->status, 0);
}

TEST_F(GatewayTest, EndsACallAtItsDeadline) {
  const auto exchange = Open("/v3/lock/lock", false, {{"grpc-timeout", "1S"}});
  body_->OnHalfClose();
  gateway_.EndOverdue();
  EXPECT_EQ(exchange->status, 0);
  clock_.now += std::chrono::seconds(1);
  gateway_.EndOverdue();
  EXPECT_EQ(exchange->status, 504);
  EXPECT_EQ(exchange->body(), R"({"error":"context deadline exceeded","code":4,)"
                              R"("message":"context deadline exceeded"})");
  EXPECT_EQ(cancelled_, 1);
  lock_done_(absl::OkStatus(), "");
  gateway_.EndOverdue();
  body_->OnDone();
  EXPECT_EQ(cancelled_, 1);
}

TEST_F(GatewayTest, KeepsTheMemoryOfAResponseReservedUntilItIsSent) {
  const auto exchange = Open("/v3/lock/lock", false);
  body_->OnHalfClose();
  auto held = std::make_shared<int>(0);
  lock_done_(absl::OkStatus(), rpc::Answer({}, held));
  EXPECT_EQ(exchange->body(), "{}");
  EXPECT_EQ(exchange->held, held);
}

TEST_F(GatewayTest, AnswersSeveralRequestsOfAStream) {
  const auto exchange = Post("/v3/lease/keepalive", "{\"ID\":7587891734512344321}\n{\"ID\":\"2\"}");
  EXPECT_EQ(exchange->status, 200);
  EXPECT_EQ(exchange->length, std::nullopt);
  EXPECT_EQ(exchange->chunks, (std::vector<std::string>{
                                  "{\"result\":{\"ID\":\"7587891734512344321\",\"TTL\":\"60\"}}\n",
                                  "{\"result\":{\"ID\":\"2\",\"TTL\":\"60\"}}\n"}));
  EXPECT_TRUE(exchange->finished);
}

TEST_F(GatewayTest, AnEmptyStreamHasAnEmptyResponse) {
  const auto exchange = Post("/v3/lease/keepalive", "");
  EXPECT_EQ(exchange->status, 200);
  EXPECT_TRUE(exchange->chunks.empty());
  EXPECT_TRUE(exchange->finished);
}

TEST_F(GatewayTest, AnErrorIsTheResponseOrTheLastMessageOfAStream) {
  const std::string error =
      "{\"error\":{\"grpc_code\":14,\"http_code\":503,\"message\":\"etcdserver: no leader\","
      "\"http_status\":\"Service Unavailable\",\"code\":14}}\n";
  const auto first = Post("/v3/lease/keepalive", R"({"ID":13})");
  EXPECT_EQ(first->status, 503);
  EXPECT_EQ(first->length, std::nullopt);
  EXPECT_EQ(first->chunks, std::vector<std::string>{error});
  const auto second = Post("/v3/lease/keepalive", R"({"ID":1}{"ID":13}{"ID":2})");
  EXPECT_EQ(second->status, 200);
  ASSERT_EQ(second->chunks.size(), 2u);
  EXPECT_EQ(second->chunks[1], error);
  EXPECT_TRUE(second->finished);
}

TEST_F(GatewayTest, AServerStreamNeedsNoBody) {
  const std::string line = "{\"result\":{\"blob\":\"Zg==\"}}\n";
  for (const char* body : {"", "{}"}) {
    const auto exchange = Post("/v3/maintenance/snapshot", body);
    EXPECT_EQ(exchange->chunks, (std::vector<std::string>{line, line}));
    EXPECT_TRUE(exchange->finished);
  }
}

TEST_F(GatewayTest, AWatchStaysOpenAfterTheBody) {
  const auto exchange = Open("/v3/watch", false);
  EXPECT_EQ(watch_.stream, nullptr);
  body_->OnMessage(R"({"create_request":{"key":"Zg=="}}{"create_req)");
  EXPECT_EQ(watch_.messages, 1);
  body_->OnMessage(R"(uest":{}})");
  EXPECT_EQ(watch_.messages, 2);
  body_->OnHalfClose();
  EXPECT_TRUE(watch_.half_closed);
  // Even the status is not sent before the first response.
  EXPECT_EQ(exchange->status, 0);
  watch_.stream->Write("");
  EXPECT_EQ(exchange->chunks, std::vector<std::string>{"{\"result\":{}}\n"});
  body_->OnDrained();
  EXPECT_EQ(watch_.drained, 1);
  body_->OnDone();
  EXPECT_TRUE(watch_.done);
  EXPECT_TRUE(watch_.stream->cancelled());
  EXPECT_EQ(watch_.stream->Write(""), 0u);
  EXPECT_EQ(exchange->chunks.size(), 1u);
}

TEST_F(GatewayTest, AnAbortedStreamTellsWhyIfTheClientReads) {
  const auto reading = Open("/v3/watch", false);
  body_->OnMessage("{}");
  watch_.stream->Write("");
  body_->OnDrained();
  watch_.stream->Abort(absl::UnavailableError("etcdserver: no leader"));
  ASSERT_EQ(reading->chunks.size(), 2u);
  EXPECT_NE(reading->chunks[1].find("\"http_code\":503"), std::string::npos);
  EXPECT_TRUE(reading->finished);
  EXPECT_EQ(reading->aborted, std::nullopt);

  const auto silent = Open("/v3/watch", false);
  body_->OnMessage("{}");
  watch_.stream->Write("");
  watch_.stream->Abort(absl::UnavailableError("etcdserver: no leader"));
  EXPECT_EQ(silent->chunks.size(), 1u);
  EXPECT_EQ(silent->aborted, absl::UnavailableError("etcdserver: no leader"));
}

TEST_F(GatewayTest, AWebSocketHasOneMessageForEachValue) {
  const auto watching = Open("/v3/watch", true);
  body_->OnMessage(R"({"create_request":{}})");
  EXPECT_EQ(watch_.messages, 1);
  watch_.stream->Write("");
  watch_.stream->Finish(absl::UnavailableError("x"));
  ASSERT_EQ(watching->chunks.size(), 2u);
  EXPECT_EQ(watching->chunks[0], "{\"result\":{}}");
  EXPECT_EQ(watching->chunks[1].back(), '}');

  // The body of a WebSocket does not end, so the first message is the whole request.
  const auto unary = Open("/v3/kv/range", true);
  body_->OnMessage(R"({"limit":3})");
  EXPECT_EQ(unary->chunks, std::vector<std::string>{R"({"count":"3"})"});
  EXPECT_EQ(unary->length, std::nullopt);
  EXPECT_TRUE(unary->finished);
  body_->OnHalfClose();
  EXPECT_EQ(ranges_.size(), 1u);

  const auto unknown = Open("/v3/zzz", true);
  EXPECT_EQ(unknown->chunks.size(), 1u);
  EXPECT_TRUE(unknown->finished);
}

TEST_F(GatewayTest, AWebSocketThatClosesWithoutAMessageCallsNothing) {
  const auto exchange = Open("/v3/kv/range", true);
  body_->OnHalfClose();
  EXPECT_TRUE(exchange->finished);
  EXPECT_TRUE(ranges_.empty());
}

}  // namespace
}  // namespace server

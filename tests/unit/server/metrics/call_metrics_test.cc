// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/call_metrics.h"

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/etcd/rpc.pb.h"
#include "tests/unit/server/lone_member.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr char kWatch[] = "/etcdserverpb.Watch/Watch";

// A service that keeps its stream, as the watch service does.
class Keeps final : public rpc::StreamHandler {
 public:
  explicit Keeps(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {}
  void OnMessage(std::string message) override { stream_->Write(message + message); }
  void OnHalfClose() override { stream_->Finish(absl::OkStatus()); }
  void OnDone() override { stream_->Abort(absl::OkStatus()); }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
};

class CallMetricsTest : public testing::Test {
 protected:
  CallMetricsTest() {
    Method put = OpenMethod(kPut);
    put.load = MethodLoad::kWrite;
    registry_.AddUnary(put, [this](const rpc::Call&, std::string, rpc::UnaryDone done) {
      clock_.now += std::chrono::milliseconds(3);
      done(result_, "12345");
    });
    registry_.AddStream(OpenMethod(kWatch), [this](std::shared_ptr<rpc::Stream> stream) {
      method_ = stream->method();
      return std::make_unique<Keeps>(std::move(stream));
    });
    constexpr Method kSnapshot = OpenMethod("/etcdserverpb.Maintenance/Snapshot");
    registry_.AddService({kSnapshot}, [&](rpc::Registry* handlers) {
      handlers->AddServerStream(std::string(kSnapshot.path),
                                [](std::shared_ptr<rpc::Stream>, std::string) {});
    });
    metrics_.Measure(&registry_);
  }

  void Put(const LoneCall& call = LoneCall()) {
    std::get<rpc::UnaryHandler> (*registry_.Find(kPut))(
        call, "123", [this](absl::Status status, std::string) { EXPECT_EQ(status, result_); });
  }
  std::unique_ptr<rpc::StreamHandler> Watch() {
    return std::get<rpc::StreamOpener>(*registry_.Find(kWatch))(std::make_shared<LoneStream>());
  }
  std::string Text() const {
    MetricsPage page;
    metrics_.WriteTo(&page);
    return page.Text();
  }
  static std::string Handled(const char* type, const char* service, const char* method,
                             const char* code, int count) {
    return absl::StrCat("grpc_server_handled_total{grpc_code=\"", code, "\",grpc_method=\"", method,
                        "\",grpc_service=\"", service, "\",grpc_type=\"", type, "\"} ", count,
                        "\n");
  }

  LoneClock clock_;
  absl::Status result_;
  std::string method_;
  MethodRegistry registry_;
  const WriteStages stages_;
  SlowCalls slow_{std::chrono::seconds(1), &stages_};
  CallMetrics metrics_{&clock_, /*extensive=*/true, &slow_};
};

TEST_F(CallMetricsTest, AllMethodsAndCodesExistFromTheStart) {
  const std::string text = Text();
  EXPECT_THAT(text, HasSubstr(Handled("unary", "etcdserverpb.KV", "Put", "OK", 0)));
  EXPECT_THAT(text, HasSubstr(Handled("unary", "etcdserverpb.KV", "Put", "Unauthenticated", 0)));
  EXPECT_THAT(text, HasSubstr(Handled("bidi_stream", "etcdserverpb.Watch", "Watch", "OK", 0)));
  EXPECT_THAT(text, HasSubstr(Handled("server_stream", "etcdserverpb.Maintenance", "Snapshot",
                                      "DataLoss", 0)));
}

TEST_F(CallMetricsTest, APutIsLoadAndAWatchIsNot) {
  Put();
  Watch()->OnHalfClose();
  EXPECT_EQ(metrics_.writes().Read().sum, 3'000'000u);
  EXPECT_THAT(metrics_.reads().Read().counts, testing::Each(0u));
}

TEST_F(CallMetricsTest, CountsUnaryCallsByTheirCode) {
  Put();
  Put();
  result_ = absl::UnavailableError("no leader");
  Put();
  LoneCall gone;
  gone.Cancel();
  Put(gone);
  const std::string text = Text();
  EXPECT_THAT(text, HasSubstr(Handled("unary", "etcdserverpb.KV", "Put", "OK", 2)));
  EXPECT_THAT(text, HasSubstr(Handled("unary", "etcdserverpb.KV", "Put", "Unavailable", 1)));
  EXPECT_THAT(text, HasSubstr(Handled("unary", "etcdserverpb.KV", "Put", "Canceled", 1)));
  EXPECT_THAT(text, HasSubstr("grpc_server_started_total{grpc_method=\"Put\",grpc_service="
                              "\"etcdserverpb.KV\",grpc_type=\"unary\"} 4\n"));
  EXPECT_THAT(text, HasSubstr("etcd_network_client_grpc_received_bytes_total 12\n"));
  EXPECT_THAT(text, HasSubstr("etcd_network_client_grpc_sent_bytes_total 10\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_request_duration_seconds_bucket{success=\"true\","
                              "type=\"Put\",le=\"0.002\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("etcd_server_request_duration_seconds_bucket{success=\"true\","
                              "type=\"Put\",le=\"0.004\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("grpc_server_handling_seconds_bucket"));
}

TEST_F(CallMetricsTest, CountsTheEndOfEachStreamOnce) {
  auto ended = Watch();
  auto left = Watch();
  const auto open = Watch();
  ended->OnMessage("ab");
  ended->OnHalfClose();
  ended->OnDone();
  ended.reset();
  left->OnDone();
  left.reset();
  const std::string text = Text();
  const auto count = [](const char* metric, int value) {
    return absl::StrCat("grpc_server_", metric, "_total{grpc_method=\"Watch\",grpc_service=",
                        "\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"} ", value, "\n");
  };
  EXPECT_THAT(text, HasSubstr(count("started", 3)));
  EXPECT_THAT(text, HasSubstr(count("msg_received", 1)));
  EXPECT_THAT(text, HasSubstr(count("msg_sent", 1)));
  EXPECT_THAT(text, HasSubstr(Handled("bidi_stream", "etcdserverpb.Watch", "Watch", "OK", 1)));
  EXPECT_THAT(text,
              HasSubstr(Handled("bidi_stream", "etcdserverpb.Watch", "Watch", "Canceled", 1)));
}

TEST_F(CallMetricsTest, CountsTheVersionsOfClients) {
  LoneCall call;
  call.metadata = {{"client-api-version", "3.7"}};
  Put(call);
  Put(call);
  Put();
  Watch();
  const auto count = [](const char* version, const char* type, int value) {
    return absl::StrCat("etcd_server_client_requests_total{client_api_version=\"", version,
                        "\",type=\"", type, "\"} ", value, "\n");
  };
  EXPECT_THAT(Text(), HasSubstr(count("3.7", "unary", 2)));
  EXPECT_THAT(Text(), HasSubstr(count("unknown", "unary", 1)));
  EXPECT_THAT(Text(), HasSubstr(count("unknown", "stream", 1)));
  // A hostile client must not be able to add any number of series.
  for (int i = 0; i < 100; ++i) {
    call.metadata = {{"client-api-version", std::to_string(i)}};
    Put(call);
  }
  EXPECT_THAT(Text(), HasSubstr(count("17", "unary", 1)));
  EXPECT_THAT(Text(), Not(HasSubstr(count("18", "unary", 1))));
  EXPECT_THAT(Text(), HasSubstr(count("unknown", "unary", 1 + 100 - 18)));
}

TEST_F(CallMetricsTest, AVersionThatIsNoTextIsUnknown) {
  LoneCall call;
  call.metadata = {{"client-api-version", "3\"\\\xff"}};
  Put(call);
  EXPECT_THAT(Text(), HasSubstr("{client_api_version=\"unknown\",type=\"unary\"} 1\n"));
}

TEST_F(CallMetricsTest, AStreamKeepsTheNameOfItsMethod) {
  Watch();
  EXPECT_EQ(method_, "/test.Lone/Stream");
}

TEST_F(CallMetricsTest, BasicMetricsHaveNoHandlingTimes) {
  MethodRegistry registry;
  registry.AddUnary(OpenMethod(kPut), [](const rpc::Call&, std::string, rpc::UnaryDone) {});
  CallMetrics basic(&clock_, /*extensive=*/false, &slow_);
  basic.Measure(&registry);
  MetricsPage page;
  basic.WriteTo(&page);
  EXPECT_THAT(page.Text(), Not(HasSubstr("handling_seconds")));
}

}  // namespace
}  // namespace server

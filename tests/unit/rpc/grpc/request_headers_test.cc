// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/request_headers.h"

#include "gtest/gtest.h"
#include "tests/unit/rpc/raw_client.h"

namespace rpc {
namespace {

constexpr base::TimePoint kNow = base::TimePoint(std::chrono::hours(1));

RequestHeaders HeadersOf(const Fields& changes, const std::string& path = "/t.T/Echo") {
  RequestHeaders headers;
  for (const auto& [name, value] : GrpcFields(path, changes)) headers.Add(name, value, kNow);
  return headers;
}

void ExpectRefusal(const RequestHeaders& headers, const std::string& http_status,
                   const absl::Status& status) {
  const std::optional<RequestHeaders::Refusal> refusal = headers.Check(kNow);
  ASSERT_TRUE(refusal.has_value()) << status;
  EXPECT_EQ(refusal->http_status, http_status);
  EXPECT_EQ(refusal->status, status);
}

TEST(RequestHeadersTest, ReadsAValidRequest) {
  const RequestHeaders headers = HeadersOf({{"grpc-timeout", "2S"},
                                            {"content-type", "application/grpc+proto"},
                                            {"grpc-encoding", "gzip"},
                                            {"token", "t"},
                                            {"trace-bin", "YWI"}});
  EXPECT_FALSE(headers.Check(kNow).has_value());
  EXPECT_EQ(headers.path(), "/t.T/Echo");
  EXPECT_EQ(headers.deadline(), kNow + std::chrono::seconds(2));
  EXPECT_EQ(headers.encoding(), "gzip");
  EXPECT_EQ(headers.Metadata("token"), "t");
  EXPECT_EQ(headers.Metadata("trace-bin"), "ab");
  for (const char* name : {"te", ":path", "content-type", "grpc-timeout", "other"}) {
    EXPECT_EQ(headers.Metadata(name), std::nullopt) << name;
  }
  EXPECT_EQ(HeadersOf({}).deadline(), base::kForever);
}

TEST(RequestHeadersTest, RefusesLikeGrpcGo) {
  ExpectRefusal(HeadersOf({{"content-type", "text/plain"}, {":method", "GET"}}), "415",
                absl::InvalidArgumentError("invalid gRPC request content-type \"text/plain\""));
  ExpectRefusal(
      HeadersOf({{"content-type", "application/grpcx"}}), "415",
      absl::InvalidArgumentError("invalid gRPC request content-type \"application/grpcx\""));
  ExpectRefusal(
      HeadersOf({{":method", "GET"}}), "405",
      absl::InternalError("Received a HEADERS frame with :method \"GET\" which should be POST"));
  ExpectRefusal(HeadersOf({{"grpc-timeout", "1x"}}), "400",
                absl::InternalError("malformed grpc-timeout: 1x"));
  ExpectRefusal(
      HeadersOf({{"a-bin", "*"}}), "400",
      absl::InternalError("malformed binary metadata \"*\" in header \"a-bin\": it is not base64"));
  ExpectRefusal(HeadersOf({{"grpc-timeout", "0m"}}), "200",
                absl::DeadlineExceededError("context deadline exceeded"));
  ExpectRefusal(HeadersOf({}, "Echo"), "200",
                absl::UnimplementedError("malformed method name: \"Echo\""));
  ExpectRefusal(HeadersOf({}, "/Echo"), "200",
                absl::UnimplementedError("malformed method name: \"/Echo\""));
}

TEST(RequestHeadersTest, BecomesAnHttpRequest) {
  const RequestHeaders headers =
      HeadersOf({{":method", "GET"}, {"content-type", "a/b"}, {"origin", "o"}}, "/health?a=b?c");
  EXPECT_FALSE(headers.is_grpc());
  const HttpRequest request = headers.ToHttpRequest();
  EXPECT_EQ(request.method, "GET");
  EXPECT_EQ(request.path, "/health");
  EXPECT_EQ(request.query, "a=b?c");
  EXPECT_EQ(request.Find("host"), "test");
  EXPECT_EQ(request.Find("content-type"), "a/b");
  EXPECT_EQ(request.Find("origin"), "o");
}

TEST(RequestHeadersTest, PlainHttpGetsTheTimeoutAndBinaryFieldsAsSent) {
  const HttpRequest request =
      HeadersOf({{"grpc-timeout", "2S"}, {"grpc-metadata-x-bin", "YWI="}}).ToHttpRequest();
  EXPECT_EQ(request.Find("grpc-timeout"), "2S");
  EXPECT_EQ(request.Find("grpc-metadata-x-bin"), "YWI=");
}

}  // namespace
}  // namespace rpc

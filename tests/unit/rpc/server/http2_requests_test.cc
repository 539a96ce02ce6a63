// SPDX-License-Identifier: Apache-2.0
//
// Tests how the server answers requests of gRPC and plain HTTP over HTTP/2: codes, texts, and the
// frames that clients depend on.

#include <optional>
#include <set>
#include <string>
#include <thread>

#include "gtest/gtest.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/served.h"

namespace rpc {
namespace {

class Http2RequestsTest : public testing::Test {
 protected:
  // The response to a unary request with these headers.
  RawResponse Ask(const Fields& fields, std::string_view message = "datum") {
    client_.Call(next_, fields, message);
    return client_.ReadResponse(std::exchange(next_, next_ + 2));
  }
  // The response to these DATA bytes.
  RawResponse AskBytes(const std::string& path, std::string_view body, const Fields& changes = {}) {
    client_.raw().Send(Frame(kHeaders, kEndHeaders, next_, Block(GrpcFields(path, changes))) +
                       Frame(kData, kEndStream, next_, body));
    return client_.ReadResponse(std::exchange(next_, next_ + 2));
  }

  Served served_{ServerOptions{.receive_bytes_max = 1000}};
  RawHttp2Client client_{served_.port()};
  uint32_t next_ = 1;
};

TEST_F(Http2RequestsTest, AnswersWithHeadersMessageAndTrailers) {
  const RawResponse response = Ask(GrpcFields("/t.T/Echo"));
  EXPECT_EQ(response.fields,
            (std::map<std::string, std::string>{
                {":status", "200"}, {"content-type", "application/grpc"}, {"grpc-status", "0"}}));
  EXPECT_EQ(response.body, Message("datum"));
  EXPECT_EQ(response.reset, std::nullopt);
}

TEST_F(Http2RequestsTest, AnErrorIsOneFrameWithItsText) {
  const RawResponse response = Ask(GrpcFields("/t.T/Echo"), "fail");
  EXPECT_EQ(response.fields.at("grpc-status"), "9");
  EXPECT_EQ(response.fields.at("grpc-message"), "etcdserver: no");
  EXPECT_EQ(response.fields.at("content-type"), "application/grpc");
  EXPECT_EQ(response.body, "");
}

TEST_F(Http2RequestsTest, RefusesWrongHeaders) {
  const auto status_of = [&](const Fields& changes, const std::string& path = "/t.T/Echo") {
    RawResponse response = Ask(GrpcFields(path, changes));
    return response.fields[":status"] + " " + response.fields["grpc-status"];
  };
  EXPECT_EQ(status_of({{":method", "GET"}}), "405 13");
  EXPECT_EQ(status_of({{"grpc-timeout", "-1S"}}), "400 13");
  EXPECT_EQ(status_of({{"grpc-timeout", "123456789S"}}), "400 13");
  EXPECT_EQ(status_of({{"x-bin", "***"}}), "400 13");
  EXPECT_EQ(status_of({{"grpc-timeout", "0S"}}), "200 4");
  EXPECT_EQ(status_of({{"grpc-encoding", "zstd"}}), "200 12");
  EXPECT_EQ(status_of({}, "/t.T/Nothing"), "200 12");
  EXPECT_EQ(status_of({}, "/Echo"), "200 12");
  EXPECT_EQ(status_of({{":method", "CONNECT"}, {":path", ""}, {":scheme", ""}}), "405 13");
  EXPECT_EQ(status_of({}), "200 0") << "the connection still works";
}

TEST_F(Http2RequestsTest, RefusesWrongMessages) {
  const auto text_of = [&](const std::string& body, const Fields& changes = {}) {
    RawResponse response = AskBytes("/t.T/Echo", body, changes);
    return response.fields["grpc-status"] + " " + response.fields["grpc-message"];
  };
  EXPECT_EQ(text_of(Message(std::string(1001, 'x'))),
            "8 grpc: received message larger than max (1001 vs. 1000)");
  EXPECT_EQ(text_of(std::string("\0\xff\xff\xff\xff", 5)),
            "8 grpc: received message larger than max (4294967295 vs. 1000)");
  EXPECT_EQ(text_of(Message("x", 1)),
            "13 grpc: compressed flag set with identity or empty encoding");
  EXPECT_EQ(text_of(Message("x", 2)), "13 grpc: received unexpected payload format 2");
  EXPECT_EQ(text_of(Message("x") + Message("y")),
            "13 cardinality violation: received multiple request messages for non-client-streaming "
            "RPC");
  EXPECT_EQ(text_of(""),
            "13 cardinality violation: received no request message from non-client-streaming RPC");
  EXPECT_EQ(text_of(Message("datum").substr(0, 7)), "13 unexpected EOF");
  EXPECT_EQ(text_of(Message("datum")), "0 ");
}

// If the client is still sending, the server must tell it to stop. This frame must come after the
// status.
TEST_F(Http2RequestsTest, AStatusBeforeTheEndOfTheRequestIsFollowedByAReset) {
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Nothing"))));
  EXPECT_EQ(client_.ReadResponse(1).fields.at("grpc-status"), "12");
  client_.raw().Send(Frame(kPing, 0, 0, "12345678"));
  // RST_STREAM with code 0 comes before the answer to the ping.
  const std::string reset = Frame(kReset, 0, 1, Number(0));
  EXPECT_TRUE(client_.raw().ReadUntil(reset).ends_with(reset));
  next_ = 3;
  EXPECT_EQ(Ask(GrpcFields("/t.T/Echo")).fields.at("grpc-status"), "0");
}

TEST_F(Http2RequestsTest, AStreamSendsItsHeadersAtOnceAndEachMessage) {
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Chat"))) +
                     Frame(kData, 0, 1, Message("a") + Message("b")) +
                     Frame(kData, 0, 1, Message("finish")));
  const RawResponse response = client_.ReadResponse(1);
  EXPECT_EQ(response.body, Message("a") + Message("b"));
  EXPECT_EQ(response.fields.at("grpc-status"), "0");
}

TEST_F(Http2RequestsTest, CallsKnowTheNameOfTheirMethod) {
  EXPECT_EQ(Ask(GrpcFields("/t.T/Method")).body, Message("/t.T/Method"));
  EXPECT_EQ(Ask(GrpcFields("/t.T/Chat"), "method").body, Message("/t.T/Chat"));
}

TEST_F(Http2RequestsTest, AResetCancelsTheCallOnce) {
  client_.Call(1, GrpcFields("/t.T/Never"), "");
  client_.raw().Send(Frame(kReset, 0, 1, Number(8)));
  served_.cancelled.acquire();
  next_ = 3;
  EXPECT_EQ(Ask(GrpcFields("/t.T/Echo")).fields.at("grpc-status"), "0");
  EXPECT_FALSE(served_.cancelled.try_acquire());
}

TEST_F(Http2RequestsTest, AClosedConnectionCancelsItsCalls) {
  {
    RawHttp2Client other(served_.port());
    other.Call(1, GrpcFields("/t.T/Never"), "");
    other.Call(3, GrpcFields("/t.T/Never"), "");
    other.Call(5, GrpcFields("/t.T/Echo"), "");
    EXPECT_TRUE(other.ReadResponse(5).ended);
  }
  served_.cancelled.acquire();
  served_.cancelled.acquire();
}

TEST_F(Http2RequestsTest, ServesPlainHttp) {
  const Fields get = GrpcFields("/hello", {{":method", "GET"}, {"content-type", ""}});
  client_.raw().Send(Frame(kHeaders, kEndHeaders | kEndStream, 1, Block(get)));
  const RawResponse hello = client_.ReadResponse(1);
  EXPECT_EQ(hello.fields.at(":status"), "200");
  EXPECT_EQ(hello.fields.at("content-length"), "5");
  EXPECT_EQ(hello.body, "hello");
  next_ = 3;
  const RawResponse echo = AskBytes("/echo", "some text", {{"content-type", "text/plain"}});
  EXPECT_EQ(echo.fields.at("content-type"), "text/plain");
  EXPECT_EQ(echo.body, "some text");
}

TEST_F(Http2RequestsTest, LimitsTheBodyOfPlainHttp) {
  const Fields post = GrpcFields("/echo", {{"content-type", "text/plain"}});
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(post)));
  const std::string quarter = Frame(kData, 0, 1, std::string(16 << 10, 'x'));
  const std::string more_credit = Frame(kWindowUpdate, 0, 1, Number(32 << 10));
  for (int i = 0; i < 128; ++i) {
    client_.raw().Send(quarter + quarter);
    ASSERT_TRUE(client_.raw().ReadUntil(more_credit).ends_with(more_credit)) << i;
  }
  client_.raw().Send(quarter);
  const std::string reset = Frame(kReset, 0, 1, Number(8));
  EXPECT_TRUE(client_.raw().ReadUntil(reset).ends_with(reset))
      << "the response has begun, so the stream can only be reset";
}

TEST(Http2WithoutHttpTest, RefusesOtherContentTypes) {
  Served served({}, nullptr, /*http=*/false);
  RawHttp2Client client(served.port());
  client.Call(1, GrpcFields("/t.T/Echo", {{"content-type", "text/plain"}}), "");
  const RawResponse response = client.ReadResponse(1);
  EXPECT_EQ(response.fields.at(":status"), "415");
  EXPECT_EQ(response.fields.at("grpc-message"), "invalid gRPC request content-type \"text/plain\"");
}

TEST(Http2StopTest, OpenCallsEndWithAStatusAndLaterOnesAreRefused) {
  Served served;
  RawHttp2Client client(served.port());
  client.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Chat"))));
  client.Call(3, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client.ReadResponse(3).ended);
  served.server->Stop(base::Duration::zero());
  const RawResponse response = client.ReadResponse(1);
  EXPECT_EQ(response.fields.at("grpc-status"), "14");
  EXPECT_EQ(response.fields.at("grpc-message"), "the server is stopping");
}

TEST(Http2StopTest, CallsThatTheClientHasAlreadySentAreServed) {
  Served served;
  RawHttp2Client client(served.port());
  client.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Chat"))));
  client.Call(3, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client.ReadResponse(3).ended);
  std::thread stop([&] { served.server->Stop(std::chrono::minutes(1)); });
  EXPECT_EQ(client.ReadGoaway(), 0u);
  client.Call(5, GrpcFields("/t.T/Echo"), "late");
  EXPECT_EQ(client.ReadResponse(5).body, Message("late"));
  // The client's answer to the ping shows that it knows that the server is stopping.
  constexpr uint8_t kAck = 1;
  client.raw().Send(Frame(kPing, kAck, 0, std::string(8, '\0')));
  EXPECT_EQ(client.ReadGoaway(), 0u);
  client.raw().Send(Frame(kData, kEndStream, 1, Message("last")));
  const RawResponse last = client.ReadResponse(1);
  EXPECT_EQ(last.body, Message("last"));
  EXPECT_EQ(last.fields.at("grpc-status"), "0");
  EXPECT_EQ(client.raw().ReadToEnd(), "");
  client.raw().EndWrite();
  stop.join();
}

TEST_F(Http2RequestsTest, AWaitingCallAndAStreamEndAtTheirDeadline) {
  client_.Call(1, GrpcFields("/t.T/Never", {{"grpc-timeout", "20S"}}), "");
  client_.raw().Send(
      Frame(kHeaders, kEndHeaders, 3, Block(GrpcFields("/t.T/Chat", {{"grpc-timeout", "20S"}}))));
  client_.Call(5, GrpcFields("/t.T/Echo"), "");
  ASSERT_TRUE(client_.ReadResponse(5).ended);
  served_.Pass(std::chrono::seconds(21));
  EXPECT_EQ(client_.ReadResponse(1).fields["grpc-status"], "4");
  EXPECT_EQ(client_.ReadResponse(3).fields["grpc-status"], "4");
  EXPECT_TRUE(served_.cancelled.try_acquire_for(std::chrono::seconds(10)));
}

TEST_F(Http2RequestsTest, NamesTheLimitOfHeaderFields) {
  // The field enters the table, and each further byte repeats it.
  const std::string field = Block({{"a", std::string(4000, 'x')}});
  client_.raw().Send(
      Frame(kHeaders, kEndHeaders, 1,
            Block(GrpcFields("/t.T/Echo")) + "\x40" + field.substr(1) + std::string(20, '\xbe')));
  RawResponse response = client_.ReadResponse(1);
  EXPECT_EQ(response.fields[":status"], "431");
  EXPECT_EQ(response.fields["grpc-message"],
            "datum: the header fields are larger than 65536 bytes");
}

TEST_F(Http2RequestsTest, AnErrorRepeatsOnlyTheStartOfALongText) {
  client_.Call(1, GrpcFields("/t.T/" + std::string(10'000, 'x')), "");
  EXPECT_EQ(client_.ReadResponse(1).fields["grpc-message"].size(), 2048u);
}

TEST_F(Http2RequestsTest, SlowRequestsOfOneConnectionLetOthersGoOn) {
  // Each call of Slow takes a second of the server's clock. Its answer is the time at which its
  // deadline was computed, which is the start of the loop's turn.
  std::string calls;
  for (uint32_t stream = 1; stream <= 5; stream += 2) {
    calls += Frame(kHeaders, kEndHeaders, stream,
                   Block(GrpcFields("/t.T/Slow", {{"grpc-timeout", "1H"}}))) +
             Frame(kData, kEndStream, stream, Message(""));
  }
  client_.raw().Send(calls);
  std::set<std::string> turns;
  for (uint32_t stream = 1; stream <= 5; stream += 2)
    turns.insert(client_.ReadResponse(stream).body);
  EXPECT_EQ(turns.size(), 3u);
}

}  // namespace
}  // namespace rpc

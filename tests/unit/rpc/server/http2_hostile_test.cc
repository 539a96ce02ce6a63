// SPDX-License-Identifier: Apache-2.0
//
// Tests what HTTP/2 clients can send to harm a server. After each test, another client must still
// get an answer.

#include <functional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "rpc/grpc/message_reader.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/served.h"

namespace rpc {
namespace {

constexpr uint32_t kProtocolError = 1;
constexpr uint32_t kFlowControlError = 3;
constexpr uint32_t kFrameSizeError = 6;
constexpr uint32_t kEnhanceYourCalm = 11;
// The limit for each connection.
constexpr uint32_t kStreamsMax = 10'000;

class Http2HostileTest : public testing::Test {
 protected:
  void TearDown() override {
    RawHttp2Client other(served_.port());
    other.Call(1, GrpcFields("/t.T/Echo"), "");
    EXPECT_EQ(other.ReadResponse(1).fields.at("grpc-status"), "0");
  }
  // Sends `frames` `count` times. Returns the error code with which the server ends the connection,
  // or 0 if it closes the connection without one.
  uint32_t ErrorAfter(const std::string& frames, int count = 1) {
    for (int i = 0; i < count && client_.raw().Send(frames); ++i) {
    }
    return client_.ReadGoaway(&text_).value_or(0);
  }
  std::string Request(uint32_t stream, const Fields& changes = {}) {
    return Frame(kHeaders, kEndHeaders, stream, Block(GrpcFields("/t.T/Chat", changes)));
  }
  // Requests on new streams, which stay open.
  std::string Requests(uint32_t count) {
    std::string requests;
    for (uint32_t i = 0; i < count; ++i) requests += Request(2 * i + 1);
    return requests;
  }
  // Sends requests with these changes. Expects that the server resets only their streams.
  void ExpectResets(const std::vector<Fields>& all_changes) {
    uint32_t stream = 1;
    for (const Fields& changes : all_changes) {
      client_.raw().Send(Request(stream, changes));
      EXPECT_EQ(client_.ReadResponse(stream).reset, kProtocolError) << changes[0].first;
      stream += 2;
    }
    client_.Call(stream, GrpcFields("/t.T/Echo"), "");
    EXPECT_EQ(client_.ReadResponse(stream).fields.at("grpc-status"), "0");
  }

  Served served_;
  RawHttp2Client client_{served_.port()};
  std::string text_;
};

TEST_F(Http2HostileTest, SilentConnectionsAreClosed) {
  RawClient silent(served_.port());
  RawClient half(served_.port());
  half.Send(kHttp2Preface.substr(0, 10));
  RawClient slow(served_.port());
  // The server accepts connections in order. So it has accepted these ones after this call.
  served_.Pass(base::Duration::zero());
  served_.Pass(std::chrono::seconds(11));
  EXPECT_EQ(silent.ReadToEnd(), "");
  EXPECT_TRUE(silent.closed());
  half.ReadToEnd();
  EXPECT_TRUE(half.closed());
}

TEST_F(Http2HostileTest, AHeaderThatComesByteByByteEndsAfterItsTime) {
  RawClient slow(served_.port());
  slow.Send("GET");
  for (const char byte : std::string(" / HTT")) {
    served_.Pass(std::chrono::minutes(1));
    slow.Send(std::string(1, byte));
  }
  EXPECT_EQ(slow.ReadToEnd(), "");
  EXPECT_TRUE(slow.closed());
}

TEST_F(Http2HostileTest, StreamsThatTheClientOpensAndResets) {
  std::string flood;
  for (uint32_t i = 0; i < 1500; ++i) {
    flood += Request(2 * i + 1) + Frame(kReset, 0, 2 * i + 1, Number(8));
  }
  EXPECT_NE(ErrorAfter(flood), 0u);
}

TEST_F(Http2HostileTest, StreamsThatTheServerMustReset) {
  const auto second_headers = [this](uint32_t stream) { return Request(stream) + Request(stream); };
  const auto large_window = [this](uint32_t stream) {
    return Request(stream) + Frame(kWindowUpdate, 0, stream, Number(0x7fffffff));
  };
  const auto wrong_length = [this](uint32_t stream) {
    return Request(stream, {{"content-length", "1"}}) + Frame(kData, kEndStream, stream, "ab");
  };
  using Provocation = std::function<std::string(uint32_t)>;
  for (const Provocation& provoke :
       std::vector<Provocation>{second_headers, large_window, wrong_length}) {
    RawHttp2Client client(served_.port());
    std::string flood;
    for (uint32_t i = 0; i < 500; ++i) flood += provoke(2 * i + 1);
    client.raw().Send(flood);
    EXPECT_EQ(client.ReadGoaway(&text_), kEnhanceYourCalm);
    EXPECT_EQ(text_, "too many streams were reset");
  }
}

TEST_F(Http2HostileTest, MoreStreamsThanAllowed) {
  client_.raw().Send(Requests(kStreamsMax + 1));
  EXPECT_EQ(client_.ReadResponse(2 * kStreamsMax + 1).reset, 7u)
      << "the client may repeat the call";
  client_.raw().Send(Frame(kData, kEndStream, 1, Message("served")));
  EXPECT_EQ(client_.ReadResponse(1).body, Message("served"));
}

TEST_F(Http2HostileTest, MoreStreamsThanTheClientHasAccepted) {
  client_.Call(1, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client_.ReadResponse(1).ended);
  client_.AcceptSettings();
  std::string requests;
  for (uint32_t i = 0; i <= kStreamsMax; ++i) requests += Request(2 * i + 3);
  EXPECT_EQ(ErrorAfter(requests), kProtocolError);
}

TEST_F(Http2HostileTest, EndlessHeaders) {
  client_.raw().Send(Frame(kHeaders, 0, 1, Block(GrpcFields("/t.T/Chat"))));
  ErrorAfter(Frame(kContinuation, 0, 1, Block({{"a", "b"}})), 20);
  EXPECT_FALSE(client_.ReadResponse(1).ended) << "the connection is closed";
}

TEST_F(Http2HostileTest, HeadersThatGrowWhenTheyAreDecompressed) {
  // Puts a field of 4,000 bytes into the table. After that, each reference to it needs only one
  // byte.
  const std::string field = Block({{"a", std::string(4000, 'x')}});
  client_.raw().Send(Frame(
      kHeaders, kEndHeaders, 1,
      Block(GrpcFields("/t.T/Echo")) + "\x40" + field.substr(1) + std::string(10'000, '\xbe')));
  EXPECT_TRUE(client_.ReadResponse(1).reset.has_value());
}

TEST_F(Http2HostileTest, CharactersThatFieldsMustNotHave) {
  ExpectResets({{{"Upper", "x"}}, {{"a", "new\nline"}}, {{"a", "blank at the end "}}});
}

TEST_F(Http2HostileTest, FieldsOfHttp1) {
  ExpectResets({{{"connection", "close"}}, {{"transfer-encoding", "chunked"}}, {{"te", "gzip"}}});
}

TEST_F(Http2HostileTest, PseudoFieldsThatAreMissingOrRepeated) {
  ExpectResets({{{":scheme", ""}}, {{":path", ""}}, {{":path", "/t.T/Echo"}, {":path", "/b"}}});
}

TEST_F(Http2HostileTest, AMessageInFramesOfOneByteIsServedAndNeedsNoMoreMemory) {
  constexpr size_t kBytes = 2'000'000;  // about the largest message
  const std::string message = Message(std::string(kBytes, 'x'));
  const auto frames = [&](size_t begin, size_t end) {
    std::string all;
    for (size_t at = begin; at < end; ++at) all += Frame(kData, 0, 1, message.substr(at, 1));
    return all;
  };
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Echo"))) +
                     frames(0, kMessagePrefixBytes));
  const std::string thousand = frames(kMessagePrefixBytes, kMessagePrefixBytes + 1000);
  for (size_t i = 0; i < kBytes / 1000; ++i) client_.raw().Send(thousand);
  // When this call is answered, the server has read the frames before it.
  client_.Call(3, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client_.ReadResponse(3).ended);
  EXPECT_LT(served_.server->usage().memory_bytes, 3 * kBytes + (64 << 10));
  // The response needs more than the first windows.
  client_.raw().Send(Frame(kWindowUpdate, 0, 0, Number(4 << 20)) +
                     Frame(kWindowUpdate, 0, 1, Number(4 << 20)) + Frame(kData, kEndStream, 1));
  EXPECT_TRUE(client_.ReadResponse(1).body == message);
}

TEST_F(Http2HostileTest, AResetInTheMiddleOfARequest) {
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Never"))) +
                     Frame(kData, 0, 1, Message(std::string(20'000, 'x')).substr(0, 16'000)));
  // The server counts an incomplete request after it has sent the answers of the same turn. So the
  // second answer shows that it has counted this one.
  for (const uint32_t stream : {3, 5}) {
    client_.Call(stream, GrpcFields("/t.T/Echo"), "");
    EXPECT_TRUE(client_.ReadResponse(stream).ended);
  }
  const size_t with_request = served_.server->usage().memory_bytes;
  client_.raw().Send(Frame(kReset, 0, 1, Number(8)));
  client_.Call(7, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client_.ReadResponse(7).ended);
  EXPECT_LT(served_.server->usage().memory_bytes + 10'000, with_request);
  EXPECT_FALSE(served_.cancelled.try_acquire()) << "the handler must not get half a request";
}

// A Put whose entry has been proposed cannot be taken back.
TEST_F(Http2HostileTest, AResetDoesNotEndAWriteThatHasBegun) {
  client_.Call(1, GrpcFields("/t.T/Later"), "written");
  const UnaryDone done = served_.later.get_future().get();
  client_.raw().Send(Frame(kReset, 0, 1, Number(8)));
  client_.Call(3, GrpcFields("/t.T/Echo"), "");
  EXPECT_TRUE(client_.ReadResponse(3).ended);
  done(absl::OkStatus(), "nobody reads this");
  client_.Call(5, GrpcFields("/t.T/Echo"), "next");
  EXPECT_EQ(client_.ReadResponse(5).body, Message("next"));
}

TEST_F(Http2HostileTest, EmptyDataFrames) {
  client_.raw().Send(Request(1));
  EXPECT_EQ(ErrorAfter(Frame(kData, 0, 1), 200'000), kEnhanceYourCalm);
}

TEST_F(Http2HostileTest, ManySettings) {
  EXPECT_EQ(ErrorAfter(Frame(kSettings, 0, 0), 5'000), kEnhanceYourCalm);
}

// Each change costs a walk over all streams.
TEST_F(Http2HostileTest, ChangesOfTheWindowWhileAllStreamsAreOpen) {
  client_.raw().Send(Requests(kStreamsMax));
  std::string changes;
  for (uint32_t i = 0; i < 1000; ++i) {
    changes += Frame(kSettings, 0, 0, std::string("\0\x04", 2) + Number(100 + i));
  }
  EXPECT_EQ(ErrorAfter(changes), kEnhanceYourCalm);
  EXPECT_EQ(text_, "too many SETTINGS frames");
}

TEST_F(Http2HostileTest, ManyPings) {
  EXPECT_EQ(ErrorAfter(Frame(kPing, 0, 0, "12345678"), 10), kEnhanceYourCalm);
  EXPECT_EQ(text_, "too_many_pings");
}

TEST_F(Http2HostileTest, FramesThatDoNothing) {
  for (const std::string& frame :
       {Frame(kPriority, 0, 1, Number(0) + "x"), Frame(kWindowUpdate, 0, 0, Number(1)),
        Frame(static_cast<FrameType>(99), 0, 0, "x")}) {
    RawHttp2Client client(served_.port());
    std::string thousand;
    for (int i = 0; i < 1000; ++i) thousand += frame;
    // A little more than the server accepts.
    for (size_t sent = 0; sent < 9'000'000; sent += thousand.size()) client.raw().Send(thousand);
    EXPECT_EQ(client.ReadGoaway(&text_), kEnhanceYourCalm);
    EXPECT_EQ(text_, "too many small frames");
  }
}

TEST_F(Http2HostileTest, AFrameBeforeTheSettings) {
  for (const std::string& frame : {Frame(kPing, 0, 0, "12345678"), Request(1)}) {
    RawHttp2Client client(served_.port(), frame);
    EXPECT_EQ(client.ReadGoaway(), kProtocolError);
  }
}

TEST_F(Http2HostileTest, WrongFrames) {
  const auto error_of = [&](const std::string& frames) {
    RawHttp2Client client(served_.port());
    client.raw().Send(frames);
    return client.ReadGoaway().value_or(0);
  };
  EXPECT_EQ(error_of(Frame(kWindowUpdate, 0, 0, Number(0))), kProtocolError);
  EXPECT_EQ(error_of(Frame(kWindowUpdate, 0, 0, Number(0x7fffffff))), kFlowControlError);
  EXPECT_EQ(error_of(Frame(kData, 0, 1, std::string(16'385, 'x'))), kFrameSizeError);
  EXPECT_EQ(error_of(Frame(kData, 0, 0, "x")), kProtocolError);
  EXPECT_EQ(error_of(Request(2)), kProtocolError) << "a client must use odd stream ids";
  EXPECT_EQ(error_of(Frame(kPushPromise, kEndHeaders, 1, Number(2))), kProtocolError);
  std::string settings;
  for (int i = 0; i < 33; ++i) settings += std::string("\0\x03", 2) + Number(100);
  EXPECT_EQ(error_of(Frame(kSettings, 0, 0, settings)), kEnhanceYourCalm);
}

TEST_F(Http2HostileTest, AnAnswerThatNobodyReadsEndsAfterItsTime) {
  // The window allows one byte of the response.
  const std::string one_byte = std::string("\0\x04", 2) + Number(1);
  client_.raw().Send(Frame(kSettings, 0, 0, one_byte));
  client_.Call(1, GrpcFields("/t.T/Echo"), std::string(1000, 'x'));
  client_.Call(3, GrpcFields("/t.T/Nothing"), "");
  EXPECT_TRUE(client_.ReadResponse(3).ended);
  served_.Pass(std::chrono::seconds(62));
  const RawResponse response = client_.ReadResponse(1);
  EXPECT_EQ(response.body.size(), 1u);
  EXPECT_EQ(response.fields.at("grpc-status"), "4");
  EXPECT_EQ(response.fields.at("grpc-message"), "datum: the client does not read its answer");
}

TEST_F(Http2HostileTest, ARequestThatDoesNotEndIsRefusedAfterItsTime) {
  client_.raw().Send(Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Echo"))) +
                     Frame(kData, 0, 1, Message("datum").substr(0, 7)));
  client_.Call(3, GrpcFields("/t.T/Nothing"), "");
  EXPECT_TRUE(client_.ReadResponse(3).ended);
  served_.Pass(std::chrono::seconds(62));
  EXPECT_EQ(client_.ReadResponse(1).fields.at("grpc-message"),
            "datum: the client does not send its request");
}

}  // namespace
}  // namespace rpc

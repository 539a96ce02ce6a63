// SPDX-License-Identifier: Apache-2.0
//
// HTTP/1.1 and WebSocket over real connections.

#include "rpc/http/http1_connection.h"

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/served.h"

namespace rpc {
namespace {

constexpr char kHello[] = "GET /hello HTTP/1.1\r\nHost: a\r\n\r\n";
constexpr char kHelloResponse[] = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello";

class Http1ConnectionTest : public testing::Test {
 protected:
  // Returns the status line of the response, after which the server closes the connection.
  std::string Refusal(const std::string& request) {
    RawClient client(served_.port());
    client.Send(request);
    const std::string response = client.ReadToEnd();
    return response.substr(0, response.find("\r\n"));
  }

  Served served_;
  RawClient client_{served_.port()};
};

TEST_F(Http1ConnectionTest, ServesOneRequestAfterTheOther) {
  for (int i = 0; i < 3; ++i) {
    client_.Send(kHello);
    EXPECT_EQ(client_.ReadUntil("hello"), kHelloResponse);
  }
}

TEST_F(Http1ConnectionTest, ServesAThousandPipelinedRequestsInOrder) {
  std::string requests, responses;
  for (int i = 1000; i < 2000; ++i) {
    absl::StrAppend(&requests, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\n", i);
    absl::StrAppend(&responses,
                    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n"
                    "Content-Type: text/plain\r\n\r\n4\r\n",
                    i, "\r\n0\r\n\r\n");
  }
  client_.Send(requests);
  EXPECT_EQ(client_.Read(responses.size()), responses);
}

TEST_F(Http1ConnectionTest, ReadsAChunkedBodyInPieces) {
  const std::string request =
      "POST /echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n"
      "0\r\n\r\n";
  for (const char byte : request) client_.Send(std::string(1, byte));
  std::string body;
  client_.ReadUntil("\r\n\r\n");
  for (;;) {
    const std::string size = client_.ReadUntil("\r\n");
    if (size == "0\r\n" || size.empty()) break;
    body += client_.Read(std::stoul(size, nullptr, 16));
    client_.Read(2);
  }
  EXPECT_EQ(body, "abcde");
}

TEST_F(Http1ConnectionTest, AnswersExpect100Continue) {
  client_.Send(
      "POST /echo HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n");
  EXPECT_EQ(client_.ReadUntil("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  client_.Send("ab");
  EXPECT_TRUE(client_.ReadUntil("0\r\n\r\n").ends_with("\r\n\r\n2\r\nab\r\n0\r\n\r\n"));
}

TEST_F(Http1ConnectionTest, HeadHasNoBody) {
  client_.Send("HEAD /hello HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_EQ(client_.ReadUntil("\r\n\r\n"), "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n");
  client_.Send("HEAD /echo HTTP/1.1\r\nHost: a\r\n\r\n");
  client_.ReadUntil("\r\n\r\n");
  client_.Send(kHello);
  EXPECT_EQ(client_.ReadUntil("hello"), kHelloResponse);
}

TEST_F(Http1ConnectionTest, ClosesWhenTheClientWantsIt) {
  client_.Send("GET /hello HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(client_.ReadToEnd().ends_with("Connection: close\r\n\r\nhello"));
  RawClient old(served_.port());
  old.Send("POST /echo HTTP/1.0\r\nContent-Length: 3\r\n\r\nabc");
  EXPECT_TRUE(old.ReadToEnd().ends_with("\r\n\r\nabc")) << "HTTP/1.0 has no chunks";
}

TEST_F(Http1ConnectionTest, RefusesAmbiguousRequests) {
  const std::string kBad = "HTTP/1.1 400 Bad Request";
  const std::string post = "POST /echo HTTP/1.1\r\nHost: a\r\n";
  EXPECT_EQ(Refusal(post + "Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\nabc"), kBad);
  EXPECT_EQ(Refusal(post + "Content-Length: 3\r\nContent-Length: 4\r\n\r\nabc"), kBad);
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nHost : a\r\n\r\n"), kBad);
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nHost: a\r\n b\r\n\r\n"), kBad)
      << "a header field must be on one line";
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\n\r\n"), kBad) << "the field Host is missing";
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), kBad);
  EXPECT_EQ(Refusal("GET / HTTP/1.1\nHost: a\n b\n\n"), kBad);
  EXPECT_EQ(Refusal("GET / HTTP/1.1\r\nHost: a\rX: b\r\n\r\n"), kBad);
  EXPECT_EQ(Refusal("GET HTTP/1.x: \r\n\r\n"), kBad) << "the first line is incomplete";
}

// A check of the request would be useless if a client could avoid it by sending two pieces.
TEST_F(Http1ConnectionTest, RefusesAFoldedLineThatArrivesInPieces) {
  client_.Send("GET /hello HTTP/1.1\r\nHost: a\r\n b\r\nX");
  // After this, the server has read the first piece.
  served_.Pass(base::Duration::zero());
  client_.Send(": c\r\n\r\n");
  EXPECT_TRUE(client_.ReadToEnd().starts_with("HTTP/1.1 400 Bad Request\r\n"));
}

TEST_F(Http1ConnectionTest, ATextThatIsNotHttpGetsNoResponse) {
  client_.Send("INVALID CONNECTION PREFACE\r\n\r\n");
  EXPECT_EQ(client_.ReadToEnd(), "");
  EXPECT_TRUE(client_.closed());
}

TEST_F(Http1ConnectionTest, LimitsTheSizeOfRequests) {
  const std::string start = "GET /hello HTTP/1.1\r\nHost: a\r\nX: ";
  client_.Send(start + std::string(200'000, 'x') + "\r\n\r\n");
  EXPECT_EQ(client_.ReadUntil("hello"), kHelloResponse);
  EXPECT_EQ(Refusal(start + std::string(2 << 20, 'x')),
            "HTTP/1.1 431 Request Header Fields Too Large");
  EXPECT_EQ(Refusal("POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5000000\r\n\r\n"),
            "HTTP/1.1 413 Request Entity Too Large");
}

TEST_F(Http1ConnectionTest, ARefusalNamesItsLimit) {
  const std::string post = "POST /gone HTTP/1.1\r\nHost: a\r\n";
  const std::string chunked = post + "Transfer-Encoding: chunked\r\n\r\n";
  std::string fields;
  for (int i = 0; i < 1000; ++i) fields += "a:\r\n";
  const std::pair<std::string, std::string> refused[] = {
      {post + "Content-Length: 5000000\r\n\r\n", "larger than 4194304 bytes"},
      {chunked + "500000\r\n", "larger than 4194304 bytes"},
      {post + "X: " + std::string(1 << 20, 'x'), "larger than 1048576 bytes"},
      {post + fields + "\r\n", "more than 1000 header fields"},
      {chunked + "1;" + std::string(20'000, 'x'), "larger than 16384 bytes"},
      {chunked + "0\r\nX: " + std::string(20'000, 'x'), "larger than 16384 bytes"}};
  for (const auto& [request, limit] : refused) {
    RawClient client(served_.port());
    client.Send(request);
    EXPECT_TRUE(client.ReadToEnd().ends_with(limit + "\n")) << request.substr(0, 80);
  }
}

TEST_F(Http1ConnectionTest, ServesRequestsAsProbesWriteThem) {
  for (const char* request :
       {"GET /hello HTTP/1.1\nHost: a\n\n", "GET /hello HTTP/1.1\r\nHost: a\r\n\n",
        "GET /hello HTTP/1.1\r\nHost: a\r\n\r\n\n", "\r\nGET /hello HTTP/1.1\r\nHost: a\r\n\r\n",
        "GET HTTP://user@b:80/hello?x HTTP/1.1\r\nHost: a\r\n\r\n"}) {
    client_.Send(request);
    EXPECT_EQ(client_.ReadUntil("hello"), kHelloResponse) << request;
  }
}

TEST_F(Http1ConnectionTest, AHalfCloseCancelsRequestsButTheyAreAnswered) {
  const std::string request = "GET /gone HTTP/1.1\r\nHost: a\r\n\r\n";
  // The handler's line break must not begin another field.
  const std::string response = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nText: a  b\r\n\r\ngone";
  client_.Send(request + kHello + request);
  client_.EndWrite();
  EXPECT_EQ(client_.ReadToEnd(), response + kHelloResponse + response);
  EXPECT_TRUE(client_.closed());
}

TEST_F(Http1ConnectionTest, ARequestMustEndInTime) {
  client_.Send(
      "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n");
  client_.ReadUntil("\r\n\r\n");
  served_.Pass(std::chrono::minutes(6));
  EXPECT_EQ(client_.ReadToEnd(), "");
}

class WebSocketTest : public Http1ConnectionTest {
 protected:
  // RFC 6455, section 1.3, has this key and its answer.
  void Open(const std::string& fields = "") {
    client_.Send(absl::StrCat("GET /echo HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n",
                              "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n",
                              "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n", fields, "\r\n"));
    response_ = client_.ReadUntil("\r\n\r\n");
  }
  // Returns a frame as a client sends it. Its content is masked, here with zeros.
  static std::string Masked(char first, const std::string& text) {
    return first + std::string(1, static_cast<char>(0x80 | text.size())) + std::string(4, '\0') +
           text;
  }

  std::string response_;
};

constexpr char kText = '\x81';
constexpr char kClose = '\x88';
constexpr char kPingFrame = '\x89';

TEST_F(WebSocketTest, OpensBeforeTheFirstMessage) {
  Open("Sec-WebSocket-Protocol: Bearer, token\r\n");
  EXPECT_EQ(response_,
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
            "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"
            "Sec-WebSocket-Protocol: Bearer\r\n\r\n");
}

TEST_F(WebSocketTest, CarriesMessagesAndAnswersPings) {
  Open();
  client_.Send(Masked(kText, "one"));
  EXPECT_EQ(client_.Read(5), "\x81\x03one");
  client_.Send(Masked(kText, "two") + Masked(kPingFrame, "p"));
  std::string received = client_.Read(5 + 3);
  EXPECT_NE(received.find("\x81\x03two"), received.npos) << received;
  EXPECT_NE(received.find("\x8a\x01p"), received.npos) << received;
  client_.Send(Masked(kClose, std::string("\x03\xe8", 2)));
  EXPECT_EQ(client_.ReadToEnd().substr(0, 4), std::string("\x88\x02\x03\xe8", 4));
}

TEST_F(WebSocketTest, AMalformedFrameEndsIt) {
  Open();
  client_.Send(
      "\x81\x03"
      "abc");  // the frame is not masked
  EXPECT_EQ(client_.ReadToEnd().front(), kClose);
}

}  // namespace
}  // namespace rpc

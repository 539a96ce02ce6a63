// SPDX-License-Identifier: Apache-2.0
//
// TLS between the server and clients on loopback.

#include "rpc/tls/tls.h"

#include <openssl/ssl.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/rpc/certificates.h"
#include "tests/unit/rpc/raw_client.h"
#include "tests/unit/rpc/served.h"

namespace rpc {
namespace {

std::shared_ptr<TlsContext> ContextOf(TlsContext::Side side, const TlsOptions& options) {
  auto context = TlsContext::Create(side, options);
  EXPECT_TRUE(context.ok()) << context.status();
  return *context;
}

class TlsTest : public testing::Test {
 protected:
  void Serve(const TlsOptions& options) {
    served_.emplace(ServerOptions(), ContextOf(TlsContext::Side::kServer, options));
  }
  // Returns nothing if a client with these options can speak HTTP/2 to the server. Otherwise
  // returns the reason.
  std::string Connect(const TlsOptions& options, const std::string& host = "localhost") {
    const auto context = ContextOf(TlsContext::Side::kClient, options);
    const auto socket = context->Wrap(ConnectTo(served_->port()), host);
    const Socket::Result sent = socket->Write(std::string(kHttp2Preface) + Frame(kSettings, 0, 0));
    std::array<char, Socket::kReadBytesMin> buffer;
    if (sent.outcome == Socket::Outcome::kDone &&
        socket->Read(buffer.data(), buffer.size()).outcome == Socket::Outcome::kDone) {
      EXPECT_EQ(socket->protocol(), "h2");
      EXPECT_EQ(buffer[3], kSettings);
      return "";
    }
    return "refused: " + socket->why_closed();
  }

  const std::string directory_ = testing::TempDir();
  TestCa ca_{directory_, "ca"};
  TestCa other_ca_{directory_, "other_ca"};
  const TlsFiles server_files_ = ca_.Issue("server");
  const TlsFiles client_files_ = ca_.Issue("client");
  const TlsOptions trusting_{.files = {.trusted_ca = ca_.path()}};
  std::optional<Served> served_;
};

// Offers these protocols (ALPN), and then speaks HTTP/1.1. Returns the chosen protocol and the
// response.
std::string HelloOverTls(int port, const std::string& offered) {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  SSL* const session = SSL_new(context);
  const int descriptor = ConnectTo(port);
  SSL_set_fd(session, descriptor);
  if (!offered.empty()) {
    SSL_set_alpn_protos(session, reinterpret_cast<const unsigned char*>(offered.data()),
                        static_cast<unsigned>(offered.size()));
  }
  std::string result = "failed";
  if (SSL_connect(session) == 1) {
    const unsigned char* chosen = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(session, &chosen, &size);
    result = std::string(reinterpret_cast<const char*>(chosen), size) + "|";
    const std::string request = "GET /hello HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    SSL_write(session, request.data(), static_cast<int>(request.size()));
    std::array<char, 1000> buffer;
    int count;
    while ((count = SSL_read(session, buffer.data(), buffer.size())) > 0) {
      result.append(buffer.data(), static_cast<size_t>(count));
    }
  }
  SSL_free(session);
  SSL_CTX_free(context);
  close(descriptor);
  return result;
}

TEST_F(TlsTest, ClientsCheckTheServer) {
  Serve({.files = server_files_});
  EXPECT_EQ(Connect(trusting_), "");
  EXPECT_EQ(Connect(trusting_, "127.0.0.1"), "");
  EXPECT_NE(Connect(trusting_, "example.com").find("hostname mismatch"), std::string::npos);
  EXPECT_NE(Connect({.files = {.trusted_ca = other_ca_.path()}}).find("certificate verify failed"),
            std::string::npos);
  EXPECT_EQ(Connect({.skip_verify = true}, "example.com"), "");
}

TEST_F(TlsTest, ClientsThatMistakeTlsForPlainHttpAreDisconnected) {
  const auto closes = [this](std::string_view bytes) {
    RawClient client(served_->port());
    client.Send(bytes);
    // OpenSSL may answer with an alert.
    EXPECT_EQ(client.ReadToEnd().find("HTTP"), std::string::npos);
    return client.closed();
  };
  Serve({.files = server_files_});
  EXPECT_TRUE(closes("GET /hello HTTP/1.1\r\nHost: a\r\n\r\n"));
  EXPECT_TRUE(closes(std::string(kHttp2Preface) + Frame(kSettings, 0, 0)));
  EXPECT_EQ(Connect(trusting_), "");
  served_.emplace();
  // The start of a TLS handshake.
  EXPECT_TRUE(closes(std::string_view("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11)));
  EXPECT_EQ(HelloOverTls(served_->port(), ""), "failed");
}

TEST_F(TlsTest, ServersCheckClients) {
  Serve({.files = server_files_, .verify_peer = true});
  EXPECT_EQ(Connect({.files = client_files_}), "");
  EXPECT_NE(Connect(trusting_), "") << "the client has no certificate";
  TlsFiles stranger = other_ca_.Issue("stranger");
  stranger.trusted_ca = ca_.path();
  EXPECT_NE(Connect({.files = stranger}), "");
}

TEST_F(TlsTest, ACertificateMayHaveTheNameOfItsIssuer) {
  const TlsFiles namesake = ca_.Issue("ca");
  Serve({.files = namesake, .verify_peer = true});
  EXPECT_EQ(Connect({.files = namesake}), "");
  EXPECT_NE(Connect({.files = namesake}, "example.com").find("hostname mismatch"),
            std::string::npos);
  // A CA that only claims that name.
  std::filesystem::create_directory(directory_ + "/impostor");
  TestCa impostor(directory_ + "/impostor", "ca");
  TlsFiles forged = impostor.Issue("ca");
  forged.trusted_ca = ca_.path();
  EXPECT_NE(Connect({.files = forged}), "");
  EXPECT_NE(Connect({.files = {.trusted_ca = impostor.path()}}), "");
}

TEST_F(TlsTest, OnlyAllowedNamesMayConnect) {
  Serve({.files = server_files_, .verify_peer = true, .allowed_common_names = {"client"}});
  EXPECT_EQ(Connect({.files = client_files_}), "");
  EXPECT_NE(Connect({.files = ca_.Issue("another")}), "");
  Serve({.files = server_files_, .verify_peer = true, .allowed_hostnames = {"127.0.0.1"}});
  EXPECT_EQ(Connect({.files = client_files_}), "");
  Serve({.files = server_files_, .verify_peer = true, .allowed_hostnames = {"example.com"}});
  EXPECT_NE(Connect({.files = client_files_}), "");
}

TEST_F(TlsTest, AnAlertIsReportedAsAnErrorOfTheOtherSide) {
  Serve({.files = server_files_, .version_min = 0x0304});
  EXPECT_EQ(Connect({.files = client_files_, .version_max = 0x0303}),
            "refused: remote error: tls: protocol version");
}

TEST_F(TlsTest, ARevokedCertificateIsRefusedFromTheNextConnectionOn) {
  TlsFiles files = server_files_;
  files.revoked = ca_.Revoke({});
  Serve({.files = files, .verify_peer = true});
  EXPECT_EQ(Connect({.files = client_files_}), "");
  ca_.Revoke({client_files_});
  EXPECT_NE(Connect({.files = client_files_}), "");
  EXPECT_EQ(Connect({.files = ca_.Issue("another")}), "");
}

TEST_F(TlsTest, ChangedFilesAreReadAgainUnlessTheyAreDamaged) {
  Serve({.files = server_files_});
  EXPECT_EQ(Connect(trusting_), "");
  other_ca_.Issue("server");
  const TlsOptions trusting_other{.files = {.trusted_ca = other_ca_.path()}};
  EXPECT_EQ(Connect(trusting_other), "");
  EXPECT_NE(Connect(trusting_), "");
  std::ofstream(server_files_.certificate) << "damaged";
  EXPECT_EQ(Connect(trusting_other), "");
  EXPECT_EQ(Connect(trusting_other), "");
  ca_.Issue("server");
  EXPECT_EQ(Connect(trusting_), "");
}

TEST_F(TlsTest, KnowsWhenTheCertificateExpires) {
  constexpr int64_t kHour = 3600;  // as TestCa issues them
  const auto expiry = ContextOf(TlsContext::Side::kServer, {.files = server_files_})->expiry();
  ASSERT_TRUE(expiry.has_value());
  EXPECT_NEAR(*expiry, time(nullptr) + kHour, 600);
  EXPECT_FALSE(ContextOf(TlsContext::Side::kClient, trusting_)->expiry().has_value());
}

TEST_F(TlsTest, ErrorsNameTheFile) {
  const auto error_of = [](const TlsOptions& options) {
    const auto context = TlsContext::Create(TlsContext::Side::kServer, options);
    EXPECT_EQ(context.status().code(), absl::StatusCode::kInvalidArgument);
    return std::string(context.status().message());
  };
  EXPECT_EQ(error_of({.files = {.certificate = "/none"}}), "/none: No such file or directory");
  TlsFiles mixed = server_files_;
  mixed.key = client_files_.key;
  EXPECT_TRUE(error_of({.files = mixed}).starts_with(mixed.key + ": private key does not match"));
  EXPECT_EQ(error_of({.files = server_files_, .cipher_suites = {"TLS_NONE"}}),
            "unexpected TLS cipher suite \"TLS_NONE\"");
}

TEST_F(TlsTest, ServesHttp1ToClientsThatDoNotOfferHttp2) {
  Serve({.files = server_files_});
  const std::string response =
      "|HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello";
  EXPECT_EQ(HelloOverTls(served_->port(), ""), response);
  EXPECT_EQ(HelloOverTls(served_->port(), "\x08http/1.1"), response);
  EXPECT_EQ(HelloOverTls(served_->port(), "\x03xyz"), "failed");
}

TEST_F(TlsTest, APortMayAlsoServeClientsWithoutTls) {
  served_.emplace(ServerOptions(), ContextOf(TlsContext::Side::kServer, {.files = server_files_}),
                  /*http=*/true,
                  /*tls_is_optional=*/true);
  EXPECT_EQ(Connect(trusting_), "");
  RawClient plain(served_->port());
  plain.Send("GET /hello HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(plain.ReadToEnd().ends_with("hello"));
}

// OpenSSL returns one record at a time. It may have read more records, and epoll does not report
// those.
TEST_F(TlsTest, ALargeMessageArrivesWhole) {
  Serve({.files = server_files_});
  const auto context = ContextOf(TlsContext::Side::kClient, trusting_);
  const auto socket = context->Wrap(ConnectTo(served_->port()), "localhost");
  std::string request = std::string(kHttp2Preface) + Frame(kSettings, 0, 0) +
                        Frame(kHeaders, kEndHeaders, 1, Block(GrpcFields("/t.T/Echo")));
  const std::string message = Message(std::string(60'000, 'x'));
  for (size_t at = 0; at < message.size(); at += 10'000) {
    request += Frame(kData, 0, 1, message.substr(at, 10'000));
  }
  request += Frame(kData, kEndStream, 1);
  ASSERT_EQ(socket->Write(request).bytes, request.size());
  size_t received = 0;
  std::array<char, Socket::kReadBytesMin> buffer;
  while (received < message.size()) {
    const Socket::Result result = socket->Read(buffer.data(), buffer.size());
    ASSERT_EQ(result.outcome, Socket::Outcome::kDone);
    received += result.bytes;
  }
}

}  // namespace
}  // namespace rpc

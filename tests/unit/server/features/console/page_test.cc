// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/page.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/server/http/fake_exchange.h"

namespace server {
namespace {

constexpr Asset kAssets[] = {
    {"index.html", "text/html", "%MODE% %NONCE% %NONCE%", "index as gzip"},
    {"main-1.js", "text/javascript", "script with %NONCE%", "script as gzip"},
};

std::string Policy(const std::string& styles) {
  return "default-src 'none'; script-src 'self'; style-src " + styles +
         "; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; "
         "frame-ancestors 'none'; require-trusted-types-for 'script'";
}

std::shared_ptr<FakeExchange> Get(const std::string& path, rpc::HttpFields fields = {},
                                  const Config& config = {}) {
  return Send(ConsolePage(config, kAssets),
              {.method = "GET", .path = path, .fields = std::move(fields)});
}

TEST(PageTest, EachIndexHasANewNonce) {
  std::set<std::string> nonces;
  for (const char* path : {"/console/", "/console/", "/console/index.html"}) {
    const auto page = Get(path, {{"accept-encoding", "gzip"}});
    const std::string nonce = page->body().substr(3, 32);
    EXPECT_EQ(page->body(), absl::StrCat("on ", nonce, " ", nonce));
    EXPECT_EQ(nonce.find_first_not_of("0123456789abcdef"), std::string::npos);
    EXPECT_EQ(page->fields,
              (rpc::HttpFields{{"content-type", "text/html"},
                               {"content-security-policy", Policy("'self' 'nonce-" + nonce + "'")},
                               {"x-content-type-options", "nosniff"},
                               {"referrer-policy", "no-referrer"},
                               {"cache-control", "no-store"}}));
    EXPECT_TRUE(nonces.insert(nonce).second);
  }
}

TEST(PageTest, TheIndexNamesTheMode) {
  EXPECT_TRUE(Get("/console/", {}, {.console = "read"})->body().starts_with("read "));
}

TEST(PageTest, OtherFilesStayAsTheyAreAndMayBeCached) {
  const auto script = Get("/console/main-1.js");
  EXPECT_EQ(script->body(), "script with %NONCE%");
  EXPECT_EQ(script->fields,
            (rpc::HttpFields{{"content-type", "text/javascript"},
                             {"content-security-policy", Policy("'self'")},
                             {"x-content-type-options", "nosniff"},
                             {"referrer-policy", "no-referrer"},
                             {"cache-control", "public, max-age=31536000, immutable"},
                             {"vary", "accept-encoding"}}));
  EXPECT_EQ(script->held, nullptr) << "held bytes would not count on the client's account";
  EXPECT_TRUE(script->ends_if_unread);
}

TEST(PageTest, CompressesOnlyForClientsThatAcceptIt) {
  for (const char* codings : {"gzip", "br, GZip", "gzip ; Q=0.5, br", "*", "*;q=0, gzip"}) {
    const auto script = Get("/console/main-1.js", {{"accept-encoding", codings}});
    EXPECT_EQ(script->body(), "script as gzip") << codings;
    EXPECT_EQ(script->Field("content-encoding"), "gzip") << codings;
  }
  for (const char* codings :
       {"", "br", "gzip;q=0", "*, gzip; q=0.000", "*;q=0", "gzipped", "gzip;q", ";,;"}) {
    const auto script = Get("/console/main-1.js", {{"accept-encoding", codings}});
    EXPECT_EQ(script->body(), "script with %NONCE%") << codings;
    EXPECT_EQ(script->Field("content-encoding"), "none") << codings;
  }
}

TEST(PageTest, RefusesOtherNamesAndMethods) {
  for (const char* path : {"/console/main", "/console/main-1.js/", "/console/a/index.html"}) {
    EXPECT_EQ(Get(path)->status, 404) << path;
  }
  const rpc::HttpHandler page = ConsolePage({}, kAssets);
  EXPECT_EQ(Send(page, {.method = "POST", .path = "/console/"})->status, 405);
  EXPECT_EQ(Send(page, {.method = "GET", .path = "/console/", .websocket = true})->status, 405);
}

TEST(PageTest, HeadGivesOnlyTheLength) {
  const auto head =
      Send(ConsolePage({}, kAssets), {.method = "HEAD", .path = "/console/main-1.js"});
  EXPECT_EQ(head->status, 200);
  EXPECT_EQ(head->length, kAssets[1].content.size());
  EXPECT_EQ(head->body(), "");
}

TEST(PageTest, WithoutTheGatewayItNamesTheFlag) {
  const auto page = Get("/console/", {}, {.enable_grpc_gateway = false});
  EXPECT_EQ(page->status, 404);
  EXPECT_NE(page->body().find("--enable-grpc-gateway"), std::string::npos);
}

TEST(PageTest, TheUrlIsOneThatABrowserCanOpen) {
  using Urls = std::vector<std::string>;
  const struct {
    Urls listen, advertise, http;
    std::string wanted;
  } cases[] = {
      {{"http://10.0.0.1:1"}, {"http://a:2"}, {}, "http://10.0.0.1:1/console/"},
      {{"unix://s:1", "https://[::1]:1"}, {"http://a:2"}, {}, "https://[::1]:1/console/"},
      {{"http://0.0.0.0:1"}, {"unix://s:1", "https://a:2"}, {}, "https://a:2/console/"},
      {{"https://[::]:1"}, {"https://[::]:1"}, {}, "https://localhost:1/console/"},
      {{"http://0.0.0.0:1"}, {"http://a:2"}, {"https://0.0.0.0:3"}, "https://a:3/console/"},
      {{"http://0.0.0.0:1"}, {"http://a:2"}, {"http://127.0.0.1:3"}, "http://127.0.0.1:3/console/"},
      {{"http://0.0.0.0:1"}, {"http://a:2"}, {"unixs://s:3"}, ""},
  };
  for (const auto& [listen, advertise, http, wanted] : cases) {
    EXPECT_EQ(ConsoleUrl({.listen_client_urls = listen,
                          .advertise_client_urls = advertise,
                          .listen_client_http_urls = http}),
              wanted);
  }
}

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/http/router.h"

#include <utility>

#include "gtest/gtest.h"
#include "proto/configuration.pb.h"
#include "proto/console.pb.h"
#include "server/http/respond.h"
#include "tests/unit/server/http/fake_exchange.h"
#include "tests/unit/server/open_method.h"

namespace server {
namespace {

class RouterTest : public testing::Test {
 protected:
  RouterTest() { Reset({}); }

  void Reset(RouterOptions options) {
    router_ = std::make_unique<Router>(std::move(options), &health_, &gateway_);
    AddMetrics(router_.get());
  }
  static void AddMetrics(Router* router) {
    router->Add("/metrics", {Port::kClient, Port::kMetrics}, Router::Methods::kAny,
                [](const std::shared_ptr<rpc::HttpExchange>& exchange) {
                  RespondText(exchange.get(), 200, "metrics");
                  return IgnoreBody();
                });
  }
  std::shared_ptr<FakeExchange> Ask(Port port, const std::string& method, const std::string& path,
                                    rpc::HttpFields fields = {}, bool secure = false) {
    return Send(router_->HandlerOf(port),
                {.method = method, .path = path, .fields = std::move(fields), .secure = secure});
  }

  const base::SystemClock clock_;
  // The gateway shows that it has found one of these methods by the status 501.
  struct Unimplemented : MethodRegistry {
    Unimplemented() {
      google::protobuf::LinkMessageReflection<datum::console::SessionRequest>();
      google::protobuf::LinkMessageReflection<datum::config::ReadRequest>();
      for (const Method& method :
           {OpenMethod("/etcdserverpb.KV/Range", "/v3/kv/range"),
            OpenMethod("/datum.console.Console/Session", "/datum/v1/session"),
            OpenMethod("/datum.config.Configuration/Read", "/datum/v1/read")}) {
        AddUnary(method, [](const rpc::Call&, const std::string&, const rpc::UnaryDone& done) {
          done(absl::UnimplementedError("only a route"), "");
        });
      }
    }
  };
  const Unimplemented registry_;
  Gateway gateway_{{}, &registry_, &clock_};
  const HealthHandlers health_{
      {.no_space_alarm = [] { return false; },
       .corrupt_alarm = [] { return false; },
       .has_leader = [] { return true; },
       .is_learner = [] { return false; },
       .voting = [] { return absl::OkStatus(); },
       .serializable_read = [](base::Duration, const auto& done) { done(absl::OkStatus()); },
       .linearizable_read = [](base::Duration, const auto& done) { done(absl::OkStatus()); },
       .versions =
           [] {
             return Versions{"3.7.1", "3.7.0", "3.7.0"};
           }}};
  std::unique_ptr<Router> router_;
};

TEST_F(RouterTest, EachPortHasItsPaths) {
  struct Case {
    const char* path;
    int client, metrics, peer;
  };
  for (const Case& row : {
           Case{"/health", 200, 200, 404},
           Case{"/livez", 200, 200, 404},
           Case{"/readyz", 200, 200, 404},
           Case{"/readyz/non_learner", 200, 200, 404},
           Case{"/readyz/voting", 200, 200, 404},
           Case{"/readyz/zzz", 404, 404, 404},
           Case{"/livez/non_learner", 404, 404, 404},
           Case{"/metrics", 200, 200, 404},
           Case{"/version", 200, 404, 200},
           Case{"/version/", 404, 404, 404},
           Case{"/Health", 404, 404, 404},
           Case{"/", 404, 404, 404},
           Case{"/v2/keys", 404, 404, 404},
           // GET is not allowed there.
           Case{"/v3/kv/range", 501, 404, 404},
           Case{"/v3beta/kv/range", 501, 404, 404},
           Case{"/v3alpha/kv/range", 404, 404, 404},
       }) {
    EXPECT_EQ(Ask(Port::kClient, "GET", row.path)->status, row.client) << row.path;
    EXPECT_EQ(Ask(Port::kMetrics, "GET", row.path)->status, row.metrics) << row.path;
    EXPECT_EQ(Ask(Port::kPeer, "GET", row.path)->status, row.peer) << row.path;
  }
  EXPECT_EQ(Ask(Port::kClient, "GET", "/zzz")->body(), "404 page not found\n");
  EXPECT_EQ(Ask(Port::kClient, "POST", "/v3/zzz")->body(),
            R"({"error":"Not Found","code":5,"message":"Not Found"})");
}

TEST_F(RouterTest, WithoutAGatewayItsPathsAreNotFound) {
  const Router router({}, &health_, nullptr);
  const auto exchange =
      Send(router.HandlerOf(Port::kClient), {.method = "POST", .path = "/v3/kv/range"});
  EXPECT_EQ(exchange->status, 404);
  EXPECT_EQ(exchange->body(), "404 page not found\n");
}

TEST_F(RouterTest, AllowsOnlyGetForProbes) {
  const auto post = Ask(Port::kMetrics, "POST", "/health");
  EXPECT_EQ(post->status, 405);
  EXPECT_EQ(post->Field("allow"), "GET");
  EXPECT_EQ(post->body(), "Method Not Allowed\n");
  const auto head = Ask(Port::kClient, "HEAD", "/version");
  EXPECT_EQ(head->status, 405);
  EXPECT_EQ(head->body(), "");
  EXPECT_EQ(Ask(Port::kMetrics, "POST", "/metrics")->status, 200);
}

TEST_F(RouterTest, OurOwnPathsServeOnlyTheirOwnOrigin) {
  const struct {
    const char* host;
    rpc::HttpFields fields;
    bool is_served;
  } cases[] = {
      {"a:1", {}, true},
      {"a:1", {{"sec-fetch-site", "none"}}, true},
      {"behind-a-proxy", {{"sec-fetch-site", "same-origin"}, {"origin", "https://a"}}, true},
      {"a:1", {{"sec-fetch-site", "same-site"}, {"origin", "http://a:1"}}, false},
      {"a:1", {{"sec-fetch-site", "cross-site"}}, false},
      {"a:1", {{"sec-fetch-site", ""}}, false},
      {"behind-a-proxy", {{"x-datum-console", "1"}, {"origin", "http://a"}}, true},
      {"a", {{"x-datum-console", "1"}, {"sec-fetch-site", "cross-site"}}, false},
      {"a", {{"access-control-request-headers", "x-datum-console"}, {"origin", "http://b"}}, false},
      {"A:1", {{"origin", "http://a:1"}}, true},
      {"[::1]:1", {{"origin", "https://[::1]:1"}}, true},
      {"a:443", {{"origin", "https://a"}}, true},
      {"a:443", {{"origin", "http://a"}}, false},
      {"a:1", {{"origin", "http://a:11"}}, false},
      {"a:1", {{"origin", "http://b.a:1"}}, false},
      {"a", {{"origin", "http://a.example"}}, false},
      {"a:1", {{"origin", ""}}, false},
      {"null", {{"origin", "null"}}, false},
  };
  for (auto [host, fields, is_served] : cases) {
    fields.emplace_back("host", host);
    SCOPED_TRACE(testing::PrintToString(fields));
    const auto post = Ask(Port::kClient, "POST", "/datum/v1/session", fields);
    EXPECT_EQ(post->status, is_served ? 501 : 403);
    EXPECT_EQ(post->Field("access-control-allow-origin"), "none");
    EXPECT_EQ(Ask(Port::kClient, "POST", "/v3/kv/range", fields)->status, 501);
  }
}

TEST_F(RouterTest, NoRequestOfAnotherOriginReachesOurOwnPaths) {
  const rpc::HttpFields fields = {{"host", "a"}, {"origin", "http://b"}};
  Reset({.cors = {"http://b"}});
  for (const char* path : {"/datum/v1/read", "/datum/v1", "//datum/v1/read", "/datum/./v1/read",
                           "/v3/../datum/v1/read"}) {
    for (const std::string method : {"POST", "OPTIONS", "GET"}) {
      const auto refused =
          Send(router_->HandlerOf(Port::kClient),
               {.method = method, .path = path, .fields = fields, .websocket = method == "GET"});
      EXPECT_EQ(refused->status, 403) << method << path;
      EXPECT_EQ(refused->fields, (rpc::HttpFields{{"content-type", "application/json"}}));
      EXPECT_NE(refused->body().find("Origin does not match"), std::string::npos);
    }
  }
}

TEST_F(RouterTest, TheConsoleHasNoCorsFields) {
  for (const char* path : {"/console", "/console/", "/console/main.js"}) {
    EXPECT_EQ(Ask(Port::kClient, "GET", path)->Field("access-control-allow-origin"), "none");
  }
  EXPECT_EQ(Ask(Port::kClient, "GET", "/consoles")->Field("access-control-allow-origin"), "*");
}

TEST_F(RouterTest, RedirectsToTheCleanPath) {
  const std::pair<const char*, const char*> redirects[] = {
      {"//health", "/health"},
      {"/v3", "/v3/"},
      {"/a/../health", "/health"},
      {"//evil.example/", "/evil.example/"},
      {"/../..", "/"},
      {"/./\\evil.example", "/%5Cevil.example"},
      {"/./\t/evil.example", "/%09/evil.example"},
      {"/./v3//kv/", "/v3/kv/"}};
  for (const auto& [path, clean] : redirects) {
    const auto exchange = Ask(Port::kClient, "GET", path);
    EXPECT_EQ(exchange->status, 307) << path;
    EXPECT_EQ(exchange->Field("location"), clean) << path;
  }
  const auto with_query = Send(router_->HandlerOf(Port::kClient),
                               {.method = "GET", .path = "//livez", .query = "verbose"});
  EXPECT_EQ(with_query->Field("location"), "/livez?verbose");
}

TEST_F(RouterTest, AnswersOptionsOnTheClientPort) {
  const auto exchange = Ask(Port::kClient, "OPTIONS", "/zzz");
  EXPECT_EQ(exchange->status, 200);
  EXPECT_EQ(exchange->body(), "");
  EXPECT_EQ(exchange->Field("access-control-allow-origin"), "*");
  EXPECT_EQ(Ask(Port::kMetrics, "OPTIONS", "/health")->status, 405);
}

TEST_F(RouterTest, SetsTheCorsFields) {
  for (const char* path : {"/health", "/zzz", "/v3/kv/range"}) {
    const auto exchange = Ask(Port::kClient, "GET", path);
    EXPECT_EQ(exchange->Field("access-control-allow-origin"), "*");
    EXPECT_EQ(exchange->Field("access-control-allow-methods"), "POST, GET, OPTIONS, PUT, DELETE");
    EXPECT_EQ(exchange->Field("access-control-allow-headers"),
              "accept, content-type, authorization");
  }
  EXPECT_EQ(Ask(Port::kMetrics, "GET", "/health")->Field("access-control-allow-origin"), "none");

  Reset({.cors = {"https://a.example:443", "http://b.example:8080"}});
  const std::pair<const char*, const char*> origins[] = {
      {"https://a.example", "https://a.example"},
      {"https://a.example:443", "https://a.example:443"},
      {"http://b.example:8080", "http://b.example:8080"},
      {"http://b.example", "none"},
      {"http://a.example", "none"}};
  for (const auto& [origin, allowed] : origins) {
    const auto exchange = Ask(Port::kClient, "GET", "/health", {{"origin", origin}});
    EXPECT_EQ(exchange->status, 200);
    EXPECT_EQ(exchange->Field("access-control-allow-origin"), allowed) << origin;
    EXPECT_EQ(exchange->Field("access-control-allow-methods") == "none",
              std::string(allowed) == "none");
  }
  EXPECT_EQ(Ask(Port::kClient, "GET", "/health")->Field("access-control-allow-origin"), "none");
}

TEST_F(RouterTest, ChecksTheHostName) {
  Reset({.host_whitelist = {"etcd.example", "::1", "[::2]"}});
  const std::pair<const char*, int> hosts[] = {
      {"etcd.example", 200}, {"etcd.example:2379", 200}, {"[::1]:2379", 200}, {"[::2]", 200},
      {"Etcd.example", 421}, {"localhost", 421},         {"", 421},           {"[", 421}};
  for (const auto& [host, status] : hosts) {
    EXPECT_EQ(Ask(Port::kClient, "GET", "/health", {{"host", host}})->status, status) << host;
  }
  const auto refused = Ask(Port::kClient, "OPTIONS", "/health", {{"host", "evil.example"}});
  EXPECT_EQ(refused->status, 421);
  EXPECT_EQ(refused->Field("content-type"), "text/plain; charset=utf-8");
  EXPECT_NE(refused->body().find("--host-whitelist"), std::string::npos);
  EXPECT_NE(refused->body().find("CVE-2018-5702"), std::string::npos);
  // The host name is checked neither over TLS nor on the metrics port.
  EXPECT_EQ(Ask(Port::kClient, "GET", "/health", {{"host", "x"}}, /*secure=*/true)->status, 200);
  EXPECT_EQ(Ask(Port::kMetrics, "GET", "/health", {{"host", "x"}})->status, 200);
}

TEST_F(RouterTest, LimitsTheUrlOnEveryPort) {
  std::string path = "/v3";
  while (path.size() < Router::kUrlBytesMax - 1) path += "/a";
  EXPECT_EQ(Ask(Port::kClient, "POST", path)->Field("content-type"), "application/json");
  for (const Port port : {Port::kClient, Port::kMetrics, Port::kPeer}) {
    const auto exchange = Ask(port, "GET", path + "/a");
    EXPECT_EQ(exchange->status, 414);
    EXPECT_EQ(exchange->body(), "datum: the URL is longer than 65536 bytes\n");
  }
}

}  // namespace
}  // namespace server

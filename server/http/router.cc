// SPDX-License-Identifier: Apache-2.0

#include "server/http/router.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/percent.h"
#include "glog/logging.h"
#include "server/http/added_fields.h"
#include "server/http/json_messages.h"
#include "server/http/respond.h"
#include "server/methods/method_registry.h"

namespace server {
namespace {

bool Contains(const std::vector<std::string>& list, std::string_view text) {
  return std::find(list.begin(), list.end(), text) != list.end();
}

bool AllowsAll(const std::vector<std::string>& list) { return list.empty() || Contains(list, "*"); }

// The host without its port, and without the brackets of an IPv6 address.
std::string_view WithoutPort(std::string_view host) {
  if (host.starts_with('[')) return host.substr(1, host.find(']') - 1);
  return host.substr(0, host.find(':'));
}

// Browsers leave out the default port of an origin, so it is left out on both sides.
std::string_view WithoutDefaultPort(std::string_view origin) {
  if (origin.starts_with("http://") && origin.ends_with(":80")) origin.remove_suffix(3);
  if (origin.starts_with("https://") && origin.ends_with(":443")) origin.remove_suffix(4);
  return origin;
}

// The path without empty, "." and ".." segments. A "/" at the end stays.
std::string Clean(const std::string& path) {
  std::vector<absl::string_view> kept;
  const std::vector<absl::string_view> segments = absl::StrSplit(path, '/');
  for (const absl::string_view segment : segments) {
    if (segment == "..") {
      if (!kept.empty()) kept.pop_back();
    } else if (!segment.empty() && segment != ".") {
      kept.push_back(segment);
    }
  }
  const bool ends_with_slash = segments.back().empty() && !kept.empty();
  return "/" + absl::StrJoin(kept, "/") + (ends_with_slash ? "/" : "");
}

// Escapes what a URL must not contain. Browsers read a backslash as a slash, and drop tabs. So
// "/\x" would send them to the host x.
std::string Escaped(std::string_view url) {
  constexpr std::string_view kAllowed = "-._~!$&'()*+,;=:@/?%[]";
  return base::PercentEncoded(url, kAllowed);
}

std::unique_ptr<rpc::StreamHandler> Redirect(rpc::HttpExchange* exchange, std::string path) {
  const std::string& query = exchange->request().query;
  if (!query.empty()) path += "?" + query;
  RespondText(exchange, 307, "", {{"location", Escaped(path)}});
  return IgnoreBody();
}

}  // namespace

// A page cannot forge these fields, and other clients do not send them. Sec-Fetch-Site comes first,
// because a proxy may change Host. Browsers send it only over TLS and to localhost.
absl::Status CheckSameOrigin(const rpc::HttpRequest& request) {
  const auto refusal = [](const char* cause) {
    return absl::PermissionDeniedError(
        absl::StrCat("datum: /datum/v1/ does not serve web pages of other origins: ", cause));
  };
  if (const auto site = request.Find("sec-fetch-site")) {
    if (site == "same-origin" || site == "none") return absl::OkStatus();
    return refusal("the header Sec-Fetch-Site is neither same-origin nor none");
  }
  // A page of another origin needs a preflight to send this field, and that is refused below.
  if (request.Find("x-datum-console")) return absl::OkStatus();
  const auto field = request.Find("origin");
  if (!field) return absl::OkStatus();
  const std::string origin = absl::AsciiStrToLower(std::string(*field));
  const std::string host = absl::AsciiStrToLower(std::string(request.Find("host").value_or("")));
  // Either scheme, because a proxy may end TLS.
  for (const char* scheme : {"http://", "https://"}) {
    if (WithoutDefaultPort(origin) == WithoutDefaultPort(scheme + host)) return absl::OkStatus();
  }
  return refusal("the header Origin does not match the header Host");
}

Router::Router(RouterOptions options, const HealthHandlers* health, Gateway* gateway)
    : options_(std::move(options)) {
  using Exchange = std::shared_ptr<rpc::HttpExchange>;
  Add("/health", {Port::kClient, Port::kMetrics}, Methods::kGet,
      [health](Exchange exchange) { return health->Health(std::move(exchange)); });
  for (const std::string& path : health->CheckPaths()) {
    Add(path, {Port::kClient, Port::kMetrics}, Methods::kGet,
        [health](Exchange exchange) { return health->Checks(std::move(exchange)); });
  }
  Add("/version", {Port::kClient, Port::kPeer}, Methods::kGet,
      [health](Exchange exchange) { return health->Version(std::move(exchange)); });
  if (gateway == nullptr) return;
  for (const char* path : {"/v3/", "/v3beta/", "/datum/v1/"}) {
    Add(path, {Port::kClient}, Methods::kAny,
        [gateway](Exchange exchange) { return gateway->Open(std::move(exchange)); });
  }
}

void Router::Add(const std::string& path, const std::vector<Port>& ports, Methods methods,
                 const rpc::HttpHandler& handler) {
  for (const Port port : ports) {
    const bool added = ports_[port].emplace(path, Route{methods, handler}).second;
    CHECK(added) << "two handlers for " << path;
  }
}

std::vector<std::string> Router::PathsOf(Port port) const {
  std::vector<std::string> paths;
  for (const auto& [path, route] : ports_.at(port)) paths.push_back(path);
  return paths;
}

rpc::HttpHandler Router::HandlerOf(Port port) const {
  if (port == Port::kClient) {
    return ForKnownHosts([this](std::shared_ptr<rpc::HttpExchange> exchange) {
      return ServeClient(std::move(exchange));
    });
  }
  const auto routes = ports_.find(port);
  CHECK(routes != ports_.end());
  return [this, &routes = routes->second](std::shared_ptr<rpc::HttpExchange> exchange) {
    return Serve(routes, std::move(exchange));
  };
}

rpc::HttpHandler Router::ForKnownHosts(rpc::HttpHandler handler) const {
  return [this, handler = std::move(handler)](std::shared_ptr<rpc::HttpExchange> exchange) {
    if (KnowsHost(exchange->request())) return handler(std::move(exchange));
    RespondText(exchange.get(), 421,
                "This server does not serve the host name in the request. --host-whitelist must "
                "contain it. The check protects against DNS rebinding (CVE-2018-5702).\n");
    return IgnoreBody();
  };
}

std::unique_ptr<rpc::StreamHandler> Router::ServeClient(
    std::shared_ptr<rpc::HttpExchange> exchange) const {
  const rpc::HttpRequest& request = exchange->request();
  // The path to which a redirect would lead decides, so that no spelling escapes the check.
  const std::string target = Clean(request.path + "/");
  if (target.starts_with(kOwnPrefix)) {
    if (const absl::Status allowed = CheckSameOrigin(request); !allowed.ok()) {
      Respond(exchange.get(), 403, {{"content-type", kJsonType}}, JsonOfError(allowed));
      return IgnoreBody();
    }
  } else if (rpc::HttpFields fields = CorsFields(request);
             !fields.empty() && !target.starts_with(kConsolePath)) {
    exchange = std::make_shared<AddedFields>(std::move(exchange), std::move(fields));
  }
  if (exchange->request().method == "OPTIONS") {
    Respond(exchange.get(), 200, {}, "");
    return IgnoreBody();
  }
  return Serve(ports_.at(Port::kClient), std::move(exchange));
}

std::unique_ptr<rpc::StreamHandler> Router::Serve(
    const Routes& routes, std::shared_ptr<rpc::HttpExchange> exchange) const {
  const std::string& path = exchange->request().path;
  if (path.size() + exchange->request().query.size() > kUrlBytesMax) {
    RespondText(exchange.get(), 414,
                absl::StrCat("datum: the URL is longer than ", kUrlBytesMax, " bytes\n"));
    return IgnoreBody();
  }
  if (std::string clean = Clean(path); clean != path) {
    return Redirect(exchange.get(), std::move(clean));
  }
  auto route = routes.find(path);
  if (route == routes.end() && routes.contains(path + "/")) {
    // A relative location keeps the browser below the path of a proxy.
    return Redirect(exchange.get(), (path + "/").substr(path + "/" == kConsolePath ? 1 : 0));
  }
  // Programs still get the 404 of etcd.
  if (path == "/" && routes.contains(kConsolePath) &&
      exchange->request().Find("accept").value_or("").find("text/html") != std::string_view::npos)
    return Redirect(exchange.get(), std::string(kConsolePath.substr(1)));
  if (route == routes.end()) {
    // The longest route that includes the path comes last.
    for (auto next = routes.begin(); next != routes.end(); ++next) {
      if (next->first.ends_with('/') && path.starts_with(next->first)) route = next;
    }
  }
  if (route == routes.end()) {
    RespondText(exchange.get(), 404, "404 page not found\n");
    return IgnoreBody();
  }
  if (route->second.methods == Methods::kGet && exchange->request().method != "GET") {
    RespondText(exchange.get(), 405, "Method Not Allowed\n", {{"allow", "GET"}});
    return IgnoreBody();
  }
  return route->second.handler(std::move(exchange));
}

bool Router::KnowsHost(const rpc::HttpRequest& request) const {
  // A web page cannot forge the certificate, so TLS needs no check.
  if (request.secure || AllowsAll(options_.host_whitelist)) return true;
  const std::string_view host = WithoutPort(request.Find("host").value_or(""));
  return std::any_of(
      options_.host_whitelist.begin(), options_.host_whitelist.end(), [&](std::string_view known) {
        return known == host || (known.starts_with('[') && WithoutPort(known) == host);
      });
}

rpc::HttpFields Router::CorsFields(const rpc::HttpRequest& request) const {
  std::string allowed = "*";
  if (!AllowsAll(options_.cors)) {
    allowed = request.Find("origin").value_or("");
    const bool known =
        std::any_of(options_.cors.begin(), options_.cors.end(), [&](const std::string& origin) {
          return WithoutDefaultPort(origin) == WithoutDefaultPort(allowed);
        });
    if (!known) return {};
  }
  return {{"access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE"},
          {"access-control-allow-origin", allowed},
          {"access-control-allow-headers", "accept, content-type, authorization"}};
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/page.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/random.h"
#include "glog/logging.h"
#include "server/http/respond.h"
#include "server/http/router.h"

namespace server {
namespace {

constexpr std::string_view kIndex = "index.html";

// 128 bits from the kernel's generator.
std::string NewNonce() {
  return absl::StrFormat("%016x%016x", base::EntropySeed(), base::EntropySeed());
}

// The editor makes style elements, which need the nonce. Only index.html has one.
rpc::HttpFields FieldsOf(const Asset& asset, const std::string& nonce) {
  const std::string styles = nonce.empty() ? "" : absl::StrCat(" 'nonce-", nonce, "'");
  return {{"content-type", std::string(asset.content_type)},
          {"content-security-policy",
           absl::StrCat("default-src 'none'; script-src 'self'; style-src 'self'", styles,
                        "; img-src 'self' data:; connect-src 'self'; base-uri 'none'; "
                        "form-action 'none'; frame-ancestors 'none'; "
                        "require-trusted-types-for 'script'")},
          {"x-content-type-options", "nosniff"},
          {"referrer-policy", "no-referrer"}};
}

// RFC 9110, 12.5.3: the weight 0 refuses a coding, and "*" stands for those that are not named.
bool AcceptsGzip(const rpc::HttpRequest& request) {
  const std::string codings(request.Find("accept-encoding").value_or(""));
  bool accepts_others = false;
  for (const absl::string_view item : absl::StrSplit(codings, ',')) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(item, ';');
    const absl::string_view coding = absl::StripAsciiWhitespace(parts.first);
    const absl::string_view weight = absl::StripAsciiWhitespace(parts.second);
    double number = 0;
    const bool accepts =
        weight.empty() || (absl::StartsWithIgnoreCase(weight, "q=") &&
                           absl::SimpleAtod(weight.substr(2), &number) && number > 0);
    if (absl::EqualsIgnoreCase(coding, "gzip")) return accepts;
    if (coding == "*") accepts_others = accepts;
  }
  return accepts_others;
}

// The transport counts the copy of `body` on the client's account.
void Send(rpc::HttpExchange* exchange, rpc::HttpFields fields, std::string_view body) {
  if (exchange->request().method != "HEAD") {
    return Respond(exchange, 200, std::move(fields), std::string(body));
  }
  exchange->Begin(200, std::move(fields), body.size());
  exchange->Finish(absl::OkStatus());
}

// What the page learns of the flags.
using Settings = std::vector<std::pair<std::string, std::string>>;

Settings SettingsOf(const Config& config) {
  return {{"%MODE%", config.console},
          {"%NACOS%", config.nacos_listen_urls.empty() ? "off" : "on"},
          // In base64, no label can be markup.
          {"%LABEL%", absl::Base64Escape(config.console_label)},
          {"%COLOR%", config.console_color}};
}

void SendIndex(rpc::HttpExchange* exchange, const Asset& index, Settings settings) {
  const std::string nonce = NewNonce();
  settings.emplace_back("%NONCE%", nonce);
  rpc::HttpFields fields = FieldsOf(index, nonce);
  fields.emplace_back("cache-control", "no-store");
  Send(exchange, std::move(fields), absl::StrReplaceAll(std::string(index.content), settings));
}

void SendAsset(rpc::HttpExchange* exchange, const Asset& asset) {
  rpc::HttpFields fields = FieldsOf(asset, /*nonce=*/"");
  // Its name changes with its content.
  fields.emplace_back("cache-control", "public, max-age=31536000, immutable");
  fields.emplace_back("vary", "accept-encoding");
  const bool compresses = !asset.compressed.empty() && AcceptsGzip(exchange->request());
  if (compresses) fields.emplace_back("content-encoding", "gzip");
  Send(exchange, std::move(fields), compresses ? asset.compressed : asset.content);
}

void Serve(rpc::HttpExchange* exchange, std::span<const Asset> assets, const Settings& settings) {
  const rpc::HttpRequest& request = exchange->request();
  if ((request.method != "GET" && request.method != "HEAD") || request.websocket) {
    return RespondText(exchange, 405, "Method Not Allowed\n", {{"allow", "GET, HEAD"}});
  }
  const std::string_view below = std::string_view(request.path).substr(kConsolePath.size());
  const auto asset = std::ranges::find(assets, below.empty() ? kIndex : below, &Asset::name);
  if (asset == assets.end()) return RespondText(exchange, 404, "404 page not found\n");
  if (asset->name == kIndex) return SendIndex(exchange, *asset, settings);
  SendAsset(exchange, *asset);
}

bool IsEveryAddress(const HostPort& url) {
  return url.HostName().find_first_not_of("0.:") == std::string::npos;
}

std::vector<HostPort> WithoutFiles(const std::vector<std::string>& urls) {
  std::vector<HostPort> parsed;
  for (const std::string& text : urls) {
    absl::StatusOr<HostPort> url = ParseUrl(text);
    if (url.ok() && !url->is_file()) parsed.push_back(*std::move(url));
  }
  return parsed;
}

}  // namespace

rpc::HttpHandler ConsolePage(const Config& config, std::span<const Asset> assets) {
  return [assets, settings = SettingsOf(config), has_gateway = config.enable_grpc_gateway](
             const std::shared_ptr<rpc::HttpExchange>& exchange) {
    if (has_gateway) {
      Serve(exchange.get(), assets, settings);
    } else {
      RespondText(exchange.get(), 404,
                  "The console needs the JSON gateway, but this member runs with "
                  "--enable-grpc-gateway=false.\n");
    }
    return IgnoreBody();
  };
}

std::string ConsoleUrl(const Config& config) {
  const bool has_own_port = !config.listen_client_http_urls.empty();
  const std::vector<HostPort> listened =
      WithoutFiles(has_own_port ? config.listen_client_http_urls : config.listen_client_urls);
  if (listened.empty()) return "";
  HostPort url = listened.front();
  if (IsEveryAddress(url)) {
    const std::vector<HostPort> advertised = WithoutFiles(config.advertise_client_urls);
    const auto named = std::ranges::find_if_not(advertised, IsEveryAddress);
    if (named == advertised.end()) {
      url.host = "localhost";
    } else if (has_own_port) {
      url.host = named->host;  // the advertised port serves only gRPC
    } else {
      url = *named;
    }
  }
  return absl::StrCat(url.has_tls() ? "https://" : "http://", url.Address(),
                      std::string(kConsolePath));
}

void LogConsoleUrl(const Config& config) {
  if (config.console == "off") return;
  if (!config.enable_grpc_gateway) {
    LOG(INFO) << "no console cause=\"--enable-grpc-gateway is false\"";
  } else if (const std::string url = ConsoleUrl(config); url.empty()) {
    LOG(INFO) << "console has no URL cause=\"HTTP is served only on Unix sockets\"";
  } else {
    LOG(INFO) << "serving the console url=" << url;
  }
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/config_routes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "base/status.h"
#include "base/utf8.h"
#include "common/nacos/json.h"
#include "proto/console.pb.h"
#include "server/features/nacos/configs.h"
#include "server/features/nacos/long_poll.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

using Request = std::shared_ptr<HttpRequest>;

HttpAnswer Success(const Request& request) {
  return request->ApiVersion() == 1 ? HttpAnswer::OfJson("true") : HttpAnswer::Result("true");
}

// Calls `answer` with the configuration that the request names.
template <typename Answer>
HttpRoutes::Handler WithStored(Answer answer) {
  return [answer](const Request& request) {
    const absl::StatusOr<ConfigId> id = request->Config();
    if (!id.ok()) return request->Answer(id.status());
    ReadConfig(request->client(), *id, [answer, request](const absl::StatusOr<StoredRef>& stored) {
      if (!stored.ok()) return request->Answer(stored.status());
      request->Answer(answer(request, **stored));
    });
  };
}

absl::StatusOr<HttpAnswer> Content(const Request& request, const Stored& stored) {
  const Audience audience = AudienceOf(*request);
  const Release* const release = stored.For(audience);
  if (release == nullptr) return absl::NotFoundError("config data not exist");
  const bool is_formal = release == stored.Find("");
  HttpAnswer answer = request->ApiVersion() > 1 ? HttpAnswer::Result(JsonText(release->content))
                                                : HttpAnswer::Text(release->content);
  answer.fields.reserve(8);
  answer.fields.emplace_back("Content-MD5", release->md5);
  answer.fields.emplace_back("Config-Type", stored.meta.Type());
  answer.fields.emplace_back("Last-Modified", release->http_time);
  answer.fields.emplace_back("Cache-Control", "no-cache,no-store");
  answer.fields.emplace_back("Encrypted-Data-Key",
                             is_formal ? base::Printable(stored.meta.encrypted_data_key) : "");
  if (release == stored.Find(kBetaSuffix)) {
    answer.fields.emplace_back("isBeta", "true");
  } else if (!is_formal) {
    answer.fields.emplace_back("tag", base::Printable(audience.tag));
  }
  return answer;
}

HttpAnswer ContentOfV3(const Request& request, const Stored& stored) {
  const Audience audience = AudienceOf(*request);
  if (stored.For(audience) == nullptr)
    return HttpAnswer::Coded(20'004, "resource not found", "null");
  JsonObject json;
  json.Number("resultCode", 200).Number("errorCode", 0).Flag("success", true);
  AddRelease(stored, audience, &json);
  return HttpAnswer::Result(json.Finish());
}

HttpAnswer Beta(const Request& request, const Stored& stored) {
  const Release* const beta = stored.Find(kBetaSuffix);
  if (beta == nullptr) return HttpAnswer::Coded(200, "query beta ok", "null");
  JsonObject json;
  json.Text("dataId", (*request)["dataId"]).Text("group", (*request)["group"]);
  json.Text("tenant", request->Tenant()).Text("content", beta->content).Text("md5", beta->md5);
  json.Text("type", stored.meta.Type()).Text("betaIps", beta->ips);
  return HttpAnswer::Coded(200, "query beta ok", json.Finish());
}

absl::StatusOr<ConfigId> ConfigToChange(const HttpRequest& request) {
  RETURN_IF_ERROR(CheckNoGrayRule([&](const char* name) { return request[name]; }));
  return request.Config();
}

void PublishConfig(const Request& request) {
  absl::StatusOr<ConfigId> id = ConfigToChange(*request);
  if (!id.ok()) return request->Answer(id.status());
  // Nacos ignores casMd5 as a parameter. Datum takes it too, because its sender wants the check.
  const auto field = [&request](const char* name) {
    const std::string& parameter = (*request)[name];
    const std::string_view wanted = name;
    if (!parameter.empty() || (wanted != "casMd5" && wanted != "betaIps")) return parameter;
    return request->Header(absl::AsciiStrToLower(name));
  };
  if (request->ApiVersion() > 1 && (*request)["content"].empty())
    return request->Answer(MissingParameter("content"));
  Publication publication =
      Publication::Of(*std::move(id), (*request)["content"], field("casMd5"), field);
  publication.names_application = request->Has("appName");
  publication.names_tags = request->Has("config_tags") || request->Has("configTags");
  Publish(request->client(), std::move(publication), [request](const absl::Status& status) {
    if (!status.ok()) return request->Answer(status);
    request->Answer(Success(request));
  });
}

void RemoveConfig(const Request& request) {
  const absl::StatusOr<ConfigId> id = ConfigToChange(*request);
  if (!id.ok()) return request->Answer(id.status());
  const bool is_beta = FlagOf((*request)["beta"], false);
  const std::string& tag = (*request)["tag"];
  const std::string suffix = is_beta ? kBetaSuffix : tag.empty() ? "" : kTagSuffix + tag;
  Remove(request->client(), *id, suffix, [request, is_beta](const absl::StatusOr<bool>& removed) {
    if (!removed.ok()) return request->Answer(removed.status());
    if (!is_beta || request->ApiVersion() > 1) return request->Answer(Success(request));
    request->Answer(*removed ? HttpAnswer::Coded(200, "stop beta ok", "true")
                             : HttpAnswer::Coded(500, "there is no beta", "false"));
  });
}

absl::StatusOr<HttpAnswer> WhoListens(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ConfigId id, request.Config());
  datum::console::WatchersRequest question;
  question.set_key(id.Key());
  ASSIGN_OR_RETURN(const auto watchers, request.client().Ask<datum::console::WatchersResponse>(
                                            kWatchersMethod, question));
  std::map<std::string, std::string> md5s;
  for (const auto& member : watchers.members()) {
    for (const auto& watcher : member.watchers()) {
      if (watcher.has_nacos_md5()) md5s[AddressOfPeer(watcher.client())] = watcher.nacos_md5();
    }
  }
  JsonObject listeners;
  for (const auto& [address, md5] : md5s) listeners.Text(address, md5);
  // The misspelled name is Nacos's.
  return HttpAnswer::OfJson(JsonObject()
                                .Number("collectStatus", 200)
                                .Raw("lisentersGroupkeyStatus", listeners.Finish())
                                .Finish());
}

void LogIn(const Request& request, std::chrono::seconds token_ttl) {
  request->client().LogIn([request, token_ttl](const absl::StatusOr<std::string>& token) {
    // A client that has a password works while authentication is off, as with Nacos. It must log in
    // again soon, because authentication may be turned on.
    constexpr int64_t kSecondsWhileOff = 10;
    const bool is_off = token.status() == server::ErrorStatus(server::WireError::kAuthNotEnabled);
    if (!token.ok() && !is_off) return request->Answer(token.status());
    const Credentials& given = request->client().credentials();
    const std::string text =
        is_off ? request->client().backend().tickets.Seal(given.user, given.password) : *token;
    JsonObject json;
    json.Text("accessToken", text)
        .Number("tokenTtl", is_off ? std::min<int64_t>(kSecondsWhileOff, token_ttl.count())
                                   : token_ttl.count());
    json.Flag("globalAdmin", false).Text("username", given.user);
    HttpAnswer granted = HttpAnswer::OfJson(json.Finish());
    granted.fields.emplace_back("Authorization", "Bearer " + text);
    request->Answer(std::move(granted));
  });
}

}  // namespace

void AddConfigRoutes(Listening* listening, std::chrono::seconds token_ttl, HttpRoutes* routes) {
  for (const std::string path : {"/nacos/v1/cs/configs", "/nacos/v2/cs/config"}) {
    routes->Add("GET " + path, WithStored(Content));
  }
  for (const std::string path :
       {"/nacos/v1/cs/configs", "/nacos/v2/cs/config", "/nacos/v3/admin/cs/config"}) {
    routes->Add("POST " + path, PublishConfig);
    routes->Add("DELETE " + path, RemoveConfig);
  }
  routes->Add("GET /nacos/v3/client/cs/config", WithStored(ContentOfV3));
  routes->Add("GET /nacos/v1/cs/configs?beta", WithStored(Beta));
  routes->Add("POST /nacos/v1/cs/configs/listener",
              [listening](const Request& request) { Poll(listening, request); });
  routes->AddBlocking("GET /nacos/v1/cs/configs/listener", WhoListens);
  for (const std::string path :
       {"/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"}) {
    routes->Add("POST " + path, [token_ttl](const Request& request) { LogIn(request, token_ttl); });
  }
  // These probes always answer OK. While the member cannot serve, HttpRoutes::Open refuses all but
  // the liveness probe before they run.
  const auto add_probe = [routes](const std::string& path, const HttpAnswer& answer) {
    routes->Add("GET /nacos" + path, [answer](const Request& request) { request->Answer(answer); });
  };
  for (const std::string probe : {"/readiness", "/liveness"}) {
    add_probe("/v1/console/health" + probe, HttpAnswer::Text("OK"));
    add_probe("/v2/console/health" + probe, HttpAnswer::Result(R"("ok")"));
    add_probe("/v3/admin/core/state" + probe, HttpAnswer::Result(R"("ok")"));
  }
  for (const std::string probe : {"", "/readiness", "/liveness"}) {
    add_probe("/actuator/health" + probe, HttpAnswer::OfJson(R"({"status":"UP"})"));
  }
  add_probe("/v1/cs/health", HttpAnswer::Text("UP"));
}

}  // namespace nacos

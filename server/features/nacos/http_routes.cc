// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/http_routes.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "common/nacos/json.h"
#include "server/features/nacos/forms.h"
#include "server/http/respond.h"
#include "server/http/router.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

// A body is decoded, encoded as a command, and kept for another attempt.
constexpr size_t kCopiesOfBody = 4;

constexpr const char* kRoutesOfMirror[] = {"/ns/service/list", "/ns/service", "/ns/instance/list",
                                           "/ns/instance", "/ns/catalog/instances"};

constexpr char kCodesPayload[] = "datum/nacos-codes";

// The HTTP status, and the code of v2 and v3.
std::pair<int, int> CodesOf(const absl::Status& status) {
  if (const auto payload = status.GetPayload(kCodesPayload)) {
    const std::string text(*payload);
    std::pair<int, int> codes;
    if (absl::SimpleAtoi(text.substr(0, 3), &codes.first) &&
        absl::SimpleAtoi(text.substr(3), &codes.second))
      return codes;
  }
  if (IsRefusal(status)) return {403, 10'001};
  if (absl::EndsWith(status.message(), "request is too large")) return {413, 20'002};
  if (IsMissingParameter(status)) return {400, 10'000};
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return {400, 20'002};
    case absl::StatusCode::kNotFound:
      return {404, 20'004};
    // With 503, a client would repeat a lost compare-and-set elsewhere.
    case absl::StatusCode::kAborted:
      return {500, 20'005};
    case absl::StatusCode::kResourceExhausted:
      return {429, 30'000};
    case absl::StatusCode::kUnimplemented:
      return {501, 30'000};
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      return {503, 30'000};
    default:
      return {500, 30'000};
  }
}

HttpAnswer AnswerOfError(const absl::Status& error, int api_version) {
  const auto [status, code] = CodesOf(error);
  const std::string message = MessageFor(error);
  if (status == 403) {
    JsonObject json;
    json.Number("status", status).Text("error", "Forbidden").Text("message", message);
    return HttpAnswer::OfJson(json.Finish(), status);
  }
  if (api_version > 1) return HttpAnswer::Coded(code, message, "null", status);
  return HttpAnswer::Text(status == 404 ? message + "\n" : "caused: " + message + ";", status);
}

// Nacos can run below any path, and its clients are set to match.
std::string BelowNacos(const std::string& path) {
  if (path.starts_with("/nacos/v1/")) return path;
  size_t start = path.ends_with("/prometheus") ? path.rfind('/') : path.npos;
  for (const char* root :
       {"/v1/cs/", "/v1/ns/", "/v1/auth/", "/v1/console/", "/v2/cs/", "/v2/ns/", "/v2/console/",
        "/v3/admin/", "/v3/auth/", "/v3/client/", "/actuator/", "/prometheus/namespaceId/"}) {
    start = std::min(start, path.find(root));
  }
  return start == path.npos ? path : "/nacos" + path.substr(start);
}

Credentials CredentialsOf(const HttpRequest& request) {
  const auto given = [&](const char* parameter, const char* header) {
    return request[parameter].empty() ? request.Header(header) : request[parameter];
  };
  Credentials found = {given("accessToken", "accesstoken"), given("username", "username"),
                       given("password", "password")};
  // A log-in needs the password itself. A ticket must not buy a token that outlasts it.
  if (absl::StrContains(request.path(), "/auth/")) return {"", found.user, found.password};
  const std::string header = request.Header("authorization");
  if (!found.token.empty() || header.empty()) return found;
  const size_t space = header.find(' ');
  const std::string value = header.substr(space + 1);
  if (space == header.npos || absl::StartsWithIgnoreCase(header, "Bearer ")) found.token = value;
  // Prometheus uses Basic authentication. It comes last, because the header may be for a proxy.
  std::string pair;
  if (found.user.empty() && absl::StartsWithIgnoreCase(header, "Basic ") &&
      absl::Base64Unescape(value, &pair)) {
    std::tie(found.user, found.password) =
        std::pair<std::string, std::string>(absl::StrSplit(pair, absl::MaxSplits(':', 1)));
  }
  return found;
}

// A request about services can make any number of calls. If each counted, a limit could always
// refuse it halfway. The first call covers the keys of the others, so only that call counts.
Counting CountingOf(const HttpRequest& request) {
  if (request.path().starts_with("/nacos/prometheus")) return Counting::kFirstCall;
  if (!absl::StrContains(request.path(), "/ns/")) return Counting::kEachCall;
  // A mirror polls where other clients subscribe. Polls must not use up the limit for its writes.
  const auto is_route = [&](const char* end) { return request.path().ends_with(end); };
  const bool polls = request.IsOfMirror() && request.exchange().request().method == "GET" &&
                     std::ranges::any_of(kRoutesOfMirror, is_route);
  return polls ? Counting::kNoCall : Counting::kFirstCall;
}

}  // namespace

absl::Status WithCodes(absl::Status error, int status, int code) {
  error.SetPayload(kCodesPayload, absl::Cord(absl::StrCat(status, code)));
  return error;
}

HttpAnswer HttpAnswer::Text(std::string text, int status) {
  return {status, {{"content-type", "text/plain;charset=UTF-8"}}, std::move(text)};
}

HttpAnswer HttpAnswer::OfJson(std::string json, int status) {
  return {status, {{"content-type", "application/json;charset=UTF-8"}}, std::move(json)};
}

HttpAnswer HttpAnswer::Coded(int code, std::string_view message, std::string_view data,
                             int status) {
  return OfJson(
      JsonObject().Number("code", code).Text("message", message).Raw("data", data).Finish(),
      status);
}

HttpRequest::HttpRequest(const Backend* backend, std::shared_ptr<rpc::HttpExchange> exchange)
    : backend_(*backend),
      exchange_(std::move(exchange)),
      path_(BelowNacos(exchange_->request().path)),
      memory_(exchange_->account()) {}

const std::string& HttpRequest::operator[](std::string_view parameter) const {
  static const auto* const kNone = new std::string();
  for (const auto& [name, value] : parameters_) {
    if (name == parameter) return value;
  }
  return *kNone;
}

std::string HttpRequest::List(std::string_view parameter) const {
  std::string list;
  for (const auto& [name, value] : parameters_) {
    if (name == parameter) absl::StrAppend(&list, list.empty() ? "" : ",", value);
  }
  return list;
}

std::string HttpRequest::Header(std::string_view name) const {
  return std::string(exchange_->request().Find(name).value_or(""));
}

int HttpRequest::ApiVersion() const {
  if (path_.starts_with("/nacos/v3/")) return 3;
  return path_.starts_with("/nacos/v2/") ? 2 : 1;
}

bool HttpRequest::IsOfMirror() const { return FlagOf((*this)[kMirrorName], false); }

std::string HttpRequest::Tenant() const {
  const std::string& tenant = (*this)["tenant"];
  return tenant.empty() ? (*this)["namespaceId"] : tenant;
}

absl::StatusOr<ConfigId> HttpRequest::Config() const {
  ConfigId id = {Tenant(), (*this)[Has("group") ? "group" : "groupName"], (*this)["dataId"]};
  RETURN_IF_ERROR(id.Check());
  return id;
}

void HttpRequest::Answer(absl::StatusOr<HttpAnswer> answer) const {
  if (!answer.ok()) answer = AnswerOfError(answer.status(), ApiVersion());
  answer->fields.emplace_back("x-content-type-options", "nosniff");
  server::Respond(exchange_.get(), answer->status, std::move(answer->fields),
                  std::move(answer->body));
}

absl::Status HttpRequest::Append(const std::string& bytes) {
  RETURN_IF_ERROR(memory_.TrySet(kCopiesOfBody * (body_.size() + bytes.size())));
  body_ += bytes;
  return absl::OkStatus();
}

absl::Status HttpRequest::Parse() {
  RETURN_IF_ERROR(AddForm(exchange_->request().query, &parameters_));
  const std::string type = Header("content-type");
  if (absl::StartsWithIgnoreCase(type, "multipart/form-data")) {
    RETURN_IF_ERROR(AddParts(std::exchange(body_, {}), type, &parameters_));
  } else if (!absl::StartsWithIgnoreCase(type, "application/json")) {
    RETURN_IF_ERROR(AddForm(std::exchange(body_, {}), &parameters_));
  }
  client_ =
      std::make_shared<Client>(&backend_, *exchange_, CredentialsOf(*this), CountingOf(*this));
  // As in Nacos. A file of properties or a script easily leaves a blank or a CR behind a value.
  if (path_.starts_with("/nacos/v1/ns/")) {
    for (auto& [name, value] : parameters_) absl::StripAsciiWhitespace(&value);
  }
  return absl::OkStatus();
}

void HttpRequest::Shrink() {
  parameters_ = server::Query();
  memory_.Set(0);
}

class HttpRoutes::Reader final : public rpc::StreamHandler {
 public:
  Reader(const HttpRoutes* routes, std::shared_ptr<HttpRequest> request)
      : routes_(*routes), request_(std::move(request)) {}

  void OnMessage(std::string bytes) override {
    if (request_ == nullptr) return;
    const absl::Status kept = request_->Append(bytes);
    if (!kept.ok()) std::exchange(request_, nullptr)->Answer(kept);
  }

  void OnHalfClose() override {
    if (request_ == nullptr) return;
    const std::shared_ptr<HttpRequest> request = std::exchange(request_, nullptr);
    if (request->body().size() <= kQuickRequestBytes) return routes_.Dispatch(request);
    routes_.backend_.run_long(request->exchange().peer(),
                              [&routes = routes_, request] { routes.Dispatch(request); });
  }

 private:
  const HttpRoutes& routes_;
  // Null when it is answered or passed on.
  std::shared_ptr<HttpRequest> request_;
};

void HttpRoutes::Add(const std::string& route, Handler handler) {
  const auto [path, parameter] = std::pair<std::string, std::string>(absl::StrSplit(route, '?'));
  std::vector<Route>& routes = routes_[path];
  routes.insert(parameter.empty() ? routes.end() : routes.begin(), {parameter, std::move(handler)});
}

void HttpRoutes::AddBlocking(const std::string& route, BlockingHandler handler) {
  Add(route, [this, handler = std::move(handler)](const std::shared_ptr<HttpRequest>& request) {
    if (!backend_.run_blocking([&handler, request] { request->Answer(handler(*request)); })) {
      request->Answer(server::ErrorStatus(server::WireError::kTooManyRequests));
    }
  });
}

std::unique_ptr<rpc::StreamHandler> HttpRoutes::Open(
    const std::shared_ptr<rpc::HttpExchange>& exchange) const {
  const rpc::HttpRequest& head = exchange->request();
  const auto request = std::make_shared<HttpRequest>(&backend_, exchange);
  // A restart would not help a member without a quorum.
  absl::Status refusal =
      head.path.ends_with("/liveness") ? absl::OkStatus() : backend_.check_serving();
  // Any web page can make a browser send a form here, so other origins are refused.
  if (head.websocket || !server::CheckSameOrigin(head).ok()) {
    refusal = absl::PermissionDeniedError("datum: this port does not serve web pages");
  } else if (head.path.size() + head.query.size() > server::Router::kUrlBytesMax) {
    refusal = absl::InvalidArgumentError("datum: the URL is longer than 65536 bytes");
  }
  if (refusal.ok()) return std::make_unique<Reader>(this, request);
  request->Answer(refusal);
  return server::IgnoreBody();
}

void HttpRoutes::Dispatch(const std::shared_ptr<HttpRequest>& request) const {
  const absl::Status parsed = request->Parse();
  if (!parsed.ok()) return request->Answer(parsed);
  const rpc::HttpRequest& head = request->exchange().request();
  std::string route = absl::StrCat(head.method == "HEAD" ? "GET" : head.method, " ",
                                   absl::StripSuffix(request->path(), "/"));
  auto found = routes_.find(route);
  for (int parts = 0; parts < 3 && found == routes_.end(); ++parts) {
    route = route.substr(0, route.rfind('/'));
    found = routes_.find(route + "/*");
  }
  if (found != routes_.end()) {
    for (const auto& [parameter, handler] : found->second) {
      if (parameter.empty() || FlagOf((*request)[parameter], false)) return handler(request);
    }
  }
  // Not 404, which a client would take for a configuration that does not exist.
  request->Answer(absl::UnimplementedError("datum: this part of Nacos's API is not served"));
}

}  // namespace nacos

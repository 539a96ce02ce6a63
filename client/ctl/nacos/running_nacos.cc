// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/running_nacos.h"

// Debian builds the library with these, and they change its classes.
#define CPPHTTPLIB_OPENSSL_SUPPORT
#define CPPHTTPLIB_ZLIB_SUPPORT
#define CPPHTTPLIB_BROTLI_SUPPORT
#include <httplib.h>

#include <algorithm>
#include <csignal>
#include <thread>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "base/md5.h"
#include "base/status.h"
#include "server/nacos/exports/zip_file.h"
#include "server/nacos/json.h"

namespace client {
namespace {

using server::nacos::ConfigId;
using server::nacos::Json;
using server::nacos::UrlEncoded;

constexpr size_t kAnswerBytesMax = server::nacos::kZipBytesMax;

constexpr size_t kListedMax = 500'000;

// Nacos wants each of these parameters, even if it is empty.
std::string NamesInV1(const ConfigId& id) {
  // Nacos 2 finds nothing under the name "public".
  return absl::StrCat("dataId=", UrlEncoded(id.data_id), "&group=", UrlEncoded(id.group),
                      "&tenant=", id.tenant == "public" ? "" : UrlEncoded(id.tenant));
}

std::string NamesInV3(const ConfigId& id) {
  return absl::StrCat("dataId=", UrlEncoded(id.data_id), "&groupName=", UrlEncoded(id.group),
                      "&namespaceId=", UrlEncoded(server::nacos::NamespaceOf(id.tenant)));
}

// Nacos 3 wraps its answers.
Json Unwrapped(const std::string& body) {
  Json json = Json::Parse(body).value_or(Json());
  if (json["code"].text.empty()) return json;
  return json["data"];
}

RunningNacos::Config ConfigIn(const Json& json, const std::string& tenant) {
  const std::string& content = json["content"].text;
  return {.id = {tenant, json[json["group"].text.empty() ? "groupName" : "group"].text,
                 json["dataId"].text},
          .number = json["id"].text,
          .md5 = json["content"].name.empty() ? "" : base::Md5Hex(content),
          .stored_md5 = json["md5"].text,
          .meta = server::nacos::Meta::Of(json)};
}

std::string CauseOf(httplib::Error error) {
  switch (error) {
    case httplib::Error::Connection:
      return "cannot connect. Check the host and the port";
    case httplib::Error::SSLConnection:
      return "the TLS handshake has failed. Check that the port serves https";
    case httplib::Error::SSLLoadingCerts:
      return "cannot read the file of --nacos-cacert";
    case httplib::Error::SSLServerVerification:
      return "its certificate is not trusted, or is for another host. See --nacos-cacert";
    case httplib::Error::Read:
      return "the connection has ended, or the answer is not HTTP";
    default:
      return httplib::to_string(error);
  }
}

Json JsonOf(const std::string& text) { return Json::Parse(text).value_or(Json()); }

}  // namespace

absl::StatusOr<std::unique_ptr<RunningNacos>> RunningNacos::Create(const std::string& url,
                                                                   const std::string& ca_file,
                                                                   absl::Duration timeout) {
  if (url.find_first_of("@?# ") != std::string::npos) {
    return absl::InvalidArgumentError(
        "the URL must be like http://host:8848. Give the user with --nacos-user");
  }
  const size_t slash = std::min(url.find('/', url.find("//") + 2), url.size());
  std::string base = url.substr(slash);
  if (base.ends_with('/')) base.pop_back();
  std::unique_ptr<httplib::Client> http;
  try {
    http = std::make_unique<httplib::Client>(url.substr(0, slash));
  } catch (const std::exception&) {
    // The library throws for a port that is too large.
  }
  if (http == nullptr || !http->is_valid()) {
    return absl::InvalidArgumentError("the URL must be like http://host:8848");
  }
  if (!ca_file.empty()) http->set_ca_cert_path(ca_file);
  http->set_url_encode(false);
  http->set_keep_alive(true);
  http->set_tcp_nodelay(true);
  http->set_connection_timeout(absl::ToChronoMilliseconds(timeout));
  http->set_read_timeout(absl::ToChronoMilliseconds(timeout));
  // The library writes to its sockets without MSG_NOSIGNAL.
  std::signal(SIGPIPE, SIG_IGN);
  return std::unique_ptr<RunningNacos>(new RunningNacos(std::move(http), base, timeout));
}

RunningNacos::RunningNacos(std::unique_ptr<httplib::Client> http, std::string base,
                           absl::Duration timeout)
    : http_(std::move(http)),
      base_(std::move(base)),
      may_be_at_root_(base_.empty()),
      timeout_(timeout) {
  if (may_be_at_root_) base_ = "/nacos";
}

RunningNacos::~RunningNacos() = default;

absl::StatusOr<RunningNacos::Answer> RunningNacos::Send(const Route& route) {
  httplib::Request request;
  request.method = route.form.empty() ? "GET" : "POST";
  request.path = base_ + route.path;
  request.body = route.form;
  if (!route.form.empty()) request.set_header("Content-Type", "application/x-www-form-urlencoded");
  if (!token_.empty()) request.set_header("Authorization", "Bearer " + token_);
  Answer answer;
  request.content_receiver = [&answer](const char* data, size_t size, uint64_t, uint64_t) {
    answer.body.append(data, size);
    return answer.body.size() <= kAnswerBytesMax;
  };
  // The library's own limits are for each read, so a server that trickles would never meet them.
  absl::Notification ended;
  const absl::Time deadline = absl::Now() + timeout_;
  std::thread watchdog([&] {
    // It repeats, because a stop before the connection exists does nothing.
    for (absl::Time at = deadline; !ended.WaitForNotificationWithDeadline(at);
         at += absl::Seconds(1)) {
      http_->stop();
    }
  });
  const httplib::Result result = http_->send(request);
  ended.Notify();
  watchdog.join();
  if (answer.body.size() > kAnswerBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("Nacos's answer has more than ", kAnswerBytesMax, " bytes"));
  }
  if (!result && absl::Now() >= deadline) {
    return absl::DeadlineExceededError(
        absl::StrCat("Nacos has not answered within ", absl::FormatDuration(timeout_)));
  }
  if (!result) {
    return absl::UnavailableError("no answer from Nacos: " + CauseOf(result.error()));
  }
  answer.status = result->status;
  return answer;
}

absl::StatusOr<std::string> RunningNacos::Call(const Route& v1, const Route& v3) {
  ASSIGN_OR_RETURN(Answer answer, Send(v1));
  const bool is_gone = answer.status == 404 || answer.status == 410;
  if (is_gone) {
    ASSIGN_OR_RETURN(answer, Send(v3));
  }
  if (std::exchange(may_be_at_root_, false) && answer.status == 404) {
    const std::string usual = std::exchange(base_, "");
    absl::StatusOr<std::string> at_root = Call(v1, v3);
    if (!absl::IsFailedPrecondition(at_root.status())) return at_root;
    base_ = usual;
  }
  if (answer.status == 200) return std::move(answer.body);
  const std::string& path = (is_gone ? v3 : v1).path;
  // The body is left out, because an error page may repeat the request.
  std::string text = absl::StrCat("Nacos answers ", base_, path.substr(0, path.find('?')),
                                  " with the status ", answer.status);
  if (answer.status != 401 && answer.status != 403) return absl::FailedPreconditionError(text);
  return absl::PermissionDeniedError(text + ". Check --nacos-user, its password and its rights");
}

absl::Status RunningNacos::LogIn(const std::string& user, const std::string& password) {
  const std::string form =
      absl::StrCat("username=", UrlEncoded(user), "&password=", UrlEncoded(password));
  ASSIGN_OR_RETURN(const std::string body,
                   Call({"/v1/auth/users/login", form}, {"/v3/auth/user/login", form}));
  token_ = JsonOf(body)["accessToken"].text;
  if (token_.empty()) return absl::UnavailableError("Nacos's answer to the log-in has no token");
  return absl::OkStatus();
}

absl::StatusOr<std::vector<RunningNacos::Namespace>> RunningNacos::Namespaces() {
  ASSIGN_OR_RETURN(const std::string body,
                   Call({"/v1/console/namespaces"}, {"/v3/admin/core/namespace/list"}));
  const Json json = JsonOf(body);
  std::vector<Namespace> namespaces;
  for (const Json& entry : json["data"].children) {
    namespaces.push_back({entry["namespace"].text, entry["namespaceShowName"].text,
                          entry["namespaceDesc"].text, entry["configCount"].text == "0"});
  }
  // The default one always exists.
  if (namespaces.empty()) return absl::UnavailableError("Nacos's answer lists no namespaces");
  return namespaces;
}

absl::StatusOr<std::string> RunningNacos::Export(const std::string& namespace_id,
                                                 const std::string& group,
                                                 const std::string& numbers) {
  const ConfigId all = {namespace_id, group, ""};
  // Without `ids`, Nacos fails.
  const std::string ids = "&ids=" + UrlEncoded(numbers);
  const Route v3 = {"/v3/admin/cs/config/export?" + NamesInV3(all) + ids};
  auto zip = Call({"/v1/cs/configs?exportV2=true&" + NamesInV1(all) + ids}, v3);
  if (!absl::IsFailedPrecondition(zip.status())) return zip;
  // Up to 1.4.1, and in 2.0.0, that was a read without a name.
  return Call({"/v1/cs/configs?export=true&" + NamesInV1(all) + ids}, v3);
}

absl::StatusOr<std::vector<RunningNacos::Config>> RunningNacos::List(
    const std::string& namespace_id, const std::string& group) {
  const ConfigId all = {namespace_id, group, ""};
  std::vector<Config> configs;
  // A page has the contents, so it may be too large. Each size divides the ones before it.
  for (size_t size = 100;;) {
    const std::string page =
        absl::StrCat("search=accurate&pageNo=", configs.size() / size + 1, "&pageSize=", size, "&");
    const auto body = Call({"/v1/cs/configs?" + page + NamesInV1(all)},
                           {"/v3/admin/cs/config/list?" + page + NamesInV3(all)});
    if (size > 1 &&
        (absl::IsResourceExhausted(body.status()) || absl::IsFailedPrecondition(body.status()))) {
      size /= 10;
      continue;
    }
    RETURN_IF_ERROR(body.status());
    const Json json = Unwrapped(*body);
    const std::vector<Json>& items = json["pageItems"].children;
    size_t total = 0;
    if (!absl::SimpleAtoi(json["totalCount"].text, &total) || total > kListedMax) {
      return absl::FailedPreconditionError(
          absl::StrCat("Nacos's answer is no list of up to ", kListedMax, " configurations"));
    }
    for (const Json& item : items) configs.push_back(ConfigIn(item, namespace_id));
    if (configs.size() >= total) return configs;
    if (items.size() != size) return absl::FailedPreconditionError("Nacos's list is incomplete");
  }
}

absl::StatusOr<RunningNacos::Config> RunningNacos::Show(const ConfigId& id) {
  ASSIGN_OR_RETURN(const std::string body, Call({"/v1/cs/configs?show=all&" + NamesInV1(id)},
                                                {"/v3/admin/cs/config?" + NamesInV3(id)}));
  Config config = ConfigIn(Unwrapped(body), id.tenant);
  if (config.id.data_id == id.data_id) return config;
  return absl::FailedPreconditionError("Nacos's answer has no such configuration");
}

absl::StatusOr<bool> RunningNacos::HasBeta(const ConfigId& id) {
  ASSIGN_OR_RETURN(const std::string body, Call({"/v1/cs/configs?beta=true&" + NamesInV1(id)},
                                                {"/v3/admin/cs/config/beta?" + NamesInV3(id)}));
  return !JsonOf(body)["data"].children.empty();
}

}  // namespace client

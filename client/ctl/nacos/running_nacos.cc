// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/running_nacos.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/md5.h"
#include "base/status.h"
#include "common/nacos/exports/zip_file.h"
#include "common/nacos/json.h"

namespace client {
namespace {

using nacos::ConfigId;
using nacos::Json;
using nacos::UrlEncoded;

constexpr size_t kListedMax = 500'000;

// Nacos wants each of these parameters, even if it is empty.
std::string NamesInV1(const ConfigId& id) {
  // Nacos 2 finds nothing under the name "public".
  return absl::StrCat("dataId=", UrlEncoded(id.data_id), "&group=", UrlEncoded(id.group),
                      "&tenant=", id.tenant == "public" ? "" : UrlEncoded(id.tenant));
}

std::string NamesInV3(const ConfigId& id) {
  return absl::StrCat("dataId=", UrlEncoded(id.data_id), "&groupName=", UrlEncoded(id.group),
                      "&namespaceId=", UrlEncoded(nacos::NamespaceOf(id.tenant)));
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
          .meta = nacos::Meta::Of(json)};
}

Json JsonOf(const std::string& text) { return Json::Parse(text).value_or(Json()); }

}  // namespace

absl::StatusOr<std::string> RunningNacos::Call(const std::string& v1, const std::string& v3) {
  int status = 0;
  return http_.Call({v1, v3}, &status);
}

absl::StatusOr<std::vector<RunningNacos::Namespace>> RunningNacos::Namespaces() {
  ASSIGN_OR_RETURN(const std::string body,
                   Call("/v1/console/namespaces", "/v3/admin/core/namespace/list"));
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
  const std::string v3 = "/v3/admin/cs/config/export?" + NamesInV3(all) + ids;
  auto zip = Call("/v1/cs/configs?exportV2=true&" + NamesInV1(all) + ids, v3);
  if (!absl::IsFailedPrecondition(zip.status())) return zip;
  // Nacos up to 1.4.1, and 2.0.0, lack exportV2, and take the call for a read without a name.
  return Call("/v1/cs/configs?export=true&" + NamesInV1(all) + ids, v3);
}

absl::StatusOr<std::vector<RunningNacos::Config>> RunningNacos::List(
    const std::string& namespace_id, const std::string& group) {
  const ConfigId all = {namespace_id, group, ""};
  std::vector<Config> configs;
  // A page has the contents, so it may be too large. Each smaller size divides the earlier sizes,
  // so the page number stays exact.
  for (size_t size = 100;;) {
    const std::string page =
        absl::StrCat("search=accurate&pageNo=", configs.size() / size + 1, "&pageSize=", size, "&");
    const auto body = Call("/v1/cs/configs?" + page + NamesInV1(all),
                           "/v3/admin/cs/config/list?" + page + NamesInV3(all));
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
  ASSIGN_OR_RETURN(const std::string body, Call("/v1/cs/configs?show=all&" + NamesInV1(id),
                                                "/v3/admin/cs/config?" + NamesInV3(id)));
  Config config = ConfigIn(Unwrapped(body), id.tenant);
  if (config.id.data_id == id.data_id) return config;
  return absl::FailedPreconditionError("Nacos's answer has no such configuration");
}

absl::StatusOr<bool> RunningNacos::HasBeta(const ConfigId& id) {
  int status = 0;
  const auto body = http_.Call(
      {"/v1/cs/configs?beta=true&" + NamesInV1(id), "/v3/admin/cs/config/beta?" + NamesInV3(id)},
      &status);
  // Nacos 3 answers with an error if there is no beta. A status above 501 comes from a gateway.
  if (absl::IsFailedPrecondition(body.status()) && status <= 501) return false;
  RETURN_IF_ERROR(body.status());
  return !JsonOf(*body)["data"].children.empty();
}

}  // namespace client

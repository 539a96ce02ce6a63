// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/admin/admin.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/md5.h"
#include "base/status.h"
#include "base/utf8.h"
#include "base/version.h"
#include "server/features/nacos/admin/handlers.h"

namespace nacos {
namespace admin {
namespace {

// The release of Nacos whose answers were measured. Tools choose their routes by it.
constexpr char kNacosVersion[] = "2.5.1";

// Needs no log-in, because a tool learns here whether it must log in.
void ShowState(const std::shared_ptr<HttpRequest>& request) {
  const bool has_auth = request->client().backend().auth_enabled();
  request->Answer(HttpAnswer::OfJson(JsonObject()
                                         .Text("version", kNacosVersion)
                                         .Text("datum_version", base::kDatumVersion)
                                         .Text("auth_enabled", has_auth ? "true" : "false")
                                         .Text("login_page_enabled", has_auth ? "true" : "false")
                                         .Text("auth_system_type", "nacos")
                                         .Finish()));
}

}  // namespace

absl::StatusOr<std::set<int64_t>> NumbersIn(const HttpRequest& request) {
  std::set<int64_t> numbers;
  for (const absl::string_view text : absl::StrSplit(request.List("ids"), ',', absl::SkipEmpty())) {
    ASSIGN_OR_RETURN(const int64_t number, PositiveNumber("ids", std::string(text)));
    numbers.insert(number);
    if (numbers.size() > Catalog::kEntriesMax) {
      return absl::InvalidArgumentError(absl::StrCat("Param 'ids' is illegal, it takes up to ",
                                                     Catalog::kEntriesMax, " numbers"));
    }
  }
  return numbers;
}

absl::StatusOr<std::string> LegalNamespace(const std::string& tenant) {
  std::string id = NamespaceOf(tenant);
  RETURN_IF_ERROR(CheckName("namespaceId", id, kNamespaceBytesMax));
  return id;
}

JsonObject NamesOf(const ConfigId& id, const HttpRequest& request) {
  JsonObject json;
  json.Text("dataId", id.data_id).Text("group", id.group).Text("groupName", id.group);
  json.Text("tenant", request.Tenant()).Text("namespaceId", NamespaceOf(id.tenant));
  return json;
}

void AddContent(std::string_view value, JsonObject* json) {
  const std::string text = base::AsUtf8(value);
  json->Text("content", text).Text("md5", base::Md5Hex(text));
}

absl::StatusOr<HttpAnswer> Bare(const HttpRequest& request, std::string json) {
  if (request.ApiVersion() == 1) return HttpAnswer::OfJson(std::move(json));
  if (json.empty()) return absl::NotFoundError("resource not found");
  return HttpAnswer::Result(json);
}

HttpAnswer Wrapped(const HttpRequest& request, std::string_view json, std::string_view message,
                   int code) {
  if (request.ApiVersion() > 1 && code == 200) return HttpAnswer::Result(json);
  return HttpAnswer::Coded(code, message, json);
}

}  // namespace admin

void AddAdminRoutes(HttpRoutes* routes) {
  using Handler = absl::StatusOr<HttpAnswer> (*)(const HttpRequest&);
  static constexpr std::pair<const char*, Handler> kRoutes[] = {
      {"GET /nacos/v1/cs/configs?show", admin::ShowConfig},
      {"GET /nacos/v3/admin/cs/config", admin::ShowConfig},
      {"DELETE /nacos/v1/cs/configs?delType", admin::DeleteConfigs},

      {"GET /nacos/v1/cs/history?search", admin::ListHistory},
      {"GET /nacos/v2/cs/history/list", admin::ListHistory},
      {"GET /nacos/v3/admin/cs/history/list", admin::ListHistory},
      {"GET /nacos/v1/cs/history", admin::ShowHistory},
      {"GET /nacos/v2/cs/history", admin::ShowHistory},
      {"GET /nacos/v3/admin/cs/history", admin::ShowHistory},
      {"GET /nacos/v1/cs/history/previous", admin::ShowPrevious},
      {"GET /nacos/v2/cs/history/previous", admin::ShowPrevious},
      {"GET /nacos/v1/cs/history/configs", admin::ListConfigNames},
      {"GET /nacos/v2/cs/history/configs", admin::ListConfigNames},

      {"GET /nacos/v1/cs/configs?export", admin::ExportConfigs},
      {"GET /nacos/v1/cs/configs?exportV2", admin::ExportConfigs},
      {"POST /nacos/v1/cs/configs?import", admin::ImportConfigs},
      {"POST /nacos/v1/cs/configs?clone", admin::CloneConfigs},

      {"GET /nacos/v1/console/namespaces", admin::ListNamespaces},
      {"GET /nacos/v2/console/namespace/list", admin::ListNamespaces},
      {"GET /nacos/v3/admin/core/namespace/list", admin::ListNamespaces},
      {"GET /nacos/v1/console/namespaces?show", admin::ShowNamespace},
      {"GET /nacos/v1/console/namespaces?checkNamespaceIdExist", admin::CheckNamespace},
      {"POST /nacos/v1/console/namespaces", admin::CreateNamespace},
      {"PUT /nacos/v1/console/namespaces", admin::UpdateNamespace},
      {"DELETE /nacos/v1/console/namespaces", admin::DeleteNamespace},
  };
  for (const auto& [route, handler] : kRoutes) routes->AddBlocking(route, handler);
  const auto list = [bookmarks = std::make_shared<admin::Bookmarks>()](const HttpRequest& request) {
    return admin::ListConfigs(bookmarks.get(), request);
  };
  routes->AddBlocking("GET /nacos/v1/cs/configs?search", list);
  routes->AddBlocking("GET /nacos/v3/admin/cs/config/list", list);
  routes->Add("GET /nacos/v1/console/server/state", admin::ShowState);
}

}  // namespace nacos

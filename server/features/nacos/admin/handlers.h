// SPDX-License-Identifier: Apache-2.0
//
// handlers.h: the handlers of the routes in admin.cc, and the parameters and answers that they
// share. One handler serves all versions of Nacos's API.
//
// Threads: those of HttpRoutes::AddBlocking.
// Errors:  as for HttpRequest::Answer.

#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/nacos/json.h"
#include "server/features/nacos/admin/bookmarks.h"
#include "server/features/nacos/admin/catalog.h"
#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/page.h"

namespace nacos::admin {

// configs.cc
absl::StatusOr<HttpAnswer> ShowConfig(const HttpRequest& request);
absl::StatusOr<HttpAnswer> ListConfigs(Bookmarks* bookmarks, const HttpRequest& request);
absl::StatusOr<HttpAnswer> ListConfigNames(const HttpRequest& request);
absl::StatusOr<HttpAnswer> DeleteConfigs(const HttpRequest& request);
// The configurations of a namespace that the parameters of a list or an export ask for.
absl::StatusOr<Selection> SelectionOf(const HttpRequest& request, bool has_wildcards);

// history.cc
absl::StatusOr<HttpAnswer> ListHistory(const HttpRequest& request);
absl::StatusOr<HttpAnswer> ShowHistory(const HttpRequest& request);
absl::StatusOr<HttpAnswer> ShowPrevious(const HttpRequest& request);

// transfer.cc
absl::StatusOr<HttpAnswer> ExportConfigs(const HttpRequest& request);
absl::StatusOr<HttpAnswer> ImportConfigs(const HttpRequest& request);
absl::StatusOr<HttpAnswer> CloneConfigs(const HttpRequest& request);

// namespaces.cc
absl::StatusOr<HttpAnswer> ListNamespaces(const HttpRequest& request);
absl::StatusOr<HttpAnswer> ShowNamespace(const HttpRequest& request);
absl::StatusOr<HttpAnswer> CheckNamespace(const HttpRequest& request);
absl::StatusOr<HttpAnswer> CreateNamespace(const HttpRequest& request);
absl::StatusOr<HttpAnswer> UpdateNamespace(const HttpRequest& request);
absl::StatusOr<HttpAnswer> DeleteNamespace(const HttpRequest& request);
// True for the default namespace, or if the client sees the namespace's key or a configuration.
absl::StatusOr<bool> HasNamespace(Catalog* catalog, const std::string& id);

// The rest is in admin.cc.

// The parameter `ids`, which may be empty.
absl::StatusOr<std::set<int64_t>> NumbersIn(const HttpRequest& request);
// NamespaceOf(tenant), if that is legal.
absl::StatusOr<std::string> LegalNamespace(const std::string& tenant);

// The names of a configuration, in the fields of all versions.
JsonObject NamesOf(const ConfigId& id, const HttpRequest& request);
// Adds the content and its md5 as a read gives them, so that a compare-and-set accepts the md5.
void AddContent(std::string_view value, JsonObject* json);

// v1 answers with the JSON itself, and later versions put it into a result. Empty JSON means that
// there is no such thing.
absl::StatusOr<HttpAnswer> Bare(const HttpRequest& request, std::string json);
// Always wraps the JSON with a code and a message, for the routes that do so in v1 too.
HttpAnswer Wrapped(const HttpRequest& request, std::string_view json,
                   std::string_view message = "success", int code = 200);

}  // namespace nacos::admin

// SPDX-License-Identifier: Apache-2.0
//
// A namespace exists if it has a key of its own, or configurations. So a list hides none that
// holds data, and a user with rights only on configurations sees their namespace.

#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/random.h"
#include "base/status.h"
#include "proto/etcd/rpc.pb.h"
#include "server/features/nacos/admin/handlers.h"

namespace nacos::admin {
namespace {

namespace config = datum::config;

constexpr size_t kNamespacesMax = 10'000;
constexpr size_t kTextBytesMax = 1024;

struct Namespace {
  std::string name;
  std::string description;
  int64_t configs = 0;
};
using Namespaces = std::map<std::string, Namespace>;

// Returns all namespaces that the client sees, or only the one that `only` names.
absl::StatusOr<Namespaces> FindNamespaces(Catalog* catalog, const std::string& only) {
  Namespaces found;
  if (only.empty() || only == kDefaultNamespace) found[kDefaultNamespace] = {};
  const auto check_count = [&] {
    if (found.size() <= kNamespacesMax) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("datum: a list takes at most ", kNamespacesMax, " namespaces"));
  };
  const Keys own =
      only.empty() ? Keys::Below(kNamespacePrefix) : Keys::Only(kNamespacePrefix + only);
  RETURN_IF_ERROR(catalog->Scan(own, /*with_values=*/true, [&](config::Change& datum) {
    const std::string id = datum.key().substr(std::string_view(kNamespacePrefix).size());
    if (!CheckName("namespaceId", id, kNamespaceBytesMax).ok()) return absl::OkStatus();
    const Json json = Json::Parse(datum.value()).value_or(Json());
    found[id] = {json["name"].text.substr(0, kTextBytesMax),
                 json["description"].text.substr(0, kTextBytesMax)};
    return check_count();
  }));
  const Keys configs = only.empty() ? Keys::Below(kConfigPrefix) : Keys::OfNamespace(only);
  RETURN_IF_ERROR(catalog->Scan(configs, /*with_values=*/false, [&](config::Change& datum) {
    if (const auto id = ConfigId::OfKey(datum.key())) ++found[id->tenant].configs;
    return check_count();
  }));
  return found;
}

std::string JsonOfNamespace(const std::string& id, const Namespace& space,
                            const HttpRequest& request) {
  const bool is_default = id == kDefaultNamespace;
  // Nacos shows this quota, and by default does not enforce it either.
  constexpr int kQuota = 200;
  const int custom_type = request.ApiVersion() == 3 ? 1 : 2;
  return JsonObject()
      .Text("namespace", is_default && request.ApiVersion() < 3 ? "" : id)
      .Text("namespaceShowName", space.name.empty() ? id : space.name)
      .Text("namespaceDesc", space.description)
      .Number("quota", kQuota)
      .Number("configCount", space.configs)
      .Number("type", is_default ? 0 : custom_type)
      .Finish();
}

// It has the form of a UUID, as in Nacos.
std::string NewId() {
  const uint64_t high = base::EntropySeed();
  const uint64_t low = base::EntropySeed();
  return absl::StrFormat("%08x-%04x-%04x-%04x-%012x", high >> 32, high >> 16 & 0xffff,
                         high & 0xffff, low >> 48, low & 0xffff'ffff'ffff);
}

HttpAnswer AnswerOfFlag(bool flag) { return HttpAnswer::OfJson(flag ? "true" : "false"); }

// With `must_be_new`, answers false if the namespace has a key.
absl::StatusOr<HttpAnswer> PutNamespace(const HttpRequest& request, const std::string& id,
                                        const std::string& name, bool must_be_new) {
  const std::string& description = request["namespaceDesc"];
  if (name.empty() || name.size() > kTextBytesMax || description.size() > kTextBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a namespace needs a name. Name and description take up to ", kTextBytesMax, " bytes"));
  }
  etcdserverpb::TxnRequest txn;
  etcdserverpb::PutRequest* const put = txn.add_success()->mutable_request_put();
  put->set_key(kNamespacePrefix + id);
  put->set_value(JsonObject().Text("name", name).Text("description", description).Finish());
  if (must_be_new) {
    etcdserverpb::Compare* const is_absent = txn.add_compare();
    is_absent->set_key(put->key());
    is_absent->set_target(etcdserverpb::Compare::CREATE);
    is_absent->set_create_revision(0);
  }
  ASSIGN_OR_RETURN(const auto done,
                   request.client().Ask<etcdserverpb::TxnResponse>(kTxnMethod, txn));
  return AnswerOfFlag(done.succeeded());
}

}  // namespace

absl::StatusOr<bool> HasNamespace(Catalog* catalog, const std::string& id) {
  if (id == kDefaultNamespace) return true;
  ASSIGN_OR_RETURN(const Namespaces found, FindNamespaces(catalog, id));
  return !found.empty();
}

absl::StatusOr<HttpAnswer> ListNamespaces(const HttpRequest& request) {
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(Namespaces found, FindNamespaces(&catalog, ""));
  std::vector<std::string> items = {
      JsonOfNamespace(kDefaultNamespace, found[kDefaultNamespace], request)};
  found.erase(kDefaultNamespace);
  for (const auto& [id, space] : found) items.push_back(JsonOfNamespace(id, space, request));
  return Wrapped(request, JsonList(items));
}

absl::StatusOr<HttpAnswer> ShowNamespace(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::string id, LegalNamespace(request["namespaceId"]));
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(Namespaces found, FindNamespaces(&catalog, id));
  if (found.empty()) return absl::NotFoundError("the namespace does not exist");
  return Bare(request, JsonOfNamespace(id, found[id], request));
}

absl::StatusOr<HttpAnswer> CheckNamespace(const HttpRequest& request) {
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  // An empty id asks for a new one.
  if (request["customNamespaceId"].empty()) return AnswerOfFlag(false);
  ASSIGN_OR_RETURN(const std::string id, LegalNamespace(request["customNamespaceId"]));
  ASSIGN_OR_RETURN(const bool exists, HasNamespace(&catalog, id));
  return AnswerOfFlag(exists);
}

absl::StatusOr<HttpAnswer> CreateNamespace(const HttpRequest& request) {
  const std::string& wanted = request["customNamespaceId"];
  ASSIGN_OR_RETURN(const std::string id, LegalNamespace(wanted.empty() ? NewId() : wanted));
  if (id == kDefaultNamespace) return AnswerOfFlag(false);
  return PutNamespace(request, id, request["namespaceName"], /*must_be_new=*/true);
}

absl::StatusOr<HttpAnswer> UpdateNamespace(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::string id, LegalNamespace(request["namespace"]));
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(const bool exists, HasNamespace(&catalog, id));
  if (!exists || id == kDefaultNamespace) return AnswerOfFlag(false);
  return PutNamespace(request, id, request["namespaceShowName"], /*must_be_new=*/false);
}

// As in Nacos, the configurations stay.
absl::StatusOr<HttpAnswer> DeleteNamespace(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::string id, LegalNamespace(request["namespaceId"]));
  if (id == kDefaultNamespace) return AnswerOfFlag(false);
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key(kNamespacePrefix + id);
  RETURN_IF_ERROR(
      request.client().Ask<etcdserverpb::DeleteRangeResponse>(kDeleteMethod, remove).status());
  return AnswerOfFlag(true);
}

}  // namespace nacos::admin

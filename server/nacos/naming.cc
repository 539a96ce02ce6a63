// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "proto/console.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "server/nacos/configs.h"
#include "server/nacos/instances.h"
#include "server/replica/errors.h"

namespace server::nacos {
namespace {

using Request = GrpcRoutes::Request;

constexpr size_t kServicesMax = 10'000;

absl::Status RefuseEphemeral() {
  return absl::InvalidArgumentError(
      "datum: ephemeral instances are not served. Register with ephemeral=false, or keep service "
      "discovery on another server (docs/nacos.md)");
}

// The functions below wait for the cluster.

absl::StatusOr<etcdserverpb::PutRequest> PutOf(const ServiceId& service, const Instance& instance) {
  etcdserverpb::PutRequest put;
  put.set_key(instance.Key(service));
  put.set_value(instance.Encode(service));
  if (put.value().size() <= Instance::kBytesMax) return put;
  return absl::InvalidArgumentError("datum: an instance with its metadata can have 16384 bytes");
}

absl::Status Register(const Client& client, const ServiceId& service, const Instance& instance) {
  ASSIGN_OR_RETURN(const etcdserverpb::PutRequest put, PutOf(service, instance));
  return client.Ask<etcdserverpb::PutResponse>(kPutMethod, put).status();
}

absl::Status Deregister(const Client& client, const ServiceId& service, const Instance& instance) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(instance.Key(service));
  return client.Ask<etcdserverpb::DeleteRangeResponse>(kDeleteMethod, request).status();
}

absl::StatusOr<std::string> ReadService(const Client& client, const ServiceId& service,
                                        const InstanceFilter& filter) {
  etcdserverpb::RangeRequest range;
  range.set_key(service.Prefix());
  range.set_range_end(EndOfTopic(range.key()));
  range.set_limit(kInstancesMax);
  ASSIGN_OR_RETURN(const auto response,
                   client.Ask<etcdserverpb::RangeResponse>(kRangeMethod, range));
  std::vector<std::string> values;
  for (const mvccpb::KeyValue& datum : response.kvs()) values.push_back(datum.value());
  return ServiceInfo(service, filter, values, response.header().revision());
}

// Returns "count", and one page of the names as `field`.
absl::StatusOr<JsonObject> ListServices(const Client& client, const std::string& tenant,
                                        const std::string& group, const std::string& page_number,
                                        const std::string& page_size, const char* field) {
  ASSIGN_OR_RETURN(const ServiceId any, ServiceId::Of(tenant, group, "any"));
  uint32_t number = 0;
  uint32_t size = 0;
  if (!absl::SimpleAtoi(page_number, &number) || !absl::SimpleAtoi(page_size, &size)) {
    return absl::InvalidArgumentError("Param 'pageNo' or 'pageSize' is illegal");
  }
  const uint64_t first = uint64_t{size} * (std::max(number, 1U) - 1);
  datum::console::FolderRequest folder;
  folder.set_prefix(absl::StrCat(kServicePrefix, any.tenant, "/", any.group, "/"));
  folder.set_separator("/");
  folder.set_limit(1000);
  std::vector<std::string> names;
  uint64_t count = 0;
  do {
    ASSIGN_OR_RETURN(const auto page,
                     client.Ask<datum::console::FolderResponse>(kFolderMethod, folder));
    for (const auto& entry : page.entries()) {
      if (!entry.is_folder() || count++ < first || names.size() >= size) continue;
      const size_t start = folder.prefix().size();
      names.push_back(JsonText(entry.key().substr(start, entry.key().size() - start - 1)));
    }
    folder.set_page(page.next());
  } while (!folder.page().empty() && count < kServicesMax);
  // Folder hides what the client may not read. Range refuses it, and so tells that from none.
  if (count == 0) {
    etcdserverpb::RangeRequest probe;
    probe.set_key(folder.prefix());
    probe.set_range_end(EndOfTopic(probe.key()));
    probe.set_count_only(true);
    RETURN_IF_ERROR(client.Ask<etcdserverpb::RangeResponse>(kRangeMethod, probe).status());
  }
  return JsonObject().Number("count", static_cast<int64_t>(count)).Raw(field, JsonList(names));
}

absl::StatusOr<ServiceId> ServiceOf(const HttpRequest& request) {
  return ServiceId::Of(request["namespaceId"], request["groupName"], request["serviceName"]);
}

// It is JSON, or like "a=b,c=d".
absl::StatusOr<std::vector<Json>> MetadataIn(const std::string& text) {
  if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "{") || text == "null") {
    ASSIGN_OR_RETURN(Json json, Json::Parse(text));
    return std::move(json.children);
  }
  absl::Status illegal = absl::InvalidArgumentError(
      "Param 'metadata' is illegal, it needs JSON or a=b,c=d, in up to 16384 bytes");
  if (text.size() > Instance::kBytesMax) return illegal;
  std::vector<Json> entries;
  for (const absl::string_view entry : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    const std::vector<std::string> parts = absl::StrSplit(entry, '=');
    if (parts.size() != 2) return illegal;
    entries.push_back({parts[0], parts[1], {}});
  }
  return entries;
}

// A parameter that is missing or empty is taken from `old`.
absl::StatusOr<Instance> InstanceOf(const HttpRequest& request, const Json& old = {}) {
  Json json;
  const auto take = [&](const char* parameter, const char* field) {
    if (!request[parameter].empty()) json.children.push_back({field, request[parameter], {}});
  };
  for (const char* name : {"ip", "port", "clusterName", "weight", "healthy", "enabled"}) {
    take(name, name);
  }
  // Older names.
  take("enable", "enabled");
  take("cluster", "clusterName");
  if (!request["metadata"].empty()) {
    ASSIGN_OR_RETURN(std::vector<Json> metadata, MetadataIn(request["metadata"]));
    json.children.push_back({"metadata", "", std::move(metadata)});
  }
  json.children.insert(json.children.end(), old.children.begin(), old.children.end());
  return Instance::Of(json);
}

absl::StatusOr<mvccpb::KeyValue> ReadInstance(const HttpRequest& request,
                                              const ServiceId& service) {
  ASSIGN_OR_RETURN(const Instance named, InstanceOf(request));
  etcdserverpb::RangeRequest range;
  range.set_key(named.Key(service));
  ASSIGN_OR_RETURN(const auto response,
                   request.client().Ask<etcdserverpb::RangeResponse>(kRangeMethod, range));
  if (response.kvs().empty()) return absl::NotFoundError("no matched ip found");
  return response.kvs(0);
}

// It must neither undo another update nor bring back an instance that was deregistered meanwhile.
absl::Status Update(const HttpRequest& request, const ServiceId& service) {
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const mvccpb::KeyValue stored, ReadInstance(request, service));
    ASSIGN_OR_RETURN(const Json old, Json::Parse(stored.value()));
    ASSIGN_OR_RETURN(const Instance instance, InstanceOf(request, old));
    etcdserverpb::TxnRequest txn;
    RequireRevision(stored.key(), stored.mod_revision(), &txn);
    ASSIGN_OR_RETURN(*txn.add_success()->mutable_request_put(), PutOf(service, instance));
    ASSIGN_OR_RETURN(const auto response,
                     request.client().Ask<etcdserverpb::TxnResponse>(kTxnMethod, txn));
    if (response.succeeded()) return absl::OkStatus();
  }
  return absl::AbortedError("datum: others keep changing this instance");
}

absl::StatusOr<HttpAnswer> ChangeInstance(const HttpRequest& request) {
  if (FlagOf(request["ephemeral"], true)) return RefuseEphemeral();
  const std::string& method = request.exchange().request().method;
  ASSIGN_OR_RETURN(const ServiceId service, ServiceOf(request));
  ASSIGN_OR_RETURN(const Instance instance, InstanceOf(request));
  RETURN_IF_ERROR(method == "PUT" ? Update(request, service)
                                  : (method == "DELETE" ? Deregister : Register)(
                                        request.client(), service, instance));
  return HttpAnswer::Text("ok");
}

absl::StatusOr<HttpAnswer> GetInstance(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId service, ServiceOf(request));
  ASSIGN_OR_RETURN(const mvccpb::KeyValue stored, ReadInstance(request, service));
  ASSIGN_OR_RETURN(const Json json, Json::Parse(stored.value()));
  ASSIGN_OR_RETURN(const Instance instance, Instance::Of(json));
  return HttpAnswer::OfJson(instance.Encode(service));
}

absl::StatusOr<HttpAnswer> GetInstances(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId service, ServiceOf(request));
  const InstanceFilter filter = {request["clusters"], FlagOf(request["healthyOnly"], false),
                                 /*has_full_name=*/true};
  ASSIGN_OR_RETURN(std::string json, ReadService(request.client(), service, filter));
  return HttpAnswer::OfJson(std::move(json));
}

absl::StatusOr<HttpAnswer> GetServices(const HttpRequest& request) {
  ASSIGN_OR_RETURN(JsonObject json,
                   ListServices(request.client(), request["namespaceId"], request["groupName"],
                                request["pageNo"], request["pageSize"], "doms"));
  return HttpAnswer::OfJson(json.Finish());
}

absl::StatusOr<ServiceId> ServiceOf(const GrpcRequest& request) {
  return ServiceId::Of(request["namespace"], request["groupName"], request["serviceName"]);
}

absl::StatusOr<JsonObject> ChangeByGrpc(const GrpcRequest& request) {
  const Json& json = request.json()["instance"];
  if (json["ephemeral"].text != "false") return RefuseEphemeral();
  ASSIGN_OR_RETURN(const ServiceId service, ServiceOf(request));
  ASSIGN_OR_RETURN(const Instance instance, Instance::Of(json));
  const std::string& type = request["type"];
  if (type != "registerInstance" && type != "deregisterInstance") {
    return absl::InvalidArgumentError("Param 'type' is illegal");
  }
  RETURN_IF_ERROR(
      (type == "registerInstance" ? Register : Deregister)(request.client(), service, instance));
  return JsonObject().Text("type", type);
}

// A `subscriber` also gets the list as a push. The Java client ignores the answer when it
// subscribes again on a new connection.
absl::StatusOr<JsonObject> Query(const GrpcRequest& request, Session* subscriber) {
  ASSIGN_OR_RETURN(const ServiceId service, ServiceOf(request));
  // A query has the one field, and a subscription the other.
  const InstanceFilter filter = {request["cluster"] + request["clusters"],
                                 FlagOf(request["healthyOnly"], false)};
  ASSIGN_OR_RETURN(const std::string json, ReadService(request.client(), service, filter));
  if (subscriber != nullptr) subscriber->PushService(service.Prefix(), json);
  return JsonObject().Raw("serviceInfo", json);
}

absl::StatusOr<JsonObject> QueryByGrpc(const GrpcRequest& request) {
  return Query(request, nullptr);
}

absl::StatusOr<JsonObject> ListByGrpc(const GrpcRequest& request) {
  return ListServices(request.client(), request["namespace"], request["groupName"],
                      request["pageNo"], request["pageSize"], "serviceNames");
}

GrpcRoutes::Handler Blocking(
    const std::function<absl::StatusOr<JsonObject>(const GrpcRequest&)>& answer) {
  return [answer](const Request& request) {
    if (!request->client().backend().run_blocking([=] { request->Answer(answer(*request)); })) {
      request->Answer(ErrorStatus(WireError::kTooManyRequests));
    }
  };
}

// It listens first and reads then, so that no change falls between the two.
void Subscribe(Listening* listening, const Request& request,
               const std::shared_ptr<Session>& session) {
  const absl::StatusOr<ServiceId> service = ServiceOf(*request);
  if (!service.ok()) return request->Answer(service.status());
  const auto left = session->Subscribe(service->Prefix(), (*request)["clusters"],
                                       (*request)["subscribe"] == "true");
  if (!left.ok()) return request->Answer(left.status());
  std::vector<Interest> interests = {{service->Prefix()}};
  if (*left == 0) {
    return listening->Unlisten(session, std::move(interests),
                               [request] { Blocking(QueryByGrpc)(request); });
  }
  listening->Listen(request->client(), session, std::move(interests), base::kForever,
                    [request, session](const absl::StatusOr<std::vector<Interest>>& entered) {
                      if (!entered.ok()) return request->Answer(entered.status());
                      Blocking([session](const GrpcRequest& asked) {
                        return Query(asked, session.get());
                      })(request);
                    });
}

}  // namespace

void AddNaming(Listening* listening, HttpRoutes* http, GrpcRoutes* grpc) {
  for (const std::string method : {"POST", "PUT", "DELETE"}) {
    http->AddBlocking(method + " /nacos/v1/ns/instance", ChangeInstance);
  }
  http->AddBlocking("GET /nacos/v1/ns/instance", GetInstance);
  http->AddBlocking("GET /nacos/v1/ns/instance/list", GetInstances);
  http->AddBlocking("GET /nacos/v1/ns/service/list", GetServices);
  http->Add("PUT /nacos/v1/ns/instance/beat",
            [](const auto& request) { request->Answer(RefuseEphemeral()); });
  http->Add("GET /nacos/v1/ns/operator/metrics",
            [](const auto& request) { request->Answer(HttpAnswer::OfJson(R"({"status":"UP"})")); });
  for (const char* type : {"InstanceRequest", "PersistentInstanceRequest"}) {
    grpc->Add(type, "InstanceResponse", Blocking(ChangeByGrpc));
  }
  grpc->Add("BatchInstanceRequest", "BatchInstanceResponse",
            [](const Request& request) { request->Answer(RefuseEphemeral()); });
  grpc->Add("ServiceQueryRequest", "QueryServiceResponse", Blocking(QueryByGrpc));
  grpc->Add("ServiceListRequest", "ServiceListResponse", Blocking(ListByGrpc));
  grpc->AddWithSession(
      "SubscribeServiceRequest", "SubscribeServiceResponse",
      [listening](const Request& request, const std::shared_ptr<Session>& session) {
        Subscribe(listening, request, session);
      });
}

}  // namespace server::nacos

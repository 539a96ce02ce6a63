// SPDX-License-Identifier: Apache-2.0
//
// The gRPC calls for services.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/status.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/service_list.h"
#include "server/features/nacos/naming/writes.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

using Message = GrpcRoutes::Request;

absl::StatusOr<ServiceId> ServiceInMessage(const GrpcRequest& request) {
  return ServiceId::Of(request["namespace"], request["groupName"], request["serviceName"]);
}

StatusDone AnswerWithType(const Message& request) {
  return [request](const absl::Status& status) {
    // After an ErrorResponse, clients reconnect and skip their other services.
    if (IsLastingRefusal(status)) return request->Answer(status);
    if (!status.ok()) return request->AnswerRepeatable(status);
    request->Answer(JsonObject().Text("type", (*request)["type"]));
  };
}

absl::StatusOr<Registration> RegistrationOf(const ServiceId& service,
                                            std::span<const Json> instances,
                                            std::shared_ptr<rpc::MemoryAccount> account) {
  if (instances.size() > kBatchMax)
    return absl::InvalidArgumentError("datum: a batch can have 1000 instances");
  Registration registration = {.prefix = service.Prefix(),
                               .memory = std::make_shared<rpc::MemoryClaim>(std::move(account))};
  // The request has claimed its own text, but each key and value repeats the name of the service.
  RETURN_IF_ERROR(
      registration.memory->TrySet(instances.size() * (1024 + 4 * registration.prefix.size())));
  // Dubbo repeats an address with other metadata.
  std::map<std::string, std::set<std::string>> by_key;
  for (const Json& json : instances) {
    ASSIGN_OR_RETURN(const Instance instance, Instance::Of(json));
    if (!instance.ephemeral)
      return absl::InvalidArgumentError("datum: a batch can have only ephemeral instances");
    ASSIGN_OR_RETURN(std::string value, WithinLimit(instance.Encode(service)));
    by_key[instance.Key(service) + kSessionSuffix].insert(std::move(value));
  }
  for (auto one = by_key.begin(); one != by_key.end(); one = by_key.erase(one))
    registration.values[one->first] = JsonList({one->second.begin(), one->second.end()});
  return registration;
}

// Reads the request again, so that no registration must keep a copy for this rare case.
void OnRefusal(const Grace& grace, const GrpcRequest& request, const ServiceId& service,
               const absl::Status& refusal, Session* session) {
  const Json& json = request.json();
  const auto registration = request["type"] == "registerInstance"
                                ? RegistrationOf(service, {&json["instance"], 1}, nullptr)
                                : RegistrationOf(service, json["instances"].children, nullptr);
  const SessionValues values = registration.ok() ? registration->values : SessionValues();
  Session::Need need = {.writes = true};
  for (const auto& [key, value] : values) need.ranges.emplace_back(key, "");
  if (values.empty()) need.ranges.emplace_back(service.Prefix(), EndOfTopic(service.Prefix()));
  session->NoteFailure(request.client(), refusal, need);
  if (grace.CoversRefusal(request.client(), refusal)) grace.RenewSessions(values);
}

absl::Status ChangeByMessage(Naming* naming, const GrpcRoutes* routes, bool is_persistent,
                             const Message& request) {
  ASSIGN_OR_RETURN(const ServiceId service, ServiceInMessage(*request));
  const std::string& type = (*request)["type"];
  const auto& account = request->client().account();
  const Json& one = request->json()["instance"];
  Registration registration = {service.Prefix()};
  if (type == "batchRegisterInstance") {
    const Json& batch = request->json()["instances"];
    // Go writes an empty list as null.
    if (batch.kind != Json::Kind::kNull) RETURN_IF_ERROR(CheckListOfInstances(batch));
    ASSIGN_OR_RETURN(registration, RegistrationOf(service, batch.children, account));
  } else if (type != "registerInstance" && type != "deregisterInstance") {
    return absl::InvalidArgumentError("Param 'type' is illegal");
  } else if (is_persistent || !FlagOf(one["ephemeral"].text, true)) {
    ASSIGN_OR_RETURN(Instance instance, Instance::Of(one));
    instance.ephemeral = false;
    const auto deregister = [=](const absl::StatusOr<std::vector<Instance>>& found) {
      if (!found.ok()) return request->Answer(found.status());
      Deregister(request->client(), service, *found, AnswerWithType(request));
    };
    if (type == "registerInstance") {
      RegisterPersistent(request->client(), service, instance, AnswerWithType(request));
    } else if (one["clusterName"].text.empty()) {
      naming->cache.FindInClusters(request->client(), service, instance, deregister);
    } else {
      deregister(std::vector{instance});
    }
    return absl::OkStatus();
  } else if (type == "registerInstance") {
    ASSIGN_OR_RETURN(registration, RegistrationOf(service, {&one, 1}, account));
  } else if (const absl::StatusOr<Instance> named = Instance::Of(one); named.ok()) {
    registration.left_key = named->Key(service) + kSessionSuffix;
  }
  registration.client = request->client().shared_from_this();
  routes->AwaitSession(request,
                       [naming, service, registration = std::move(registration)](
                           const Message& asked, const std::shared_ptr<Session>& session) mutable {
                         registration.done = [=](const absl::Status& status) {
                           if (IsRefusal(status))
                             OnRefusal(naming->grace, *asked, service, status, session.get());
                           AnswerWithType(asked)(status);
                         };
                         naming->registrar.Change(session, std::move(registration));
                       });
  return absl::OkStatus();
}

void ServeList(Naming* naming, const Message& request, const std::shared_ptr<Session>& session,
               Subscriptions::Action action) {
  const absl::StatusOr<ServiceId> service = ServiceInMessage(*request);
  if (!service.ok()) return request->Answer(service.status());
  // A query has the field `cluster`, and a subscription has `clusters`.
  InstanceFilter filter = {
      (*request)["cluster"] + (*request)["clusters"],
      action == Subscriptions::Action::kQuery && FlagOf((*request)["healthyOnly"], false)};
  naming->subscriptions.Serve(
      request->client(), session, *service, std::move(filter), action,
      [request, session,
       prefix = action == Subscriptions::Action::kSubscribe ? service->Prefix() : ""](
          const absl::StatusOr<std::string>& info) {
        if (!info.ok() && !prefix.empty())
          session->NoteFailure(request->client(), info.status(), {{{prefix, EndOfTopic(prefix)}}});
        if (!info.ok()) return request->AnswerRepeatable(info.status());
        JsonObject json;
        json.Raw("serviceInfo", *info);
        request->Answer(std::move(json));
      });
}

void ListByMessage(const Message& request) {
  const bool runs = request->client().backend().run_blocking([request] {
    const GrpcRequest& asked = *request;
    asked.AnswerRepeatable(ListServices(asked.client(), asked["namespace"], asked["groupName"],
                                        asked["pageNo"], asked["pageSize"], "serviceNames"));
  });
  if (!runs) request->AnswerRepeatable(server::ErrorStatus(server::WireError::kTooManyRequests));
}

}  // namespace

void AddNamingMessages(Naming* naming, GrpcRoutes* routes) {
  using Action = Subscriptions::Action;
  Sessions* const sessions = &routes->sessions();
  const auto change = [=](bool is_persistent, const Message& request) {
    const absl::Status begun = ChangeByMessage(naming, routes, is_persistent, request);
    if (!begun.ok()) request->AnswerRepeatable(begun);
  };
  routes->Add("InstanceRequest", "InstanceResponse", std::bind_front(change, false));
  routes->Add("PersistentInstanceRequest", "InstanceResponse", std::bind_front(change, true));
  routes->Add("BatchInstanceRequest", "BatchInstanceResponse", std::bind_front(change, false));
  routes->Add("ServiceListRequest", "ServiceListResponse", ListByMessage);
  routes->Add("ServiceQueryRequest", "QueryServiceResponse", [=](const Message& request) {
    ServeList(naming, request, sessions->Find(request->client()), Action::kQuery);
  });
  routes->AddWithSession(
      "SubscribeServiceRequest", "SubscribeServiceResponse",
      [=](const Message& request, const std::shared_ptr<Session>& session) {
        ServeList(naming, request, session,
                  (*request)["subscribe"] == "true" ? Action::kSubscribe : Action::kUnsubscribe);
      });
}

}  // namespace nacos

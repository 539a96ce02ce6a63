// SPDX-License-Identifier: Apache-2.0
//
// The gRPC calls of Nacos's client libraries for configurations.

#include <utility>
#include <vector>

#include "server/features/nacos/configs.h"
#include "server/features/nacos/grpc_routes.h"

namespace nacos {
namespace {

using Request = GrpcRoutes::Request;

constexpr int kAbsent = 300;

ConfigId IdIn(const Json& json) {
  return {json["tenant"].text, json["group"].text, json["dataId"].text};
}

void Query(const Sessions& sessions, const Request& request) {
  const ConfigId id = IdIn(request->json());
  if (const absl::Status checked = id.Check(); !checked.ok()) return request->Answer(checked);
  ReadConfig(request->client(), id, [request, &sessions](const absl::StatusOr<StoredRef>& stored) {
    if (!stored.ok()) return request->Answer(stored.status());
    // The query must choose the release that the listener compares with.
    const bool has_gray = (*stored)->releases.size() > (*stored)->releases.count("");
    const std::shared_ptr<Session> session = has_gray ? sessions.Find(request->client()) : nullptr;
    Audience audience = session != nullptr ? session->audience() : Audience{request->address()};
    if (!(*request)["tag"].empty()) audience.tag = (*request)["tag"];
    JsonObject json;
    AddRelease(**stored, audience, &json);
    if ((*stored)->For(audience) != nullptr) return request->Answer(std::move(json));
    request->Fail(kAbsent, "config data not exist", std::move(json));
  });
}

void PublishConfig(const Request& request) {
  const auto field = [&request](const char* name) {
    const std::string& added = request->json()["additionMap"][name].text;
    return added.empty() ? (*request)[name] : added;
  };
  if (const absl::Status served = CheckNoGrayRule(field); !served.ok())
    return request->Answer(served);
  Publish(
      request->client(),
      Publication::Of(IdIn(request->json()), (*request)["content"], (*request)["casMd5"], field),
      [request](const absl::Status& status) {
        if (!status.ok()) return request->Answer(status);
        request->Answer(JsonObject());
      });
}

void RemoveConfig(const Request& request) {
  const ConfigId id = IdIn(request->json());
  if (const absl::Status checked = id.Check(); !checked.ok()) return request->Answer(checked);
  const std::string& tag = (*request)["tag"];
  Remove(request->client(), id, tag.empty() ? "" : kTagSuffix + tag,
         [request](const absl::StatusOr<bool>& removed) {
           if (!removed.ok()) return request->Answer(removed.status());
           request->Answer(JsonObject());
         });
}

void AnswerListen(const Request& request, const absl::StatusOr<std::vector<Interest>>& changed) {
  if (!changed.ok()) return request->Answer(changed.status());
  std::vector<std::string> configs;
  for (const Interest& interest : *changed) {
    const ConfigId id = IdOf(interest);
    configs.push_back(JsonObject()
                          .Text("dataId", id.data_id)
                          .Text("group", id.group)
                          .Text("tenant", id.tenant)
                          .Finish());
  }
  request->Answer(JsonObject().Raw("changedConfigs", JsonList(configs)));
}

void Listen(Listening* listening, const Request& request, const std::shared_ptr<Session>& session) {
  Interests named;
  for (const Json& context : request->json()["configListenContexts"].children) {
    named.Add(IdIn(context), context["md5"].text);
  }
  absl::StatusOr<std::vector<Interest>> interests = named.Take();
  if (!interests.ok()) return request->Answer(interests.status());
  session->OnListen(*interests);
  if ((*request)["listen"] == "false") {
    return listening->Unlisten(session, *std::move(interests),
                               [request] { AnswerListen(request, std::vector<Interest>()); });
  }
  listening->Listen(request->client(), session, *std::move(interests), base::kForever,
                    [request](const auto& changed) { AnswerListen(request, changed); });
}

}  // namespace

void AddConfigMessages(Listening* listening, GrpcRoutes* routes) {
  routes->Add("ConfigQueryRequest", "ConfigQueryResponse",
              [routes](const Request& request) { Query(routes->sessions(), request); });
  routes->Add("ConfigPublishRequest", "ConfigPublishResponse", PublishConfig);
  routes->Add("ConfigRemoveRequest", "ConfigRemoveResponse", RemoveConfig);
  routes->AddWithSession(
      "ConfigBatchListenRequest", "ConfigChangeBatchListenResponse",
      [listening](const Request& request, const std::shared_ptr<Session>& session) {
        Listen(listening, request, session);
      });
}

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/parameters.h"

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace nacos {
namespace {

// It is JSON, or like "a=b,c=d".
absl::StatusOr<std::vector<Json>> MetadataIn(const std::string& text) {
  if (absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "{") || text == "null") {
    ASSIGN_OR_RETURN(Json json, Json::Parse(text));
    return std::move(json.children);
  }
  absl::Status illegal = absl::InvalidArgumentError(
      "Param 'metadata' is illegal, it needs JSON or a=b,c=d, in up to 16384 bytes");
  if (!WithinLimit(text).ok()) return illegal;
  std::vector<Json> entries;
  for (const absl::string_view entry : absl::StrSplit(text, ',', absl::SkipEmpty())) {
    const std::vector<std::string> parts = absl::StrSplit(entry, '=');
    if (parts.size() != 2) return illegal;
    entries.push_back({parts[0], parts[1], {}});
  }
  return entries;
}

bool IsTrue(const std::string& flag) {
  const std::string text = absl::AsciiStrToLower(flag);
  return text == "true" || text == "1" || text == "yes" || text == "on" || text == "y" ||
         text == "t";
}

}  // namespace

absl::StatusOr<ServiceId> ServiceOf(const HttpRequest& request) {
  for (const std::string name : {"healthy", "enabled", "ephemeral", "healthyOnly"}) {
    if (request.ApiVersion() > 1 && FlagOf(request[name], false) && !IsTrue(request[name]))
      return absl::InvalidArgumentError("Param '" + name +
                                        "' is illegal, it must be true or false");
  }
  return ServiceId::Of(request["namespaceId"], request["groupName"], request["serviceName"]);
}

absl::StatusOr<Metadata> MetadataOf(const HttpRequest& request) {
  Json json;
  ASSIGN_OR_RETURN(json.children, MetadataIn(request["metadata"]));
  return MetadataOf(json);
}

absl::StatusOr<Instance> InstanceOf(const HttpRequest& request, const Json& old, Json first) {
  Json json = std::move(first);
  const auto take = [&](const char* parameter, const char* field) {
    if (!request[parameter].empty()) json.children.push_back({field, request[parameter], {}});
  };
  // For version 1 of Nacos, a misspelled flag is false.
  const auto take_flag = [&](const char* parameter, const char* field) {
    if (!request[parameter].empty())
      json.children.push_back({field, IsTrue(request[parameter]) ? "true" : "false", {}});
  };
  for (const char* name : {"ip", "port", "clusterName", "weight"}) take(name, name);
  for (const char* name : {"healthy", "enabled", "ephemeral"}) take_flag(name, name);
  // Older names.
  take_flag("enable", "enabled");
  take("cluster", "clusterName");
  if (!request["metadata"].empty()) {
    ASSIGN_OR_RETURN(std::vector<Json> metadata, MetadataIn(request["metadata"]));
    json.children.push_back({"metadata", "", std::move(metadata)});
  }
  json.children.insert(json.children.end(), old.children.begin(), old.children.end());
  return Instance::Of(json);
}

absl::StatusOr<Instance> AddressOf(const HttpRequest& request, const Json& first) {
  Json json;
  for (const char* name : {"ip", "port", "clusterName"})
    json.children.push_back(
        {name, first[name].text.empty() ? request[name] : first[name].text, {}});
  if (json["clusterName"].text.empty()) json.children.back().text = request["cluster"];
  return Instance::Of(json);
}

bool NamesCluster(const HttpRequest& request) {
  return !request["clusterName"].empty() || !request["cluster"].empty();
}

HttpAnswer OkFor(const HttpRequest& request) {
  return request.ApiVersion() == 1 ? HttpAnswer::Text("ok") : HttpAnswer::Result(R"("ok")");
}

HttpAnswer JsonFor(const HttpRequest& request, std::string json) {
  return request.ApiVersion() == 1 ? HttpAnswer::OfJson(std::move(json)) : HttpAnswer::Result(json);
}

}  // namespace nacos

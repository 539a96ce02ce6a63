// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/settings.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"

namespace nacos {
namespace {

constexpr size_t kCheckerBytesMax = 2048;

absl::Status IllegalChecker(const char* why) {
  return absl::InvalidArgumentError(absl::StrCat("Param 'healthChecker' is illegal, ", why));
}

}  // namespace

absl::StatusOr<ClusterSettings> ClusterSettings::Of(const Json& json) {
  const Json& checker = json["healthChecker"];
  ClusterSettings settings = {
      .type = absl::AsciiStrToUpper(checker["type"].text),
      .path = checker["path"].text,
      .headers = checker["headers"].text,
      .uses_instance_port = FlagOf(json["useInstancePort4Check"].text, true)};
  if (settings.type != "TCP" && settings.type != "HTTP" && settings.type != "NONE")
    return IllegalChecker("its type must be TCP, HTTP or NONE");
  // A line break would let the text become a request of its own.
  if (settings.path.size() + settings.headers.size() > kCheckerBytesMax ||
      !std::ranges::all_of(settings.path, absl::ascii_isgraph) ||
      !std::ranges::all_of(settings.headers, absl::ascii_isprint))
    return IllegalChecker(
        "path and headers take up to 2048 printable ASCII characters, and the path no space");
  if (absl::StrContains(settings.path.substr(0, settings.path.find('?')), "://"))
    return IllegalChecker("its path must be like /health, without a host");
  if (const std::string& status = checker["expectedResponseCode"].text;
      !status.empty() && !(absl::SimpleAtoi(status, &settings.expected_status) &&
                           settings.expected_status >= 200 && settings.expected_status < 600))
    return IllegalChecker("expectedResponseCode must be 200 to 599");
  if (!absl::SimpleAtoi(json["checkPort"].text, &settings.port) || settings.port < 0 ||
      settings.port > UINT16_MAX)
    return absl::InvalidArgumentError("Param 'checkPort' is illegal, it must be 0 to 65535");
  ASSIGN_OR_RETURN(settings.metadata, MetadataOf(json["metadata"]));
  return settings;
}

std::string ClusterSettings::HealthChecker() const {
  JsonObject json;
  json.Text("type", type);
  if (type == "HTTP")
    json.Text("path", path)
        .Text("headers", headers)
        .Number("expectedResponseCode", expected_status);
  return json.Finish();
}

std::string ClusterSettings::Encode() const {
  JsonObject json;
  json.Raw("healthChecker", HealthChecker()).Flag("useInstancePort4Check", uses_instance_port);
  return json.Number("checkPort", port).Raw("metadata", EncodeMetadata(metadata)).Finish();
}

std::string ClusterSettings::Request(const std::string& host) const {
  if (type != "HTTP") return "";
  std::string named_host = host;
  // Firewalls refuse a request without a User-Agent.
  std::string agent = "datum";
  std::string others;
  for (const absl::string_view header : absl::StrSplit(headers, '|')) {
    std::pair<std::string, std::string> field = absl::StrSplit(header, absl::MaxSplits(':', 1));
    absl::StripAsciiWhitespace(&field.first);
    absl::StripAsciiWhitespace(&field.second);
    if (field.first.empty() || field.second.empty() || absl::StrContains(field.first, ' '))
      continue;
    if (absl::EqualsIgnoreCase(field.first, "host")) {
      named_host = field.second;
    } else if (absl::EqualsIgnoreCase(field.first, "user-agent")) {
      agent = field.second;
    } else {
      absl::StrAppend(&others, field.first, ": ", field.second, "\r\n");
    }
  }
  return absl::StrCat("GET /", absl::StripPrefix(path.substr(0, path.find('#')), "/"),
                      " HTTP/1.1\r\nHost: ", named_host, "\r\nUser-Agent: ", agent,
                      "\r\nConnection: close\r\n", others, "\r\n");
}

ServiceSettings ServiceSettings::Decode(std::string_view value) {
  const Json json = Json::Parse(value).value_or(Json());
  ServiceSettings settings = {NumberUpTo(1, json["protectThreshold"].text).value_or(0),
                              MetadataOf(json["metadata"]).value_or(Metadata()),
                              FlagOf(json["ephemeral"].text, false)};
  for (const Json& one : json["clusters"].children) {
    if (auto cluster = ClusterSettings::Of(one); cluster.ok())
      settings.clusters[one.name] = *std::move(cluster);
  }
  return settings;
}

std::string ServiceSettings::Encode() const {
  JsonObject json;
  json.Raw("protectThreshold", JsonNumber(protect_threshold))
      .Raw("metadata", EncodeMetadata(metadata));
  if (ephemeral) json.Flag("ephemeral", true);
  if (clusters.empty()) return json.Finish();
  JsonObject by_name;
  for (const auto& [name, cluster] : clusters) by_name.Raw(name, cluster.Encode());
  return json.Raw("clusters", by_name.Finish()).Finish();
}

ClusterSettings ServiceSettings::OfCluster(const std::string& name) const {
  const auto found = clusters.find(name);
  return found == clusters.end() ? ClusterSettings() : found->second;
}

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/instance.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/utf8.h"
#include "common/nacos/layout.h"

namespace nacos {
namespace {

constexpr size_t kServiceBytesMax = 512;
constexpr size_t kIpBytesMax = 128;
constexpr double kWeightMax = 10'000;
constexpr size_t kValueBytesMax = 16 << 10;
// Stands for a slash in keys. Nacos allows no "@@" in a name.
constexpr char kEscapedSlash[] = "@@2F";

bool IsBeyondInt64(const std::string& text) {
  int64_t number = 0;
  return !text.empty() && std::ranges::all_of(text, absl::ascii_isdigit) &&
         !absl::SimpleAtoi(text, &number);
}

}  // namespace

absl::StatusOr<ServiceId> ServiceId::Of(const std::string& tenant, const std::string& group,
                                        const std::string& name) {
  ServiceId id = {NamespaceOf(tenant), group.empty() ? kDefaultGroup : group, name};
  if (const size_t mark = name.find("@@"); mark != std::string::npos) {
    id.group = name.substr(0, mark);
    id.name = name.substr(mark + 2);
  }
  RETURN_IF_ERROR(CheckName("namespaceId", id.tenant, kNamespaceBytesMax));
  RETURN_IF_ERROR(CheckName("groupName", id.group, kGroupBytesMax));
  if (id.name.empty()) return MissingParameter("serviceName");
  if (id.name.size() > kServiceBytesMax || base::Printable(id.name) != id.name) {
    return absl::InvalidArgumentError(
        "Param 'serviceName' is illegal, it needs 1 to 512 bytes of text");
  }
  return id;
}

ServiceId ServiceId::OfPrefix(const std::string& prefix) {
  const std::vector<std::string> names =
      absl::StrSplit(absl::StripPrefix(prefix, kServicePrefix), '/');
  return {names.at(0), names.at(1), absl::StrReplaceAll(names.at(2), {{kEscapedSlash, "/"}})};
}

std::string ServiceId::Prefix() const {
  return absl::StrCat(kServicePrefix, tenant, "/", group, "/",
                      absl::StrReplaceAll(name, {{"/", kEscapedSlash}}), "/");
}

InstanceKey InstanceKey::Of(std::string_view key) {
  const size_t address = key.rfind('/') + 1;
  const size_t suffix = std::min(key.find(kCompanionMark, address), key.size());
  return {key.substr(0, address), key.substr(address, suffix - address), key.substr(suffix)};
}

absl::StatusOr<Metadata> MetadataOf(const Json& json) {
  Metadata metadata;
  for (const Json& entry : json.children) {
    if (entry.name.empty() || !entry.children.empty()) {
      return absl::InvalidArgumentError("Param 'metadata' is illegal, it must map names to texts");
    }
    metadata[entry.name] = entry.text;
  }
  // Java's client throws on a larger time, and then tells its listeners of no change of the
  // service. It ignores a time with a sign.
  for (const char* const name : {kBeatIntervalName, kBeatTimeoutName, kDeleteTimeoutName}) {
    const auto time = metadata.find(name);
    if (time != metadata.end() && IsBeyondInt64(time->second)) time->second.insert(0, "+");
  }
  return metadata;
}

std::string EncodeMetadata(const Metadata& metadata) {
  JsonObject entries;
  for (const auto& [name, value] : metadata) entries.Text(name, value);
  return entries.Finish();
}

absl::StatusOr<std::string> WithinLimit(std::string value) {
  if (value.size() <= kValueBytesMax) return value;
  return absl::InvalidArgumentError("datum: an instance with its metadata can have 16384 bytes");
}

std::optional<double> NumberUpTo(double most, const std::string& text) {
  double number = 0;
  return absl::SimpleAtod(text, &number) && number >= 0 && number <= most ? std::optional(number)
                                                                          : std::nullopt;
}

// Spring's weights are floats, and a mirror must read the same number from a copy.
std::string JsonNumber(double number) {
  std::string brief = absl::StrFormat("%.15g", number);
  double read = 0;
  return absl::SimpleAtod(brief, &read) && read == number ? brief
                                                          : absl::StrFormat("%.17g", number);
}

absl::StatusOr<Instance> Instance::Of(const Json& json) {
  Instance instance = {.ip = json["ip"].text,
                       .cluster = json["clusterName"].text,
                       .healthy = FlagOf(json["healthy"].text, true),
                       .enabled = FlagOf(json["enabled"].text, true),
                       .ephemeral = FlagOf(json["ephemeral"].text, true)};
  if (instance.ephemeral) instance.id = json["instanceId"].text;
  if (instance.cluster.empty()) instance.cluster = "DEFAULT";
  // An IPv6 address may come in brackets.
  const absl::string_view host = absl::StripSuffix(absl::StripPrefix(instance.ip, "["), "]");
  RETURN_IF_ERROR(CheckName("ip", {host.data(), host.size()}, kIpBytesMax));
  RETURN_IF_ERROR(CheckName("clusterName", instance.cluster, kClusterBytesMax));
  if (json["port"].text.empty()) return MissingParameter("port");
  if (!absl::SimpleAtoi(absl::StripSuffix(json["port"].text, ".0"), &instance.port) ||
      instance.port < 0 || instance.port > UINT16_MAX) {
    return absl::InvalidArgumentError("Param 'port' is illegal, it must be 0 to 65535");
  }
  if (const std::string& text = json["weight"].text; !text.empty()) {
    const std::optional<double> weight = NumberUpTo(kWeightMax, text);
    if (!weight)
      return absl::InvalidArgumentError("Param 'weight' is illegal, it must be 0 to 10000");
    instance.weight = *weight;
  }
  ASSIGN_OR_RETURN(instance.metadata, MetadataOf(json["metadata"]));
  return instance;
}

std::string Instance::Address() const { return absl::StrCat(cluster, "#", ip, "#", port); }

std::string Instance::UrlHost() const {
  return ip.contains(':') && !ip.starts_with('[') ? "[" + ip + "]" : ip;
}

std::string Instance::Encode(const ServiceId& service) const {
  JsonObject json;
  json.Text("instanceId",
            id.empty() ? absl::StrCat(ip, "#", port, "#", cluster, "#", service.FullName()) : id);
  json.Text("ip", ip).Number("port", port).Raw("weight", JsonNumber(weight));
  json.Flag("healthy", healthy).Flag("enabled", enabled).Flag("ephemeral", ephemeral);
  json.Text("clusterName", cluster).Text("serviceName", service.FullName());
  return json.Raw("metadata", EncodeMetadata(metadata)).Finish();
}

absl::Status CheckListOfInstances(const Json& json) {
  if (json.kind == Json::Kind::kList) return absl::OkStatus();
  return absl::InvalidArgumentError("Param 'instances' is illegal, it needs a list");
}

Overlay Overlay::Decode(std::string_view value) {
  if (value.empty()) return {};
  const Json json = Json::Parse(value).value_or(Json());
  Overlay overlay = {.weight = NumberUpTo(kWeightMax, json["weight"].text),
                     .metadata = MetadataOf(json["metadata"]).value_or(Metadata())};
  if (!json["enabled"].text.empty()) overlay.enabled = FlagOf(json["enabled"].text, true);
  return overlay;
}

std::string Overlay::Encode() const {
  JsonObject json;
  if (weight) json.Raw("weight", JsonNumber(*weight));
  if (enabled) json.Flag("enabled", *enabled);
  // If an operator edits a mirror's copy, the overlay must not keep the copy's marks and timeouts.
  // They would stick to the provider that later moves to this address.
  Metadata own = metadata;
  std::erase_if(own, [this](const auto& entry) {
    const bool is_time = entry.first == kBeatTimeoutName || entry.first == kDeleteTimeoutName;
    return entry.first.starts_with(kCopyMark) || (is_time && metadata.contains(kCopyMark));
  });
  if (!weight && !enabled && own.empty()) return "";
  return json.Raw("metadata", EncodeMetadata(own)).Finish();
}

void Overlay::ApplyTo(Instance* instance) const {
  instance->weight = weight.value_or(instance->weight);
  instance->enabled = enabled.value_or(instance->enabled);
  for (const auto& [name, value] : metadata) instance->metadata[name] = value;
}

}  // namespace nacos

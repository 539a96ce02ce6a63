// SPDX-License-Identifier: Apache-2.0
//
// The HTTP routes by which operators and mirrors change instances.

#include <array>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/features/nacos/configs.h"
#include "server/features/nacos/naming/naming.h"
#include "server/features/nacos/naming/parameters.h"

namespace nacos {
namespace {

// The keys of one address that operators change. A value is empty if its key is missing.
struct Editable {
  std::string persistent;
  std::string overlay;
};

// Uses compare-and-set, so that an edit neither undoes another nor revives a deregistered instance.
absl::Status Edit(const Client& client, const std::string& key,
                  absl::FunctionRef<absl::Status(Editable*)> change,
                  Room room = Room::kWithMargin) {
  // Edits of one address take turns on this member, so that only other members can fail an attempt.
  static std::array<std::mutex, 64> turns;
  const std::lock_guard turn(turns[std::hash<std::string>()(key) % turns.size()]);
  const std::array fields = {std::pair(key, &Editable::persistent),
                             std::pair(key + kOverlaySuffix, &Editable::overlay)};
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    Editable old;
    etcdserverpb::TxnRequest txn;
    for (const auto& [name, field] : fields) {
      etcdserverpb::RangeRequest range;
      range.set_key(name);
      ASSIGN_OR_RETURN(const auto found,
                       client.Ask<etcdserverpb::RangeResponse>(kRangeMethod, range));
      if (!found.kvs().empty()) old.*field = found.kvs(0).value();
      RequireRevision(name, found.kvs().empty() ? 0 : found.kvs(0).mod_revision(), &txn);
    }
    Editable edited = old;
    RETURN_IF_ERROR(change(&edited));
    for (const auto& [name, field] : fields) {
      RETURN_IF_ERROR(WithinLimit(edited.*field).status());
      // The delete of a missing key makes no revision, but checks the right to write.
      if ((edited.*field).empty())
        *txn.add_success() = DeleteOp(name);
      else if (edited.*field != old.*field)
        *txn.add_success() = PutOp(name, edited.*field);
    }
    if (txn.success().empty()) txn = CheckOfWriteRights({key});
    ASSIGN_OR_RETURN(const auto response,
                     client.Ask<etcdserverpb::TxnResponse>(kTxnMethod, txn, room));
    if (response.succeeded()) return absl::OkStatus();
  }
  return absl::AbortedError("datum: others keep changing this instance");
}

absl::StatusOr<Json> PersistentIn(const Editable& keys) {
  if (keys.persistent.empty()) return absl::NotFoundError("no matched ip found");
  return Json::Parse(keys.persistent);
}

// Without `resets`, the overlay keeps what the request does not name.
void Override(const HttpRequest& request, const Instance& given, bool resets, Overlay* overlay) {
  if (resets || !request["weight"].empty()) overlay->weight = given.weight;
  if (resets || !request["enabled"].empty() || !request["enable"].empty())
    overlay->enabled = given.enabled;
  if (FlagOf(request[kEndsSwitchName], false)) overlay->enabled.reset();
}

// Drops the entries that equal the provider's. An editor sends those back, and in the overlay they
// would hide the values of the provider's next registration.
Metadata Without(const Metadata& of_provider, Metadata given) {
  std::erase_if(given, [&](const auto& entry) {
    const auto own = of_provider.find(entry.first);
    return own != of_provider.end() && own->second == entry.second;
  });
  return given;
}

Metadata OfOperator(const Metadata& given, const AddressEntry& entry, const Overlay& old) {
  Metadata changes;
  for (const Host& host : entry.hosts) {
    Metadata own = host.Decode().metadata;
    for (const auto& [name, value] : old.metadata) own.erase(name);
    changes.merge(Without(own, given));
  }
  return changes;
}

// As in earlier releases, this also changes the instance itself, but not its provider's metadata.
// The overlay keeps the change through the next registration.
absl::Status UpdatePersistent(const HttpRequest& request, const ServiceId& service,
                              bool has_overlays, Editable* keys) {
  ASSIGN_OR_RETURN(const Json json, PersistentIn(*keys));
  ASSIGN_OR_RETURN(Instance instance, InstanceOf(request, json));
  instance.ephemeral = false;
  Overlay overlay = Overlay::Decode(keys->overlay);
  Override(request, instance, /*resets=*/false, &overlay);
  if (has_overlays && !request["metadata"].empty()) {
    ASSIGN_OR_RETURN(Metadata own, MetadataOf(json["metadata"]));
    overlay.metadata = Without(own, instance.metadata);
    instance.metadata = std::move(own);
  }
  keys->persistent = instance.Encode(service);
  keys->overlay = has_overlays ? overlay.Encode() : "";
  return absl::OkStatus();
}

// PUT resets what it does not name, and PATCH keeps it.
absl::StatusOr<HttpAnswer> UpdateInstance(Naming* naming, bool is_patch,
                                          const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(Instance given, InstanceOf(request));
  ASSIGN_OR_RETURN(const ServiceRef service, naming->cache.Ask(request.client(), id));
  if (!NamesCluster(request) && service->Find(given.Address()) == nullptr) {
    Instance of_python = given;
    of_python.cluster = kClusterOfPython;
    if (service->Find(of_python.Address()) != nullptr) given = std::move(of_python);
  }
  const auto entry = service->Find(given.Address());
  // Nacos does not wrap the answer to a PATCH in v2.
  HttpAnswer ok = is_patch && request.ApiVersion() == 2 ? HttpAnswer::Text("ok") : OkFor(request);
  const bool is_ephemeral =
      entry == nullptr ? given.ephemeral : entry->hosts.front().Decode().ephemeral;
  const absl::Status format = CheckEphemeralFormat(*naming->parts.gate);
  if (!is_ephemeral && (request.ApiVersion() < 3 || !format.ok() || entry == nullptr)) {
    RETURN_IF_ERROR(Edit(request.client(), given.Key(id), [&](Editable* keys) {
      return UpdatePersistent(request, id, format.ok(), keys);
    }));
    return ok;
  }
  if (is_patch && entry == nullptr) return absl::NotFoundError("no matched ip found");
  if (!service->exists())
    return WithCodes(absl::InvalidArgumentError("service not found: " + id.FullName()), 400,
                     kInstanceError);
  RETURN_IF_ERROR(format);
  RETURN_IF_ERROR(Edit(request.client(), given.Key(id), [&](Editable* keys) {
    Overlay overlay = Overlay::Decode(keys->overlay);
    const bool resets = !is_patch && is_ephemeral;
    Override(request, given, resets, &overlay);
    if (resets || !request["metadata"].empty())
      overlay.metadata =
          entry == nullptr ? given.metadata : OfOperator(given.metadata, *entry, overlay);
    keys->overlay = overlay.Encode();
    return absl::OkStatus();
  }));
  return ok;
}

// Writes or removes a mirror's persistent copy, but leaves a real instance alone. Its provider may
// have arrived since the mirror saw the copy, and would never register again.
absl::StatusOr<HttpAnswer> ChangeCopy(bool registers, const HttpRequest& request) {
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const Instance copy, InstanceOf(request));
  if (copy.ephemeral)
    return absl::InvalidArgumentError("Param 'onlyCopy' is illegal, it needs ephemeral=false");
  const auto change = [&](Editable* keys) {
    const absl::StatusOr<Json> stored = PersistentIn(*keys);
    if (!stored.ok() || !(*stored)["metadata"][kCopyMark].name.empty())
      keys->persistent = registers ? copy.Encode(id) : "";
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(Edit(request.client(), copy.Key(id), change, Room::kQuota));
  return OkFor(request);
}

absl::StatusOr<HttpAnswer> SetHealth(const HttpRequest& request) {
  if (request["healthy"].empty()) return MissingParameter("healthy");
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const Instance given, InstanceOf(request));
  const absl::Status edited = Edit(request.client(), given.Key(id), [&](Editable* keys) {
    ASSIGN_OR_RETURN(const Json json, PersistentIn(*keys));
    ASSIGN_OR_RETURN(Instance instance, Instance::Of(json));
    instance.ephemeral = false;
    instance.healthy = given.healthy;
    keys->persistent = instance.Encode(id);
    return absl::OkStatus();
  });
  RETURN_IF_ERROR(absl::IsNotFound(edited) ? WithCodes(edited, 400, kOtherError) : edited);
  return OkFor(request);
}

// Without the parameter `instances`, it changes all of the service.
absl::StatusOr<HttpAnswer> ChangeMetadata(Naming* naming, bool adds, const HttpRequest& request) {
  if (request["metadata"].empty()) return MissingParameter("metadata");
  RETURN_IF_ERROR(CheckEphemeralFormat(*naming->parts.gate));
  ASSIGN_OR_RETURN(const ServiceId id, ServiceOf(request));
  ASSIGN_OR_RETURN(const Metadata metadata, MetadataOf(request));
  const std::string list = request["instances"].empty() ? "[]" : request["instances"];
  ASSIGN_OR_RETURN(const Json named, Json::Parse(list));
  RETURN_IF_ERROR(CheckListOfInstances(named));
  std::set<std::string> addresses;
  for (const Json& json : named.children) {
    ASSIGN_OR_RETURN(const Instance instance, Instance::Of(json));
    addresses.insert(instance.Address());
  }
  ASSIGN_OR_RETURN(const ServiceRef service, naming->cache.Ask(request.client(), id));
  std::vector<std::string> updated;
  for (const auto& entry : service->entries) {
    if (!addresses.empty() && !addresses.contains(entry->address)) continue;
    RETURN_IF_ERROR(Edit(request.client(), id.Prefix() + entry->address, [&](Editable* keys) {
      Overlay overlay = Overlay::Decode(keys->overlay);
      for (const auto& [name, value] : metadata) overlay.metadata.erase(name);
      if (adds) overlay.metadata.insert(metadata.begin(), metadata.end());
      keys->overlay = overlay.Encode();
      return absl::OkStatus();
    }));
    const Instance instance = entry->hosts.front().Decode();
    updated.push_back(
        JsonText(absl::StrCat(instance.ip, ":", instance.port, ":unknown:", instance.cluster,
                              instance.ephemeral ? ":ephemeral" : ":persist")));
  }
  return JsonFor(request, JsonObject().Raw("updated", JsonList(updated)).Finish());
}

}  // namespace

void AddOverlayRoutes(Naming* naming, HttpRoutes* routes) {
  for (const std::string root : kNamingRoots) {
    routes->AddBlocking("PUT" + root + "/instance", std::bind_front(UpdateInstance, naming, false));
    routes->AddBlocking("PATCH" + root + "/instance",
                        std::bind_front(UpdateInstance, naming, true));
    routes->AddBlocking("POST" + root + "/instance?" + kOnlyCopyName,
                        std::bind_front(ChangeCopy, true));
    routes->AddBlocking("DELETE" + root + "/instance?" + kOnlyCopyName,
                        std::bind_front(ChangeCopy, false));
    routes->AddBlocking("PUT" + root + "/health/instance", SetHealth);
    routes->AddBlocking("PUT" + root + "/instance/metadata/batch",
                        std::bind_front(ChangeMetadata, naming, true));
    routes->AddBlocking("DELETE" + root + "/instance/metadata/batch",
                        std::bind_front(ChangeMetadata, naming, false));
  }
  routes->AddBlocking("PUT /nacos/v3/admin/ns/instance/partial",
                      std::bind_front(UpdateInstance, naming, true));
}

}  // namespace nacos

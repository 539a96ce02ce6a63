// SPDX-License-Identifier: Apache-2.0
//
// instance.h: services and their instances, as datums and in Nacos's JSON.
//
//   PREFIX = /nacos/service/NAMESPACE/GROUP/SERVICE/      ADDRESS = CLUSTER#IP#PORT
//
//   PREFIX ADDRESS            a persistent instance
//   PREFIX ADDRESS +session   a list of instances, on the lease of a gRPC connection
//   PREFIX ADDRESS +session.LEASE   the same, of an earlier connection that shares the address
//   PREFIX ADDRESS +beat      an instance that beats by HTTP, on a lease of its own
//   PREFIX ADDRESS +healthy   exists while its beats are in time, on a shorter lease
//   PREFIX ADDRESS +overlay   what an operator has changed
//   PREFIX +service           the settings of the service
//
// Anybody with the right may write these keys, so what cannot be read is left out.

#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/nacos/json.h"

namespace nacos {

// These entries of an instance's metadata are times in milliseconds.
inline constexpr char kBeatIntervalName[] = "preserved.heart.beat.interval";
inline constexpr char kBeatTimeoutName[] = "preserved.heart.beat.timeout";
inline constexpr char kDeleteTimeoutName[] = "preserved.ip.delete.timeout";

// Datum's own parameter for an update: drops the operator's `enabled`, so the instance's applies.
inline constexpr char kEndsSwitchName[] = "endsSwitch";
// Datum's own parameter: a persistent instance without kCopyMark is neither replaced nor removed.
inline constexpr char kOnlyCopyName[] = "onlyCopy";
// In the metadata of the instances that a mirror has copied.
inline constexpr char kCopyMark[] = "datum.mirror";
// Names the source of a copy. Copies of release 0.3 lack it.
inline constexpr char kSourceMark[] = "datum.mirror.source";
// Python's client 1.0 registers in this cluster by default, but omits it from its later calls.
inline constexpr char kClusterOfPython[] = "None";

inline constexpr char kSessionSuffix[] = "+session";
inline constexpr char kBeatSuffix[] = "+beat";
inline constexpr char kHealthySuffix[] = "+healthy";
inline constexpr char kOverlaySuffix[] = "+overlay";
inline constexpr char kSettingsSuffix[] = "+service";

inline constexpr size_t kClusterBytesMax = 64;

struct ServiceId {
  // `name` may be "GROUP@@NAME". Errors: InvalidArgument.
  static absl::StatusOr<ServiceId> Of(const std::string& tenant, const std::string& group,
                                      const std::string& name);
  // Requires: `prefix` has the form that Prefix returns.
  static ServiceId OfPrefix(const std::string& prefix);

  std::string Prefix() const;
  std::string FullName() const { return group + "@@" + name; }

  std::string tenant;
  std::string group;
  std::string name;
};

// The parts of a key below kServicePrefix.
struct InstanceKey {
  static InstanceKey Of(std::string_view key);

  bool is_of_session() const { return suffix.substr(0, suffix.find('.')) == kSessionSuffix; }

  std::string_view prefix;
  std::string_view address;
  std::string_view suffix;
};

using Metadata = std::map<std::string, std::string>;

// Errors: InvalidArgument.
absl::StatusOr<Metadata> MetadataOf(const Json& json);
std::string EncodeMetadata(const Metadata& metadata);

// Errors: InvalidArgument if a value has over 16 KiB.
absl::StatusOr<std::string> WithinLimit(std::string value);

struct Instance {
  // Reads a stored value or Nacos's form. Errors: InvalidArgument.
  static absl::StatusOr<Instance> Of(const Json& json);

  std::string Address() const;
  // The ip, with brackets for IPv6.
  std::string UrlHost() const;
  // The key of the instance's address, without a suffix.
  std::string Key(const ServiceId& service) const { return service.Prefix() + Address(); }
  // Returns Nacos's JSON, which is also the stored value.
  std::string Encode(const ServiceId& service) const;

  std::string ip;
  int port = 0;
  std::string cluster;
  double weight = 1;
  bool healthy = true;
  bool enabled = true;
  bool ephemeral = false;
  // Empty unless the client of an ephemeral instance has chosen an id.
  std::string id;
  Metadata metadata;
};

// Any other JSON would pass for an empty list, which means all instances. Errors: InvalidArgument.
absl::Status CheckListOfInstances(const Json& json);

// An operator's changes to the instances at one address. They override what the provider registers.
struct Overlay {
  static Overlay Decode(std::string_view value);
  // Empty if the overlay changes nothing, and so needs no key.
  std::string Encode() const;
  void ApplyTo(Instance* instance) const;

  std::optional<double> weight;
  std::optional<bool> enabled;
  Metadata metadata;
};

// Nothing unless the text is a number from 0 to `most`.
std::optional<double> NumberUpTo(double most, const std::string& text);
std::string JsonNumber(double number);

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0
//
// layout.h: how Nacos's data are datums (docs/nacos.md).
//
//   /nacos/config/NAMESPACE/GROUP/DATA_ID           the content, byte for byte
//   /nacos/config/NAMESPACE/GROUP/DATA_ID+meta      JSON; missing if it would be empty
//   /nacos/config/NAMESPACE/GROUP/DATA_ID+beta      JSON: the content, and who gets it
//   /nacos/config/NAMESPACE/GROUP/DATA_ID+tag.TAG   JSON: the content
//   /nacos/namespace/NAMESPACE                      JSON: name and description
//   /nacos/service/NAMESPACE/GROUP/SERVICE/...      see instance.h
//
// "+" sorts before all characters of names. So one range has a configuration with its companions.
// A prefix would also have the configurations whose names begin alike.

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace nacos {

inline constexpr char kConfigPrefix[] = "/nacos/config/";
inline constexpr char kNamespacePrefix[] = "/nacos/namespace/";
inline constexpr char kServicePrefix[] = "/nacos/service/";
// The same namespace as "".
inline constexpr char kDefaultNamespace[] = "public";
inline constexpr char kDefaultGroup[] = "DEFAULT_GROUP";

// A parameter of Datum's own, which `datumctl nacos mirror` adds to its calls.
inline constexpr char kMirrorName[] = "mirror";

inline constexpr char kCompanionMark = '+';
inline constexpr char kMetaSuffix[] = "+meta";
inline constexpr char kBetaSuffix[] = "+beta";
inline constexpr char kTagSuffix[] = "+tag.";

inline constexpr size_t kDataIdBytesMax = 256;
inline constexpr size_t kGroupBytesMax = 128;
inline constexpr size_t kNamespaceBytesMax = 64;
inline constexpr size_t kTagBytesMax = 16;

// An InvalidArgument that has a code of its own in v2 and v3 of Nacos's API.
absl::Status MissingParameter(std::string_view parameter);
bool IsMissingParameter(const absl::Status& status);

// Errors: InvalidArgument, which names `parameter`, unless the name has 1 to `bytes_max` letters,
// digits and characters of "_-.:". Letters and digits are Unicode's, and each counts as one. "."
// and ".." are refused, because names become paths.
absl::Status CheckName(std::string_view parameter, std::string_view name, size_t bytes_max);
// Encodes the text as a value of an HTML form.
std::string UrlEncoded(std::string_view text);

// The name in keys: "public" for "".
std::string NamespaceOf(std::string_view tenant);

struct ConfigId {
  // Empty unless the key holds the content of a configuration.
  static std::optional<ConfigId> OfKey(std::string_view key);

  // Errors: those of CheckName.
  absl::Status Check() const;
  std::string Key() const;
  // The end of the range of the content and its companions.
  std::string End() const;

  // The namespace in the client's spelling, "" or "public". Clients ignore the other spelling.
  std::string tenant;
  std::string group;
  std::string data_id;
};

// Removes the suffix of a companion, such as "+meta", and so gives the key of the content.
std::string_view ContentKeyOf(std::string_view key);
// The end of the range that begins with the key of a content.
std::string EndOfConfig(std::string_view key);

struct Json;

struct Meta {
  // The fields have Nacos's names.
  static Meta Of(const Json& json);
  // What cannot be read counts as empty, because anybody with the right may write the key.
  static Meta Decode(std::string_view value);

  // Empty if there is nothing to store.
  std::string Encode() const;
  // One of Nacos's types: "text" for any other.
  std::string Type() const;

  std::string type;
  std::string app_name;
  std::string description;
  // Separated by commas.
  std::string tags;
  std::string use;
  std::string effect;
  std::string schema;
  std::string encrypted_data_key;
};

// A beta or tag release.
struct Gray {
  // Empty if the value has no content.
  static std::optional<Gray> Decode(std::string_view value);

  std::string Encode() const;

  std::string content;
  // The addresses that get a beta release, separated by commas. Empty for a tag release.
  std::string ips;
};

// `ips` is Gray::ips.
bool IsInBeta(std::string_view ips, std::string_view address);

}  // namespace nacos

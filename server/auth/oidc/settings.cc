// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/settings.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/did_you_mean.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/units.h"
#include "base/utf8.h"
#include "rpc/tls/pem_file.h"
#include "server/config/yaml_tree.h"

namespace server::oidc {
namespace {

// Each issuer has a thread.
constexpr size_t kIssuersMax = 16;
constexpr size_t kIssuerNameBytesMax = 32;
constexpr size_t kSecretBytesMax = 16 << 10;
constexpr const char* kLoopbackHosts[] = {"localhost", "127.0.0.1", "[::1]"};

template <typename... Parts>
absl::Status Mistake(const YamlNode& node, const Parts&... parts) {
  return absl::InvalidArgumentError(
      base::Printable(absl::StrCat("line ", std::max(node.line, 1), ": ", parts...)));
}

absl::Status ReadValue(const YamlNode& node, const std::string& what, std::string* text) {
  if (node.kind != YamlNode::Kind::kScalar || node.text.empty()) {
    return Mistake(node, what, " must be a text that is not empty");
  }
  // Roles go into the log as protobuf strings.
  if (base::Printable(node.text) != node.text) {
    return Mistake(node, what, " must be UTF-8 without control characters");
  }
  *text = node.text;
  return absl::OkStatus();
}

absl::Status ReadValue(const YamlNode& node, const std::string& what, base::Duration* duration) {
  absl::Duration parsed;
  if (!base::ParseDuration(node.text, &parsed) || parsed < absl::Seconds(2) ||
      parsed > absl::Hours(24)) {
    return Mistake(node, what, " must be a time from 2s to 24h");
  }
  *duration = absl::ToChronoNanoseconds(parsed);
  return absl::OkStatus();
}

absl::Status ReadValue(const YamlNode& node, const std::string& what,
                       std::vector<std::string>* texts) {
  if (node.kind != YamlNode::Kind::kList) return Mistake(node, what, " must be a list: [a, b]");
  for (const auto& item : node.children) {
    RETURN_IF_ERROR(ReadValue(*item, "each item of " + what, &texts->emplace_back()));
  }
  return absl::OkStatus();
}

template <typename Visit>
absl::Status ForEachField(const YamlNode& node, const std::string& what, Visit visit) {
  if (node.kind != YamlNode::Kind::kMap) return Mistake(node, what, " must be a map: NAME: VALUE");
  std::set<std::string> seen;
  for (size_t i = 0; i + 1 < node.children.size(); i += 2) {
    const YamlNode& key = *node.children[i];
    std::string name;
    RETURN_IF_ERROR(ReadValue(key, "each name in " + what, &name));
    if (key.is_merge_key) return Mistake(key, "<< is not supported");
    if (!seen.insert(name).second) return Mistake(key, name, " is given twice");
    RETURN_IF_ERROR(visit(key, *node.children[i + 1]));
  }
  return absl::OkStatus();
}

template <typename Value>
absl::Status ReadValue(const YamlNode& node, const std::string& what,
                       std::map<std::string, Value>* map) {
  return ForEachField(node, what, [&](const YamlNode& key, const YamlNode& value) {
    return ReadValue(value, "the value of " + key.text, &(*map)[key.text]);
  });
}

absl::Status ReadField(const YamlNode& key, const YamlNode& value, IssuerSettings* issuer) {
  using Target = std::variant<std::string*, base::Duration*, std::vector<std::string>*,
                              std::map<std::string, std::string>*, RolesByName*>;
  const std::pair<const char*, Target> fields[] = {
      {"name", &issuer->name},
      {"url", &issuer->url},
      {"audiences", &issuer->audiences},
      {"parties", &issuer->parties},
      {"keys-url", &issuer->keys_url},
      {"keys-interval", &issuer->keys_interval},
      {"ca-file", &issuer->ca_file},
      {"bearer-token-file", &issuer->bearer_token_file},
      {"client-id", &issuer->client_id},
      {"client-secret-file", &issuer->client_secret_file},
      {"device-client-id", &issuer->device_client_id},
      {"device-client-secret-file", &issuer->device_client_secret_file},
      {"scopes", &issuer->scopes},
      {"name-claim", &issuer->name_claim},
      {"groups-claim", &issuer->groups_claim},
      {"required-claims", &issuer->required_claims},
      {"groups", &issuer->groups},
      {"subjects", &issuer->subjects},
  };
  std::vector<std::string> names;
  for (const auto& [name, target] : fields) {
    if (key.text == name) {
      return std::visit([&](auto* into) { return ReadValue(value, key.text, into); }, target);
    }
    names.emplace_back(name);
  }
  return Mistake(key, "an issuer has no field ", key.text, base::DidYouMean(key.text, names));
}

absl::StatusOr<IssuerSettings> ReadIssuer(const YamlNode& node) {
  IssuerSettings issuer;
  RETURN_IF_ERROR(ForEachField(node, "an issuer", [&](const YamlNode& key, const YamlNode& value) {
    return ReadField(key, value, &issuer);
  }));
  // With a colon, the users of two issuers could have the same name.
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || c == '-'; };
  if (issuer.name.empty() || issuer.name.size() > kIssuerNameBytesMax ||
      !std::ranges::all_of(issuer.name, is_plain)) {
    return Mistake(node, "an issuer needs a name of up to ", kIssuerNameBytesMax,
                   " letters, digits and dashes");
  }
  if (!IsProtectedUrl(issuer.url)) return Mistake(node, issuer.name, " needs a url with https://");
  if (!issuer.keys_url.empty() && !IsProtectedUrl(issuer.keys_url)) {
    return Mistake(node, "keys-url of ", issuer.name, " must begin with https://");
  }
  if (!issuer.client_id.empty()) {
    issuer.audiences.push_back(issuer.client_id);
  } else if (!issuer.client_secret_file.empty() || !issuer.scopes.empty()) {
    return Mistake(node, "client-secret-file and scopes of ", issuer.name, " need a client-id");
  }
  if (!issuer.device_client_id.empty()) {
    if (issuer.client_id.empty())
      return Mistake(node, "device-client-id of ", issuer.name, " needs a client-id");
    issuer.audiences.push_back(issuer.device_client_id);
  } else if (!issuer.device_client_secret_file.empty()) {
    return Mistake(node, "device-client-secret-file of ", issuer.name, " needs a device-client-id");
  }
  if (issuer.audiences.empty())
    return Mistake(node, issuer.name, " needs audiences or a client-id");
  if (issuer.groups.empty() && issuer.subjects.empty()) {
    return Mistake(node, issuer.name, " needs groups or subjects, or nobody gets a role");
  }
  return issuer;
}

absl::Status AddIssuer(const YamlNode& node, Settings* settings) {
  ASSIGN_OR_RETURN(IssuerSettings issuer, ReadIssuer(node));
  for (const IssuerSettings& other : *settings) {
    if (other.name == issuer.name) return Mistake(node, "two issuers have the name ", issuer.name);
    // A person with two names could approve their own proposal.
    if (!other.client_id.empty() && !issuer.client_id.empty()) {
      return Mistake(node, "only one issuer may have a client-id");
    }
  }
  settings->push_back(std::move(issuer));
  return absl::OkStatus();
}

absl::StatusOr<Settings> ReadWithFiles(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, base::ReadSmallFile(path, kYamlBytesMax));
  ASSIGN_OR_RETURN(Settings settings, ParseSettings(text));
  for (const IssuerSettings& issuer : settings) {
    for (const std::string& secret :
         {issuer.client_secret_file, issuer.device_client_secret_file, issuer.bearer_token_file}) {
      if (!secret.empty()) RETURN_IF_ERROR(ReadSecret(secret).status());
    }
    if (issuer.ca_file.empty()) continue;
    ASSIGN_OR_RETURN(const rpc::PemFile authorities, rpc::PemFile::Read(issuer.ca_file));
    RETURN_IF_ERROR(authorities.TrustedCertificates().status());
  }
  return settings;
}

}  // namespace

absl::StatusOr<Settings> ParseSettings(const std::string& text) {
  ASSIGN_OR_RETURN(const YamlFile file, ParseYaml(text));
  if (file.has_more) return absl::InvalidArgumentError("the file has more than one document");
  Settings settings;
  const auto read = [&](const YamlNode& key, const YamlNode& value) -> absl::Status {
    if (key.text != "issuers") return Mistake(key, "expected issuers, but found ", key.text);
    if (value.kind != YamlNode::Kind::kList || value.children.size() > kIssuersMax) {
      return Mistake(key, "issuers must be a list of up to ", kIssuersMax);
    }
    for (const auto& issuer : value.children) RETURN_IF_ERROR(AddIssuer(*issuer, &settings));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ForEachField(*file.root, "the file", read));
  if (settings.empty()) return absl::InvalidArgumentError("the file has no issuers");
  for (IssuerSettings& issuer : settings) {
    for (const IssuerSettings& other : settings) {
      for (const std::string& client : {other.client_id, other.device_client_id}) {
        if (other.url == issuer.url && !client.empty()) issuer.login_clients.push_back(client);
      }
    }
  }
  return settings;
}

absl::StatusOr<Settings> ReadSettings(const std::string& path) {
  if (path.empty()) return Settings();
  absl::StatusOr<Settings> settings = ReadWithFiles(path);
  if (settings.ok()) return settings;
  return absl::InvalidArgumentError(
      absl::StrCat("--oidc-config-file: ", settings.status().message()));
}

absl::StatusOr<std::string> ReadSecret(const std::string& path) {
  ASSIGN_OR_RETURN(std::string secret, base::ReadTextFile(path, kSecretBytesMax));
  absl::StripAsciiWhitespace(&secret);
  if (secret.empty() || !std::ranges::all_of(secret, absl::ascii_isprint)) {
    return absl::InvalidArgumentError(path + " must have one line of ASCII");
  }
  return secret;
}

bool IsProtectedUrl(const std::string& url) {
  absl::string_view rest = url;
  const bool has_tls = absl::ConsumePrefix(&rest, "https://");
  if (!has_tls && !absl::ConsumePrefix(&rest, "http://")) return false;
  const absl::string_view authority = rest.substr(0, rest.find('/'));
  if (authority.empty() || authority.find('@') != authority.npos ||
      !std::ranges::all_of(url, absl::ascii_isgraph)) {
    return false;
  }
  return has_tls || std::ranges::any_of(kLoopbackHosts, [&](const char* host) {
           absl::string_view port = authority;
           return absl::ConsumePrefix(&port, host) && (port.empty() || port.front() == ':');
         });
}

}  // namespace server::oidc

// SPDX-License-Identifier: Apache-2.0

#include "server/config/config_keys.h"

#include <algorithm>
#include <array>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/did_you_mean.h"

namespace server {
namespace {

// Maps a key to the name of its flag.
using Keys = std::map<std::string, std::string>;

// As in etcd, these flags do not count at the top of the file.
const Keys& OnlyInSections() {
  static const auto* const kKeys = [] {
    auto* keys = new Keys{{"peer-transport-security.skip-client-san-verification",
                           "peer-skip-client-san-verification"},
                          {"socket-options.reuse-port", "socket-reuse-port"},
                          {"socket-options.reuse-address", "socket-reuse-address"},
                          {"discovery-config.client.endpoints", "discovery-endpoints"},
                          {"discovery-config.token", "discovery-token"}};
    for (const std::string side : {"client", "peer"}) {
      const std::string section = side + "-transport-security.";
      for (const char* key : {"cert-file", "key-file", "client-cert-file", "client-key-file",
                              "client-cert-auth", "trusted-ca-file", "auto-tls"}) {
        keys->emplace(section + key, absl::StrCat(side == "peer" ? "peer-" : "", key));
      }
      for (const char* key : {"allowed-cn", "allowed-hostname"}) {
        keys->emplace(section + key, absl::StrCat(side, "-cert-", key));
      }
      keys->emplace(side + "tlsinfo.crlfile", side + "-crl-file");
    }
    return keys;
  }();
  return *kKeys;
}

// These flags count both at the top of the file and in a section.
const Keys& AlsoInSections() {
  static const auto* const kKeys = [] {
    auto* keys = new Keys{{"discovery-config.endpoints", "discovery-endpoints"},
                          {"discovery-config.client.auth.username", "discovery-user"},
                          {"discovery-config.client.auth.password", "discovery-password"}};
    for (const std::string key :
         {"request-timeout", "dial-timeout", "keepalive-time", "keepalive-timeout"}) {
      keys->emplace("discovery-config.client." + key, "discovery-" + key);
    }
    for (const std::string key :
         {"cert", "key", "cacert", "insecure-transport", "insecure-skip-tls-verify"}) {
      keys->emplace("discovery-config.client.secure." + key, "discovery-" + key);
    }
    return keys;
  }();
  return *kKeys;
}

// The keys that a word may stand for, in whatever section it is found.
const std::map<std::string, std::vector<std::string>>& KeysByWord() {
  static const auto* const kKeys = [] {
    auto* keys = new std::map<std::string, std::vector<std::string>>();
    for (const Flag& flag : AllFlags()) {
      const std::string key = KeyOfFlag(flag);
      if (key.empty()) continue;
      (*keys)[flag.name].push_back(key);
      const size_t dot = key.rfind('.');
      if (dot == std::string::npos) continue;
      if (key.substr(dot + 1) != flag.name) (*keys)[key.substr(dot + 1)].push_back(key);
      const std::string section = key.substr(0, key.find('.'));
      (*keys)[section] = {section};
    }
    return keys;
  }();
  return *kKeys;
}

}  // namespace

const Flag* FlagOfKey(const std::string& key) {
  for (const Keys* keys : {&OnlyInSections(), &AlsoInSections()}) {
    const auto found = keys->find(key);
    if (found != keys->end()) return FindFlag(found->second);
  }
  const Flag* flag = FindFlag(key);
  // An old name counts at the top, because it has no section.
  return flag != nullptr && (key != flag->name || key == KeyOfFlag(*flag)) ? flag : nullptr;
}

std::string KeyOfFlag(const Flag& flag) {
  for (const auto& [key, name] : OnlyInSections()) {
    if (name == flag.name) return key;
  }
  return flag.name == "config-file" ? "" : flag.name;
}

bool IsSection(const std::string& key) {
  const std::string prefix = key + ".";
  return std::ranges::any_of(std::array{&OnlyInSections(), &AlsoInSections()},
                             [&](const Keys* keys) {
                               const auto next = keys->lower_bound(prefix);
                               return next != keys->end() && next->first.starts_with(prefix);
                             });
}

std::string LikelyKey(const std::string& unknown) {
  const size_t word_at = unknown.rfind('.') + 1;
  std::vector<std::string> words;
  for (const auto& [word, keys] : KeysByWord()) words.push_back(word);
  const std::string word = base::MostSimilar(unknown.substr(word_at), words);
  if (word.empty()) return "";
  const std::vector<std::string>& keys = KeysByWord().at(word);
  std::string in_same_section = unknown.substr(0, word_at) + word;
  if (std::ranges::contains(keys, in_same_section)) return in_same_section;
  return absl::StrJoin(keys, " or ");
}

}  // namespace server

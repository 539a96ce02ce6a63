// SPDX-License-Identifier: Apache-2.0

#include "server/config/secrets.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace server {
namespace {

constexpr char kHidden[] = "***";

}  // namespace

bool IsSecret(const Flag& flag) {
  // etcd's help allows user:password. The token lets anybody register as a member.
  return flag.name == "discovery-password" || flag.name == "discovery-user" ||
         flag.name == "discovery-token" || flag.name == "discovery";
}

std::string WithoutUrlPasswords(const std::string& text) {
  std::string shown;
  size_t begin = 0;
  // A password may have any character, so all up to the last @ before the next URL is hidden.
  for (size_t url = text.find("://"); url != std::string::npos;) {
    const size_t user = url + 3;
    url = text.find("://", user);
    const size_t at = std::string_view(text).substr(user, url - user).rfind('@');
    if (at == std::string::npos) continue;
    shown.append(text, begin, user - begin).append(kHidden);
    begin = user + at;
  }
  return shown.append(text, begin);
}

std::vector<std::string> WithoutSecrets(const std::vector<std::string>& arguments) {
  std::vector<std::string> shown;
  bool secret_follows = false;
  for (const std::string& argument : arguments) {
    if (std::exchange(secret_follows, false)) {
      shown.emplace_back(kHidden);
      continue;
    }
    const size_t name = std::min(argument.find_first_not_of('-'), argument.size());
    const size_t equals = argument.find('=');
    const Flag* flag = name == 0 ? nullptr : FindFlag(argument.substr(name, equals - name));
    if (flag == nullptr || !IsSecret(*flag)) {
      shown.push_back(WithoutUrlPasswords(argument));
      continue;
    }
    secret_follows = equals == std::string::npos;
    shown.push_back(secret_follows ? argument : argument.substr(0, equals + 1) + kHidden);
  }
  return shown;
}

}  // namespace server

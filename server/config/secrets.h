// SPDX-License-Identifier: Apache-2.0
//
// secrets.h: removes passwords from settings, before they are shown.
//
// Threads: any.

#pragma once

#include <string>
#include <vector>

#include "server/config/flag.h"

namespace server {

// True if the value of this flag is a secret, or may contain one.
bool IsSecret(const Flag& flag);

// Replaces the user and password in each URL of `text` by "***".
std::string WithoutUrlPasswords(const std::string& text);

// Replaces each secret in a command line by "***".
std::vector<std::string> WithoutSecrets(const std::vector<std::string>& arguments);

}  // namespace server

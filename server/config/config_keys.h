// SPDX-License-Identifier: Apache-2.0
//
// config_keys.h: the place of each flag in the configuration file.
//
// A key is written in lower case, after its sections: "peer-transport-security.cert-file".
//
// Threads: any.

#pragma once

#include <string>

#include "server/config/flag.h"

namespace server {

// Null if the key is unknown, or in the wrong section.
const Flag* FlagOfKey(const std::string& key);
// Empty for a flag that has no place in the file.
std::string KeyOfFlag(const Flag& flag);
bool IsSection(const std::string& key);
// What an unknown key probably means. Empty if nothing is similar.
std::string LikelyKey(const std::string& unknown);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// adjust.h: turns the values that were given into those that the server uses.
//
// Zero, empty and huge values get their meaning here, so that no other part has to know it. Where
// etcd 3.7.4 starts with a value, Datum starts too. docs/operations/flags.md lists the differences.
//
// Threads: any.

#pragma once

#include <set>
#include <string>
#include <vector>

#include "server/config/config.h"

namespace server {

// `given` has the names of the flags that were given. Returns log lines about the values that do
// not have the effect that they seem to have.
std::vector<std::string> AdjustConfig(const std::set<std::string>& given, Config* config);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// canary.h: bugs that are planted deliberately, to test that the simulator finds them.
//
// In the product, Planted() is always false. A planted_library (tools/build/cc.bzl) compiles the
// files that call it with DATUM_CANARIES, and a test activates one bug by its name.

#pragma once

#include <string>
#include <string_view>

namespace base {

inline std::string& PlantedCanary() {
  static std::string* name = new std::string;
  return *name;
}

// Static, because one program may contain both definitions.
#ifdef DATUM_CANARIES
static inline bool Planted(std::string_view name) { return PlantedCanary() == name; }
#else
static constexpr bool Planted(std::string_view) { return false; }
#endif

}  // namespace base

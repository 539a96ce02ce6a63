// SPDX-License-Identifier: Apache-2.0
//
// Reads random bytes as a configuration file. A refusal must have a reason.

#include <cstddef>
#include <cstdint>
#include <string>

#include "glog/logging.h"
#include "server/config/flags.h"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t size) {
  const auto line = server::ParseConfigFile({reinterpret_cast<const char*>(bytes), size});
  CHECK(line.ok() || (absl::IsInvalidArgument(line.status()) && !line.status().message().empty()))
      << line.status();
  return 0;
}

// SPDX-License-Identifier: Apache-2.0
//
// census.h: counts services and instances, as the lists for operators show them.

#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "store/kv/view.h"

namespace nacos {

struct Census {
  // Reads all services. Errors: those of the view.
  static absl::StatusOr<Census> Of(const store::View& view);

  int64_t services = 0;
  // Each instance is in one of these.
  int64_t healthy = 0;
  int64_t unhealthy = 0;
  int64_t offline = 0;
};

}  // namespace nacos

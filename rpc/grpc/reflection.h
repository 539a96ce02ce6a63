// SPDX-License-Identifier: Apache-2.0
//
// reflection.h: gRPC's server reflection (v1alpha) from protobuf's pool of generated descriptors.

#pragma once

#include "rpc/handler.h"

namespace rpc {

// Adds the reflection service. It lists the services that `registry` has at the time of a request.
// `registry` must outlive its transport.
void RegisterReflection(Registry* registry);

}  // namespace rpc

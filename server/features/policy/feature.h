// SPDX-License-Identifier: Apache-2.0
//
// feature.h: checks of values, and reviews of proposals (docs/design/policies.md).

#pragma once

#include <memory>

#include "server/features/links.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakePolicyFeature(const FeatureHost& host, FeatureLinks* links);

}  // namespace server

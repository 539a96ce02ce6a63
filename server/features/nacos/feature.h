// SPDX-License-Identifier: Apache-2.0
//
// feature.h: serves Nacos's clients on ports of their own (docs/design/nacos.md).

#pragma once

#include <memory>

#include "server/features/links.h"
#include "server/features/nacos/face.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeNacosFeature(const FeatureHost& host, FeatureLinks* links);

// Without `face`, the metrics have no values.
void WriteNacosMetrics(const nacos::Face* face, MetricsPage* page);

}  // namespace server

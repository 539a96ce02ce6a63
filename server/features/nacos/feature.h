// SPDX-License-Identifier: Apache-2.0
//
// feature.h: serves Nacos's clients on ports of their own (docs/design/nacos.md).

#pragma once

#include <memory>

#include "server/features/links.h"
#include "server/features/nacos/frontend.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeNacosFeature(const FeatureHost& host, FeatureLinks* links);

// Without `frontend`, the metrics have no values.
void WriteNacosMetrics(const nacos::Frontend* frontend, MetricsPage* page);

}  // namespace server

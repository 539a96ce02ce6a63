// SPDX-License-Identifier: Apache-2.0
//
// feature.h: serves Nacos's clients on ports of their own (docs/design/nacos.md).

#pragma once

#include <memory>

#include "server/features/links.h"
#include "server/features/nacos/naming/naming.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeNacosFeature(const FeatureHost& host, FeatureLinks* links);

// Without `naming`, the metrics have no values.
void WriteNacosMetrics(const nacos::Naming* naming, MetricsPage* page);

}  // namespace server

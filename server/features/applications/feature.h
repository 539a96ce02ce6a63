// SPDX-License-Identifier: Apache-2.0
//
// feature.h: the feature that keeps the reports of applications. With them it rolls changes out in
// stages, and waits until a write is accepted (docs/design/rollouts.md).

#pragma once

#include <map>
#include <memory>

#include "proto/rollout.pb.h"
#include "server/features/links.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeApplicationsFeature(const FeatureHost& host,
                                                 const FeatureLinks& links);

// `counts` has the number of applications in each state.
void WriteApplicationMetrics(const std::map<std::string, int64_t>& counts,
                             const std::map<int64_t, datum::policy::Progress>& rollouts,
                             MetricsPage* page);

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// feature.h: history, search, apply, rollback and retention (docs/design/history.md).

#pragma once

#include <memory>

#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeConfigurationFeature(const FeatureHost& host);

}  // namespace server

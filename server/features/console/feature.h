// SPDX-License-Identifier: Apache-2.0
//
// feature.h: the web console: its page, its service, and the reports that ask all members
// (docs/design/console.md).

#pragma once

#include <memory>

#include "server/features/links.h"
#include "server/parts/feature.h"

namespace server {

std::unique_ptr<Feature> MakeConsoleFeature(const FeatureHost& host, const FeatureLinks& links);

}  // namespace server

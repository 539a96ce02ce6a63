// SPDX-License-Identifier: Apache-2.0

#include "server/parts/feature.h"

namespace server {

Features MakeFeatures(const FeatureHost& host) { return {}; }

}  // namespace server

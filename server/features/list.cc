// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/feature.h"
#include "server/features/configuration/feature.h"
#include "server/features/console/feature.h"
#include "server/features/nacos/feature.h"
#include "server/features/policy/feature.h"

namespace server {

Features MakeFeatures(const FeatureHost& host) {
  FeatureLinks links;
  Features features;
  features.push_back(MakeConfigurationFeature(host));
  features.push_back(MakePolicyFeature(host, &links));
  features.push_back(MakeNacosFeature(host, &links));
  features.push_back(MakeApplicationsFeature(host, links));
  features.push_back(MakeConsoleFeature(host, links));
  return features;
}

}  // namespace server

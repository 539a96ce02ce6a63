// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/feature.h"

#include "base/worker.h"
#include "server/features/configuration/configuration_service.h"
#include "server/features/configuration/retention_keeper.h"
#include "server/features/configuration/retention_service.h"
#include "server/features/configuration/time_keeper.h"

namespace server {
namespace {

class ConfigurationFeature final : public Feature {
 public:
  ConfigurationFeature(LocalMember* member, ClientCalls* calls, const ViewReads::RunLong& reads)
      : configuration_(&calls->gate, &calls->space_gate, &member->state, &calls->answer_memory,
                       reads),
        retention_(&calls->gate, &member->state, &member->quota, ThreadsOf(reads)),
        retention_keeper_(&calls->gate, &member->state, &member->quota),
        time_keeper_(&calls->gate, &member->state, member->config.data_dir + "/log/calendar") {
    configuration_.Register(&calls->registry);
    retention_.Register(&calls->registry);
    const auto on_change = [this](const auto&...) { worker_.KeepAwake(); };
    member->Observe({on_change, on_change});
  }

  void Start() override {
    const auto step = [this] {
      retention_.EndWaits();
      time_keeper_.Step();
      return retention_keeper_.Step();
    };
    worker_.Repeat("retention", step, /*rest=*/std::chrono::milliseconds(250));
  }

  // The worker runs until now, because it ends the calls that wait for a retention pass.
  void FinishStop() override {
    worker_.Stop();
    worker_.Join();
  }

 private:
  ConfigurationService configuration_;
  RetentionService retention_;
  RetentionKeeper retention_keeper_;
  TimeKeeper time_keeper_;
  base::Worker worker_;
};

}  // namespace

std::unique_ptr<Feature> MakeConfigurationFeature(const FeatureHost& host) {
  return std::make_unique<ConfigurationFeature>(host.member, host.calls,
                                                host.services->large_reads());
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/feature.h"

#include <array>

#include "server/features/console/assets.h"
#include "server/features/console/browse_service.h"
#include "server/features/console/page.h"
#include "server/features/console/reports/cluster_report.h"
#include "server/features/console/reports/health_report.h"
#include "server/features/console/reports/load_history.h"
#include "server/features/console/reports/watchers_report.h"

namespace server {
namespace {

class ConsoleFeature final : public Feature {
 public:
  ConsoleFeature(LocalMember* member, ClientCalls* calls, Services* services,
                 const FeatureLinks& links)
      : member_(member),
        browse_(&calls->gate, &member->state, &calls->answer_memory, services->large_reads()),
        load_(&member->metrics.calls().reads(), &member->metrics.calls().writes(),
              member->clock.Now()),
        cluster_(member->SurveyParts(), member, &calls->registry),
        health_(member->SurveyParts(), member, &load_, services->scheduled_backups(),
                &calls->registry),
        watchers_(member->SurveyParts(), &calls->gate, &member->watch_hub, links.list_listeners,
                  &calls->registry) {
    browse_.Register(&calls->registry);
    calls->AddCheck([this] { load_.Sample(member_->clock.Now()); });
  }

  void Start() override { LogConsoleUrl(member_->config); }

  void BeginStop() override {
    for (Survey* survey : Surveys()) survey->BeginStop();
  }

  void FinishStop() override {
    for (Survey* survey : Surveys()) survey->FinishStop();
  }

  std::string Greeting() const override {
    const Config& config = member_->config;
    const bool is_served = config.console != "off" && config.enable_grpc_gateway;
    const std::string url = is_served ? ConsoleUrl(config) : "";
    return url.empty() ? "" : "  Console:  " + url + "\n";
  }

 private:
  std::array<Survey*, 3> Surveys() {
    return {&cluster_.survey(), &health_.survey(), &watchers_.survey()};
  }

  const LocalMember* const member_;
  BrowseService browse_;
  LoadHistory load_;
  ClusterReport cluster_;
  HealthReport health_;
  WatchersReport watchers_;
};

}  // namespace

std::unique_ptr<Feature> MakeConsoleFeature(const FeatureHost& host, const FeatureLinks& links) {
  const Config& config = host.member->config;
  if (config.console != "off") {
    host.router->Add(std::string(kConsolePath), {Port::kClient}, Router::Methods::kAny,
                     ConsolePage(config, ConsoleAssets()));
  }
  return std::make_unique<ConsoleFeature>(host.member, host.calls, host.services, links);
}

}  // namespace server

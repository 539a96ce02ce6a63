// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/feature.h"

#include <algorithm>
#include <array>

#include "base/worker.h"
#include "server/features/applications/applications_report.h"
#include "server/features/applications/rollout_reads.h"
#include "server/features/applications/rollout_runner.h"

namespace server {
namespace {

bool IsPolicyRecord(const store::WriteOperation& write) {
  return write.family == store::Family::kApplied && write.key.starts_with(store::kPolicyRecords);
}

class ApplicationsFeature final : public Feature {
 public:
  ApplicationsFeature(LocalMember* member, ClientCalls* calls, const ViewReads::RunLong& reads,
                      const FeatureLinks& links)
      : reads_(&calls->gate, &member->state, &calls->answer_memory, reads),
        applications_(member->SurveyParts(), &calls->gate, &calls->registry),
        runner_(member->SurveyParts(), &calls->gate, &applications_, links.check_rollout,
                std::bind_front(&ClientCalls::AuditApply, calls)),
        rollouts_(member->SurveyParts(), &calls->gate, &reads_, &runner_, &calls->registry) {
    const auto on_commit = [this](std::span<const store::WriteOperation> batch) {
      applications_.OnCommit(batch);
      if (std::ranges::any_of(batch, IsPolicyRecord)) Wake();
    };
    const auto on_installed = [this] {
      applications_.OnInstalled();
      Wake();
    };
    member->Observe({.on_commit = on_commit, .on_installed = on_installed});
  }

  void Start() override {
    counter_.Repeat("reports", [this] { return applications_.Recount(); });
    applications_.trials().Start();
    runner_.Start();
  }

  void BeginStop() override {
    counter_.Stop();
    runner_.Stop();
    applications_.trials().Stop();
    applications_.EndReports();
    for (Survey* survey : Surveys()) survey->BeginStop();
  }

  void FinishStop() override {
    counter_.Join();
    for (Survey* survey : Surveys()) survey->FinishStop();
  }

  void WriteMetrics(MetricsPage* page) const override {
    WriteApplicationMetrics(applications_.counts(), page);
  }

 private:
  void Wake() {
    applications_.trials().Wake();
    runner_.Wake();
  }

  std::array<Survey*, 3> Surveys() {
    return {&applications_.survey(), &runner_.survey(), &rollouts_.survey()};
  }

  const ViewReads reads_;
  ApplicationsReport applications_;
  RolloutRunner runner_;
  RolloutReads rollouts_;
  base::Worker counter_;
};

}  // namespace

std::unique_ptr<Feature> MakeApplicationsFeature(const FeatureHost& host,
                                                 const FeatureLinks& links) {
  return std::make_unique<ApplicationsFeature>(host.member, host.calls,
                                               host.services->large_reads(), links);
}

void WriteApplicationMetrics(const std::map<std::string, int64_t>& counts, MetricsPage* page) {
  MetricsPage::Metric applications = page->Gauge(
      "datum_applications",
      "The applications that report to this member, by their `state`: current, lagging, "
      "needs_restart, refusing or unknown.");
  for (const auto& [state, count] : counts)
    applications.Add(static_cast<double>(count), {{"state", state}});
}

}  // namespace server

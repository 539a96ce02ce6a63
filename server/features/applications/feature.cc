// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/feature.h"

#include <algorithm>
#include <array>
#include <utility>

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
    const auto on_commit = [this,
                            state = &member->state](std::span<const store::WriteOperation> batch) {
      applications_.OnCommit(batch);
      const raft::Term term = state->applied_term();
      if (std::exchange(term_, term) != term || std::ranges::any_of(batch, IsPolicyRecord)) Wake();
    };
    const auto on_installed = [this] {
      applications_.OnInstalled();
      Wake();
    };
    member->Observe({.on_commit = on_commit, .on_installed = on_installed});
  }

  void Start() override {
    applications_.Start();
    runner_.Start();
  }

  void BeginStop() override {
    runner_.Stop();
    applications_.Stop();
    for (Survey* survey : Surveys()) survey->BeginStop();
  }

  void FinishStop() override {
    for (Survey* survey : Surveys()) survey->FinishStop();
  }

  void WriteMetrics(MetricsPage* page) const override {
    WriteApplicationMetrics(applications_.counts(), runner_.progress(), page);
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
  // The term of the last commit.
  raft::Term term_;
};

}  // namespace

std::unique_ptr<Feature> MakeApplicationsFeature(const FeatureHost& host,
                                                 const FeatureLinks& links) {
  return std::make_unique<ApplicationsFeature>(host.member, host.calls,
                                               host.services->large_reads(), links);
}

void WriteApplicationMetrics(const std::map<std::string, int64_t>& counts,
                             const std::map<int64_t, datum::policy::Progress>& rollouts,
                             MetricsPage* page) {
  MetricsPage::Metric applications = page->Gauge(
      "datum_applications",
      "The applications that report to this member, by their `state`: current, lagging, "
      "needs_restart, refusing or unknown.");
  for (const auto& [state, count] : counts)
    applications.Add(static_cast<double>(count), {{"state", state}});
  MetricsPage::Metric waiting = page->Gauge(
      "datum_waiting_rollouts",
      "On the leader: the rollouts that wait, by their `reason`: applications, canary, restart, "
      "rollout, space or user.");
  for (const char* reason : {"applications", "canary", "restart", "rollout", "space", "user"}) {
    const auto waits = [&](const auto& each) { return each.second.waits_for() == reason; };
    waiting.Add(static_cast<double>(std::ranges::count_if(rollouts, waits)), {{"reason", reason}});
  }
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/feature.h"

#include "base/thread_pool.h"
#include "server/features/policy/policies.h"
#include "server/features/policy/policy_metrics.h"

namespace server {
namespace {

class PolicyFeature final : public Feature {
 public:
  PolicyFeature(LocalMember* member, ClientCalls* calls, const ViewReads::RunLong& reads,
                FeatureLinks* links)
      : machine_(member->storage->machine.get()),
        policies_(&calls->gate, &calls->space_gate, &member->quota, &member->state,
                  &calls->answer_memory, {reads, value_checks_.Poster(), dry_runs_.Poster()},
                  member->config.memory_bytes) {
    policies_.Register(&calls->registry);
    calls->AddCheck([this] { policies_.proposals().EndExpired(); });
    links->check_rollout = std::bind_front(&policy::WriteChecks::CheckRollout, &policies_.checks());
  }

  void FinishStop() override {
    value_checks_.Stop();
    dry_runs_.Stop();
  }

  void WriteMetrics(MetricsPage* page) const override { WritePolicyMetrics(machine_, page); }

 private:
  const store::KvMachine* const machine_;
  // A slow policy holds one thread. CheckQueue bounds the jobs, and CheckMemory their trees.
  base::ThreadPool value_checks_{"value checks", 8, SIZE_MAX};
  base::ThreadPool dry_runs_{"dry runs", 4, SIZE_MAX};
  policy::Policies policies_;
};

}  // namespace

std::unique_ptr<Feature> MakePolicyFeature(const FeatureHost& host, FeatureLinks* links) {
  return std::make_unique<PolicyFeature>(host.member, host.calls, host.services->large_reads(),
                                         links);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/policy/policy_metrics.h"

#include <algorithm>
#include <memory>

#include "store/policy/policy_state.h"

namespace server {

void WritePolicyMetrics(const store::KvMachine* machine, MetricsPage* page) {
  std::shared_ptr<const store::View> view;
  const auto take = [&](const std::shared_ptr<const store::View>& newest) {
    view = newest;
    return absl::OkStatus();
  };
  const bool is_known = machine != nullptr && machine->WithView(take).ok();
  MetricsPage::Metric policies = page->Gauge("datum_policies", "The number of policies.");
  if (is_known) policies.Add(static_cast<double>(view->policy->policies->all().size()));
  MetricsPage::Metric open =
      page->Gauge("datum_open_proposals", "Proposals that wait for a review.");
  const auto is_open = [](const auto& each) {
    return each.second->proposal().state() == store::Proposal::OPEN &&
           !store::IsRolling(each.second->proposal());
  };
  if (is_known)
    open.Add(static_cast<double>(std::ranges::count_if(view->policy->proposals, is_open)));
  MetricsPage::Metric rollouts =
      page->Gauge("datum_open_rollouts", "Rollouts that run or are paused.");
  const auto rolls = [](const auto& each) { return store::IsRolling(each.second->proposal()); };
  if (is_known)
    rollouts.Add(static_cast<double>(std::ranges::count_if(view->policy->proposals, rolls)));
  MetricsPage::Metric bytes = page->Gauge(
      "datum_policy_bytes", "The part of the store's size that policies and proposals take.");
  if (is_known) bytes.Add(static_cast<double>(view->numbers.policy_bytes));
}

}  // namespace server

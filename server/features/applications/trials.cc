// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/trials.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status.h"
#include "server/features/applications/seats.h"
#include "server/features/configuration/edits.h"
#include "store/ancestry/ancestry.h"
#include "store/policy/rollout_moves.h"

namespace server {
namespace {

using datum::applications::ReportRequest;
using datum::applications::ReportResponse;
using datum::config::Edit;

// A large stage must not fill the memory for clients at once.
constexpr size_t kBurstBytes = 2 << 20;
constexpr base::Duration kBurstPause = std::chrono::milliseconds(50);
constexpr base::Duration kTrialsPause = std::chrono::seconds(1);

std::string TrialFor(const ReportRequest& report, const store::ProposalRecord& record,
                     const datum::config::ApplyRequest& plan) {
  ReportResponse response;
  datum::applications::Trial& trial = *response.mutable_trial();
  trial.set_rollout(record.proposal().id());
  trial.set_based_on(record.based_on());
  for (const datum::policy::Canary& seat : record.canaries()) {
    if (seat.id() == report.id() && (report.starts() || !seat.before().failing().empty()))
      *trial.mutable_before() = seat.before();
  }
  for (const Edit& edit : plan.edits()) {
    const auto has_key = [&](const std::string& prefix) { return edit.key().starts_with(prefix); };
    if (!ChangesKey(edit) || std::ranges::none_of(report.prefixes(), has_key)) continue;
    auto& change = *trial.add_changes();
    change.set_key(edit.key());
    change.set_value(edit.value());
    change.set_deleted(edit.action() == Edit::DELETE);
    change.set_mod_revision(edit.mod_revision());
  }
  return response.SerializeAsString();
}

std::string EndOfTrial(const store::ProposalRecord* last) {
  ReportResponse response;
  response.mutable_trial()->set_written_as(last == nullptr ? 0 : last->proposal().revision());
  return response.SerializeAsString();
}

}  // namespace

void Trials::Start() {
  // An error needs no handling here, because State reports damage itself.
  const auto step = [this] { return Send().value_or(false) ? kBurstPause : kTrialsPause; };
  worker_.Repeat("trials", step, base::Worker::kUntilWoken);
}

void Trials::Stop() {
  worker_.Stop();
  worker_.Join();
  sent_.clear();
}

absl::StatusOr<bool> Trials::Send() {
  // An application reports after a linearizable read. So a view that is taken after the reports is
  // not older than the application's keys.
  const auto entries = table_.All();
  if (entries.empty() && sent_.empty()) return false;
  worker_.KeepAwake();
  std::shared_ptr<const store::View> view;
  RETURN_IF_ERROR(state_.WithView([&](const auto& newest) {
    view = newest;
    return absl::OkStatus();
  }));
  ASSIGN_OR_RETURN(const store::Ancestry recorded, store::ReadAncestry(*view->reader));
  const uint64_t parent = store::ParentOf(store::AncestryIn(gate_.options().cluster_id, recorded));
  const bool is_in_charge = gate_.CheckInCharge().ok();
  const auto canaries = is_in_charge ? store::Canaries(*view->policy) : store::Canaries();

  const auto before = std::exchange(sent_, {});
  std::map<int64_t, std::vector<std::pair<ApplicationTable::Owner, const ReportRequest*>>> due;
  for (const auto& [call, entry] : entries) {
    const ReportRequest& report = entry->application.report();
    const int64_t rollout = canaries.RolloutOf(report.id(), entry->application.user());
    const bool is_canary = rollout != 0 && (report.tries() || report.starts()) &&
                           view->policy->FindProposal(rollout)->parent() == parent &&
                           CheckPrefixes(store::Access(*view->auth, entry->caller), report).ok();
    const bool is_new = !before.contains(call);
    const int64_t last = is_new ? report.rollout() : sent_[call] = before.at(call);
    if (is_canary && (is_new || last != rollout)) due[rollout].emplace_back(call, &report);
    // The start waits while the leader may still give it a seat.
    if (is_new && last == 0 && !is_canary && report.starts() &&
        !(is_in_charge && HasSeatForStart(*view->policy, report))) {
      call->Write("");
      sent_[call] = 0;
    }
    // End the last trial also before a new one, which does not say whether the last was written.
    if (last == 0 || (is_canary && last == rollout)) continue;
    // The values may have frozen the canary before it could report them.
    if (report.rollout() != last) table_.NoteTrial(call, last);
    call->Write(EndOfTrial(view->policy->FindProposal(last)));
    sent_[call] = 0;
  }
  size_t bytes = 0;
  for (const auto& [id, calls] : due) {
    ASSIGN_OR_RETURN(auto txn, store::ReadOutline(*view->reader, id));
    RETURN_IF_ERROR(store::AddProposedValues(*view->reader, id, &txn));
    const datum::config::ApplyRequest plan = RequestOfPlan(std::move(txn));
    for (const auto& [call, report] : calls) {
      if (bytes > kBurstBytes) return true;
      bytes += call->Write(TrialFor(*report, *view->policy->FindProposal(id), plan));
      sent_[call] = id;
    }
  }
  return false;
}

}  // namespace server

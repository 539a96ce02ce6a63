// SPDX-License-Identifier: Apache-2.0

#include "store/policy/rollout_moves.h"

#include <algorithm>
#include <set>

namespace store {
namespace {

using datum::policy::Canary;
using datum::policy::Rollout;
using datum::policy::SteerRequest;

Rollout& NextEdition(ProposalRecord* record) {
  record->set_edition(record->edition() + 1);
  return *record->mutable_proposal()->mutable_rollout();
}

void EndStage(ProposalRecord* record) {
  Rollout& rollout = *record->mutable_proposal()->mutable_rollout();
  if (!HasChosen(rollout)) rollout.add_sizes(record->canaries_size());
  rollout.set_stage(rollout.stage() + 1);
  record->clear_baked_ms();
}

}  // namespace

Canaries CanariesOf(const PolicyState& state) {
  Canaries all;
  for (const auto& [id, record] : state.proposals) {
    for (const Canary& canary : record->canaries()) all[canary.id()] = id;
  }
  return all;
}

uint64_t ProcessOf(uint64_t application) {
  // A small id is not random: a script may count its applications from 1.
  return application <= UINT32_MAX ? application : application & ~uint64_t{UINT16_MAX};
}

int64_t RolloutOfProcess(const Canaries& canaries, uint64_t application) {
  const auto first = canaries.lower_bound(ProcessOf(application));
  const bool has_one = first != canaries.end() && ProcessOf(first->first) == ProcessOf(application);
  return has_one ? first->second : 0;
}

bool TakeStep(const datum::policy::RolloutStep& step, const Canaries& taken,
              ProposalRecord* record) {
  if (step.edition() != record->edition()) return false;
  Rollout& rollout = NextEdition(record);
  std::set<uint64_t> stopped;
  for (const Canary& canary : step.stopped().all()) stopped.insert(canary.id());
  for (Canary& canary : *record->mutable_canaries()) {
    if (stopped.contains(canary.id())) canary.set_state(Canary::STOPPED);
  }
  if (rollout.is_paused()) return false;
  if (HasPassedAll(rollout)) return step.write();
  if (HasChosen(rollout)) {
    if (step.has_baked_ms()) record->set_baked_ms(step.baked_ms());
    if (step.has_untried()) *record->mutable_untried() = step.untried();
    if (step.pass()) EndStage(record);
    return false;
  }
  const auto& chosen = step.choose().all();
  // Two rollouts may have chosen at the same time.
  const auto is_taken = [&](const Canary& canary) {
    const int64_t other = RolloutOfProcess(taken, canary.id());
    return taken.contains(canary.id()) || (other != 0 && other != record->proposal().id());
  };
  if (step.has_choose() && taken.size() + chosen.size() <= kCanariesMax &&
      std::ranges::none_of(chosen, is_taken)) {
    record->mutable_canaries()->MergeFrom(chosen);
    rollout.add_sizes(record->canaries_size());
  }
  return false;
}

void TakeSteer(const SteerRequest& request, ProposalRecord* record) {
  Rollout& rollout = NextEdition(record);
  const bool promotes = request.action() == SteerRequest::PROMOTE;
  if (promotes && request.stage() != rollout.stage()) return;
  rollout.set_is_paused(request.action() == SteerRequest::PAUSE);
  if (rollout.is_paused()) return;
  rollout.clear_was_restored();
  auto& canaries = *record->mutable_canaries();
  const auto stopped = std::remove_if(canaries.begin(), canaries.end(), [](const Canary& canary) {
    return canary.state() == Canary::STOPPED;
  });
  const bool has_gaps = stopped != canaries.end();
  canaries.erase(stopped, canaries.end());
  if (HasPassedAll(rollout)) return;
  if (promotes) {
    rollout.add_promoted(rollout.stage());
    EndStage(record);
  } else if (has_gaps) {
    rollout.mutable_sizes()->Truncate(rollout.stage());
    record->clear_baked_ms();
  }
}

void HaltIfRestored(uint64_t parent, ProposalRecord* record) {
  if (record->parent() == parent) return;
  record->set_parent(parent);
  record->clear_canaries();
  record->clear_untried();
  record->clear_baked_ms();
  Rollout& rollout = NextEdition(record);
  rollout.clear_stage();
  rollout.clear_sizes();
  rollout.clear_promoted();
  rollout.set_is_paused(true);
  rollout.set_was_restored(true);
}

}  // namespace store

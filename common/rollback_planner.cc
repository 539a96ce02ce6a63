// SPDX-License-Identifier: Apache-2.0

#include "common/rollback_planner.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/status.h"

namespace common {
namespace {

namespace config = datum::config;

// The states of one key. An empty Change means that the key does not exist.
struct States {
  config::Change old;
  // At the revision to undo.
  config::Change undone;
  config::Change present;
  bool is_unknown = false;
};

bool Exists(const config::Change& datum) { return datum.mod_revision() != 0; }

bool IsSame(const config::Change& a, const config::Change& b) {
  return Exists(a) == Exists(b) && a.value() == b.value() && a.lease() == b.lease();
}

absl::Status PlanKey(const config::RollbackRequest& request, States states, LeaseLives lives,
                     config::RollbackStep* step) {
  auto& [old, undone, present, is_unknown] = states;
  config::Edit& edit = *step->mutable_edit();
  edit.set_action(config::Edit::CHECK);
  edit.set_mod_revision(present.mod_revision());
  step->set_old_lease(old.lease());
  step->set_present_lease(present.lease());
  if (old.lease() != 0) {
    ASSIGN_OR_RETURN(const bool has_lease, lives(old.lease()));
    if (!has_lease) old.clear_lease();
    // The owner of the key is gone, so nobody would ever delete the key again.
    if (!has_lease && !request.without_lease()) step->set_skip(config::RollbackStep::LEASE_ENDED);
  }
  if (is_unknown) step->set_skip(config::RollbackStep::NOT_RETAINED);
  if (step->skip() != config::RollbackStep::NONE || IsSame(old, present)) return absl::OkStatus();
  step->set_changed_again(request.undo() > 0 && !IsSame(undone, present));
  if (request.with_present_values()) step->set_present_value(present.value());
  edit.set_action(Exists(old) ? config::Edit::PUT : config::Edit::DELETE);
  edit.set_value(old.value());
  edit.set_lease(old.lease());
  return absl::OkStatus();
}

}  // namespace

absl::Status PlanRollback(const config::RollbackRequest& request, ReadKeysPage read,
                          LeaseLives lives, config::RollbackResponse* response) {
  if (request.undo() < 0 || request.planned_at() < 0)
    return absl::InvalidArgumentError("datum: a revision must not be negative");
  config::ReadRequest wanted;
  wanted.set_key(request.key());
  wanted.set_range_end(request.range_end());
  wanted.set_page(request.page());
  std::map<std::string, States> keys;
  std::string& next = *response->mutable_next();
  const auto add = [&](config::Change States::* state) -> absl::StatusOr<int64_t> {
    ASSIGN_OR_RETURN(config::ReadResponse page, read(wanted));
    if (state == &States::present && (page.lacks_deleted_keys() || !page.unknown_keys().empty()))
      return absl::OutOfRangeError("datum: a compaction has overtaken the plan; try again");
    for (config::Change& datum : *page.mutable_datums()) (keys[datum.key()].*state).Swap(&datum);
    for (const std::string& key : page.unknown_keys()) keys[key].is_unknown = true;
    if (page.lacks_deleted_keys()) response->set_lacks_deleted_keys(true);
    // The token of a page is its first key. The plan ends with the shortest page, so later reads
    // stop there. A state with few keys would otherwise walk past all others for each page.
    if (!page.next().empty()) wanted.set_range_end(next = page.next());
    return page.revision();
  };
  wanted.mutable_at()->set_revision(request.planned_at());
  ASSIGN_OR_RETURN(const int64_t planned_at, add(&States::present));
  *wanted.mutable_at() = request.at();
  if (request.undo() > 0) {
    wanted.mutable_at()->set_revision(request.undo());
    RETURN_IF_ERROR(add(&States::undone).status());
    // Revision 0 would mean now.
    wanted.mutable_at()->set_revision(std::max<int64_t>(request.undo() - 1, 1));
  }
  ASSIGN_OR_RETURN(const int64_t revision, add(&States::old));
  response->set_revision(revision);
  response->set_planned_at(planned_at);
  if (request.range_end().empty() && response->lacks_deleted_keys()) {
    keys[request.key()].is_unknown |= !Exists(keys[request.key()].old);
    response->clear_lacks_deleted_keys();
  }
  std::map<int64_t, absl::StatusOr<bool>> leases;
  const auto ask_once = [&](int64_t id) {
    return leases.contains(id) ? leases[id] : leases[id] = lives(id);
  };
  for (auto& [key, states] : keys) {
    if (!next.empty() && key >= next) break;
    if (request.undo() > 0 && !states.is_unknown && IsSame(states.old, states.undone)) continue;
    config::RollbackStep* const step = response->add_steps();
    step->mutable_edit()->set_key(key);
    RETURN_IF_ERROR(PlanKey(request, std::move(states), ask_once, step));
  }
  return absl::OkStatus();
}

}  // namespace common

// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/age/sealed.h"
#include "base/status.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/progress.h"
#include "client/ctl/text.h"
#include "client/request.h"
#include "common/rollback_planner.h"
#include "store/policy/refusal.h"

namespace client {
namespace {

using datum::config::RollbackRequest;
using datum::config::RollbackResponse;
using datum::config::RollbackStep;

absl::StatusOr<RollbackResponse> PlanPage(const Client& client, const RollbackRequest& request) {
  absl::StatusOr<RollbackResponse> page = client.PlanRollback(request);
  if (!absl::IsUnimplemented(page.status())) return page;
  // Servers before 0.4 lack the method.
  RETURN_IF_ERROR(common::PlanRollback(request, std::bind_front(&Client::Read, &client),
                                       std::bind_front(LeaseLives, std::cref(client)),
                                       &page.emplace()));
  return page;
}

absl::StatusOr<RollbackResponse> PlanAllPages(const Client& client, const PrefixArguments& wanted) {
  const etcdserverpb::RangeRequest range = PrefixOf(wanted.prefix.value_or(""));
  RollbackRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  *request.mutable_at() = wanted.to.value_or(Moment());
  request.set_undo(wanted.undo);
  request.set_without_lease(wanted.without_lease);
  request.set_with_present_values(wanted.rollback_on_refusal);
  RollbackResponse all;
  LateProgress progress("Read", 0, "keys");
  for (size_t bytes = 0; bytes <= size_t{1} << 30;) {
    absl::StatusOr<RollbackResponse> planned = PlanPage(client, request);
    // The undo that `edit` prints must work for a user with rights on only that key.
    if (absl::IsPermissionDenied(planned.status()) && wanted.undo > 0 && bytes == 0) {
      request.clear_range_end();
      if (auto one = PlanPage(client, request); one.ok() && one->steps_size() == 1) {
        std::cerr << "Note: you may not read all keys with this prefix, so this undoes one key\n";
        return one;
      }
    }
    ASSIGN_OR_RETURN(const RollbackResponse page, std::move(planned));
    all.MergeFrom(page);
    if (page.next().empty()) return all;
    bytes += page.SpaceUsedLong();
    progress.Add(static_cast<uint64_t>(page.steps_size()));
    request.mutable_at()->set_revision(page.revision());
    request.set_planned_at(page.planned_at());
    request.set_page(page.next());
  }
  return absl::ResourceExhaustedError("the keys need more than 1 GiB; give a longer prefix");
}

absl::Status CheckPlanned(const Client& client, const PrefixArguments& wanted,
                          const RollbackResponse& planned) {
  KeysAtMoment old = {.revision = planned.revision(),
                      .lacks_deleted_keys = planned.lacks_deleted_keys()};
  for (const RollbackStep& step : planned.steps()) {
    if (step.skip() == RollbackStep::NOT_RETAINED) old.unknown_keys.insert(step.edit().key());
  }
  if (const absl::Status complete = old.CheckComplete(); !complete.ok() && !wanted.partial) {
    return absl::OutOfRangeError(absl::StrCat(
        complete.message(), ". Nothing was written. --partial restores the other keys"));
  }
  if (!planned.steps().empty()) return absl::OkStatus();
  const std::string prefix = wanted.prefix.value_or("");
  if (const Surprises unused = IfUnused(client, prefix); !unused.empty())
    return absl::NotFoundError(unused.front());
  if (wanted.undo == 0) return absl::OkStatus();
  return absl::NotFoundError(
      absl::StrCat("revision ", wanted.undo, " has changed no key in ", GoQuoted(prefix)));
}

void AddStep(const RollbackStep& step, KeysAtMoment* present, Plan* plan) {
  const std::string& key = step.edit().key();
  if (step.edit().mod_revision() != 0) {
    present->datums[key].set_key(key);
    present->datums[key].set_value(step.present_value());
    present->datums[key].set_mod_revision(step.edit().mod_revision());
    present->datums[key].set_lease(step.present_lease());
  }
  const std::string lease = absl::StrCat("its lease ", absl::Hex(step.old_lease()));
  if (step.skip() == RollbackStep::LEASE_ENDED)
    return plan->Skip(key, lease + " has ended; --without-lease restores it");
  if (step.skip() != RollbackStep::NONE) return plan->Skip(key, "its old state is not retained");
  if (step.old_lease() == 0) return plan->Add(step.edit());
  plan->Add(step.edit(),
            step.edit().lease() != 0 ? "with " + lease : "without " + lease + ", which has ended");
}

// In apply, "/shop" means "/shop/". Here it includes "/shop-eu/".
void WarnOfScope(Plan* plan) {
  const std::string& prefix = plan->prefix();
  std::vector<std::string> keys = plan->Keys(Plan::kChanged);
  if (prefix == "/" && !keys.empty()) plan->Warn("the prefix \"/\" is the top of the store");
  std::erase_if(keys, [&](const auto& key) { return (key + "/").starts_with(prefix + "/"); });
  if (keys.empty() || absl::ascii_ispunct(prefix.back())) return;
  plan->Warn(absl::StrCat("this changes ", Examples(keys), " outside of ", GoQuoted(prefix + "/"),
                          ", because the prefix has no slash at its end"));
}

Exit RunRollback(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const Client& client = *command->client;
  const std::string prefix = wanted.prefix.value_or("");
  const bool undoes = wanted.undo > 0;
  if (!undoes && !wanted.to.has_value()) {
    return Fail(absl::InvalidArgumentError("--to is required, or --undo"), kBadUsage);
  }
  if (prefix.empty() && !undoes) return RefuseEmptyPrefix();
  RETURN_IF_ERROR(FindClusterInCharge(client, prefix));
  ASSIGN_OR_RETURN(RollbackResponse planned, PlanAllPages(client, wanted));
  RETURN_IF_ERROR(CheckPlanned(client, wanted, planned));
  // Puts come before deletes, because watchers and the history had that order in earlier releases.
  std::stable_partition(planned.mutable_steps()->pointer_begin(),
                        planned.mutable_steps()->pointer_end(), [](const RollbackStep* step) {
                          return step->edit().action() != datum::config::Edit::DELETE;
                        });
  KeysAtMoment present{planned.planned_at()};
  Plan plan(prefix, &present, /*owns_prefix=*/!undoes);
  std::vector<std::string> later;
  std::vector<std::string> secrets;
  for (const RollbackStep& step : planned.steps()) {
    AddStep(step, &present, &plan);
    if (step.changed_again()) later.push_back(step.edit().key());
    if (age::IsSealed(step.edit().value())) secrets.push_back(step.edit().key());
  }
  if (!secrets.empty()) {
    plan.Warn("this brings back " + Examples(secrets, "old secret") +
              ". A password may no longer work, or be sealed for a former identity");
  }
  if (!later.empty()) plan.Warn("this also takes back later changes of " + Examples(later));
  if (!undoes) {
    plan.WarnOfDeletions();
    WarnOfScope(&plan);
  }
  const std::string title = undoes ? absl::StrCat(store::kUndoMessageStart, wanted.undo)
                                   : absl::StrCat("Rollback to revision ", planned.revision());
  if (command->arguments.format != OutputFormat::kJson) std::cout << title << "\n";
  return WriteAndWait(*command, &plan, wanted.message.empty() ? title : wanted.message,
                      Asks::kAlways);
}

}  // namespace

void AddRollback(CLI::App* parent, Arguments* arguments) {
  PrefixArguments* const keys = &arguments->keys;
  CLI::App* const app =
      AddVerb(parent, "rollback", "Writes an old state of a prefix again. Only for Datum",
              {RunRollback, kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  AddText(app, "prefix", &keys->prefix, "the prefix of the keys")->required();
  CLI::Option* const to = AddWhen(app, "--to", &keys->to, "the moment to go back to");
  app->add_option("--undo", keys->undo, "in place of --to: take back only this revision's changes")
      ->check(CheckAboveZero, "POSITIVE")
      // Read the number as decimal, as --to does. CLI11 would take 010 for octal.
      ->transform([](const std::string& text) {
        int64_t number = 0;
        return absl::SimpleAtoi(text, &number) ? absl::StrCat(number) : text;
      })
      ->excludes(to);
  AddRolloutFlags(app, keys);
  app->add_flag("--without-lease", keys->without_lease,
                "restore keys whose lease has ended, as keys without a lease");
  app->add_flag("--partial", keys->partial,
                "go on if the old state of some keys is not retained, and leave them as they are");
  AddExamples(app, {"rollback /shop/ --to '10m ago'", "rollback /shop/ --undo 42"});
}

}  // namespace client

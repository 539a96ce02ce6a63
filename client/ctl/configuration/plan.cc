// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/plan.h"

#include <iostream>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/applications/stages.h"
#include "client/ctl/configuration/rivals.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/json.h"
#include "client/ctl/review/policies.h"
#include "client/ctl/text.h"
#include "common/rollback_planner.h"
#include "store/policy/stages.h"

namespace client {
namespace {

using datum::config::ApplyRequest;
using datum::config::Change;
using datum::config::Edit;

constexpr int kTries = 3;

// After "leader changed", the request has certainly not been applied.
absl::StatusOr<datum::config::ApplyResponse> Send(const Client& client,
                                                  const ApplyRequest& request) {
  auto response = client.Apply(request);
  for (int tries = 1; tries < kTries && response.status().message() == "etcdserver: leader changed";
       ++tries) {
    response = client.Apply(request);
  }
  if (!IsInDoubt(response.status())) return response;
  return absl::UnavailableError(absl::StrCat(
      response.status().message(), ". Either all or nothing was written; run the command again"));
}

Edit EditOf(const std::string& key, Edit::Action action) {
  Edit edit;
  edit.set_key(key);
  edit.set_action(action);
  return edit;
}

// The longest folder that has all the keys. Requires: there is a key.
std::string CommonFolder(const std::vector<std::string>& keys) {
  std::string common = keys.front();
  for (const std::string& key : keys) {
    while (!key.starts_with(common)) common.pop_back();
  }
  return common.substr(0, common.rfind('/') + 1);
}

}  // namespace

Plan::Plan(std::string prefix, const KeysAtMoment* present, bool owns_prefix) : present_(*present) {
  request_.set_prefix(std::move(prefix));
  if (owns_prefix) request_.set_unchanged_since(present->revision);
}

void Plan::Add(Edit edit, std::string note) {
  const Change* const now = present_.Find(edit.key());
  edit.set_mod_revision(now == nullptr ? 0 : now->mod_revision());
  if (edit.action() == Edit::PUT) {
    lines_[edit.key()] = {now == nullptr ? "create" : "update", std::move(note)};
  } else if (edit.action() == Edit::DELETE) {
    const int64_t lease = now == nullptr ? 0 : now->lease();
    lines_[edit.key()] = {"delete",
                          lease == 0 ? "" : absl::StrCat("it has lease ", absl::Hex(lease))};
  }
  ++(edit.action() == Edit::CHECK ? unchanged_ : writes_);
  *request_.add_edits() = std::move(edit);
}

void Plan::Put(const std::string& key, std::string value, int64_t lease, std::string note) {
  const Change* const now = present_.Find(key);
  if (now != nullptr && now->value() == value && now->lease() == lease)
    return Add(EditOf(key, Edit::CHECK));
  Edit edit = EditOf(key, Edit::PUT);
  edit.set_value(std::move(value));
  edit.set_lease(lease);
  Add(std::move(edit), std::move(note));
}

void Plan::Delete(const std::string& key) { Add(EditOf(key, Edit::DELETE)); }

void Plan::Skip(const std::string& key, std::string reason) {
  lines_[key] = {"skip", std::move(reason)};
}

std::vector<std::string> Plan::Keys(Which which) const {
  std::vector<std::string> keys;
  for (const Edit& edit : request_.edits()) {
    if (which == kAll || edit.action() == Edit::DELETE ||
        (which == kChanged && edit.action() == Edit::PUT)) {
      keys.push_back(edit.key());
    }
  }
  return keys;
}

void Plan::WarnOfDeletions() {
  std::vector<std::string> keys = Keys(kDeleted);
  if (2 * keys.size() > present_.datums.size()) {
    Warn(absl::StrCat("this deletes ", Examples(keys), " of the ", present_.datums.size(), " in ",
                      GoQuoted(prefix())));
  }
  std::erase_if(keys, [&](const std::string& key) { return present_.Find(key)->lease() == 0; });
  if (!keys.empty()) Warn("this deletes " + Examples(keys) + " that a program holds by a lease");
}

// The server checks this too, but a dry run must refuse what a real one would.
absl::Status Plan::CheckLimits(bool proposes) const {
  constexpr size_t kProposedBytesMax = datum::policy::ProposeRequest::PLAN_BYTES_MAX;
  if (proposes && writes_ > 0 && request_.ByteSizeLong() > kProposedBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("nothing was proposed: the plan has ", request_.ByteSizeLong(),
                     " bytes, and the limit is ", kProposedBytesMax, ". Split it by prefix"));
  }
  size_t bytes = request_.prefix().size();
  for (const Edit& edit : request_.edits()) bytes += edit.key().size() + edit.value().size();
  if (writes_ == 0 ||
      (request_.edits_size() <= ApplyRequest::EDITS_MAX && bytes <= ApplyRequest::BYTES_MAX)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "nothing was written: the change compares ", request_.edits_size(), " keys and has ", bytes,
      " bytes, but one revision takes at most ", int{ApplyRequest::EDITS_MAX}, " keys and ",
      int{ApplyRequest::BYTES_MAX}, " bytes. Split it by prefix"));
}

std::string Plan::Summary() const {
  std::map<std::string_view, int> counts;
  for (const auto& [key, line] : lines_) ++counts[line.action];
  return absl::StrCat("Plan: ", counts["create"], " to create, ", counts["update"], " to update, ",
                      counts["delete"], " to delete, ", unchanged_, " unchanged",
                      counts["skip"] == 0 ? "" : absl::StrCat(", ", counts["skip"], " skipped"));
}

std::string Plan::Json(int64_t revision) const {
  const auto add = [](std::string* json, const std::pair<const std::string, Line>& line) {
    absl::StrAppend(json, R"({"key":")", absl::Base64Escape(line.first), R"(","action":")",
                    line.second.action, R"(","note":)", GoJsonString(line.second.note), "}");
  };
  const std::string proposed = proposal_.id() == 0 ? "" : R"(,"proposal":)" + GoJson(proposal_);
  return absl::StrCat(R"({"planned_at":)", present_.revision, R"(,"revision":)", revision, proposed,
                      R"(,"unchanged":)", unchanged_, R"(,"changes":[)",
                      absl::StrJoin(lines_, ",", add), "]}");
}

absl::StatusOr<int64_t> Plan::Submit(const Command& command) {
  const PrefixArguments& wanted = command.arguments.keys;
  if (!wanted.makes_proposal()) {
    auto response = Send(*command.client, request_);
    // The look for rivals may have used up a limit of requests.
    if (IsOverRequestLimit(response.status())) {
      absl::SleepFor(absl::Seconds(1));
      response = Send(*command.client, request_);
    }
    RETURN_IF_ERROR(response.status());
    return response->header().revision();
  }
  if (proposal_.id() == 0) RETURN_IF_ERROR(Propose(command));
  if (proposal_.undoes() != 0)
    std::cerr << "This takes rollout " << proposal_.undoes() << " back, so it needs no bake time\n";
  if (wanted.propose) return 0;
  ASSIGN_OR_RETURN(proposal_, FollowProposal(command, proposal_));
  return proposal_.revision();
}

absl::Status Plan::Propose(const Command& command) {
  const PrefixArguments& wanted = command.arguments.keys;
  datum::policy::ProposeRequest request;
  // A review takes time, in which the other keys of the folder may change.
  ApplyRequest& plan = *request.mutable_plan() = request_;
  plan.clear_unchanged_since();
  const auto is_check = [](const Edit& edit) { return edit.action() == Edit::CHECK; };
  auto& edits = *plan.mutable_edits();
  edits.erase(std::remove_if(edits.begin(), edits.end(), is_check), edits.end());
  request.set_ttl_seconds(absl::ToInt64Seconds(absl::Ceil(wanted.proposal_ttl, absl::Seconds(1))));
  datum::policy::StartRequest start;
  start.mutable_proposal()->Swap(&request);
  *start.mutable_strategy() = wanted.strategy;
  start.set_needs_review(wanted.propose);
  if (wanted.rolls_out() || wanted.waits())
    RETURN_IF_ERROR(CheckServerHasRollouts(*command.client));
  const auto response = WhileBusy(absl::Seconds(1), [&] {
    return wanted.rolls_out() ? command.client->RolloutStart(start)
                              : command.client->Propose(start.proposal());
  });
  if (!wanted.propose && IsInDoubt(response.status()))
    return absl::UnavailableError(
        absl::StrCat(response.status().message(),
                     ". The rollout may have begun; see `datumctl rollout list --all`"));
  RETURN_IF_ERROR(response.status());
  proposal_ = response->proposal();
  return absl::OkStatus();
}

absl::StatusOr<int64_t> Plan::Run(const Command& command, const std::string& message, Asks asks) {
  const PrefixArguments& wanted = command.arguments.keys;
  request_.set_message(message);
  request_.set_bypass_reason(wanted.bypass_reason);
  RETURN_IF_ERROR(CheckLimits(wanted.makes_proposal()));
  // With a longer timeout, datumctl waits by itself.
  if (wanted.waits() && (wanted.makes_proposal() ||
                         wanted.wait_timeout <= absl::Milliseconds(store::kRolloutTimeMaxMs)))
    *request_.mutable_wait() = WaitOf(wanted);
  if (request_.has_wait() && !wanted.makes_proposal())
    request_.mutable_wait()->set_expected(expected_);
  const bool is_json = command.arguments.format == OutputFormat::kJson;
  const bool writes = writes_ > 0 && !wanted.dry_run;
  ASSIGN_OR_RETURN(const Rivals rivals, FindRivals(command, *this));
  surprises_.insert(surprises_.end(), rivals.surprises.begin(), rivals.surprises.end());
  if (!writes) asks = Asks::kNever;
  if (!is_json || WillAsk(command.arguments, surprises_, asks)) {
    std::ostream& out = is_json ? std::cerr : std::cout;
    for (const auto& [key, line] : lines_) {
      out << line.action << " " << base::Printable(key);
      out << (line.note.empty() ? "" : " (" + line.note + ")") << "\n";
    }
    out << Summary() << std::endl;
  }
  absl::Status allowed;
  if (writes_ > 0 &&
      (!writes || !rivals.older.empty() || WillAsk(command.arguments, surprises_, asks)))
    allowed = AskPolicies(command, request_);
  if (allowed.ok())
    allowed = Confirm(command.arguments, surprises_, asks,
                      wanted.propose ? "Propose this?" : "Write this?");
  for (const auto& older : rivals.older) {
    // A change that is refused replaces nothing. A revert writes nothing, so no warning stops it.
    if (allowed.ok() || writes_ == 0) {
      RETURN_IF_ERROR(Replace(command, older));
    } else if (older.rollout().has_begun()) {
      std::cerr << "The older change goes on. To end it: datumctl rollout abort " << older.id()
                << "\n";
    }
  }
  RETURN_IF_ERROR(allowed);
  has_replaced_ = !rivals.older.empty();
  if (writes) proposal_ = rivals.same;
  const absl::StatusOr<int64_t> submitted = writes ? Submit(command) : 0;
  // A refusal names only the first bad value, and not the right that a bypass lacks.
  if (absl::IsInvalidArgument(submitted.status()) ||
      (absl::IsPermissionDenied(submitted.status()) && !wanted.bypass_reason.empty())) {
    absl::Status explained = AskPolicies(command, request_);
    if (explained.code() == submitted.status().code()) return explained;
  }
  RETURN_IF_ERROR(submitted.status());
  const int64_t revision = *submitted;
  if (is_json) {
    std::cout << Json(revision) << "\n";
  } else if (proposal_.id() != 0 && revision == 0) {
    std::cout << "Proposal " << proposal_.id() << " is open, with " << proposal_.approvers_size()
              << " of " << proposal_.approvals_needed() << " approvals\n";
    if (!proposal_.rollout().has_begun())
      std::cerr << "Another user approves it in the console, or with: datumctl proposal approve "
                << proposal_.id() << "\n";
  } else {
    std::cout << (writes ? absl::StrCat("Written as revision ", revision) : "Nothing was written")
              << "\n";
  }
  if (revision != 0) {
    const std::string scope = prefix().empty() ? CommonFolder(Keys(kChanged)) : prefix();
    std::vector<std::string> flags = {"--undo", absl::StrCat(revision)};
    if (!wanted.bypass_reason.empty() || wanted.undo > 0 ||
        (wanted.rolls_out() && !proposal_.rollout().has_quick_undo()))
      AddFlagsOfPolicies(command, request_, &flags);
    PrintUndo(command.arguments, "rollback", scope, flags);
  }
  return revision;
}

absl::StatusOr<int64_t> Plan::Undo(const Client& client, int64_t revision,
                                   const std::string& message) const {
  ApplyRequest inverse;
  inverse.set_message(message);
  inverse.set_bypass_reason(request_.bypass_reason());
  // The planner reads both states from this plan, because the history may be compacted by now.
  const auto read = [&](const datum::config::ReadRequest& wanted) {
    datum::config::ReadResponse page;
    for (const Edit& done : request_.edits()) {
      const Change* const before = present_.Find(done.key());
      if (wanted.at().revision() == revision - 1) {
        if (before != nullptr && done.action() != Edit::CHECK) *page.add_datums() = *before;
      } else if (done.action() == Edit::PUT) {
        Change* const written = page.add_datums();
        written->set_key(done.key());
        written->set_value(done.value());
        written->set_lease(done.lease());
        written->set_mod_revision(revision);
      }
    }
    return page;
  };
  datum::config::RollbackRequest undo;
  undo.set_undo(revision);
  datum::config::RollbackResponse planned;
  RETURN_IF_ERROR(
      common::PlanRollback(undo, read, std::bind_front(LeaseLives, std::cref(client)), &planned));
  for (const auto& step : planned.steps()) {
    if (step.edit().action() != Edit::CHECK) *inverse.add_edits() = step.edit();
  }
  // A retry is safe: the request compares each key, so it cannot be written twice.
  auto response = Send(client, inverse);
  for (int tries = 1; tries < kTries && absl::IsUnavailable(response.status()); ++tries) {
    response = Send(client, inverse);
  }
  RETURN_IF_ERROR(response.status());
  return response->header().revision();
}

datum::config::Wait WaitOf(const PrefixArguments& wanted) {
  datum::config::Wait wait;
  wait.set_timeout_ms(std::max<int64_t>(absl::ToInt64Milliseconds(wanted.wait_timeout), 1));
  wait.set_rollback_on_refusal(wanted.rollback_on_refusal);
  return wait;
}

absl::StatusOr<bool> LeaseLives(const Client& client, int64_t lease) {
  ASSIGN_OR_RETURN(const auto found, client.LeaseTimeToLive(lease));
  return found.ttl() >= 0;
}

}  // namespace client

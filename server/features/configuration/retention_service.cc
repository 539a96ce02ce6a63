// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/retention_service.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "rpc/typed.h"
#include "server/features/configuration/header.h"
#include "server/replica/errors.h"
#include "store/history/retention_pass.h"

namespace server {
namespace {

namespace config = datum::config;
using datum::retention::Command;

// The rules and purges are one record, which each step of a pass writes again.
constexpr size_t kPrefixBytesMax = 1024;

absl::Status Check(const Command& command) {
  const config::RetentionRule& rule = command.set().rule();
  const config::RetentionPurgeRequest& purge = command.purge();
  if (std::max({rule.prefix().size(), command.remove().prefix().size(), purge.key().size(),
                purge.range_end().size()}) > kPrefixBytesMax) {
    return absl::InvalidArgumentError(
        "datum: retention takes keys and prefixes of up to 1024 bytes");
  }
  if (command.has_purge() && purge.key().empty()) return ErrorStatus(WireError::kEmptyKey);
  const auto [least, most] = std::minmax({rule.versions(), rule.age_seconds()});
  if (command.has_set() && (least < 0 || most == 0)) {
    return absl::InvalidArgumentError("datum: a retention rule needs versions or an age above 0");
  }
  return absl::OkStatus();
}

void KeysOfRetentionSet(const config::RetentionSetRequest& request, RequestKeys* keys) {
  keys->AddPrefix(request.rule().prefix());
}

constexpr Method kRetentionSet = {
    .path = "/datum.config.Configuration/RetentionSet",
    .routes = {"/datum/v1/retention/set"},
    .right = MethodRight::kAdmin,
    .keys = kKeysBy<config::RetentionSetRequest, KeysOfRetentionSet>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "rule prefix versions age_seconds",
};

constexpr Method kRetentionRemove = {
    .path = "/datum.config.Configuration/RetentionRemove",
    .routes = {"/datum/v1/retention/remove"},
    .right = MethodRight::kAdmin,
    .keys = kPrefixOf<config::RetentionRemoveRequest>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "prefix",
};

constexpr Method kRetentionPurge = {
    .path = "/datum.config.Configuration/RetentionPurge",
    .routes = {"/datum/v1/retention/purge"},
    .right = MethodRight::kAdmin,
    .keys = kRangeOf<config::RetentionPurgeRequest>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "key range_end",
};

constexpr Method kRetentionList = {
    .path = "/datum.config.Configuration/RetentionList",
    .routes = {"/datum/v1/retention/list"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
};

}  // namespace

bool RetentionService::Awaited::IsFinished(const store::RetentionState& state) const {
  if (only_drops && state.purged_edition() >= edition) return true;
  return state.finished_edition() >= (edition != 0 ? edition : state.edition());
}

void RetentionService::Register(MethodRegistry* registry) {
  const auto add_change = [&]<typename Request>(const Method& method,
                                                Request* (Command::*field)()) {
    const auto change = [this, field](const rpc::Call& call, Request request, rpc::UnaryDone done) {
      Command command;
      *(command.*field)() = std::move(request);
      Change(call, std::move(command), std::move(done));
    };
    registry->AddUnary(method, rpc::TypedUnary<Request>(change));
  };
  add_change(kRetentionSet, &Command::mutable_set);
  add_change(kRetentionRemove, &Command::mutable_remove);
  add_change(kRetentionPurge, &Command::mutable_purge);
  const auto list = [this](const rpc::Call& call, const config::RetentionListRequest&,
                           rpc::UnaryDone done) {
    gate_->Read(call, /*serializable=*/false,
                [this, done = std::move(done)](const absl::Status& ready) {
                  if (!ready.ok()) return done(ready, "");
                  Answer({}, done);
                });
  };
  registry->AddUnary(kRetentionList, rpc::TypedUnary<config::RetentionListRequest>(list));
}

void RetentionService::Change(const rpc::Call& call, Command command, rpc::UnaryDone done) {
  const absl::Status checked = Check(command);
  if (!checked.ok()) return done(checked, "");
  if (!command.has_set()) return Publish(call, std::move(command), std::move(done));
  // `call` is valid until `done` is called.
  ContinueOn(long_reads_, gate_, gate_->DeadlineOf(call),
             [this, &call, command, done = std::move(done)](const absl::Status& ready) {
               const absl::Status room = ready.ok() ? CheckRoom(command.set().rule()) : ready;
               if (!room.ok()) return done(room, "");
               Publish(call, command, done);
             });
}

absl::Status RetentionService::CheckRoom(const config::RetentionRule& rule) const {
  uint64_t needed = 0;
  RETURN_IF_ERROR(FromStore(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
    ASSIGN_OR_RETURN(needed, store::BytesToRetain(*view, rule.prefix()));
    return absl::OkStatus();
  })));
  const uint64_t spare = quota_->SpareBytes();
  if (needed <= spare) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("datum: the rule needs ", needed,
                   " bytes for a copy of the present history, but the quota can spare ", spare,
                   "; compact, choose a longer prefix, or raise --quota-backend-bytes"));
}

void RetentionService::Publish(const rpc::Call& call, Command command, rpc::UnaryDone done) {
  const bool only_drops = !command.has_set();
  etcdserverpb::InternalRaftRequest request;
  *request.mutable_retention() = std::move(command);
  const base::TimePoint now = gate_->Now();
  const base::TimePoint until = now + (gate_->DeadlineOf(call) - now) / 2;
  gate_->Publish(call, request,
                 [this, until, only_drops, done = std::move(done)](const absl::Status& status,
                                                                   const rpc::Answer&) {
                   if (!status.ok()) return done(status, "");
                   const int64_t edition = state_->PartOfView(&store::View::retention)->edition();
                   {
                     const std::lock_guard lock(mutex_);
                     waiting_.push_back({{edition, only_drops}, until, done});
                   }
                   if (gate_->stopping()) EndWaits();
                 });
}

void RetentionService::EndWaits() {
  std::vector<Waiting> ended;
  {
    const std::lock_guard lock(mutex_);
    if (waiting_.empty()) return;
    const auto state = state_->PartOfView(&store::View::retention);
    for (Waiting& call : std::exchange(waiting_, {})) {
      const bool ends =
          call.change.IsFinished(*state) || call.until <= gate_->Now() || gate_->stopping();
      (ends ? ended : waiting_).push_back(std::move(call));
    }
  }
  for (const Waiting& call : ended) Answer(call.change, call.done);
}

void RetentionService::Answer(const Awaited& change, const rpc::UnaryDone& done) const {
  config::RetentionResponse response;
  const absl::Status read = state_->WithView([&](const std::shared_ptr<const store::View>& view) {
    const auto& state = *view->retention;
    FillHeader(*gate_, view->numbers.revision, response.mutable_header());
    for (const auto& rule : state.rules()) *response.add_rules() = rule.rule();
    response.set_retained_bytes(view->numbers.retained_bytes);
    response.set_unfinished(!change.IsFinished(state));
    response.set_compact_revision(view->numbers.compact_revision);
    return absl::OkStatus();
  });
  rpc::Reply(done, FromStore(read), response);
}

}  // namespace server

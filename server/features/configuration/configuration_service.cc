// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/configuration_service.h"

#include <memory>
#include <string>

#include "base/status.h"
#include "common/rollback_planner.h"
#include "rpc/typed.h"
#include "server/features/configuration/edits.h"
#include "server/features/configuration/header.h"
#include "server/replica/errors.h"
#include "store/clock/steps.h"
#include "store/format/keys.h"
#include "store/history/reads.h"
#include "store/kv/txn.h"
#include "store/policy/waits.h"

namespace server {
namespace {

namespace config = datum::config;

// A time this far in the future means "now", because the client's clock may be ahead.
constexpr int64_t kClockSkewMaxMs = 60'000;
constexpr size_t kSearchTextBytesMax = 1024;

absl::Status CheckSearch(config::SearchRequest* request) {
  if (request->text().empty() || request->text().size() > kSearchTextBytesMax) {
    return absl::InvalidArgumentError("datum: a search needs a text of 1 to 1024 bytes");
  }
  return config::SearchRequest::Scope_IsValid(request->scope())
             ? absl::OkStatus()
             : absl::InvalidArgumentError("datum: the scope of the search is not known");
}

absl::Status PlanInView(const store::View& view, const store::Caller& caller,
                        const config::RollbackRequest& request,
                        config::RollbackResponse* response) {
  const auto read = [&](const auto& wanted) -> absl::StatusOr<config::ReadResponse> {
    config::ReadResponse page;
    RETURN_IF_ERROR(store::ReadMoment(view, caller, wanted, &page));
    return page;
  };
  const auto lives = [&](int64_t lease) {
    return view.reader->Get(store::Family::kLease, store::LeaseKey(lease), [](std::string_view) {});
  };
  return common::PlanRollback(request, read, lives, response);
}

constexpr Method kHistory = {
    .path = "/datum.config.Configuration/History",
    .routes = {"/datum/v1/history"},
    .right = MethodRight::kState,
    .keys = kRangeOf<config::HistoryRequest>,
    .audited_fields = "key range_end at revision time_ms ago_ms limit with_values",
    .load = MethodLoad::kRead,
};

constexpr Method kRead = {
    .path = "/datum.config.Configuration/Read",
    .routes = {"/datum/v1/read"},
    .right = MethodRight::kState,
    .keys = kRangeOf<config::ReadRequest>,
    .audited_fields = "key range_end at revision time_ms ago_ms limit",
    .load = MethodLoad::kRead,
};

constexpr Method kPlanRollback = {
    .path = "/datum.config.Configuration/PlanRollback",
    .routes = {"/datum/v1/rollback/plan"},
    .right = MethodRight::kState,
    .keys = kRangeOf<config::RollbackRequest>,
    .audited_fields = "key range_end at revision time_ms ago_ms undo",
    .load = MethodLoad::kRead,
};

constexpr Method kSearch = {
    .path = "/datum.config.Configuration/Search",
    .routes = {"/datum/v1/search"},
    .right = MethodRight::kUser,
    .keys = kPrefixOf<config::SearchRequest>,
    // The text may be a secret.
    .audited_fields = "prefix limit",
    .load = MethodLoad::kRead,
};

constexpr Method kApply = {
    .path = "/datum.config.Configuration/Apply",
    .routes = {"/datum/v1/apply"},
    // So the large request of a caller without a login is refused before it is decoded.
    .right = MethodRight::kUser,
    .keys = kKeysBy<config::ApplyRequest, KeysOfApply>,
    .request_bytes_max = config::ApplyRequest::ENCODED_BYTES_MAX,
    .audited_fields =
        "edits key action mod_revision lease message prefix unchanged_since bypass_reason wait "
        "rollback_on_refusal",
    .load = MethodLoad::kWrite,
};

}  // namespace

template <typename Request, typename Response, typename Check, typename Read>
rpc::UnaryHandler ConfigurationService::Reading(Check check, Read read) const {
  return reads_.Handler<Request, Response>(
      check, [this, read](const store::View& view, const store::Caller& caller,
                          const Request& request, Response* response) {
        FillHeader(*gate_, view.numbers.revision, response->mutable_header());
        return read(view, caller, request, response);
      });
}

void ConfigurationService::Register(MethodRegistry* registry) const {
  const auto check_keys_at = [this](auto* request) {
    if (request->key().empty()) return ErrorStatus(WireError::kEmptyKey);
    return Resolve(request->mutable_at());
  };
  const auto history = [](auto&&... arguments) { return store::ReadHistory(arguments...); };
  registry->AddUnary(
      kHistory, Reading<config::HistoryRequest, config::HistoryResponse>(check_keys_at, history));
  registry->AddUnary(
      kRead, Reading<config::ReadRequest, config::ReadResponse>(check_keys_at, store::ReadMoment));
  registry->AddUnary(kPlanRollback, Reading<config::RollbackRequest, config::RollbackResponse>(
                                        check_keys_at, PlanInView));
  registry->AddUnary(
      kSearch, Reading<config::SearchRequest, config::SearchResponse>(CheckSearch, store::Search));
  registry->AddUnary(kApply, rpc::TypedUnary(this, &ConfigurationService::Apply));
}

absl::Status ConfigurationService::Resolve(config::Moment* moment) const {
  if (moment->revision() < 0 || moment->time_ms() < 0 || moment->ago_ms() < 0) {
    return absl::InvalidArgumentError("datum: a moment must not be negative");
  }
  const int64_t now_ms = gate_->CalendarMs();
  if (moment->has_ago_ms()) {
    RETURN_IF_ERROR(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
      return store::CheckAgo(view->clock().steps(), now_ms, moment->ago_ms());
    }));
    moment->set_time_ms(now_ms - moment->ago_ms());
  }
  if (moment->time_ms() <= now_ms + kClockSkewMaxMs) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "datum: by the clocks of the cluster, this time is in the future");
}

void ConfigurationService::Apply(const rpc::Call& call, config::ApplyRequest request,
                                 rpc::UnaryDone done) const {
  // Before that format, ignore the wait, as a member of an older release does.
  if (request.has_wait() && gate_->options().format() < store::kFormatOfRollouts)
    request.clear_wait();
  if (request.has_wait() && gate_->options().format() < store::kFormatOfSeats)
    request.mutable_wait()->clear_expected();
  // A wait with an undo copies the old values. Drop it if the copy could fill the quota.
  if (request.wait().rollback_on_refusal() && !space_->quota().HasRoomForCopy(store::kUndoBytesMax))
    request.clear_wait();
  const auto command = CommandOf(&request, gate_->options().max_request_bytes);
  if (!command.ok()) return done(command.status(), "");
  const GoOn name_conflict = [this, done,
                              request = std::make_shared<config::ApplyRequest>(std::move(request))](
                                 const absl::Status& ready) {
    if (!ready.ok())
      return done(absl::AbortedError("datum: nothing was written, because keys have changed"), "");
    // The Txn has passed the check of the rights to read all these keys.
    done(FromStore(state_->WithView([&](const auto& view) { return ConflictIn(*view, *request); })),
         "");
  };
  auto end = [this, name_conflict, done = std::move(done)](const absl::Status& status,
                                                           const std::string& answer) {
    etcdserverpb::TxnResponse txn;
    if (!status.ok() || !rpc::Parse(answer, &txn)) return done(status, "");
    if (!txn.succeeded()) return reads_.threads()(name_conflict);
    config::ApplyResponse response;
    FillHeader(*gate_, txn.header().revision(), response.mutable_header());
    rpc::Reply(done, status, response);
  };
  if (store::HasPut(command->txn())) return space_->Publish(call, *command, std::move(end));
  gate_->Publish(call, *command, std::move(end));
}

}  // namespace server

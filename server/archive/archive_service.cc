// SPDX-License-Identifier: Apache-2.0

#include "server/archive/archive_service.h"

#include "absl/strings/str_cat.h"
#include "rpc/typed.h"
#include "server/replica/errors.h"

namespace server::archive {
namespace {

using datum::archive::BackUpRequest;
using datum::archive::HandOverRequest;
using datum::archive::StatusRequest;
using datum::archive::SwitchRequest;

constexpr Method kStatus = {
    .path = "/datum.archive.Archive/Status",
    .routes = {"/datum/v1/archive/status"},
    .right = MethodRight::kUser,
    .for_emergencies = true,
    .keys = kNoKeys,
    .audited_by_default = false,
};
constexpr Method kBackUp = {
    .path = "/datum.archive.Archive/BackUp",
    .routes = {"/datum/v1/archive/backup"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
};
constexpr Method kHandOver = {
    .path = "/datum.archive.Archive/HandOver",
    .routes = {"/datum/v1/archive/handover"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .waits_for_others = true,
};
constexpr Method kClaim = {
    .path = "/datum.archive.Archive/Claim",
    .routes = {"/datum/v1/archive/claim"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "force",
    .waits_for_others = true,
};
constexpr Method kPromote = {
    .path = "/datum.archive.Archive/Promote",
    .routes = {"/datum/v1/archive/promote"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "force",
    .waits_for_others = true,
};

}  // namespace

void ArchiveService::Register(MethodRegistry* registry) const {
  registry->AddUnary(
      kBackUp, rpc::TypedUnary<BackUpRequest>(
                   [this](const rpc::Call&, const BackUpRequest&, const rpc::UnaryDone& done) {
                     rpc::Reply(done, role_->BackUp(), datum::archive::BackUpResponse());
                   }));
  registry->AddUnary(
      kStatus, rpc::TypedUnary<StatusRequest>(
                   [this](const rpc::Call& call, const StatusRequest&, const rpc::UnaryDone& done) {
                     rpc::Reply(done, absl::OkStatus(), StatusFor(call));
                   }));
  registry->AddUnary(
      kHandOver, rpc::TypedUnary<HandOverRequest>(
                     [this](const rpc::Call&, const HandOverRequest&, const rpc::UnaryDone& done) {
                       Switch([this] { return role_->HandOver(); }, done);
                     }));
  registry->AddUnary(
      kClaim, rpc::TypedUnary<SwitchRequest>([this](const rpc::Call&, const SwitchRequest& request,
                                                    const rpc::UnaryDone& done) {
        Switch([this, force = request.force()] { return role_->Claim(force); }, done);
      }));
  registry->AddUnary(
      kPromote,
      rpc::TypedUnary<SwitchRequest>(
          [this](const rpc::Call&, const SwitchRequest& request, const rpc::UnaryDone& done) {
            Switch([this, force = request.force()] { return role_->Promote(force); }, done);
          }));
}

StatusResponse ArchiveService::StatusFor(const rpc::Call& call) const {
  StatusResponse status = role_->Status();
  const auto caller = gate_->CallerOf(call);
  if (caller.ok() && state_->auth()->CheckAdmin(*caller).ok()) return status;
  status.clear_url();
  if (!status.error().empty()) status.set_error("an administrator can see the cause");
  if (!status.damage().empty()) status.set_damage("an administrator can see the object");
  return status;
}

void ArchiveService::Switch(const std::function<absl::StatusOr<SwitchResponse>()>& work,
                            const rpc::UnaryDone& done) const {
  const bool runs = run_long_([this, work, done] {
    if (gate_->stopping()) return done(ErrorStatus(WireError::kStopped), "");
    const absl::StatusOr<SwitchResponse> response = work();
    if (response.ok()) return rpc::Reply(done, absl::OkStatus(), *response);
    // With the code of the store's error, a client would log in again or ask another server.
    done(absl::FailedPreconditionError(absl::StrCat("datum: ", response.status().message())), "");
  });
  if (!runs) done(ErrorStatus(WireError::kTooManyRequests), "");
}

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0

#include "server/parts/client_calls.h"

#include <string>

#include "base/calendar.h"
#include "rpc/grpc/reflection.h"
#include "server/app_options.h"
#include "server/auth/root_password/required_auth.h"
#include "server/calls/call_path.h"

namespace server {
namespace {

constexpr Method kReflection = {
    .path = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
    .right = MethodRight::kNone,
    .for_emergencies = true,
    .keys = kNoKeys,
};

std::function<int64_t()> UnixSecondsOf(LocalMember* member) {
  return [member] {
    return absl::ToUnixSeconds(member->cluster_time.Now(absl::FromUnixMillis(base::CalendarMs())));
  };
}

}  // namespace

ClientCalls::ClientCalls(LocalMember* member, std::shared_ptr<const Tokens> tokens,
                         const oidc::Settings& issuers, std::unique_ptr<Logger> audit_log)
    : sign_on(issuers, member->config.data_dir + "/log", UnixSecondsOf(member)),
      authenticator(
          {std::move(tokens), member->config.client_tls.client_cert_auth,
           KnowsRights(member->storage->start), static_cast<int>(member->config.bcrypt_cost),
           member->config.min_password_length, UnixSecondsOf(member), sign_on.tokens()},
          &member->state, &member->clock,
          [this](std::function<void()> job) { return password_thread_.Post(std::move(job)); }),
      gate(GateOptionsOf(member->config, *member->storage, member->CalendarMs()),
           member->metrics.node().Measure(&member->replica), &member->clock, &authenticator),
      space_gate(
          &gate, &member->state, &member->quota,
          [member](const auto& request) { return member->storage->CheckRoomToDelete(request); }),
      answer_memory(member->config.answer_memory_bytes, kAnswersWaitingMax),
      request_limits(&member->state, &authenticator, &member->clock),
      member_(member),
      token_reporter_(&authenticator, &member->replica),
      clocks_(&member->peers, &member->dialer, &member->peer_registry,
              [member](uint64_t peer, absl::Time time) { member->cluster_time.Note(peer, time); }),
      audit_log_(std::move(audit_log)),
      audit_({member->config.audit_log_methods, member->config.audit_log_prefixes}, &authenticator,
             [this](absl::Time at, std::string line) {
               audit_log_->WriteLine({LogLevel::kInfo, at, std::move(line)});
             }) {
  // The size of a write's answer is known only when it is applied. So writes may exceed the limit,
  // but not both limits together.
  const auto answers_max =
      static_cast<int64_t>(member->config.answer_memory_bytes + member->config.rpc_memory_bytes);
  member->storage->machine->set_answer_room(
      [this, answers_max] { return answers_max - static_cast<int64_t>(answer_memory.bytes()); });
  const auto on_change = [this](const auto&...) {
    if (member_->state.auth_enabled()) token_reporter_.KeepAwake();
  };
  member->Observe({on_change, on_change});
  AddCheck([this] { answer_memory.EndOverdue(member_->clock.Now()); });
  AddCheck([this] { clocks_.AskIfDue(member_->clock.Now()); });
  if (member->config.root_password_file.empty()) return;
  root_keeper_ = std::make_unique<RootKeeper>(
      RootKeeper::Parts{.path = member->config.root_password_file,
                        .min_length = member->config.min_password_length,
                        .bcrypt_cost = static_cast<int>(member->config.bcrypt_cost),
                        .gate = &gate,
                        .state = &member->state,
                        .start_tasks = &member->start_tasks,
                        .peers = {&member->peers, &member->dialer, &member->peer_registry},
                        .audit = std::bind_front(&ClientCalls::Audit, this)});
}

absl::Status ClientCalls::CheckOpen() const {
  if (root_keeper_ == nullptr) return absl::OkStatus();
  return CheckAuthIsOn(member_->replica, member_->state);
}

void ClientCalls::Audit(const RootChange& change, const absl::Status& status) const {
  if (audit_log_ == nullptr) return;
  const DeclaredMethod& method = registry.methods().at("/etcdserverpb.Auth/" + change.method);
  audit_.ReportOwn(method, "--root-password-file", change.request(), status);
}

void ClientCalls::AuditApply(const std::string& cause, const std::string& author,
                             const datum::config::ApplyRequest& plan,
                             const absl::StatusOr<int64_t>& revision) const {
  if (audit_log_ == nullptr) return;
  audit_.ReportOwn(registry.methods().at("/datum.config.Configuration/Apply"), cause, plan,
                   revision.status(), revision.value_or(0), author);
}

void ClientCalls::Seal() {
  sign_on.Register(&authenticator, &member_->state, &registry);
  registry.AddService({kReflection}, rpc::RegisterReflection);
  BuildCallPath({.metrics = &member_->metrics.calls(),
                 .long_work = &long_work,
                 .audit = audit_log_ != nullptr ? &audit_ : nullptr,
                 .gate = &gate,
                 .callers = &authenticator,
                 .state = &member_->state,
                 .limits = &request_limits,
                 .has_root_password_file = root_keeper_ != nullptr,
                 .sign_on = &sign_on},
                &registry);
}

void ClientCalls::Start() {
  sign_on.Start(&member_->state);
  token_reporter_.Start(&member_->clock, &member_->state);
  if (root_keeper_ != nullptr) root_keeper_->Start();
  checker_.Repeat("deadlines", [this] {
    for (const std::function<void()>& check : checks_) check();
    return member_->config.election_timeout / 4;
  });
}

void ClientCalls::BeginStop() {
  token_reporter_.Stop();
  if (root_keeper_ != nullptr) root_keeper_->Stop();
  clocks_.Stop();
  gate.BeginStop();
  sign_on.Stop();
}

void ClientCalls::FinishStop() {
  long_work.Stop();
  checker_.Stop();
  checker_.Join();
  password_thread_.Stop();
  token_reporter_.Join();
  if (root_keeper_ != nullptr) root_keeper_->Join();
}

void ClientCalls::DrainAuditLog(base::Duration within) {
  if (audit_log_ != nullptr) audit_log_->Drain(within);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/auth/root_password/required_auth.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "proto/etcd/rpc.pb.h"
#include "rpc/typed.h"
#include "server/http/respond.h"

namespace server {
namespace {

using Handler = MethodRegistry::Handler;

// `check` gets the encoded request.
template <typename Check>
Handler CheckedUnary(Handler handler, Check check) {
  return [check, next = std::get<rpc::UnaryHandler>(std::move(handler))](
             const rpc::Call& call, std::string request, rpc::UnaryDone done) {
    const absl::Status allowed = check(request);
    if (!allowed.ok()) return done(allowed, "");
    next(call, std::move(request), std::move(done));
  };
}

absl::Status CheckDisable(const std::string& /*request*/) {
  return absl::FailedPreconditionError(
      "datum: --root-password-file keeps authentication on. First restart all members without it");
}

absl::Status CheckNewPassword(const std::string& request) {
  etcdserverpb::AuthUserChangePasswordRequest change;
  if (!rpc::Parse(request, &change) || change.name() != store::kRootName) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "datum: root's password comes from --root-password-file. Change that file on all members");
}

}  // namespace

absl::Status CheckAuthIsOn(const Replica& replica, const State& state) {
  if (state.auth_enabled()) return absl::OkStatus();
  if (replica.mode() == ReplicaMode::kInCharge) {
    return absl::UnavailableError(
        "datum: authentication is not on yet (--root-password-file). That needs a leader");
  }
  return absl::UnavailableError(
      "datum: authentication is off, and a standby or a fenced cluster cannot turn it on. Turn it "
      "on in the primary, or restart this server without --root-password-file");
}

void RefuseWhileAuthIsOff(const Replica* replica, const State* state, MethodRegistry* registry) {
  registry->Wrap([=](const Method& method, Handler handler) -> Handler {
    if (method.path.starts_with("/grpc.")) return handler;
    if (std::holds_alternative<rpc::UnaryHandler>(handler)) {
      return CheckedUnary(std::move(handler),
                          [=](const std::string&) { return CheckAuthIsOn(*replica, *state); });
    }
    return [=, open = std::get<rpc::StreamOpener>(std::move(handler))](
               std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
      const absl::Status allowed = CheckAuthIsOn(*replica, *state);
      if (allowed.ok()) return open(std::move(stream));
      stream->Finish(allowed);
      return IgnoreBody();
    };
  });
}

void RefuseToOverruleFile(MethodRegistry* registry) {
  registry->Wrap([](const Method& method, Handler handler) {
    if (method.path == "/etcdserverpb.Auth/AuthDisable") {
      return CheckedUnary(std::move(handler), CheckDisable);
    }
    if (method.path == "/etcdserverpb.Auth/UserChangePassword") {
      return CheckedUnary(std::move(handler), CheckNewPassword);
    }
    return handler;
  });
}

}  // namespace server

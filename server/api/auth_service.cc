// SPDX-License-Identifier: Apache-2.0

#include "server/api/auth_service.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "rpc/typed.h"
#include "server/auth/password.h"
#include "server/auth/simple_tokens.h"
#include "server/replica/errors.h"
#include "store/auth/auth_read.h"

namespace server {
namespace {

using etcdserverpb::InternalRaftRequest;

// A newer password may be right, so clients must try another member.
absl::Status NotKnownAlone() {
  return absl::UnavailableError(
      "datum: there is no leader, and this member does not know this user and password");
}

constexpr Method JudgedByState(const char* path, const char* route, const char* audited = "") {
  return {.path = path,
          .routes = {route},
          .right = MethodRight::kState,
          .keys = kNoKeys,
          .audited_fields = audited};
}

constexpr Method kAuthEnable = JudgedByState("/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable");
constexpr Method kAuthDisable = JudgedByState("/etcdserverpb.Auth/AuthDisable", "/v3/auth/disable");

constexpr Method kAuthStatus = {
    .path = "/etcdserverpb.Auth/AuthStatus",
    .routes = {"/v3/auth/status"},
    .right = MethodRight::kToken,
    .keys = kNoKeys,
};

constexpr Method kAuthenticate = {
    .path = "/etcdserverpb.Auth/Authenticate",
    .routes = {"/v3/auth/authenticate"},
    .right = MethodRight::kNone,
    .needs_no_leader = EveryRequest,
    .keys = kNoKeys,
    .audited_fields = "name",
};

constexpr Method kUserAdd = {
    .path = "/etcdserverpb.Auth/UserAdd",
    .routes = {"/v3/auth/user/add"},
    // The right is checked before the password is hashed.
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "name options no_password",
};

constexpr Method kUserGet =
    JudgedByState("/etcdserverpb.Auth/UserGet", "/v3/auth/user/get", "name");
constexpr Method kUserList = JudgedByState("/etcdserverpb.Auth/UserList", "/v3/auth/user/list");
constexpr Method kUserDelete =
    JudgedByState("/etcdserverpb.Auth/UserDelete", "/v3/auth/user/delete", "name");

constexpr Method kUserChangePassword = {
    .path = "/etcdserverpb.Auth/UserChangePassword",
    .routes = {"/v3/auth/user/changepw"},
    .right = MethodRight::kUser,
    .keys = kNoKeys,
    .audited_fields = "name",
};

constexpr Method kUserGrantRole =
    JudgedByState("/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant", "user role");
constexpr Method kUserRevokeRole =
    JudgedByState("/etcdserverpb.Auth/UserRevokeRole", "/v3/auth/user/revoke", "name role");
constexpr Method kRoleAdd =
    JudgedByState("/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add", "name");
constexpr Method kRoleGet =
    JudgedByState("/etcdserverpb.Auth/RoleGet", "/v3/auth/role/get", "role");
constexpr Method kRoleList = JudgedByState("/etcdserverpb.Auth/RoleList", "/v3/auth/role/list");
constexpr Method kRoleDelete =
    JudgedByState("/etcdserverpb.Auth/RoleDelete", "/v3/auth/role/delete", "role");

void KeysOfRoleGrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request,
                               RequestKeys* keys) {
  keys->AddRangeOf(request.perm());
}

constexpr Method kRoleGrantPermission = {
    .path = "/etcdserverpb.Auth/RoleGrantPermission",
    .routes = {"/v3/auth/role/grant"},
    .right = MethodRight::kState,
    .keys = kKeysBy<etcdserverpb::AuthRoleGrantPermissionRequest, KeysOfRoleGrantPermission>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "name perm permType key range_end",
};

constexpr Method kRoleRevokePermission = {
    .path = "/etcdserverpb.Auth/RoleRevokePermission",
    .routes = {"/v3/auth/role/revoke"},
    .right = MethodRight::kState,
    .keys = kRangeOf<etcdserverpb::AuthRoleRevokePermissionRequest>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "role key range_end",
};

}  // namespace

void AuthService::Register(MethodRegistry* registry) const {
  AddChanges(registry);
  AddReads(registry);
  registry->AddUnary(kAuthenticate, rpc::TypedUnary(this, &AuthService::Authenticate));
}

void AuthService::AddChanges(MethodRegistry* registry) const {
  // Adds a method whose request becomes the command as it is.
  const auto add = [&]<typename Request>(const Method& method,
                                         Request* (InternalRaftRequest::*field)()) {
    registry->AddUnary(
        method, rpc::TypedUnary<Request>(
                    [this, field](const rpc::Call& call, Request request, rpc::UnaryDone done) {
                      InternalRaftRequest command;
                      (command.*field)()->Swap(&request);
                      gate_->Publish(call, command, std::move(done));
                    }));
  };
  add(kAuthEnable, &InternalRaftRequest::mutable_auth_enable);
  add(kAuthDisable, &InternalRaftRequest::mutable_auth_disable);
  add(kUserDelete, &InternalRaftRequest::mutable_auth_user_delete);
  add(kUserGrantRole, &InternalRaftRequest::mutable_auth_user_grant_role);
  add(kUserRevokeRole, &InternalRaftRequest::mutable_auth_user_revoke_role);
  add(kRoleAdd, &InternalRaftRequest::mutable_auth_role_add);
  add(kRoleDelete, &InternalRaftRequest::mutable_auth_role_delete);
  add(kRoleGrantPermission, &InternalRaftRequest::mutable_auth_role_grant_permission);
  add(kRoleRevokePermission, &InternalRaftRequest::mutable_auth_role_revoke_permission);
  registry->AddUnary(kUserAdd, rpc::TypedUnary(this, &AuthService::AddUser));
  registry->AddUnary(kUserChangePassword, rpc::TypedUnary(this, &AuthService::ChangePassword));
}

void AuthService::AddReads(MethodRegistry* registry) const {
  // `response` only gives the type.
  const auto add = [&]<typename Request, typename Response>(const Method& method, const Request&,
                                                            const Response& response) {
    registry->AddUnary(
        method, rpc::TypedUnary<Request>(
                    [this](const rpc::Call& call, const Request& request, rpc::UnaryDone done) {
                      // `call` is valid until `done` is called.
                      gate_->Read(call, /*serializable=*/false,
                                  [this, &call, request, done](absl::Status ready) {
                                    if (!ready.ok()) return done(ready, "");
                                    const auto caller = gate_->CallerOf(call);
                                    if (!caller.ok()) return done(caller.status(), "");
                                    Response answer;
                                    gate_->FillHeader(answer.mutable_header());
                                    answer.mutable_header()->set_revision(state_->revision());
                                    const absl::Status read =
                                        store::ReadAuth(*state_->auth(), *caller, request, &answer);
                                    rpc::Reply(done, FromStore(read), answer);
                                  });
                    }));
  };
  add(kAuthStatus, etcdserverpb::AuthStatusRequest(), etcdserverpb::AuthStatusResponse());
  add(kUserGet, etcdserverpb::AuthUserGetRequest(), etcdserverpb::AuthUserGetResponse());
  add(kUserList, etcdserverpb::AuthUserListRequest(), etcdserverpb::AuthUserListResponse());
  add(kRoleGet, etcdserverpb::AuthRoleGetRequest(), etcdserverpb::AuthRoleGetResponse());
  add(kRoleList, etcdserverpb::AuthRoleListRequest(), etcdserverpb::AuthRoleListResponse());
}

void AuthService::AddUser(const rpc::Call& call, etcdserverpb::AuthUserAddRequest request,
                          rpc::UnaryDone done) const {
  const absl::Status named = authenticator_->CheckNewUser(request.name());
  if (!named.ok()) return done(named, "");
  const std::string password = std::move(*request.mutable_password());
  request.clear_password();
  request.clear_hashedpassword();
  const auto make = [request](std::string hash) {
    InternalRaftRequest command;
    *command.mutable_auth_user_add() = request;
    command.mutable_auth_user_add()->set_hashedpassword(std::move(hash));
    return command;
  };
  if (request.options().no_password() || request.name().empty()) {
    return gate_->Publish(call, make(""), std::move(done));
  }
  PublishWithHash(call, password, std::move(done), make);
}

void AuthService::ChangePassword(const rpc::Call& call,
                                 etcdserverpb::AuthUserChangePasswordRequest request,
                                 rpc::UnaryDone done) const {
  const auto caller = gate_->CallerOf(call);
  if (!caller.ok()) return done(caller.status(), "");
  const absl::Status allowed = state_->auth()->CheckPasswordChange(*caller, request.name());
  if (!allowed.ok()) return done(FromStore(allowed), "");
  const std::string password = std::move(*request.mutable_password());
  request.clear_password();
  const auto make = [name = request.name()](std::string hash) {
    InternalRaftRequest command;
    command.mutable_auth_user_change_password()->set_name(name);
    command.mutable_auth_user_change_password()->set_hashedpassword(std::move(hash));
    return command;
  };
  if (!password.empty()) return PublishWithHash(call, password, std::move(done), make);
  // As in etcd, administrators may send a hash instead. Without it, nobody can log in any more.
  // Other users may not, because they could choose hashes that take long to check.
  const absl::Status is_admin = state_->auth()->CheckAdmin(*caller);
  if (!is_admin.ok()) return done(FromStore(is_admin), "");
  std::string hash;
  if (!absl::Base64Unescape(request.hashedpassword(), &hash)) {
    return done(ErrorStatus(WireError::kNoPasswordUser), "");
  }
  if (!hash.empty() && !IsAcceptedHash(hash)) {
    return done(absl::InvalidArgumentError(
                    "datum: hashedPassword must be a hash of bcrypt with a cost of 4 to 14"),
                "");
  }
  gate_->Publish(call, make(std::move(hash)), std::move(done));
}

void AuthService::PublishWithHash(const rpc::Call& call, const std::string& password,
                                  rpc::UnaryDone done,
                                  std::function<InternalRaftRequest(std::string hash)> make) const {
  const size_t request_bytes = make("").ByteSizeLong();
  // `call` is valid until `done` is called.
  authenticator_->Hash(call, password, request_bytes,
                       [this, &call, done = std::move(done),
                        make = std::move(make)](absl::StatusOr<std::string> hash) {
                         if (!hash.ok()) return done(hash.status(), "");
                         gate_->Publish(call, make(*std::move(hash)), done);
                       });
}

void AuthService::Authenticate(const rpc::Call& call,
                               const etcdserverpb::AuthenticateRequest& request,
                               rpc::UnaryDone done) const {
  // `call` is valid until `done` is called.
  if (!LogsInAlone(call)) {
    return LogInWithQuorum(call, request, done, [=, &call, this](const absl::Status& error) {
      if (!LogsInAlone(call)) return done(error, "");
      LogInAlone(call, request, done);
    });
  }
  LogInAlone(call, request, [=, &call, this](const absl::Status& status, rpc::Answer answer) {
    if (status != NotKnownAlone()) return done(status, std::move(answer));
    // A leader may still come, as after the start of a cluster.
    LogInWithQuorum(call, request, done, [=](const absl::Status&) { done(status, ""); });
  });
}

bool AuthService::LogsInAlone(const rpc::Call& call) const {
  const absl::Status member = gate_->CheckMember();
  return gate_->IsCutOff() && state_->auth_enabled() && authenticator_->knows_rights() &&
         (member.ok() || member == ErrorStatus(WireError::kDiskFull)) &&
         gate_->CheckLeaderWanted(call).ok() && !gate_->StateIsUnconfirmed() && !gate_->stopping();
}

void AuthService::LogInAlone(const rpc::Call& call,
                             const etcdserverpb::AuthenticateRequest& request,
                             const rpc::UnaryDone& done) const {
  GiveToken(call, request, /*provisional=*/true,
            [done](const absl::Status& status, rpc::Answer answer) {
              if (status.ok() || absl::IsResourceExhausted(status)) {
                return done(status, std::move(answer));
              }
              done(NotKnownAlone(), "");
            });
}

void AuthService::LogInWithQuorum(
    const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
    const rpc::UnaryDone& done,
    const std::function<void(const absl::Status&)>& without_quorum) const {
  // The answer must not depend on an outdated password.
  gate_->Read(call, /*serializable=*/false, [=, &call, this](const absl::Status& ready) {
    if (!ready.ok()) return without_quorum(ready);
    if (!authenticator_->lacks_key()) return GiveToken(call, request, /*provisional=*/false, done);
    // The archive has no key, so a standby signs with one of its own.
    if (gate_->IsStandby()) return GiveToken(call, request, /*provisional=*/true, done);
    // This is the first login since authentication was enabled.
    InternalRaftRequest command;
    command.mutable_authenticate()->set_simple_token(RandomTokenKey());
    command.set_by_server(true);
    gate_->replica().Publish(command.SerializeAsString(),
                             gate_->Now() + gate_->options().request_timeout,
                             [this, &call, request, done](const raft::PublishOutcome& outcome) {
                               if (outcome.kind == raft::PublishOutcome::Kind::kApplied) {
                                 return GiveToken(call, request, /*provisional=*/false, done);
                               }
                               done(FromPublish(outcome.kind, /*leader_lost_meanwhile=*/false), "");
                             });
  });
}

void AuthService::GiveToken(const rpc::Call& call, const etcdserverpb::AuthenticateRequest& request,
                            bool provisional, rpc::UnaryDone done) const {
  authenticator_->Authenticate(call, request.name(), request.password(), provisional,
                               [this, done](absl::StatusOr<std::string> token) {
                                 if (!token.ok()) return done(token.status(), "");
                                 etcdserverpb::AuthenticateResponse response;
                                 gate_->FillHeader(response.mutable_header());
                                 response.mutable_header()->set_revision(state_->revision());
                                 response.set_token(*std::move(token));
                                 rpc::Reply(done, absl::OkStatus(), response);
                               });
}

}  // namespace server

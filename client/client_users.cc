// SPDX-License-Identifier: Apache-2.0

#include "client/client.h"
#include "client/connections.h"

namespace client {

using Auth = etcdserverpb::Auth::Stub;
using Limits = datum::limits::Limits::Stub;

absl::StatusOr<etcdserverpb::AuthEnableResponse> Client::AuthEnable() const {
  const etcdserverpb::AuthEnableRequest request;
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::AuthEnable, request);
}

absl::StatusOr<etcdserverpb::AuthDisableResponse> Client::AuthDisable() const {
  const etcdserverpb::AuthDisableRequest request;
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::AuthDisable, request);
}

absl::StatusOr<etcdserverpb::AuthStatusResponse> Client::AuthStatus() const {
  const etcdserverpb::AuthStatusRequest request;
  return connections_->Ask(Repeat::kFreely, &Endpoint::auth, &Auth::AuthStatus, request);
}

absl::StatusOr<etcdserverpb::AuthUserAddResponse> Client::UserAdd(
    std::string_view name, std::string_view password, const authpb::UserAddOptions& options) const {
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(std::string(name));
  request.set_password(std::string(password));
  *request.mutable_options() = options;
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::UserAdd, request);
}

absl::StatusOr<etcdserverpb::AuthUserDeleteResponse> Client::UserDelete(
    std::string_view name) const {
  etcdserverpb::AuthUserDeleteRequest request;
  request.set_name(std::string(name));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::UserDelete, request);
}

absl::StatusOr<etcdserverpb::AuthUserGetResponse> Client::UserGet(std::string_view name) const {
  etcdserverpb::AuthUserGetRequest request;
  request.set_name(std::string(name));
  return connections_->Ask(Repeat::kFreely, &Endpoint::auth, &Auth::UserGet, request);
}

absl::StatusOr<etcdserverpb::AuthUserListResponse> Client::UserList() const {
  const etcdserverpb::AuthUserListRequest request;
  return connections_->Ask(Repeat::kFreely, &Endpoint::auth, &Auth::UserList, request);
}

absl::StatusOr<etcdserverpb::AuthUserChangePasswordResponse> Client::UserChangePassword(
    std::string_view name, std::string_view password) const {
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name(std::string(name));
  request.set_password(std::string(password));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::UserChangePassword,
                           request);
}

absl::StatusOr<etcdserverpb::AuthUserGrantRoleResponse> Client::UserGrantRole(
    std::string_view user, std::string_view role) const {
  etcdserverpb::AuthUserGrantRoleRequest request;
  request.set_user(std::string(user));
  request.set_role(std::string(role));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::UserGrantRole, request);
}

absl::StatusOr<etcdserverpb::AuthUserRevokeRoleResponse> Client::UserRevokeRole(
    std::string_view user, std::string_view role) const {
  etcdserverpb::AuthUserRevokeRoleRequest request;
  request.set_name(std::string(user));
  request.set_role(std::string(role));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::UserRevokeRole, request);
}

absl::StatusOr<etcdserverpb::AuthRoleAddResponse> Client::RoleAdd(std::string_view name) const {
  etcdserverpb::AuthRoleAddRequest request;
  request.set_name(std::string(name));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::RoleAdd, request);
}

absl::StatusOr<etcdserverpb::AuthRoleDeleteResponse> Client::RoleDelete(
    std::string_view name) const {
  etcdserverpb::AuthRoleDeleteRequest request;
  request.set_role(std::string(name));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::RoleDelete, request);
}

absl::StatusOr<etcdserverpb::AuthRoleGetResponse> Client::RoleGet(std::string_view name) const {
  etcdserverpb::AuthRoleGetRequest request;
  request.set_role(std::string(name));
  return connections_->Ask(Repeat::kFreely, &Endpoint::auth, &Auth::RoleGet, request);
}

absl::StatusOr<etcdserverpb::AuthRoleListResponse> Client::RoleList() const {
  const etcdserverpb::AuthRoleListRequest request;
  return connections_->Ask(Repeat::kFreely, &Endpoint::auth, &Auth::RoleList, request);
}

absl::StatusOr<etcdserverpb::AuthRoleGrantPermissionResponse> Client::RoleGrantPermission(
    std::string_view role, const authpb::Permission& permission) const {
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(std::string(role));
  *request.mutable_perm() = permission;
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::RoleGrantPermission,
                           request);
}

absl::StatusOr<etcdserverpb::AuthRoleRevokePermissionResponse> Client::RoleRevokePermission(
    std::string_view role, std::string_view key, std::string_view range_end) const {
  etcdserverpb::AuthRoleRevokePermissionRequest request;
  request.set_role(std::string(role));
  request.set_key(std::string(key));
  request.set_range_end(std::string(range_end));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::auth, &Auth::RoleRevokePermission,
                           request);
}

absl::Status Client::LimitSet(const datum::limits::Limit& limit) const {
  datum::limits::LimitSetRequest request;
  *request.mutable_limit() = limit;
  return connections_->Ask(Repeat::kFreely, &Endpoint::limits, &Limits::Set, request).status();
}

absl::Status Client::LimitRemove(std::string_view name) const {
  datum::limits::LimitRemoveRequest request;
  request.set_name(std::string(name));
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::limits, &Limits::Remove, request)
      .status();
}

absl::StatusOr<datum::limits::LimitListResponse> Client::LimitList() const {
  const datum::limits::LimitListRequest request;
  return connections_->Ask(Repeat::kFreely, &Endpoint::limits, &Limits::List, request);
}

absl::StatusOr<datum::signon::BeginDeviceResponse> Client::SignOnBeginDevice() const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::sign_on,
                           &datum::signon::SignOn::Stub::BeginDevice,
                           datum::signon::BeginDeviceRequest());
}

absl::StatusOr<datum::signon::TokenResponse> Client::SignOnToken(
    const datum::signon::TokenRequest& request) const {
  // A provider may take the second use of a refresh token for theft.
  return connections_->Ask(Repeat::kOnlyUnsent, &Endpoint::sign_on,
                           &datum::signon::SignOn::Stub::Token, request);
}

absl::StatusOr<datum::signon::WhoAmIResponse> Client::WhoAmI() const {
  return connections_->Ask(Repeat::kFreely, &Endpoint::sign_on,
                           &datum::signon::SignOn::Stub::WhoAmI, datum::signon::WhoAmIRequest());
}

absl::Status Client::SignOnRevoke(const std::string& refresh_token) const {
  datum::signon::RevokeRequest request;
  request.set_refresh_token(refresh_token);
  const auto response = connections_->Ask(Repeat::kFreely, &Endpoint::sign_on,
                                          &datum::signon::SignOn::Stub::Revoke, request);
  if (!response.ok() || !response->is_not_offered()) return response.status();
  return absl::UnimplementedError("it offers no revocation");
}

}  // namespace client

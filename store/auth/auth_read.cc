// SPDX-License-Identifier: Apache-2.0

#include "store/auth/auth_read.h"

#include <algorithm>

#include "base/status.h"
#include "store/format/errors.h"

namespace store {

using authpb::Permission;

absl::Status ReadAuth(const AuthView& view, const Caller&, const etcdserverpb::AuthStatusRequest&,
                      etcdserverpb::AuthStatusResponse* response) {
  response->set_enabled(view.enabled);
  response->set_authrevision(view.revision);
  return absl::OkStatus();
}

absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthUserGetRequest& request,
                      etcdserverpb::AuthUserGetResponse* response) {
  const AuthView::User* const user = view.Find(request.name());
  // Users may read their own roles.
  const bool is_own = user != nullptr && !caller.is_outside() && caller.user == request.name();
  if (!is_own) RETURN_IF_ERROR(view.CheckAdmin(caller));
  if (user == nullptr) return ErrorStatus(Error::kUserNotFound);
  *response->mutable_roles() = user->record.roles();
  return absl::OkStatus();
}

absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthUserListRequest&,
                      etcdserverpb::AuthUserListResponse* response) {
  RETURN_IF_ERROR(view.CheckAdmin(caller));
  for (const auto& [name, user] : view.users) response->add_users(name);
  return absl::OkStatus();
}

absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthRoleGetRequest& request,
                      etcdserverpb::AuthRoleGetResponse* response) {
  const Access access(view, caller);
  const AuthView::User* const user = access.user();
  const bool is_own = user != nullptr && std::count(user->record.roles().begin(),
                                                    user->record.roles().end(), request.role()) > 0;
  if (!is_own) RETURN_IF_ERROR(view.CheckAdmin(caller));
  const auto found = view.roles.find(request.role());
  if (found == view.roles.end()) return ErrorStatus(Error::kRoleNotFound);
  if (request.role() != kRootName) {
    *response->mutable_perm() = found->second->keypermission();
    return absl::OkStatus();
  }
  // Whatever was granted to the role root, it may do everything.
  Permission* const all = response->add_perm();
  all->set_permtype(Permission::READWRITE);
  all->set_range_end(std::string(1, '\0'));
  return absl::OkStatus();
}

absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthRoleListRequest&,
                      etcdserverpb::AuthRoleListResponse* response) {
  RETURN_IF_ERROR(view.CheckAdmin(caller));
  for (const auto& [name, role] : view.roles) response->add_roles(name);
  return absl::OkStatus();
}

}  // namespace store

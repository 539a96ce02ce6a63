// SPDX-License-Identifier: Apache-2.0

#include "server/auth/root_password/root_change.h"

#include <vector>

#include "base/status.h"
#include "server/auth/password.h"

namespace server {

const google::protobuf::Message& RootChange::request() const {
  const auto* const reflection = etcdserverpb::InternalRaftRequest::GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  reflection->ListFields(command, &fields);
  // The other field is the header, which has a lower number.
  return reflection->GetMessage(command, fields.back());
}

absl::StatusOr<std::optional<RootChange>> NextRootChange(const store::AuthView& view,
                                                         const std::string& password,
                                                         int bcrypt_cost, bool keeps_password) {
  const std::string name(store::kRootName);
  etcdserverpb::InternalRaftRequest command;
  // As if root had logged in now. A new password ends that login, so of the members that race only
  // one changes the password, and a command that arrives late cannot bring an old one back.
  command.mutable_header()->set_username(name);
  command.mutable_header()->set_auth_revision(view.revision);

  const store::AuthView::User* const root = view.Find(name);
  if (root == nullptr) {
    auto* const add = command.mutable_auth_user_add();
    add->set_name(name);
    ASSIGN_OR_RETURN(*add->mutable_hashedpassword(), HashPassword(password, bcrypt_cost));
    return RootChange{"UserAdd", command};
  }
  // No command takes this option away, and root cannot be deleted while authentication is on.
  if (root->record.options().no_password()) {
    if (view.enabled) return absl::FailedPreconditionError("root was added with --no-password");
    command.mutable_auth_user_delete()->set_name(name);
    return RootChange{"UserDelete", command};
  }
  if (!keeps_password && !IsPassword(password, root->record.password())) {
    auto* const change = command.mutable_auth_user_change_password();
    change->set_name(name);
    ASSIGN_OR_RETURN(*change->mutable_hashedpassword(), HashPassword(password, bcrypt_cost));
    return RootChange{"UserChangePassword", command};
  }
  if (view.enabled) return std::nullopt;
  if (!view.roles.contains(name)) {
    command.mutable_auth_role_add()->set_name(name);
    return RootChange{"RoleAdd", command};
  }
  if (!root->is_admin) {
    command.mutable_auth_user_grant_role()->set_user(name);
    command.mutable_auth_user_grant_role()->set_role(name);
    return RootChange{"UserGrantRole", command};
  }
  command.mutable_auth_enable();
  return RootChange{"AuthEnable", command};
}

}  // namespace server

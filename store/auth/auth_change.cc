// SPDX-License-Identifier: Apache-2.0

#include "store/auth/auth_change.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "google/protobuf/io/coded_stream.h"
#include "store/auth/auth_record.h"
#include "store/auth/former_passwords.h"
#include "store/format/errors.h"
#include "store/format/keys.h"

namespace store {
namespace {

using authpb::Permission;
using etcdserverpb::InternalRaftRequest;

std::string Number(uint64_t number) {
  std::string bytes;
  AppendFixed64(&bytes, number);
  return bytes;
}

// etcd looks roles up by binary search, so they must be sorted for a way back to it.
bool Insert(google::protobuf::RepeatedPtrField<std::string>* names, const std::string& name) {
  if (std::find(names->begin(), names->end(), name) != names->end()) return false;
  names->Add()->assign(name);
  std::sort(names->begin(), names->end());
  return true;
}

bool Erase(google::protobuf::RepeatedPtrField<std::string>* names, std::string_view name) {
  const auto found = std::find(names->begin(), names->end(), name);
  if (found == names->end()) return false;
  names->erase(found);
  return true;
}

bool HasRole(const AuthView::User& user, std::string_view role) {
  const auto& roles = user.record.roles();
  return std::find(roles.begin(), roles.end(), role) != roles.end();
}

// While authentication is off, everybody may do everything, as in etcd.
absl::Status ForAdministrators(const AuthView& view, const Caller& caller,
                               const InternalRaftRequest&) {
  return view.CheckAdmin(caller);
}

absl::Status ForOwnPassword(const AuthView& view, const Caller& caller,
                            const InternalRaftRequest& request) {
  return view.CheckPasswordChange(caller, request.auth_user_change_password().name());
}

// Only members make these commands.
absl::Status ForMembers(const AuthView&, const Caller&, const InternalRaftRequest&) {
  return absl::OkStatus();
}

bool IsValidRange(const Permission& permission) {
  if (permission.key().empty()) return false;
  const std::string& end = permission.range_end();
  return end.empty() || end == std::string(1, '\0') || end > permission.key();
}

}  // namespace

void PutUser(const std::string& name, AuthView::User user, AuthView* view) {
  view->ResolveRoles(&user);
  view->users[name] = std::make_shared<const AuthView::User>(std::move(user));
}

bool MayChangeRights(std::string_view command) {
  google::protobuf::io::CodedInputStream bytes(reinterpret_cast<const uint8_t*>(command.data()),
                                               static_cast<int>(command.size()));
  // Fields are encoded in the order of their numbers, and a command has one request.
  const auto request = static_cast<int>(bytes.ReadTag() >> 3);
  const bool is_of_keys_or_leases = request >= InternalRaftRequest::kRangeFieldNumber &&
                                    request <= InternalRaftRequest::kLeaseCheckpointFieldNumber;
  return !is_of_keys_or_leases &&
         request != InternalRaftRequest::kClusterMemberAttrSetFieldNumber &&
         request != InternalRaftRequest::kTokenUsesFieldNumber;
}

struct AuthChange::Handler {
  bool (InternalRaftRequest::*is_in)() const;
  absl::Status (*run)(AuthChange* change, const InternalRaftRequest& request);
  absl::Status (*check)(const AuthView& view, const Caller& caller,
                        const InternalRaftRequest& request) = ForAdministrators;
};

const AuthChange::Handler* AuthChange::HandlerOf(const InternalRaftRequest& request) {
  using R = InternalRaftRequest;
  using Self = AuthChange;
  static constexpr Handler kHandlers[] = {
      {&R::has_authenticate,
       [](Self* self, const R& r) { return self->SetTokenKey(r.authenticate().simple_token()); },
       ForMembers},
      {&R::has_token_uses,
       [](Self* self, const R& r) { return self->RecordTokenUses(r.token_uses()); }, ForMembers},
      {&R::has_auth_user_change_password,
       [](Self* self, const R& r) { return self->ChangePassword(r.auth_user_change_password()); },
       ForOwnPassword},
      {&R::has_auth_enable, [](Self* self, const R&) { return self->Enable(); }},
      {&R::has_auth_disable, [](Self* self, const R&) { return self->Disable(); }},
      {&R::has_auth_user_add,
       [](Self* self, const R& r) { return self->AddUser(r.auth_user_add()); }},
      {&R::has_auth_user_delete,
       [](Self* self, const R& r) { return self->DeleteUser(r.auth_user_delete().name()); }},
      {&R::has_auth_user_grant_role,
       [](Self* self, const R& r) {
         return self->GrantRole(r.auth_user_grant_role().user(), r.auth_user_grant_role().role());
       }},
      {&R::has_auth_user_revoke_role,
       [](Self* self, const R& r) {
         return self->RevokeRole(r.auth_user_revoke_role().name(),
                                 r.auth_user_revoke_role().role());
       }},
      {&R::has_auth_role_add,
       [](Self* self, const R& r) { return self->AddRole(r.auth_role_add().name()); }},
      {&R::has_auth_role_delete,
       [](Self* self, const R& r) { return self->DeleteRole(r.auth_role_delete().role()); }},
      {&R::has_auth_role_grant_permission,
       [](Self* self, const R& r) {
         return self->GrantPermission(r.auth_role_grant_permission());
       }},
      {&R::has_auth_role_revoke_permission,
       [](Self* self, const R& r) {
         return self->RevokePermission(r.auth_role_revoke_permission());
       }},
  };
  for (const Handler& handler : kHandlers) {
    if ((request.*handler.is_in)()) return &handler;
  }
  return nullptr;
}

absl::Status AuthChange::CheckRight(const AuthView& view, const Caller& caller,
                                    const InternalRaftRequest& request) {
  const Handler* const handler = HandlerOf(request);
  if (handler == nullptr) return ErrorStatus(Error::kUnknownRequest);
  return handler->check(view, caller, request);
}

absl::Status AuthChange::Run(const InternalRaftRequest& request) {
  return HandlerOf(request)->run(this, request);
}

absl::Status AuthChange::Enable() {
  if (view_.enabled) return absl::OkStatus();
  const AuthView::User* const root = view_.Find(kRootName);
  if (root == nullptr) return ErrorStatus(Error::kRootUserNotExist);
  if (!root->is_admin) return ErrorStatus(Error::kRootRoleNotExist);
  view_.enabled = changed_ = true;
  Write(kAuthEnabledName, "", std::string(1, '\1'));
  return absl::OkStatus();
}

absl::Status AuthChange::Disable() {
  if (!view_.enabled) return absl::OkStatus();
  view_.enabled = false;
  Write(kAuthEnabledName, "", std::string(1, '\0'));
  // All tokens end with their key.
  view_.token_key.clear();
  Remove(kAuthTokenKeyName, "");
  ForgetTokenUsesBefore(std::numeric_limits<int64_t>::max());
  CountChange();
  return absl::OkStatus();
}

// The first member that needs a key proposes one. A later proposal changes nothing.
absl::Status AuthChange::SetTokenKey(const std::string& key) {
  if (!view_.enabled) return ErrorStatus(Error::kAuthNotEnabled);
  if (!view_.token_key.empty() || key.empty()) return absl::OkStatus();
  view_.token_key = key;
  changed_ = true;
  Write(kAuthTokenKeyName, "", key);
  return absl::OkStatus();
}

absl::Status AuthChange::RecordTokenUses(const etcdserverpb::TokenUses& report) {
  if (!view_.enabled) return ErrorStatus(Error::kAuthNotEnabled);
  ForgetTokenUsesBefore(report.forget_before());
  auto& uses = view_.token_uses;
  for (const etcdserverpb::TokenUses::Use& use : report.uses()) {
    const auto known = uses.find(use.token_id());
    if (known == uses.end() && uses.size() >= kTokenUsesMax) continue;
    if (known != uses.end() && known->second >= use.used_at()) continue;
    uses[use.token_id()] = use.used_at();
    changed_ = true;
    Write(kAuthTokenUsePrefix, use.token_id(), Number(static_cast<uint64_t>(use.used_at())));
  }
  return absl::OkStatus();
}

void AuthChange::ForgetTokenUsesBefore(int64_t unix_seconds) {
  for (auto use = view_.token_uses.begin(); use != view_.token_uses.end();) {
    if (use->second >= unix_seconds) {
      ++use;
      continue;
    }
    Remove(kAuthTokenUsePrefix, use->first);
    use = view_.token_uses.erase(use);
    changed_ = true;
  }
}

absl::Status AuthChange::AddUser(const etcdserverpb::AuthUserAddRequest& request) {
  if (request.name().empty()) return ErrorStatus(Error::kUserEmpty);
  if (view_.Find(request.name()) != nullptr) return ErrorStatus(Error::kUserExists);
  AuthView::User user;
  user.record.set_name(request.name());
  user.record.mutable_options()->set_no_password(request.options().no_password());
  if (!request.options().no_password()) user.record.set_password(request.hashedpassword());
  CountChange();
  user.since = view_.revision;
  Save(request.name(), std::move(user));
  return absl::OkStatus();
}

absl::Status AuthChange::DeleteUser(const std::string& name) {
  if (view_.enabled && name == kRootName) return ErrorStatus(Error::kInvalidAuthManagement);
  if (view_.Find(name) == nullptr) return ErrorStatus(Error::kUserNotFound);
  view_.users.erase(name);
  Remove(kAuthUserPrefix, name);
  Remove(kAuthSincePrefix, name);
  CountChange();
  return absl::OkStatus();
}

absl::Status AuthChange::ChangePassword(
    const etcdserverpb::AuthUserChangePasswordRequest& request) {
  const auto found = view_.users.find(request.name());
  if (found == view_.users.end()) return ErrorStatus(Error::kUserNotFound);
  AuthView::User user = *found->second;
  if (request.name() == kRootName) {
    RETURN_IF_ERROR(AddFormerPassword(user.record.password(), pending_));
  }
  if (!user.record.options().no_password()) user.record.set_password(request.hashedpassword());
  CountChange();
  user.since = view_.revision;
  Save(request.name(), std::move(user));
  return absl::OkStatus();
}

absl::Status AuthChange::GrantRole(const std::string& name, const std::string& role) {
  const auto found = view_.users.find(name);
  if (found == view_.users.end()) return ErrorStatus(Error::kUserNotFound);
  if (role != kRootName && view_.roles.count(role) == 0) return ErrorStatus(Error::kRoleNotFound);
  AuthView::User user = *found->second;
  if (!Insert(user.record.mutable_roles(), role)) return absl::OkStatus();
  CountChange();
  Save(name, std::move(user));
  return absl::OkStatus();
}

absl::Status AuthChange::CheckRootStays(std::string_view user, std::string_view role) const {
  const bool leaves = view_.enabled && user == kRootName && role == kRootName;
  return leaves ? ErrorStatus(Error::kInvalidAuthManagement) : absl::OkStatus();
}

absl::Status AuthChange::RevokeRole(const std::string& name, const std::string& role) {
  RETURN_IF_ERROR(CheckRootStays(name, role));
  const auto found = view_.users.find(name);
  if (found == view_.users.end()) return ErrorStatus(Error::kUserNotFound);
  AuthView::User user = *found->second;
  if (!Erase(user.record.mutable_roles(), role)) return ErrorStatus(Error::kRoleNotGranted);
  CountChange();
  Save(name, std::move(user));
  return absl::OkStatus();
}

absl::Status AuthChange::AddRole(const std::string& name) {
  if (name.empty()) return ErrorStatus(Error::kRoleEmpty);
  if (view_.roles.count(name) > 0) return ErrorStatus(Error::kRoleExists);
  authpb::Role role;
  role.set_name(name);
  CountChange();
  Save(std::move(role));
  return absl::OkStatus();
}

absl::Status AuthChange::DeleteRole(const std::string& name) {
  RETURN_IF_ERROR(CheckRootStays(kRootName, name));
  if (view_.roles.erase(name) == 0) return ErrorStatus(Error::kRoleNotFound);
  Remove(kAuthRolePrefix, name);
  CountChange();
  for (const auto& [user_name, holder] : view_.users) {
    if (!HasRole(*holder, name)) continue;
    AuthView::User user = *holder;
    Erase(user.record.mutable_roles(), name);
    Save(user_name, std::move(user));
  }
  return absl::OkStatus();
}

absl::Status AuthChange::GrantPermission(
    const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm()) return ErrorStatus(Error::kPermissionNotGiven);
  const Permission& granted = request.perm();
  if (!IsValidRange(granted)) return ErrorStatus(Error::kInvalidAuthManagement);
  const auto found = view_.roles.find(request.name());
  if (found == view_.roles.end()) return ErrorStatus(Error::kRoleNotFound);
  authpb::Role role = *found->second;
  auto* const permissions = role.mutable_keypermission();
  const auto same = [&](const Permission& known) {
    return known.key() == granted.key() && known.range_end() == granted.range_end();
  };
  permissions->erase(std::remove_if(permissions->begin(), permissions->end(), same),
                     permissions->end());
  *permissions->Add() = granted;
  // etcd looks permissions up by binary search.
  std::sort(permissions->pointer_begin(), permissions->pointer_end(),
            [](const Permission* a, const Permission* b) {
              return std::tie(a->key(), a->range_end()) < std::tie(b->key(), b->range_end());
            });
  CountChange();
  Save(std::move(role));
  return absl::OkStatus();
}

absl::Status AuthChange::RevokePermission(
    const etcdserverpb::AuthRoleRevokePermissionRequest& request) {
  const auto found = view_.roles.find(request.role());
  if (found == view_.roles.end()) return ErrorStatus(Error::kRoleNotFound);
  authpb::Role role = *found->second;
  auto* const permissions = role.mutable_keypermission();
  const auto is_revoked = [&](const Permission& known) {
    return known.key() == request.key() && known.range_end() == request.range_end();
  };
  const auto rest = std::remove_if(permissions->begin(), permissions->end(), is_revoked);
  if (rest == permissions->end()) return ErrorStatus(Error::kPermissionNotGranted);
  permissions->erase(rest, permissions->end());
  CountChange();
  Save(std::move(role));
  return absl::OkStatus();
}

void AuthChange::Save(const std::string& name, AuthView::User user) {
  Write(kAuthUserPrefix, name, user.record.SerializeAsString());
  Write(kAuthSincePrefix, name, Number(user.since));
  PutUser(name, std::move(user), &view_);
}

void AuthChange::Save(authpb::Role role) {
  const std::string name = role.name();
  Write(kAuthRolePrefix, name, role.SerializeAsString());
  view_.roles[name] = std::make_shared<const authpb::Role>(std::move(role));
  for (const auto& [user_name, user] : view_.users) {
    if (HasRole(*user, name)) PutUser(user_name, *user, &view_);
  }
}

void AuthChange::Write(std::string_view prefix, std::string_view name, std::string_view value) {
  pending_->Put(Family::kAuth, pending_->Copy(absl::StrCat(std::string(prefix), std::string(name))),
                pending_->Copy(value));
}

void AuthChange::Remove(std::string_view prefix, std::string_view name) {
  pending_->Delete(Family::kAuth,
                   pending_->Copy(absl::StrCat(std::string(prefix), std::string(name))));
}

void AuthChange::CountChange() {
  ++view_.revision;
  changed_ = true;
  Write(kAuthRevisionName, "", Number(view_.revision));
}

}  // namespace store

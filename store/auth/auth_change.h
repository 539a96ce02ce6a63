// SPDX-License-Identifier: Apache-2.0
//
// auth_change.h: one change of users, roles or authentication, made on a copy of them.
//
// The order of the checks is etcd's, because it decides which error a client gets.
// Threads: the apply thread.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"
#include "store/versions/pending_writes.h"

namespace store {

// Fills in the keys and `is_admin` from the user's roles, and puts the user into the view.
void PutUser(const std::string& name, AuthView::User user, AuthView* view);

// False if the encoded command surely changes no users, rights or authentication. Looks only at its
// beginning.
bool MayChangeRights(std::string_view command);

class AuthChange {
 public:
  AuthChange(AuthView before, PendingWrites* pending)
      : view_(std::move(before)), pending_(pending) {}

  // True if the command changes users, roles or authentication.
  static bool Handles(const etcdserverpb::InternalRaftRequest& request) {
    return HandlerOf(request) != nullptr;
  }
  // Needs no copy of the view, so a refusal is cheap. Errors: those of AuthView::CheckAdmin, and
  // kUnknownRequest.
  static absl::Status CheckRight(const AuthView& view, const Caller& caller,
                                 const etcdserverpb::InternalRaftRequest& request);
  // See AuthTable::Apply. Requires: CheckRight has allowed the request.
  absl::Status Run(const etcdserverpb::InternalRaftRequest& request);
  bool changed() const { return changed_; }
  AuthView Take() && { return std::move(view_); }

 private:
  // What to do for one kind of request.
  struct Handler;
  // Null for other requests.
  static const Handler* HandlerOf(const etcdserverpb::InternalRaftRequest& request);

  absl::Status Enable();
  absl::Status Disable();
  absl::Status SetTokenKey(const std::string& key);
  absl::Status RecordTokenUses(const etcdserverpb::TokenUses& report);
  void ForgetTokenUsesBefore(int64_t unix_seconds);

  absl::Status AddUser(const etcdserverpb::AuthUserAddRequest& request);
  absl::Status DeleteUser(const std::string& name);
  absl::Status ChangePassword(const etcdserverpb::AuthUserChangePasswordRequest& request);
  absl::Status GrantRole(const std::string& name, const std::string& role);
  absl::Status RevokeRole(const std::string& name, const std::string& role);

  absl::Status AddRole(const std::string& name);
  absl::Status DeleteRole(const std::string& name);
  absl::Status GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request);
  absl::Status RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& request);

  // While authentication is on, root must stay an administrator.
  absl::Status CheckRootStays(std::string_view user, std::string_view role) const;
  // Writes the record and computes the user's rights.
  void Save(const std::string& name, AuthView::User user);
  void Save(authpb::Role role);
  void Write(std::string_view prefix, std::string_view name, std::string_view value);
  void Remove(std::string_view prefix, std::string_view name);
  // Raises the revision. Called by every change except Enable.
  void CountChange();

  AuthView view_;
  PendingWrites* const pending_;
  bool changed_ = false;
};

}  // namespace store

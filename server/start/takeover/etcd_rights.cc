// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_rights.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "server/start/takeover/permission_tree.h"
#include "store/auth/auth_change.h"
#include "store/format/keys.h"

namespace server {
namespace {

using authpb::Permission;

// etcd compares a grant only with the first permission of the same key. So it may keep a range
// twice, and the older type stays in force.
void Grant(const Permission& granted, authpb::Role* role) {
  auto& all = *role->mutable_keypermission();
  const auto first = std::ranges::find(all, granted.key(), &Permission::key);
  if (first != all.end() && first->range_end() == granted.range_end()) {
    return first->set_permtype(granted.permtype());
  }
  *all.Add() = granted;
  // etcd's sort is stable for up to 12 permissions. Beyond that, it depends on the version of Go.
  std::stable_sort(all.pointer_begin(), all.pointer_end(),
                   [](const Permission* a, const Permission* b) { return a->key() < b->key(); });
}

void Revoke(const etcdserverpb::AuthRoleRevokePermissionRequest& revoked, authpb::Role* role) {
  auto& all = *role->mutable_keypermission();
  const auto is_revoked = [&](const Permission& known) {
    return known.key() == revoked.key() && known.range_end() == revoked.range_end();
  };
  all.erase(std::remove_if(all.begin(), all.end(), is_revoked), all.end());
}

// Judges the ranges without keys in the Txns of one user.
class EmptyRanges {
 public:
  EmptyRanges(const store::AuthView& auth, const authpb::User& user) : auth_(auth), user_(user) {}

  bool Allow(const etcdserverpb::TxnRequest& txn) const {
    const auto compares = [this](const auto& compare) { return Allow(compare, Permission::READ); };
    const auto runs = [this](const etcdserverpb::RequestOp& operation) {
      const etcdserverpb::DeleteRangeRequest& deleted = operation.request_delete_range();
      return Allow(operation.request_range(), Permission::READ) &&
             Allow(deleted, Permission::WRITE) &&
             (!deleted.prev_kv() || Allow(deleted, Permission::READ)) &&
             Allow(operation.request_txn());
    };
    return std::ranges::all_of(txn.compare(), compares) &&
           std::ranges::all_of(txn.success(), runs) && std::ranges::all_of(txn.failure(), runs);
  }

 private:
  bool Allow(const auto& range, Permission::Type type) const {
    if (!store::KeyRangeOf(range.key(), range.range_end()).empty()) return true;
    PermissionTree tree;
    for (const std::string& name : user_.roles()) {
      const auto role = auth_.roles.find(name);
      if (role == auth_.roles.end()) continue;
      for (const Permission& permission : role->second->keypermission()) {
        if (permission.permtype() != type && permission.permtype() != Permission::READWRITE)
          continue;
        tree.Insert(store::KeySpan::Of(permission.key(), permission.range_end()));
      }
    }
    return tree.AllowsEmptyRange(range.key(), range.range_end());
  }

  const store::AuthView& auth_;
  const authpb::User& user_;
};

}  // namespace

store::AuthView EtcdAuthAfter(const store::AuthView& before,
                              const etcdserverpb::InternalRaftRequest& change,
                              const store::AuthView& datum) {
  const auto& grant = change.auth_role_grant_permission();
  const auto& revoke = change.auth_role_revoke_permission();
  store::AuthView after = datum;
  for (auto& [name, role] : after.roles) {
    if (before.roles.contains(name)) role = before.roles.at(name);
    if (name != grant.name() && name != revoke.role()) continue;
    auto changed = std::make_shared<authpb::Role>(*role);
    if (change.has_auth_role_grant_permission()) Grant(grant.perm(), changed.get());
    if (change.has_auth_role_revoke_permission()) Revoke(revoke, changed.get());
    role = std::move(changed);
  }
  for (const auto& [name, user] : datum.users) store::PutUser(name, *user, &after);
  return after;
}

bool EtcdAllowsWrite(const store::AuthView& auth, const etcdserverpb::InternalRaftRequest& write,
                     store::Rights::KeysOfLease keys_of_lease) {
  if (!auth.enabled) return true;
  const store::AuthView::User* const user = auth.Find(write.header().username());
  const bool is_admin = user != nullptr && user->is_admin;
  if (is_admin && write.has_lease_revoke()) return true;
  // Each change of users or roles takes all rights from the writes that were sent before it.
  const bool is_current = write.header().auth_revision() >= auth.revision;
  if (is_admin) return is_current;
  const store::Access access(auth, {is_current ? write.header().username() : ""});
  const store::Rights rights(access, keys_of_lease);
  if (write.has_lease_revoke()) return rights.CheckWriteOfLease(write.lease_revoke().id()).ok();
  if (write.has_put()) return rights.Check(write.put()).ok();
  if (write.has_delete_range()) return rights.Check(write.delete_range()).ok();
  return user != nullptr && rights.Check(write.txn()).ok() &&
         EmptyRanges(auth, user->record).Allow(write.txn());
}

}  // namespace server

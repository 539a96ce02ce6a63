// SPDX-License-Identifier: Apache-2.0
//
// etcd_rights.h: roles and rights as etcd 3.7 has them, with the defects that Datum does not share.
// etcd has told its clients which entries of its log have an effect, so its verdicts must stand.
//
// Threads: any.

#pragma once

#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"
#include "store/auth/rights.h"

namespace server {

// etcd's users and roles after a change that has succeeded. `datum`: those of Datum after it.
store::AuthView EtcdAuthAfter(const store::AuthView& before,
                              const etcdserverpb::InternalRaftRequest& change,
                              const store::AuthView& datum);

// True if etcd lets the sender do this Put, DeleteRange, Txn or LeaseRevoke.
bool EtcdAllowsWrite(const store::AuthView& auth, const etcdserverpb::InternalRaftRequest& write,
                     store::Rights::KeysOfLease keys_of_lease);

}  // namespace server

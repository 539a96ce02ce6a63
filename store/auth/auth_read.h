// SPDX-License-Identifier: Apache-2.0
//
// auth_read.h: the requests of etcd's Auth service that only read users and roles.
//
// Threads: any.
// Errors:  those of AuthView::CheckAdmin, kUserNotFound, kRoleNotFound. Response headers are not
//          filled in.

#pragma once

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "store/auth/auth_view.h"

namespace store {

absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthStatusRequest& request,
                      etcdserverpb::AuthStatusResponse* response);
absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthUserGetRequest& request,
                      etcdserverpb::AuthUserGetResponse* response);
absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthUserListRequest& request,
                      etcdserverpb::AuthUserListResponse* response);
absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthRoleGetRequest& request,
                      etcdserverpb::AuthRoleGetResponse* response);
absl::Status ReadAuth(const AuthView& view, const Caller& caller,
                      const etcdserverpb::AuthRoleListRequest& request,
                      etcdserverpb::AuthRoleListResponse* response);

}  // namespace store

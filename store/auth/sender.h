// SPDX-License-Identifier: Apache-2.0
//
// sender.h: converts between a Caller and the header of a replicated command.
//
// A header does not say whether the server is the sender. The command does.

#pragma once

#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"

namespace store {

etcdserverpb::RequestHeader HeaderOfCaller(const Caller& caller);
Caller CallerOfHeader(const etcdserverpb::RequestHeader& header);
// True if HeaderOfCaller would give this header. Allocates nothing.
bool IsHeaderOfCaller(const etcdserverpb::RequestHeader& header, const Caller& caller);

}  // namespace store

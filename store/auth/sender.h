// SPDX-License-Identifier: Apache-2.0
//
// sender.h: a Caller as the header of a command has it.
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

// SPDX-License-Identifier: Apache-2.0
//
// rights.h: which rights a request on keys needs. Clients know these rules from etcd.
//
//   Put           WRITE; with prev_kv also READ; with a lease also WRITE on all keys of the lease
//   DeleteRange   WRITE; with prev_kv also READ
//   Txn           READ for each compare and Range; puts and deletes as above. All operations of
//                 both branches and of all nested Txns are checked, before any of them runs.
//   LeaseRevoke   WRITE on all keys of the lease
//
// Threads: one.
// Errors:  those of AuthView::CheckRead and of KeysOfLease.

#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "store/auth/auth_view.h"

namespace store {

class Rights {
 public:
  using KeysOfLease = absl::FunctionRef<absl::StatusOr<std::vector<std::string>>(int64_t lease)>;

  // For one request. All must outlive this object.
  Rights(const Access& access, KeysOfLease keys_of_lease)
      : access_(access), keys_of_lease_(keys_of_lease) {}

  absl::Status Check(const etcdserverpb::RangeRequest& request) const;
  absl::Status Check(const etcdserverpb::PutRequest& request) const;
  absl::Status Check(const etcdserverpb::DeleteRangeRequest& request) const;
  absl::Status Check(const etcdserverpb::TxnRequest& request) const;
  absl::Status CheckWriteOfLease(int64_t lease) const;

 private:
  absl::Status Check(const etcdserverpb::RequestOp& operation) const;

  const Access& access_;
  const KeysOfLease keys_of_lease_;
  // A Txn can name one lease in thousands of puts, and the lease can have thousands of keys.
  mutable std::set<int64_t> allowed_leases_;
};

}  // namespace store

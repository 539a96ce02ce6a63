// SPDX-License-Identifier: Apache-2.0
//
// auth_table.h: applies the requests of etcd's Auth service to the users and roles of the state.
//
// Records in the family `auth`:
//
//   "authEnabled"     one byte, 0 or 1
//   "authRevision"    8 bytes, big endian
//   "user/" name      authpb.User
//   "role/" name      authpb.Role
//   "since/" name     8 bytes, big endian: AuthView::User::since
//   "tokenKey"        random bytes
//   "tokenUse/" id    8 bytes, big endian: AuthView::token_uses
//
// The last three are not in snapshots for etcd.
//
// Threads: changes from the apply thread; view() from any.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/etcd/raft_internal.pb.h"
#include "store/auth/auth_view.h"
#include "store/versions/pending_writes.h"

namespace store {

class AuthTable {
 public:
  AuthTable() : view_(std::make_shared<const AuthView>()) {}

  // Replaces the contents by those of `state`. Errors: those of the engine's reads, DataLoss.
  absl::Status Load(const Reader& state);
  void TakeFrom(const AuthTable& other) { Publish(other.view()); }

  std::shared_ptr<const AuthView> view() const;
  // Like view(), without a lock. Valid until the next change. Threads: the apply thread.
  const AuthView& current() const { return *view_; }
  // Readers use `view` from now on.
  void OnVisible(const AuthView& view);
  // True while readers use a view with authentication, and before that from the moment at which it
  // is applied.
  bool enabled() const { return enabled_.load(std::memory_order_acquire); }
  // Another number after each OnVisible. A thread that reads it before the view may check a caller
  // once too often, but never uses old rights.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // Errors: those of errors.h. Nothing was changed then.
  absl::Status Apply(const etcdserverpb::InternalRaftRequest& request, const Caller& caller,
                     PendingWrites* pending);

 private:
  void Publish(std::shared_ptr<const AuthView> view);

  std::atomic<bool> enabled_ = false;
  std::atomic<uint64_t> version_ = 0;
  mutable std::mutex mutex_;
  std::shared_ptr<const AuthView> view_;  // guarded by mutex_
};

}  // namespace store

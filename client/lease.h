// SPDX-License-Identifier: Apache-2.0
//
// lease.h: leases that are renewed automatically, and locks and elections that use them.
//
//   auto session = client::Session::Open(*client, /*ttl_seconds=*/10);
//   auto lock = (*session)->Lock("jobs/nightly", absl::Minutes(1));
//   ... the work; each write has If(CreateRevision(lock->key).Is(">", 0)) ...
//   (*session)->Unlock(*lock);
//
// The lease can expire while this program is paused, and then another client gets the lock. So each
// write must prove that the lock is still held. It can check in a Txn that the lock's key exists,
// as above. Or it can send lock->revision to a store that refuses smaller revisions (fencing).
//
// Threads: any.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/time.h"
#include "client/client.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/etcd/v3election.pb.h"
#include "proto/etcd/v3lock.pb.h"

namespace client {

// Renews a lease in the background, three times per TTL.
class LeaseKeeper {
 public:
  struct Options {
    // The time between two renewals. Zero means a third of the TTL.
    absl::Duration interval;
    // Runs on the background thread after each renewal. It must not destroy the keeper.
    std::function<void(const etcdserverpb::LeaseKeepAliveResponse&)> on_kept;
  };

  // `client` must outlive the keeper.
  LeaseKeeper(const Client& client, int64_t id, Options options);
  LeaseKeeper(const Client& client, int64_t id) : LeaseKeeper(client, id, Options{}) {}
  // Stops the renewals. The lease then expires after its TTL.
  ~LeaseKeeper();

  // OK until the lease is lost, and then always the reason. NotFound: the lease does not exist any
  // more. DeadlineExceeded: no server has responded for a whole TTL, so the lease must be
  // considered expired.
  absl::Status status() const;

  // Waits until the lease is lost. Returns false if `timeout` passes before.
  bool WaitUntilLost(absl::Duration timeout) const;

 private:
  void Run();
  // Sends one keep-alive. Returns the pause until the next one, or zero if the lease is lost.
  absl::Duration KeepOnce();
  void Lose(absl::Status status);

  const Client& client_;
  const int64_t id_;
  const Options options_;
  const base::SystemClock clock_;
  // The lease counts as lost if it has not been renewed before this time.
  base::TimePoint alive_until_;
  // What a server has said about the token or its provider since the last renewal.
  std::string cause_;

  mutable absl::Mutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  bool lost_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;  // last, because it uses all members above
};

struct HeldLock {
  // This key exists as long as the lock is held.
  std::string key;
  // The create revision of the key. Each holder has a higher one than the holder before, so it can
  // be used for fencing (docs/api/locks.md).
  int64_t revision = 0;
};

class Session {
 public:
  // Grants a lease and renews it. `client` must outlive the session.
  static absl::StatusOr<std::unique_ptr<Session>> Open(const Client& client, int64_t ttl_seconds);
  // Calls Close().
  ~Session();

  // Revokes the lease. This releases its locks and ends its leaderships at once.
  absl::Status Close();

  int64_t lease() const { return lease_; }
  // See LeaseKeeper.
  absl::Status status() const { return keeper_->status(); }
  bool WaitUntilLost(absl::Duration timeout) const { return keeper_->WaitUntilLost(timeout); }

  // Errors: DeadlineExceeded if other clients hold the lock for the whole `timeout`. Aborted if the
  //         lease expired before the lock could be used.
  absl::StatusOr<HeldLock> Lock(std::string_view name, absl::Duration timeout);
  absl::Status Unlock(const HeldLock& lock);

  // Waits until this session leads. Pass the result to Client::Proclaim and Client::Resign.
  absl::StatusOr<v3electionpb::LeaderKey> Campaign(std::string_view name, std::string_view value,
                                                   absl::Duration timeout);

 private:
  Session(const Client& client, int64_t lease);

  const Client& client_;
  const int64_t lease_;
  std::unique_ptr<LeaseKeeper> keeper_;
  absl::Mutex mutex_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

// Reports the leader of an election, and each change. It reconnects like a Watcher.
class ElectionWatcher {
 public:
  // `client` must outlive this object.
  ElectionWatcher(const Client& client, std::string_view name);
  ~ElectionWatcher();

  // Waits for the next leader, or for a new value of the same leader.
  // Errors: Cancelled after Stop(), or the server's error.
  absl::StatusOr<v3electionpb::LeaderResponse> Next();
  void Stop();

 private:
  struct Stream;

  // Ends the stream. Returns OK if another one may respond.
  absl::Status Close();
  // etcd ends an Observe without an error if the user may not read the election, or if the token is
  // invalid. This asks for the leader to get the error, and a new token.
  absl::Status WhyNothingCame();

  const std::unique_ptr<Stream> stream_;
  v3electionpb::LeaderRequest request_;
  int64_t seen_revision_ = 0;
};

}  // namespace client

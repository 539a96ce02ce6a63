// SPDX-License-Identifier: Apache-2.0
//
// writes.h: builds and sends the writes of instances and leases, as a client or as the server.
//
// Threads: any.

#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/nacos/instance.h"
#include "proto/etcd/raft_internal.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "server/api/lease_clock.h"
#include "server/features/nacos/client.h"
#include "server/replica/gate.h"

namespace nacos {

// The leases and keys that connected clients still need. See earlier_leases.h.
struct Needs {
  // These belong to living connections, which need all their keys.
  std::set<int64_t> leases;
  std::set<std::string> keys;
};
using AskForNeeds =
    std::function<void(const std::vector<int64_t>& leases, const Client::Done<Needs>& done)>;

// What service discovery needs from the server. The pointers must outlive their users.
struct NamingParts {
  const Backend* backend = nullptr;
  const server::Gate* gate = nullptr;
  const server::State* state = nullptr;
  server::LeaseClock* leases = nullptr;
  // After this time, clients log in again.
  std::chrono::seconds token_ttl{};
  int64_t quota_bytes = 0;
  // Asks all members.
  AskForNeeds gather_needs;
};

using StatusDone = std::function<void(const absl::Status&)>;

// Errors: FailedPrecondition, which names `what`, if the cluster has an older format.
absl::Status CheckFormat(const server::Gate& gate, base::Format format, const char* what);
// Older members would list no ephemeral instance, and would let leases age without a quorum.
absl::Status CheckEphemeralFormat(const server::Gate& gate);

void GrantLease(const Client& client, std::chrono::seconds ttl, const Client::Done<int64_t>& done);
bool IsLeaseGone(const absl::Status& status);
// True if the write may have been applied all the same.
bool IsInDoubt(const absl::Status& failure);
// True if the quota, a limit of keys or bytes, or a policy has refused a write.
bool IsLastingRefusal(const absl::Status& failure);
// An instance may become healthy again beyond the margin. But instances that come and go must not
// grow a full store without end.
bool HasRoomForHealth(const NamingParts& parts);

// A Txn that only checks the right to write these keys. It writes nothing, and needs no space.
etcdserverpb::TxnRequest CheckOfWriteRights(const std::vector<std::string>& keys);

// Writes in the server's name, if no client has asked or the client's token may have ended.
void PublishAsServer(const server::Gate& gate, etcdserverpb::InternalRaftRequest command,
                     const StatusDone& done);
void RevokeAsServer(const server::Gate& gate, int64_t lease, const StatusDone& done);
// PublishAsServer for puts that keep a registered instance. They pass limits, the quota, and the
// checks of values. Requires: format 7.
void KeepAsServer(const server::Gate& gate, etcdserverpb::InternalRaftRequest command,
                  const StatusDone& done);

etcdserverpb::RequestOp PutOp(const std::string& key, const std::string& value, int64_t lease = 0);
etcdserverpb::RequestOp DeleteOp(const std::string& key);
// Deletes the key only while it is on `lease`, and not after another connection has taken it.
etcdserverpb::RequestOp DeleteIfOn(int64_t lease, const std::string& key);

// The key with kSessionSuffix, also for one of its spare keys.
std::string SessionKeyOf(const std::string& key);

inline constexpr size_t kBatchMax = 1000;

// Nests many operations, so that twice kBatchMax pass the default of --max-txn-ops.
etcdserverpb::TxnRequest TxnOf(std::vector<etcdserverpb::RequestOp> operations);

void RegisterPersistent(const Client& client, const ServiceId& service, const Instance& instance,
                        const StatusDone& done);
// For persistent instances, and for the ephemeral ones that beat by HTTP.
void Deregister(const Client& client, const ServiceId& service,
                const std::vector<Instance>& instances, const StatusDone& done);

}  // namespace nacos

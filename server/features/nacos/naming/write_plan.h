// SPDX-License-Identifier: Apache-2.0
//
// write_plan.h: finds the writes that give a gRPC connection its instances in one service.
//
// Threads: any. Errors: a key that cannot be read counts as missing. The state reports its damage.

#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "proto/etcd/rpc.pb.h"
#include "server/replica/replica.h"

namespace nacos {

// The values of a connection's keys in one service, by key.
using SessionValues = std::map<std::string, std::string>;

// The memory to claim for these values.
size_t BytesOf(const SessionValues& values);

struct StoredKey {
  int64_t lease = 0;
  int64_t version = 0;
  std::string value;
  std::string writer;
};

// Empty if the key is missing.
StoredKey ReadKey(const server::State& state, const std::string& key);
// False if the quota or a limit may refuse the key's datum once it is deleted.
bool FitsAgain(const server::State& state, const std::string& key);
// Returns `key`, which ends with kSessionSuffix, and its spare keys, by their leases.
std::map<int64_t, std::string> KeysOfAddress(const server::State& state, const std::string& key);

// What a connection has in one service.
struct HeldKeys {
  // The values of the connection's last successful write.
  SessionValues values;
  // These keys may be on the connection's lease with other values, as after a write that timed out.
  std::set<std::string> doubtful;
};

struct WritePlan {
  // The connection holds these once the operations have succeeded.
  SessionValues values;
  std::vector<etcdserverpb::RequestOp> operations;
  // The keys of the operations.
  std::set<std::string> touched;
  // The keys that the plan acquires, each with the version that it will have if no other connection
  // has it. A higher version after the write shows that the plan has displaced a connection.
  std::map<std::string, int64_t> acquired;
  bool makes_spares = false;
};

class WritePlanner {
 public:
  // `state` and `holding` must outlive this.
  WritePlanner(const server::State* state, const HeldKeys* held_keys, int64_t lease, bool has_room)
      : state_(*state), held_keys_(*held_keys), lease_(lease), has_room_(has_room) {}

  WritePlan Register(SessionValues wanted) const;
  // Restores the held values. With `may_share`, a value whose key another connection has taken goes
  // to a spare key. Keys that only the registration `waiting` wants are not deleted.
  WritePlan Repair(const SessionValues& waiting, bool may_share) const;

 private:
  std::set<std::string> OwnKeys() const;
  // Deletes the unwanted keys that are not among the values.
  WritePlan Plan(SessionValues values, std::set<std::string> unwanted) const;

  const server::State& state_;
  const HeldKeys& held_keys_;
  const int64_t lease_;
  const bool has_room_;
};

// True if the plan, now written, has replaced the key of another connection.
bool HasDisplacedAnother(const server::State& state, const WritePlan& plan);

}  // namespace nacos

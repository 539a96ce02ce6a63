// SPDX-License-Identifier: Apache-2.0
//
// registrant.h: keeps the datums of one gRPC connection equal to what it has registered.
//
// WriteQueue chooses the next write, and WritePlanner its operations. This class makes the calls. A
// key belongs to an address, so a new connection can displace an older one. If the older connection
// still lives, it writes its instance to a spare key, ADDRESS+session.LEASE.
//
// Threads: that of its loop. Memory: it is claimed on the account of the client.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/features/nacos/naming/change_loop.h"
#include "server/features/nacos/naming/earlier_leases.h"
#include "server/features/nacos/naming/write_plan.h"
#include "server/features/nacos/naming/write_queue.h"
#include "server/features/nacos/naming/writes.h"
#include "server/features/nacos/session.h"

namespace nacos {

class Registrant : public std::enable_shared_from_this<Registrant> {
 public:
  // Maps keys and leases to this member's registrants.
  struct Owners {
    // The keys point into the registrants.
    std::set<std::pair<std::string_view, Registrant*>> by_key;
    std::map<int64_t, Registrant*> by_lease;
    // The bytes of all repairs that are under way. No request has claimed that memory.
    size_t repair_bytes = 0;
  };

  Registrant(const NamingParts* parts, ChangeLoop* loop, Owners* owners, EarlierLeases* earlier,
             std::shared_ptr<Session> session);

  void Change(Registration registration);
  // Writes the key again, once the client has shown that it is still there.
  // If another connection has the key by then, it writes a spare one.
  void OnLost(const std::string& key);
  // Calls OnLost if a key on this lease lacks the value that was written, as after a rollback.
  void Compare(const std::string& key, std::string_view value);
  // Renews the lease, and goes on after failures. To be called several times a second.
  void Tick();
  // Adds the keys of earlier leases that keep the client's instances listed in a full store.
  void AddEarlierKeys(KeysByLease* needed);
  // Fails the requests that wait. Returns the lease, or 0. It must be the last call.
  int64_t End();

  // Keys must stay until then, so that a displaced connection has time to write its spare key.
  base::TimePoint stays_until() const { return stays_until_; }
  bool has_displaced_another() const { return stays_until_ != base::TimePoint::min(); }
  int64_t lease() const { return lease_; }
  Session& session() const { return *session_; }

 private:
  // A Txn that is under way.
  struct Attempt {
    WritePlan plan;
    // The plan's keys that have changed meanwhile, perhaps by this very Txn.
    std::set<std::string> changed;
    bool is_by_server = false;
    size_t repair_bytes = 0;
  };

  // The hashes of the first kBatchMax prefixes that were noted.
  using SomePrefixes = std::set<size_t>;

  // Returns a callback for any thread, which runs `method` on the loop if this object still exists.
  template <typename Result>
  auto OnLoop(void (Registrant::*method)(const Result&));

  void Advance();
  void EnqueueLost();
  // True if the registration ends an instance of this connection.
  bool Ends(const Registration& registration) const;
  // These work on the write that is under way.
  void Try();
  WritePlan Plan(const WriteQueue::Write& write);
  void Send();
  // The quota refuses a write before its rights are checked. So this checks them, or a client
  // without rights could make the member renew an earlier lease.
  void CheckRights();
  void OnGranted(const absl::StatusOr<int64_t>& lease);
  void OnWritten(const absl::Status& outcome);
  void OnRightsChecked(const absl::StatusOr<std::vector<std::string>>& keys);
  void OnFailure(const absl::Status& failure);
  const Client& ClientOfWrite();
  // The write's keys that exist only on other leases, unless the member already renews those.
  std::vector<std::string> KeysOnEarlierLeases();
  Room RoomOfWrite();

  // If the Txn under way writes this key, notes the key for a check after it, and returns true.
  bool Defers(const std::string& key);
  void Note(const std::string& prefix, SomePrefixes* prefixes);
  void SetLease(int64_t lease);
  void Hold(const std::string& prefix, SessionValues values);

  const NamingParts& parts_;
  ChangeLoop* const loop_;
  Owners* const owners_;
  EarlierLeases* const earlier_;
  const std::shared_ptr<Session> session_;
  // The sender of the last successful call. Repairs use its token.
  std::shared_ptr<const Client> client_;
  int64_t lease_ = 0;
  base::TimePoint renew_at_;
  // Keys that the client may write, but for which the store has no space. The member renews the
  // earlier leases that still hold them.
  std::set<std::string> permitted_;
  // When the client connected, or last needed a key of an earlier lease.
  base::TimePoint came_back_at_;
  WriteQueue queue_;
  std::optional<Attempt> attempt_;
  // By prefix.
  std::map<std::string, HeldKeys> held_;
  // The services that have lost keys. Their repair waits until the client answers a probe.
  std::set<std::string> lost_;
  base::TimePoint lost_at_;
  base::TimePoint stays_until_ = base::TimePoint::min();
  // The services in which this connection has deregistered. There, `left_key` is another client's.
  SomePrefixes left_;
  // The services in which a right or a schema has refused a write. Further writes there count
  // towards the limits of requests, so that the client cannot repeat them without end.
  SomePrefixes denied_;
  size_t bytes_ = 0;
  rpc::MemoryClaim memory_;
};

}  // namespace nacos

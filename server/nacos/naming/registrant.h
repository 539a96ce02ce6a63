// SPDX-License-Identifier: Apache-2.0
//
// registrant.h: keeps the datums of one gRPC connection equal to what it has registered.
//
// It makes one call at a time, so no write can pass another. A write that fails for the moment is
// repeated for as long as the connection lives, because some clients never ask again.
//
// Threads: that of its loop. Memory: it is claimed on the account of the client.

#pragma once

#include <list>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/nacos/naming/change_loop.h"
#include "server/nacos/naming/writes.h"
#include "server/nacos/session.h"

namespace server::nacos {

// What a connection wants in one service. It replaces what it has there.
struct Registration {
  std::string prefix;
  // By key.
  std::map<std::string, std::string> values;
  // A key that an earlier connection of the client may have left. May be empty.
  std::string left_key;
  std::shared_ptr<const Client> client;
  // Null if nobody waits.
  StatusDone done;
  // It moves instances to spare keys, because another connection has taken their keys.
  bool makes_spares = false;
};

class Registrant : public std::enable_shared_from_this<Registrant> {
 public:
  // Longer than a client needs to leave a member that hangs, plus the 30 s of Python's timer.
  static constexpr std::chrono::seconds kTtl{60};

  // Maps keys and leases to this member's registrants.
  struct Owners {
    // The keys point into the registrants.
    std::set<std::pair<std::string_view, Registrant*>> by_key;
    std::map<int64_t, Registrant*> by_lease;
  };

  Registrant(const NamingParts* parts, ChangeLoop* loop, Owners* owners,
             std::shared_ptr<Session> session);

  void Change(Registration registration);
  // Writes the key again, once the client has shown that it is still there.
  // If another connection has the key by then, it writes a spare one.
  void OnLost(std::string_view key);
  // The same if this datum on its lease is not what it has written, as after a rollback.
  void Compare(const std::string& key, std::string_view value);
  // Renews the lease, and goes on after failures. To be called several times a second.
  void Tick();
  // Answers those that wait. Returns the lease, or 0. It must be the last call.
  int64_t End();

  // Until then its keys must stay, because they may stand for a connection without a spare key.
  base::TimePoint stays_until() const { return stays_until_; }
  int64_t lease() const { return lease_; }
  Session& session() const { return *session_; }

 private:
  struct Held {
    std::map<std::string, std::string> values;
    // Keys of writes whose outcome is unknown.
    std::set<std::string> doubtful;
  };

  struct Waiting {
    Registration registration;
    base::TimePoint answer_by;
    size_t bytes = 0;
    // Neither the end of its token nor a lack of room may end what the client has registered.
    bool is_by_server = false;
    // It has changed nothing and may wait for ever, so a repair of its service goes ahead.
    bool yields = false;
  };

  // Returns a callback for any thread, which runs `method` on the loop if this object still exists.
  template <typename Result>
  auto OnLoop(void (Registrant::*method)(const Result&));

  void Enqueue(Registration registration);
  void EnqueueLost();
  bool Awaits(std::string_view prefix) const;
  void SetLease(int64_t lease);
  void OnNoRoom(const absl::Status& failure);
  void OnRightsChecked(const absl::StatusOr<std::vector<std::string>>& keys);
  void KeepEarlierInstances();
  void Advance();
  etcdserverpb::TxnRequest Plan(const Registration& registration);
  void Write(const etcdserverpb::TxnRequest& txn);
  // True if the registration ends an instance of this connection.
  bool Ends(const Registration& registration) const;
  void NoteTakeovers(const Registration& written);
  void OnGranted(const absl::StatusOr<int64_t>& lease);
  void OnWritten(const absl::StatusOr<etcdserverpb::TxnResponse>& written);
  void OnFailure(const absl::Status& failure);
  void Postpone(const absl::Status& failure);
  void Hold(const std::string& prefix, std::map<std::string, std::string> values);
  void FinishFirst(const absl::Status& outcome);

  const NamingParts& parts_;
  ChangeLoop* const loop_;
  Owners* const owners_;
  const std::shared_ptr<Session> session_;
  // That of the last write, with its token.
  std::shared_ptr<const Client> client_;
  int64_t lease_ = 0;
  base::TimePoint earlier_renewed_at_ = base::TimePoint::min();
  // Waiting keys that are on earlier leases and that the client may write, and when one last
  // joined.
  std::set<std::string> kept_;
  base::TimePoint asked_at_{};
  base::TimePoint renew_at_;
  // By prefix.
  std::map<std::string, Held> held_;
  std::set<std::string> lost_;
  base::TimePoint lost_at_;
  base::TimePoint stays_until_ = base::TimePoint::min();
  // Hashes of the first prefixes that it has left. There, `left_key` is another client's.
  std::set<size_t> left_;
  std::list<Waiting> waiting_;
  // A call for the first of them is under way.
  bool calls_ = false;
  base::TimePoint retry_at_ = base::TimePoint::min();
  size_t bytes_ = 0;
  rpc::MemoryClaim memory_;
};

}  // namespace server::nacos

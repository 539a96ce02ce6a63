// SPDX-License-Identifier: Apache-2.0
//
// write_queue.h: decides which write of one gRPC connection is next, and answers its client.
//
// One write is under way at a time, and a service gets its registrations in their order. A failed
// write comes again for as long as the connection lives, because some clients never ask again.
// A write without room may wait for ever, so it has its turn only while no other write is due.
//
// Threads: one. Memory: it is claimed on the account of the client.

#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "base/time.h"
#include "rpc/client_memory.h"
#include "server/features/nacos/naming/write_plan.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {

// The instances that a connection wants in one service. They replace its earlier instances there.
struct Registration {
  std::string prefix;
  SessionValues values;
  // A key that an earlier connection of the client may have left. May be empty.
  std::string left_key;
  std::shared_ptr<const Client> client;
  // Null if nobody waits.
  StatusDone done;
  // The claim for `values`, until a queue has them. May be null.
  std::shared_ptr<rpc::MemoryClaim> memory;
};

class WriteQueue {
 public:
  struct Write {
    // A repair has only a prefix. It writes what the connection holds when its turn comes.
    Registration registration;
    bool is_repair = false;
    base::TimePoint answer_by;
    size_t bytes = 0;
    // The failure of the last try.
    absl::Status failure;
    // A try has found no room.
    bool is_refused = false;
    // The error of that try, until Registrant::CheckRights has checked the client's rights.
    absl::Status unchecked_refusal;
  };

  explicit WriteQueue(std::shared_ptr<rpc::MemoryAccount> account) : memory_(std::move(account)) {}

  // Replaces an earlier registration of the service for which nobody waits.
  void Add(Registration registration, base::TimePoint now);
  void AddRepair(const std::string& prefix);

  // Null if no write is due. Requires: none is under way.
  const Write* Next(base::TimePoint now);
  // Requires: Next has just returned a write.
  void Begin();
  // Null if none is under way.
  Write* current() { return current_ ? &*current_ : nullptr; }
  // Each of these three ends the write that is under way.
  void Finish(const absl::Status& outcome);
  void Postpone(const absl::Status& failure, base::TimePoint now);
  void Repeat();
  void FailAll(const absl::Status& failure);

  // The values of the service's first registration that waits, or none.
  const SessionValues& WaitingIn(const std::string& prefix) const;
  // The keys and values of all registrations. The views are valid until the queue changes.
  std::map<std::string_view, std::string_view> Wanted() const;

 private:
  // A prefix, and whether the write is a repair.
  using Name = std::pair<std::string, bool>;

  Write Claim(Write write);
  void Drop(const Write& write);
  void DropRefused(const Name& name);
  std::list<Write>::const_iterator FindDue(const std::string& prefix, bool is_repair) const;

  std::optional<Write> current_;
  std::list<Write> due_;
  std::map<Name, Write> refused_;
  Name last_refused_;
  base::TimePoint due_from_ = base::TimePoint::min();
  base::TimePoint refused_from_ = base::TimePoint::min();
  size_t bytes_ = 0;
  rpc::MemoryClaim memory_;
};

}  // namespace nacos

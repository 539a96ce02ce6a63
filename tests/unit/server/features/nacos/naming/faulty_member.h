// SPDX-License-Identifier: Apache-2.0
//
// faulty_member.h: the real registrar and state machine under virtual time. The log, the lease
// clock and the steps of a call are stand-ins, which refuse writes and lose answers.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "server/features/nacos/naming/registrar.h"
#include "server/replica/node_replica.h"
#include "tests/unit/server/lone_member.h"
#include "tests/unit/store/machine_driver.h"

namespace nacos {

class FaultyMember final : private server::Replica, private server::LeaseClock {
 public:
  using Command = etcdserverpb::InternalRaftRequest;
  struct Stored {
    int64_t lease = 0;
    std::string value;

    friend bool operator==(const Stored&, const Stored&) = default;
  };

  explicit FaultyMember(base::Random* random);

  void After(base::Duration pause, std::function<void()> event);
  // Stops early if the test has failed.
  void Run(base::Duration time);
  absl::Status Apply(const Command& command);
  // 0 is no maximum.
  void SetLimit(int64_t keys, int64_t bytes);
  // A full store has also used up its margin.
  void SetFull(bool is_full);
  // True if neither the limit nor the quota would refuse this change of the stored keys.
  bool HasRoomFor(int64_t more_keys, int64_t more_bytes) const;

  // The seconds that the key's lease has left. 0 if the key is missing.
  int64_t TtlOf(const std::string& key) const;

  const Backend& backend() const { return backend_; }
  const base::Clock& clock() const { return clock_; }
  Registrar& registrar() { return registrar_; }
  const std::map<std::string, Stored>& stored() const { return stored_; }

  // Runs after each applied command.
  std::function<void()> on_change;
  // Without a steady quorum, most writes fail. They are applied before their error, after it, or
  // never.
  bool has_quorum = true;
  // 0 is no maximum.
  int requests_per_second = 0;
  std::set<std::string> expired_tokens;
  // The calls in the names of clients, by token.
  std::map<std::string, int> calls;

 private:
  void Publish(std::string command, base::TimePoint, raft::PublishDone done) override;
  void ChangeConfiguration(std::string, raft::Index, base::TimePoint, raft::PublishDone) override {}
  void TransferLeadership(raft::NodeId) override {}
  void ReadIndex(base::TimePoint, raft::ReadDone) override {}
  void LocalRead(raft::ReadDone) override {}
  raft::NodeStatus status() const override { return {}; }
  void KeepAlive(int64_t lease, base::TimePoint, KeepAliveDone done) override;
  void TimeToLive(int64_t lease, bool, base::TimePoint, TimeToLiveDone done) override;

  absl::Status Admit(const rpc::Call& call, bool needs_space);
  void Serve(const rpc::Call& call, Command command, bool needs_space, const rpc::UnaryDone& done);
  raft::ApplyResult ApplyAndTell(const Command& command);
  void AgeLeases();

  base::Random& random_;
  server::LoneClock clock_;
  std::multimap<base::TimePoint, std::function<void()>> events_;
  base::TimePoint log_ends_at_{};
  base::TimePoint requests_used_until_{};
  store::MachineDriver machine_;
  server::MachineState state_{machine_.operator->()};
  std::map<std::string, Stored> stored_;
  // Their remaining seconds.
  std::map<int64_t, int64_t> leases_;
  int64_t last_lease_ = 0;
  server::Gate gate_;
  rpc::Registry methods_;
  Backend backend_;
  NamingParts parts_{.backend = &backend_, .gate = &gate_, .state = &state_, .leases = this};
  Registrar registrar_{&parts_};
};

}  // namespace nacos

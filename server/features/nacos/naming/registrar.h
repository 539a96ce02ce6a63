// SPDX-License-Identifier: Apache-2.0
//
// registrar.h: decides how long the instances of each gRPC connection live.
//
// The instances end at once if the client closes its connection, or stays silent. If this member
// may be the reason, they stay until their lease ends, so that the client can move elsewhere.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/features/nacos/naming/registrant.h"

namespace nacos {

class Registrar {
 public:
  explicit Registrar(const NamingParts* parts);

  void Change(const std::shared_ptr<Session>& session, Registration registration);
  void Drop(const std::shared_ptr<Session>& session);
  // Says which of these leases, and which of their keys, this member's clients need.
  void ListNeeds(const std::vector<int64_t>& leases, const Client::Done<Needs>& done);
  // Leaves the instances registered, so that their clients can move to another member.
  void Stop();

  // The owner starts the loop, and tells it the changed keys of sessions.
  ChangeLoop& loop() { return loop_; }

 private:
  struct Connection {
    std::shared_ptr<Registrant> registrant;
    base::TimePoint probed_at = base::TimePoint::min();
  };

  absl::Status Check(const store::View& view, const std::string& key);
  void OnChanges(const std::vector<std::string>& keys);
  base::TimePoint Step();
  void NoteTrouble();
  // Probes a silent client. Returns false if the client counts as dead.
  bool Watch(Connection* connection) const;
  // Revokes the lease, but not before `from`.
  void Revoke(int64_t lease, base::TimePoint from);

  const NamingParts& parts_;
  // Used by the thread only.
  Registrant::Owners owners_;
  std::map<const Session*, Connection> connections_;
  // Leases whose revoke has failed or must wait, each with its `from`.
  std::map<int64_t, base::TimePoint> unrevoked_;
  base::TimePoint tick_at_;
  // When this member last refused clients, or did not run.
  base::TimePoint troubled_at_;
  EarlierLeases earlier_{&parts_, &loop_};
  ChangeLoop loop_;
};

}  // namespace nacos

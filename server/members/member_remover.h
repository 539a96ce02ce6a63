// SPDX-License-Identifier: Apache-2.0
//
// member_remover.h: removes the members that --auto-members no longer wants: on request, absent
// voters after a start, and learners after a long absence.
//
// Threads: RunOnce from one, which it may block for seconds. Requests come on the peers' loop.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/handler.h"
#include "server/members/auto_members.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/replica.h"
#include "server/replica/start_tasks.h"

namespace server {

inline constexpr char kRemoveUnlistedMethod[] = "/datum.Peer/RemoveUnlisted";
// Has an empty request, and returns --auto-members as a google.protobuf.BytesValue.
inline constexpr char kPatternsMethod[] = "/datum.Peer/Patterns";

class MemberRemover {
 public:
  struct Parts {
    Replica* replica;
    const State* state;
    const ConfigurationChanger* changer;
    const base::Clock* clock;
    StartTasks* start_tasks;
    uint64_t cluster_id;
    // True for this member too.
    std::function<bool(uint64_t id)> connected;
  };

  // All parts must outlive this object.
  MemberRemover(WantedMembers wanted, Parts parts);

  void Register(rpc::Registry* registry) const;
  void RunOnce();

  // Gets the name of the removed member, or the errors of NextToRemove and of a change.
  using Done = std::function<void(absl::StatusOr<std::string>)>;
  // Threads: any.
  void RemoveOne(std::function<bool(const Member&)> leaving, const char* cause, Done done) const;

 private:
  // Removes one member of `ids` that has been absent for `patience`.
  void RemoveAbsent(const std::set<uint64_t>& ids, base::Duration patience,
                    const char* cause) const;
  void RemoveUnlisted(const datum::peer::RemoveUnlistedRequest& request,
                      const rpc::UnaryDone& done) const;
  bool CatchUp() const;
  // Names the way out of a scale-down that has skipped the removal.
  void WarnOfLostQuorum();

  const WantedMembers wanted_;
  const Parts parts_;
  // When the state was first known to be current.
  std::optional<base::TimePoint> current_since_;
  bool starts_ = true;
  // Empty while there is a leader.
  std::optional<base::TimePoint> next_warning_;
  std::map<uint64_t, base::TimePoint> absent_since_;
};

}  // namespace server

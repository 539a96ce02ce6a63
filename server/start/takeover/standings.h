// SPDX-License-Identifier: Apache-2.0
//
// standings.h: members tell each other how far they are with the takeover (/datum.Peer/Takeover).

#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/takeover.pb.h"
#include "rpc/handler.h"
#include "server/config/config.h"
#include "server/members/listed_members.h"
#include "server/replica/membership.h"
#include "server/start/takeover/etcd_members.h"
#include "server/tls/tls_contexts.h"

namespace server {

// `standing` is called on the threads of the registry's server.
void RegisterStanding(rpc::Registry* registry, std::function<datum::takeover::Standing()> standing);

// The standing of a member that runs on data of its own.
datum::takeover::Standing StandingOfServing(uint64_t cluster_id, uint64_t member_id,
                                            const Membership& membership, uint64_t first_state);

// The peer port of a member that takes over, and its calls to the others. Threads: one.
class Standings {
 public:
  // `urls`: the peer URLs to ask. Errors: a listening address that cannot be used.
  static absl::StatusOr<std::unique_ptr<Standings>> Open(const Config& config,
                                                         const TlsContexts& tls,
                                                         const base::Clock* clock,
                                                         const std::set<std::string>& urls,
                                                         const datum::takeover::Standing& own,
                                                         const EtcdMembers& members);

  // Shows `own` to the other members. They may act on it at once, so its vote must be durable.
  void Publish(const datum::takeover::Standing& own);
  // The answers by address. Returns within a few seconds.
  std::map<std::string, absl::StatusOr<datum::takeover::Standing>> Ask();
  // Calls the other members as a starting member does. A restore that waits there then learns of
  // this data and its revision.
  void Announce(const Config& config, int64_t revision);

 private:
  Standings(const UrlsByName& others, const TlsContexts& tls, const base::Clock* clock)
      : others_(others, tls, clock) {}

  datum::takeover::Standing published() const;

  mutable std::mutex mutex_;
  datum::takeover::Standing own_;  // guarded by mutex_
  std::atomic<int64_t> revision_ = 0;
  ListedMembers others_;
  WaitingPort port_;
};

}  // namespace server

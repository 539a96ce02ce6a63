// SPDX-License-Identifier: Apache-2.0
//
// introduction.h: decides which member a data directory belongs to. These are pure functions, which
// server/start and introduce_service.h use.
//
// A member that starts with an empty directory may have voted before it lost its data. So it never
// decides its own identity. It forms a new cluster only if a quorum of the initial members have
// never voted. If a cluster exists, its leader decides, and writes the decision to the log.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "proto/peer.pb.h"
#include "server/config/config.h"
#include "server/config/member_list.h"
#include "server/replica/membership.h"

namespace server {

// The decision of a starting member after one round of answers.
struct StartDecision {
  enum class Kind { kWait, kFound, kJoin };
  Kind kind = Kind::kWait;
  // kJoin: the answer with this member's identity.
  datum::peer::IntroduceResponse answer;
  // kWait: the reason. May be empty.
  std::string why;
};

// True if the answer comes from the cluster that the flags describe. It has the same cluster id, or
// at least one of the same members, because --initial-cluster may have changed since. Any other
// cluster at these addresses is ignored.
bool IsOfInitialCluster(const InitialCluster& initial,
                        const datum::peer::IntroduceResponse& answer);

// The URLs under which the answering cluster lists the member `name` at `urls`, if they are written
// in another way. Otherwise empty.
std::vector<std::string> RegisteredUrls(const datum::peer::IntroduceResponse& answer,
                                        const std::string& name,
                                        const std::vector<std::string>& urls,
                                        const Resolver& resolve);

// `may_found`: this member may form a new cluster. `initial`: the cluster that the flags describe.
// `needs_all`: a quorum of founders is not enough.
StartDecision DecideStart(bool may_found, const InitialCluster& initial,
                          const std::vector<datum::peer::IntroduceResponse>& answers,
                          bool needs_all = false);

// The leader's decision about a member that asks for its identity.
struct LeaderDecision {
  enum class Kind { kAlreadyBound, kBind, kReplace, kAdd, kRefuse };
  Kind kind = Kind::kRefuse;
  // The id of the member with these URLs.
  uint64_t member_id = 0;
  // kBind, kAlreadyBound: the member was added but has never run, so it has never voted.
  bool never_started = false;
  // kReplace, kAdd: the new member.
  Member by;
  // kRefuse: the reason.
  std::string why;
};

inline constexpr char kReplacementIsOff[] = ", and --replace-wiped-members is off";

struct LeaderView {
  uint64_t cluster_id = 0;
  Membership membership;
  // --replace-wiped-members.
  bool replaces = true;
  std::function<bool(uint64_t id)> connected;
  // --auto-members.
  std::vector<std::string> admitted;
  // --initial-cluster, and the restore that has made this cluster, if any.
  UrlsByName listed;
  std::string restore_id;
};

// This member has formed a new cluster with `founders`, and has not heard from them since. Returns
// the reason why the member that asks cannot be one of them, or an empty string if it is one. It
// may have voted with another founder before it lost its directory.
std::string WhyNotFoundWith(const std::vector<Member>& founders,
                            const datum::peer::IntroduceRequest& request);

LeaderDecision DecideIntroduction(const LeaderView& view,
                                  const datum::peer::IntroduceRequest& request);

// True if this member is a learner that is promoted automatically, because it was added as a voter
// or replaces one. In older logs, only the id of a replacement shows this.
bool WaitsToVote(const Member& member, uint64_t cluster_id);

}  // namespace server

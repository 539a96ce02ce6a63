// SPDX-License-Identifier: Apache-2.0
//
// auto_members.h: the rules by which members leave and come back under --auto-members. These are
// pure functions. introduction.h has the rule for adding a member.
//
// A wrong removal loses no data, because it is a change by Raft, and the member joins again.

#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "proto/peer.pb.h"
#include "server/config/config.h"
#include "server/config/member_list.h"
#include "server/replica/membership.h"

namespace server {

// The members that the operator wants.
struct WantedMembers {
  static WantedMembers Of(const std::vector<std::string>& patterns, const UrlsByName& listed);

  // A member outside of the patterns always stays.
  bool Keeps(const std::vector<std::string>& peer_urls) const;

  std::vector<std::string> patterns;
  // The listed peer URLs, in canonical form.
  std::set<std::string> urls;
};

// Chooses which member of `leaving` is removed next, so that each step has a quorum.
// Errors: NotFound if none is left; FailedPrecondition if those that stay would have no quorum.
absl::StatusOr<uint64_t> NextToRemove(const Membership& membership,
                                      absl::FunctionRef<bool(const Member&)> leaving,
                                      absl::FunctionRef<bool(uint64_t id)> connected,
                                      uint64_t leader);

// What a member tells others about its flags and its restores.
datum::peer::IntroduceResponse AnswerAbout(const Config& config,
                                           const datum::disk::Identity& identity);

}  // namespace server

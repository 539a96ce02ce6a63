// SPDX-License-Identifier: Apache-2.0
//
// cards.h: builds a member's card, which tells other members its address, its roster and how far
// its start has come. It also says whom the member asks for their cards. These are pure functions.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/start/facts.h"
#include "server/start/roster.h"

namespace server::start {

Place PlaceOf(const std::string& name, const std::vector<std::string>& peer_urls);
Place PlaceOf(const RosterMember& member);

// True if the flags have a --restore-id that this directory has not yet carried out or ignored.
bool HasPendingRestore(const Facts& facts);

// True if one of `urls` has `address`, which is HOST:PORT.
bool HasAddress(const std::vector<std::string>& urls, const std::string& address);
std::vector<std::string> UrlsAt(std::vector<std::string> urls, const std::string& address);

// True if this process has reached itself at a URL that the roster has for it. Also true without
// --initial-advertise-peer-urls, unless another process answers with the same directory.
bool UsesRegisteredUrls(const Facts& facts);

Card CardOf(const Facts& facts);

// What this member can contribute to the restore. Requires: HasPendingRestore.
RestoreOffer OfferOf(const Facts& facts);

// What the peer port answers before the member runs.
class EarlyAnswers {
 public:
  EarlyAnswers() = default;
  explicit EarlyAnswers(const Facts& facts);

  IntroduceResponse To(const IntroduceRequest& request) const;

 private:
  IntroduceResponse answer_;
  // The cluster id that follows from the flags. Only set while the member has no identity.
  uint64_t cluster_id_of_flags_ = 0;
};

// The members to ask: those of the roster and the flags, a noted rival, and the members of a
// restore to which this member has consented.
UrlsByName ExpectedMembers(const Facts& facts);

// Builds a card for each answer of an older release, which sends none. `self` is the member that
// has asked. Each card also gets all URLs at which its process has answered.
void AddCards(uint64_t self, const UrlsByName& asked, Answers* answers);

}  // namespace server::start

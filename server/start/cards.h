// SPDX-License-Identifier: Apache-2.0
//
// cards.h: what a member shows to others, and whom it asks. These are pure functions.

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/start/facts.h"

namespace server::start {

Place PlaceOf(const std::string& name, const std::vector<std::string>& peer_urls);

// True if the flags order a restore that this directory does not remember.
bool HasRestoreOrder(const Facts& facts);

// True if `address`, as in an answer, is that of one of these URLs.
bool HasAddress(const std::vector<std::string>& urls, const std::string& address);
std::vector<std::string> UrlsAt(std::vector<std::string> urls, const std::string& address);

// True if this process has answered at a URL that its roster has for it. Also true if the flag for
// the URLs is gone, unless the original of this copy answers.
bool UsesRegisteredUrls(const Facts& facts);

Card CardOf(const Facts& facts);

// Requires: HasRestoreOrder.
RestoreOffer OfferOf(const Facts& facts);

// What the peer port answers before the member runs.
class EarlyAnswers {
 public:
  EarlyAnswers() = default;
  explicit EarlyAnswers(const Facts& facts);

  IntroduceResponse To(const IntroduceRequest& request) const;

 private:
  IntroduceResponse answer_;
  // Of a member without an identity.
  uint64_t cluster_id_of_flags_ = 0;
};

// The members of the roster and of the flags, and those that the notes wait for.
UrlsByName ExpectedMembers(const Facts& facts);

// Gives the answers of older releases a card. `self` is the member that has asked.
// The place on each card also gets the URLs at which its process has answered.
void AddCards(uint64_t self, const UrlsByName& asked, Answers* answers);

}  // namespace server::start

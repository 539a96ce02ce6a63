// SPDX-License-Identifier: Apache-2.0

#include "server/restoring/agreement.h"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace server {

RestoreDecision DecideRestore(const std::string& self,
                              const std::map<std::string, datum::peer::RestoreOffer>& offers) {
  using Kind = RestoreDecision::Kind;
  const datum::peer::RestoreOffer& own = offers.at(self);
  if (own.blocks()) return {Kind::kBlocked, self};
  for (const auto& [name, offer] : offers) {
    if (offer.order() != own.order()) return {Kind::kWaitForRestarts, name};
  }
  RestoreDecision best;
  std::vector<uint64_t> highest;
  for (const auto& [name, offer] : offers) {
    if (offer.blocks()) return {Kind::kBlocked, name};
    if (offer.restores() && name != self) return {Kind::kWaitForSource, name};
    if (!std::ranges::lexicographical_compare(highest, offer.rank())) continue;
    highest.assign(offer.rank().begin(), offer.rank().end());
    best = {name == self ? Kind::kRestore : Kind::kWaitForSource, name};
  }
  for (const auto& [name, offer] : offers) {
    if (offer.rank().empty() || offer.rank(0) != highest[0]) continue;
    if (offer.cluster_id() != offers.at(best.member).cluster_id()) return {Kind::kAmbiguous, name};
  }
  return best;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/members/auto_members.h"

#include <tuple>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "server/members/listed_members.h"

namespace server {

WantedMembers WantedMembers::Of(const std::vector<std::string>& patterns,
                                const UrlsByName& listed) {
  WantedMembers wanted = {patterns};
  for (const auto& [name, urls] : listed) {
    for (const std::string& url : urls) wanted.urls.insert(CanonicalUrl(url));
  }
  return wanted;
}

bool WantedMembers::Keeps(const std::vector<std::string>& peer_urls) const {
  return !MatchesPatterns(patterns, peer_urls) ||
         std::ranges::any_of(peer_urls, [this](const std::string& url) {
           return urls.contains(CanonicalUrl(url));
         });
}

absl::StatusOr<uint64_t> NextToRemove(const Membership& membership,
                                      absl::FunctionRef<bool(const Member&)> leaving,
                                      absl::FunctionRef<bool(uint64_t id)> connected,
                                      uint64_t leader) {
  // Absent members go first, because the quorum may need the others until then. The leader goes
  // last, so that there is only one election.
  std::set<std::tuple<bool, bool, uint64_t>> order;
  size_t staying = 0;
  size_t present = 0;
  for (const auto& [id, member] : membership.members) {
    if (leaving(member)) {
      order.emplace(connected(id), id == leader, id);
    } else if (!member.is_learner) {
      ++staying;
      present += connected(id) ? 1 : 0;
    }
  }
  if (order.empty()) return absl::NotFoundError("no member must leave");
  if (present <= staying / 2) {
    return absl::FailedPreconditionError(absl::StrCat("only ", present, " of the ", staying,
                                                      " voters that would stay are connected"));
  }
  return std::get<uint64_t>(*order.begin());
}

datum::peer::IntroduceResponse AnswerAbout(const Config& config,
                                           const datum::disk::Identity& identity) {
  datum::peer::IntroduceResponse answer;
  answer.set_token_hash(TokenHash(config));
  *answer.mutable_restore_ids() = identity.restore_ids();
  answer.set_restored_revision(identity.restored_revision());
  return answer;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/start/moves.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/start/cards.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

// The card of member `id`, whose list has these hosts. The cluster has registered a, b and c.
Card CardWithList(uint64_t id, const std::string& hosts) {
  Card card;
  for (uint64_t one = 1; one <= 3; ++one) {
    const std::string name = "n" + std::to_string(one);
    RosterMember* const member = card.mutable_roster()->add_members();
    member->set_id(one);
    member->set_name(name);
    member->add_peer_urls(std::string("http://") + "abc"[one - 1] + ":1");
    *card.add_listed() = PlaceOf(name, {std::string("http://") + hosts[one - 1] + ":1"});
  }
  card.set_stage(Card::RUNS);
  card.set_member_id(id);
  *card.mutable_place() = card.listed(static_cast<int>(id) - 1);
  return card;
}

Moves MovesOfFirstMember(const std::vector<Card>& others) {
  const Card self = CardWithList(1, "abc");
  std::vector<IntroduceResponse> answers(others.size());
  ClusterView own = {.card = &self};
  for (size_t i = 0; i < others.size(); ++i) {
    *answers[i].mutable_card() = others[i];
    own.answers.push_back(&answers[i]);
  }
  return MovesIn(self, own);
}

TEST(MovesTest, AMemberWithoutAQuorumFollowsAPeerToItsNewAddress) {
  EXPECT_EQ(MovesOfFirstMember({CardWithList(2, "ayz")}), (Moves{{2, {"http://y:1"}}}));
}

TEST(MovesTest, ACopyWithOtherPeersHasNotMoved) {
  EXPECT_EQ(MovesOfFirstMember({CardWithList(2, "xyz")}), Moves());
}

TEST(MovesTest, AQuorumAtItsRegisteredAddressesFollowsNobody) {
  EXPECT_EQ(MovesOfFirstMember({CardWithList(2, "ayc"), CardWithList(3, "abc")}), Moves());
}

}  // namespace
}  // namespace server::start

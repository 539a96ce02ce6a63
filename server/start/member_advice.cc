// SPDX-License-Identifier: Apache-2.0

#include "server/start/member_advice.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "server/start/advice.h"
#include "server/start/cards.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

constexpr char kDoesNotServe[] = "member does not serve";

// A member with several URLs answers several times.
Cards CardsOf(const ClusterView& view, const Card* self = nullptr) {
  Cards cards;
  if (self != nullptr) cards.push_back(self);
  for (const IntroduceResponse* answer : view.answers) {
    if (!std::ranges::contains(cards, answer->card().member_id(), &Card::member_id))
      cards.push_back(&answer->card());
  }
  return cards;
}

struct Cluster {
  Cards members;
  bool serves = false;
};

// The way to keep the data of `kept`. If that cluster serves, the other members join it. A restore
// could lose the writes that it still takes.
Way Keeping(const Adviser& adviser, const Cluster& kept, const std::vector<Cluster>& all) {
  Cards others;
  for (const Cluster& cluster : all) {
    if (&cluster != &kept)
      others.insert(others.end(), cluster.members.begin(), cluster.members.end());
  }
  const Card& newest = NewestOf(kept.members);
  if (kept.serves &&
      (CountVoters(newest.roster()) > 1 || std::ranges::all_of(others, &Card::is_reader)))
    return adviser.Rejoining("To keep the data of " + Listing(NamesOf(kept.members)), others,
                             &newest);
  Way way = adviser.Keeping(newest, "the writes that only " + Listing(NamesOf(others)) + " had");
  // A member that has lost its directory and founded a cluster alone may have the latest write, but
  // none of the older keys.
  if (newest.roster().ancestry().origin() == store::Ancestry::FOUNDED && HasData(newest) &&
      newest.roster().members_size() == 1 && !AreOneCluster(newest, *others.front())) {
    absl::StrAppend(way.mutable_condition(),
                    ", although it began alone with an empty store, and so lose ALL keys of ",
                    Listing(NamesOf(others)));
  }
  return way;
}

Decision Choosing(const Adviser& adviser, const std::vector<Cluster>& clusters,
                  const std::string& cause) {
  Cards newest;
  for (const Cluster& cluster : clusters) newest.push_back(&NewestOf(cluster.members));
  Words data;
  std::vector<Way> ways;
  for (const Card* card : NewestFirst(newest)) {
    data.push_back(DataOf(*card));
    ways.push_back(
        Keeping(adviser, clusters[std::ranges::find(newest, card) - newest.begin()], clusters));
  }
  return Waiting(kDoesNotServe, Reason::OTHER_CLUSTER, absl::StrCat(cause, ". ", Listing(data)),
                 ways);
}

std::string UrlsOf(const Card& card) { return card.place().peer_urls(0); }

// The advice for running members whose peer URLs differ from the registered ones.
std::optional<Decision> AdviseMoved(const Adviser& adviser, const ClusterView& own) {
  const Roster& roster = own.card->roster();
  Cards moved = CardsOf(own, &adviser.self());
  std::erase_if(moved, [&](const Card* card) {
    return IsRegisteredIn(roster, *card) || card->stage() != Card::RUNS ||
           !std::ranges::contains(adviser.hosts(), card->process(), &Card::process);
  });
  if (moved.empty()) return std::nullopt;
  std::ranges::sort(moved, {}, [](const Card* card) { return card->place().name(); });
  const std::string cause =
      absl::StrCat("the cluster has registered other peer URLs for ", Listing(NamesOf(moved)));
  const auto serves = std::ranges::find_if(adviser.hosts(), [&](const Card* card) {
    return card->has_leader() &&
           (IsRegisteredIn(roster, *card) || moved.size() > 1 || CountVoters(roster) < 2);
  });
  if (serves != adviser.hosts().end()) {
    const auto registered = std::ranges::find_if(adviser.hosts(), [&](const Card* card) {
      return card->has_leader() && IsRegisteredIn(roster, *card);
    });
    std::vector<Step> steps;
    for (const Card* card : moved) {
      steps.push_back(adviser.Datumctl(
          registered != adviser.hosts().end() ? **registered : **serves,
          {"member", "update", base::Hex(card->member_id()), "--peer-urls=" + UrlsOf(*card)}));
    }
    return Waiting("peer URLs not registered", Reason::ADDRESSES_NOT_REGISTERED, cause,
                   {WayOf("To register the new ones", steps)});
  }
  if (own.has_leader || adviser.hosts().size() <= CountVoters(roster) / 2) return std::nullopt;
  const auto has_new_list = [&](const Card* host) {
    return static_cast<size_t>(host->listed_size()) >= CountVoters(roster) &&
           std::ranges::all_of(adviser.hosts(),
                               [&](const Card* one) { return Lists(*host, one->place()); });
  };
  if (std::ranges::all_of(adviser.hosts(), has_new_list)) return std::nullopt;
  std::vector<Place> silent;
  for (const RosterMember& member : roster.members()) {
    if (std::ranges::contains(adviser.silent(), member.name())) silent.push_back(PlaceOf(member));
  }
  return Waiting(
      "member has no leader", Reason::MOVED, cause,
      {WayOf("If the hosts have new addresses",
             {StepOf(NamesOf(adviser.hosts()), Step::START, {adviser.ListFlag(silent)})})});
}

}  // namespace

Decision WaitingForChoice(const Facts& facts, const ClusterViews& views, const std::string& cause) {
  const Adviser adviser(facts);
  std::vector<Cluster> clusters = {{CardsOf(views.own, &adviser.self())}};
  for (const ClusterView& rival : views.rivals)
    clusters.push_back({CardsOf(rival), rival.has_leader});
  return Choosing(adviser, clusters, cause);
}

Decision WaitingAsOlderCopy(const Facts& facts, const ClusterView& own) {
  const Adviser adviser(facts);
  return Choosing(adviser, {{{&adviser.self()}}, {CardsOf(own), own.has_leader && !facts.running}},
                  absl::StrCat("this directory is an older copy, from before the cluster of ",
                               own.card->place().name(), " has changed its members"));
}

Decision WaitingForSilentRival(const Facts& facts) {
  const Adviser adviser(facts);
  const std::string& rival = facts.directory.notes.rival().name();
  Words voters = {rival};
  for (const Place& voter : facts.directory.notes.rival_voters()) {
    const bool answers = std::ranges::contains(NamesOf(adviser.hosts()), voter.name());
    if (voter.name() != rival && !answers) voters.push_back(voter.name());
  }
  std::ranges::sort(voters);
  std::vector<Way> ways = {
      WayOf(absl::StrCat("If ", Listing(voters), " can run"), {StepOf(voters, Step::START)})};
  std::ranges::move(adviser.Recovering(), std::back_inserter(ways));
  return Waiting(kDoesNotServe, Reason::OTHER_CLUSTER_IS_SILENT,
                 absl::StrCat(rival,
                              " was in another cluster, which may have newer data, and does "
                              "not answer now. ",
                              DataOf(adviser.self())),
                 ways);
}

Decision WaitingBesideOriginal(const Facts& facts) {
  const Words here = {facts.flags.name};
  return Waiting(
      kDoesNotServe, Reason::COPY_BESIDE_ORIGINAL,
      "this directory is a copy, and its member runs at the registered peer URL",
      {WayOf("If the copy is not needed", {ByHand(here, "stop this copy")}),
       WayOf("To make the copy a cluster of its own",
             {StepOf(here, Step::START,
                     {"--force-new-cluster",
                      absl::StrCat("--initial-cluster=", here[0], "=",
                                   facts.flags.initial_advertise_peer_urls.front())})})});
}

Decision RefusingRemoved(const Facts& facts, const ClusterView& own) {
  const Adviser adviser(facts);
  const Cards others = CardsOf(own);
  const auto serves = std::ranges::find_if(others, &Card::has_leader);
  const Way again =
      serves != others.end()
          ? adviser.Rejoining("To add it again", {&adviser.self()}, *serves)
          : adviser.Rejoining("To add it again when the cluster runs", {&adviser.self()}, nullptr);
  return Refusal(Reason::REMOVED, kRemovedText,
                 {again, WayOf("If it must stay out", {StepOf(adviser.here(), Step::STOP)})});
}

Decision RefusingOtherName(const Facts& facts) {
  const Adviser adviser(facts);
  const Identity& identity = facts.directory.identity;
  const std::string& owner = identity.member_name();
  return Refusal(
      Reason::DIRECTORY_OF_ANOTHER_MEMBER,
      absl::StrCat("data directory ", facts.flags.data_dir, " is that of member ",
                   base::Hex(identity.member_id()), " (", owner, ") of cluster ",
                   base::Hex(identity.cluster_id()), ", but --name is ", facts.flags.name),
      {WayOf("If this host has the wrong disk",
             {ByHand(adviser.here(), "put the directory of " + facts.flags.name + " in its place"),
              StepOf(adviser.here(), Step::START)}),
       adviser.Rejoining(absl::StrCat("If the directory is a copy, and ", owner, " serves"),
                         {&adviser.self()}, nullptr)});
}

std::optional<Decision> AdviseRunning(const Facts& facts) {
  if (!facts.answers) return std::nullopt;
  const Adviser adviser(facts);
  const ClusterViews views(adviser.self(), *facts.answers);
  if (std::ranges::any_of(adviser.hosts(),
                          [](const Card* card) { return card->stage() == Card::RESTORES; }))
    return std::nullopt;
  if (auto decision = AdviseMoved(adviser, views.own)) return decision;
  if (views.own.has_leader || adviser.self().is_fenced()) return std::nullopt;
  std::vector<Way> ways = adviser.Recovering();
  ways.insert(ways.begin(), adviser.StartingSilent());
  if (!IsRegisteredHere(adviser.self()) && !adviser.silent().empty()) {
    ways.insert(
        ways.begin(),
        WayOf("If " + Listing(adviser.silent()) + " have new addresses too",
              {ByHand({}, "restart all members with an `--initial-cluster` that has them")}));
  }
  Words data;
  for (const Card* host : adviser.hosts()) data.push_back(DataOf(*host));
  if (!adviser.silent().empty())
    data.push_back("no answer comes from " + Listing(adviser.silent()));
  return Waiting("member has no leader", Reason::NO_QUORUM,
                 "too few voters have their data and answer: " + Listing(data), ways);
}

}  // namespace server::start

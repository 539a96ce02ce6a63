// SPDX-License-Identifier: Apache-2.0

#include "server/start/joining_advice.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/members/introduction.h"
#include "server/start/advice.h"
#include "server/start/cluster_views.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

std::string TextOf(const JoiningView::Answer& one) {
  const absl::StatusOr<IntroduceResponse>& answer = one.answered->response;
  if (!answer.ok()) return std::string(answer.status().message());
  if (one.is_stranger) return "another cluster ignored";
  if (!answer->why().empty()) return answer->why();
  if (answer->waits() && answer->cluster_id() == 0)
    return "waits too, with --initial-cluster-state=existing";
  return answer->state() == IntroduceResponse::FOUNDING ? "starts too" : "undecided";
}

class JoiningAdvice {
 public:
  JoiningAdvice(const Facts& facts, const JoiningView& view)
      : facts_(facts), view_(view), adviser_(facts) {
    for (const auto& [answered, is_stranger] : view.answers) {
      if (answered->response.ok())
        (is_stranger ? strangers_ : answers_).push_back(&*answered->response);
    }
  }

  Decision Run() const {
    if (const auto* const led =
            Find(answers_, [](const auto& one) { return one.card().has_leader(); }))
      return BesideLeader(*led);
    if (const auto* const led =
            Find(strangers_, [](const auto& one) { return one.card().has_leader(); })) {
      return NotAMember(
          led->card(), /*is_refused=*/false,
          absl::StrCat("the cluster of ", led->card().place().name(),
                       " has another --initial-cluster-token. ", DataOf(led->card())));
    }
    if (const auto* const told =
            Find(answers_, [](const auto& one) { return one.card().stage() == Card::RESTORES; }))
      return Joins(told->card().place().name() +
                   " waits for a restore, and its log says what it needs");
    if (facts_.archive && !facts_.archive->read.ok())
      return WaitingForTraces(facts_, Event(), "it has found " + view_.found);
    const auto shows_cluster = [&](const IntroduceResponse& one) {
      return one.had_data() || one.state() == IntroduceResponse::LIVING ||
             (one.card().member_id() != 0 && one.cluster_id() != view_.cluster_id);
    };
    const bool has_lived = !view_.found.empty() ||
                           facts_.directory.identity.heard_living_cluster() ||
                           Find(answers_, shows_cluster) != nullptr;
    return has_lived ? WithoutQuorum() : BeforeFounding();
  }

 private:
  using Responses = std::vector<const IntroduceResponse*>;

  static const IntroduceResponse* Find(const Responses& among, const auto& fits) {
    const auto found = std::ranges::find_if(among, [&](const auto* one) { return fits(*one); });
    return found == among.end() ? nullptr : *found;
  }

  std::string Event() const {
    return absl::StrCat("waiting to join member=", facts_.flags.name, " data_dir=empty");
  }

  Decision Joins(const std::string& cause) const {
    return Waiting(
        Event(), Reason::JOINS, cause,
        {adviser_.StartingSilent(), WayOf("The member joins by itself", {ByHand({}, "wait")})});
  }

  Decision NotAMember(const Card& cluster, bool is_refused, const std::string& cause) const {
    return Waiting(
        Event(), Reason::NOT_A_MEMBER, cause,
        {WayOf("To join that cluster", adviser_.Adding(adviser_.self(), cluster, is_refused))});
  }

  Decision BesideLeader(const IntroduceResponse& led) const {
    const bool is_refused = led.outcome() == IntroduceResponse::REFUSED &&
                            (!HasMemberAt(led.card(), adviser_.self().place()) ||
                             absl::EndsWith(led.why(), kReplacementIsOff));
    if (is_refused) return NotAMember(led.card(), is_refused, led.why());
    return Joins("the leader has not accepted this member yet");
  }

  Decision WithoutQuorum() const {
    Words data;
    size_t with_data = 0;
    size_t voters = 0;
    for (const Card* host : adviser_.hosts()) {
      data.push_back(DataOf(*host));
      with_data += HasData(*host) && host->stage() != Card::YIELDS ? 1 : 0;
      voters = std::max(voters, CountVoters(host->roster()));
    }
    // The members with data are a quorum. If they elect no leader, their own logs say why.
    if (with_data > voters / 2) return Joins("the cluster has no leader yet");
    if (!adviser_.silent().empty())
      data.push_back("no answer comes from " + Listing(adviser_.silent()));
    std::vector<Way> ways = adviser_.Recovering();
    ways.insert(ways.begin(), adviser_.StartingSilent());
    return Waiting(
        Event(), Reason::NO_QUORUM,
        absl::StrCat("too few voters have their data and answer: ", Listing(data),
                     view_.found.empty() ? "" : ". This member has found " + view_.found),
        ways);
  }

  Decision BeforeFounding() const {
    const Words hosts = NamesOf(adviser_.hosts());
    if (view_.must_join || facts_.flags.join_as_learner || Find(answers_, [](const auto& one) {
          return one.waits() && one.cluster_id() == 0 && one.answerer() != 0;
        })) {
      return Waiting(
          Event(), Reason::NO_CLUSTER_TO_JOIN,
          "members have --initial-cluster-state=existing, and no member with data answers",
          {adviser_.StartingSilent(),
           hosts.empty() ? Way()
                         : WayOf("To found a new, empty cluster",
                                 {StepOf(hosts, Step::START, {"--initial-cluster-state=new"})},
                                 "the data of silent members is not used")});
    }
    Words differing;
    for (const IntroduceResponse* one : answers_) {
      if (one->cluster_id() != 0 && one->cluster_id() != view_.cluster_id)
        differing.push_back(one->card().place().name());
    }
    if (!differing.empty()) {
      return Waiting(
          Event(), Reason::FOUNDERS_DIFFER,
          absl::StrCat("the flags of ", Listing(differing), " describe another new cluster"),
          {WayOf("If this member's flags are right",
                 {StepOf(differing, Step::START,
                         {"--initial-cluster=" + facts_.flags.initial_cluster,
                          "--initial-cluster-token=" + facts_.flags.initial_cluster_token})})});
    }
    if (adviser_.silent().empty()) return Joins("the other members start too");
    return Waiting(
        Event(), Reason::FOUNDERS_ARE_SILENT,
        absl::StrCat("a new cluster needs ", view_.needs_all ? "all members" : "a quorum",
                     " to run without data, and no answer comes from ", Listing(adviser_.silent())),
        {adviser_.StartingSilent(), facts_.flags.helm_release.empty()
                                        ? WayOf("To found it without them",
                                                {StepOf(hosts, Step::START, {adviser_.ListFlag()})},
                                                "any data that they have is not used")
                                        : Way()});
  }

  const Facts& facts_;
  const JoiningView& view_;
  const Adviser adviser_;
  Responses answers_;
  Responses strangers_;
};

}  // namespace

Decision WaitingToJoin(const Facts& facts, const JoiningView& view) {
  Decision decision = JoiningAdvice(facts, view).Run();
  Words lines;
  for (const JoiningView::Answer& one : view.answers)
    lines.push_back(absl::StrCat(one.answered->address, ": ", TextOf(one)));
  decision.others = absl::StrJoin(lines, "; ");
  return decision;
}

Decision RefusingToJoinNobody(const Facts& facts) {
  const Words here = {facts.flags.name};
  return Refusal(
      Reason::NO_CLUSTER_TO_JOIN,
      "--initial-cluster-state: 'existing' needs the other members in --initial-cluster",
      {WayOf("To join a cluster", {ByHand(here, "use the settings that `member add` has printed")}),
       WayOf("To found a new, empty cluster",
             {StepOf(here, Step::START, {"--initial-cluster-state=new"})})});
}

}  // namespace server::start

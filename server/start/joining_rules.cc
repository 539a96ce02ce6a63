// SPDX-License-Identifier: Apache-2.0

#include "server/start/joining_rules.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/canary.h"
#include "base/version.h"
#include "raft/core/joining.h"
#include "server/members/introduction.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/joining_advice.h"
#include "server/start/member_rules.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

// Decides from one round of answers whether this member founds, joins or waits.
class Joining {
 public:
  Joining(const Facts& facts, const FirstStart& first, const Traces& backups,
          const Answers& answers)
      : facts_(facts), first_(first), backups_(backups) {
    Card self = CardOf(facts);
    self.mutable_roster()->set_cluster_id(first.cluster.cluster_id);
    for (const InitialMember& member : first.cluster.members) {
      if (member.id == first.cluster.self) own_urls_ = member.peer_urls;
    }
    for (const std::string& url : own_urls_) self.mutable_place()->add_peer_urls(url);
    for (const Answered& one : answers) {
      // The first member of a cluster that has grown may list only itself. After a lost disk, it
      // must still hear the members that expect it.
      const bool expects_us = one.response.ok() && one.response->card().member_id() != 0 &&
                              BelongTogether(self, one.response->card()) &&
                              !base::Planted("first-member-founds-again");
      if (Listed(one) == nullptr && !expects_us) continue;
      answers_.push_back(&one);
      cluster_exists_ |= IsLiving(one);
    }
  }

  Decision Run() const {
    const Identity& identity = facts_.directory.identity;
    const bool is_gone = ClusterIsGone();
    if (is_gone && identity.heard_living_cluster()) {
      Decision decision = Recording(facts_);
      decision.identity.clear_heard_living_cluster();
      decision.notes.clear_heard();
      decision.event = "earlier cluster forgotten";
      decision.why = "all its members answer without data";
      return decision;
    }
    // Records that a cluster exists, so that this member founds no second one when that cluster
    // falls silent.
    if (cluster_exists_ && !is_gone && !identity.heard_living_cluster() && !first_.must_join) {
      Decision decision = Recording(facts_);
      decision.identity.set_heard_living_cluster(true);
      decision.identity.set_cluster_token(facts_.flags.initial_cluster_token);
      NoteHeard(&decision.notes);
      return decision;
    }
    if (!facts_.is_introduced && !answers_.empty()) return Introducing();
    std::vector<IntroduceResponse> responses;
    for (const Answered* one : answers_) {
      if (one->response.ok()) responses.push_back(*one->response);
    }
    const StartDecision start = DecideStart(MayFound() && backups_.data.empty(), first_.cluster,
                                            responses, NeedsAllFounders());
    if (start.kind == StartDecision::Kind::kJoin) return Join(start.answer);
    if (start.kind == StartDecision::Kind::kWait) return Waiting();
    if (first_.cluster.members.size() == 1) {
      if (auto decision = ListenBeforeServingAlone(facts_)) return *std::move(decision);
    }
    // The archive needs the network, so it is asked last.
    if (!facts_.archive) return {Action::kReadArchive};
    return InArchive().empty() ? Found(responses) : Waiting();
  }

 private:
  using Answered = ListedMembers::Answered;

  const InitialMember* Listed(const Answered& one) const {
    const std::vector<InitialMember>& members = first_.cluster.members;
    const auto found = std::ranges::find(members, one.name, &InitialMember::name);
    // The address must match too, because a copy and its original have the same name.
    const bool is_listed = found != members.end() && HasAddress(found->peer_urls, one.address);
    return is_listed && found->id != first_.cluster.self ? &*found : nullptr;
  }

  // True for a cluster with another token. A member that must join accepts each cluster, because
  // its flags describe none.
  bool IsStranger(const IntroduceResponse& answer) const {
    return !first_.must_join && answer.state() == IntroduceResponse::LIVING &&
           answer.token_hash() != first_.token_hash && !IsOfInitialCluster(first_.cluster, answer);
  }

  bool IsLiving(const Answered& one) const {
    return one.response.ok() && one.response->state() == IntroduceResponse::LIVING &&
           !IsStranger(*one.response);
  }

  // Notes the members of the running cluster for ClusterIsGone. Notes none if an answer does not
  // name them.
  void NoteHeard(Notes* notes) const {
    for (const Answered* one : answers_) {
      if (!IsLiving(*one)) continue;
      const Card& card = one->response->card();
      if (card.roster().members().empty() && card.heard().empty()) return notes->clear_heard();
      notes->mutable_heard()->MergeFrom(card.heard());
      for (const RosterMember& member : card.roster().members())
        *notes->add_heard() = PlaceOf(member);
    }
  }

  // True if each member of the noted cluster answers with an empty directory. Silence is not
  // enough, because a silent member may still have the data.
  bool ClusterIsGone() const {
    std::vector<Place> empty = {PlaceOf(facts_.flags.name, own_urls_)};
    std::vector<const google::protobuf::RepeatedPtrField<Place>*> heard;
    if (facts_.directory.identity.heard_living_cluster())
      heard.push_back(&facts_.directory.notes.heard());
    for (const Answered* one : answers_) {
      if (!one->response.ok()) continue;
      const Card& card = one->response->card();
      if (IsLiving(*one)) heard.push_back(&card.heard());
      if (card.member_id() == 0 && card.stage() == Card::STARTS) empty.push_back(card.place());
    }
    const auto is_empty = [&](const Place& member) {
      return std::ranges::any_of(
          empty, [&](const Place& place) { return IsAt(place.name(), member.peer_urls(), place); });
    };
    return !heard.empty() && std::ranges::all_of(heard, [&](const auto* members) {
      return !members->empty() && std::ranges::all_of(*members, is_empty);
    });
  }

  bool MayFound() const {
    return !first_.must_join && !facts_.flags.join_as_learner &&
           !facts_.directory.identity.heard_living_cluster();
  }

  bool NeedsAllFounders() const {
    return facts_.flags.wait_for_all_members || !facts_.flags.auto_members.empty();
  }

  std::string InArchive() const {
    if (!facts_.archive) return "";
    if (facts_.archive->read.ok()) return facts_.archive->data;
    return absl::StrCat("an archive that may have data, and cannot be read: ",
                        facts_.archive->read.message());
  }

  Decision Introducing() const {
    const Config& flags = facts_.flags;
    IntroduceRequest request;
    request.set_consented_to(facts_.directory.identity.consented_to());
    if (!flags.auto_members.empty() || !request.consented_to().empty())
      request.set_joins_as(flags.join_as_learner ? IntroduceRequest::LEARNER
                                                 : IntroduceRequest::VOTER);
    request.set_name(flags.name);
    request.mutable_peer_urls()->Assign(own_urls_.begin(), own_urls_.end());
    request.set_data_dir_uuid(facts_.directory.identity.data_dir_uuid());
    request.set_newest_format(base::kNewestFormat);
    Decision decision = {Action::kAskFounders};
    for (const Answered* one : answers_) {
      // The cluster has another id than the flags give if it was restored, or has grown.
      request.set_cluster_id(IsLiving(*one)     ? one->response->cluster_id()
                             : first_.must_join ? 0
                                                : first_.cluster.cluster_id);
      decision.introductions[one->address] = request;
      if (!IsLiving(*one) || !one->response->card().has_leader()) continue;
      decision.action = Action::kAskToJoin;
      decision.why = absl::StrCat("the directory has no member, and ", one->name, " has a leader");
    }
    return decision;
  }

  Decision Becoming(Action action, uint64_t cluster_id, uint64_t member_id) const {
    Decision decision = Recording(facts_);
    decision.action = action;
    Identity& identity = decision.identity;
    identity.set_cluster_id(cluster_id);
    identity.set_member_id(member_id);
    identity.set_member_name(facts_.flags.name);
    identity.set_cluster_token(facts_.flags.initial_cluster_token);
    identity.set_forced_new_cluster(facts_.flags.force_new_cluster &&
                                    !base::Planted("force-flag-stays-armed"));
    identity.clear_initial_members();
    identity.clear_consented_to();
    decision.notes.clear_heard();
    decision.notes.mutable_roster()->set_cluster_id(cluster_id);
    return decision;
  }

  Decision Found(const std::vector<IntroduceResponse>& answers) const {
    Decision decision = Becoming(Action::kFound, first_.cluster.cluster_id, first_.cluster.self);
    decision.why = "no member that answers has data, and nothing shows earlier data";
    Roster* const roster = decision.notes.mutable_roster();
    roster->mutable_ancestry()->set_origin(Ancestry::FOUNDED);
    for (const InitialMember& member : first_.cluster.members) {
      datum::disk::InitialMember* const founder = decision.identity.add_initial_members();
      founder->set_member_id(member.id);
      founder->set_name(member.name);
      founder->mutable_peer_urls()->Assign(member.peer_urls.begin(), member.peer_urls.end());
      const auto answer = std::ranges::find(answers, member.id, &IntroduceResponse::answerer);
      if (answer != answers.end()) founder->set_data_dir_uuid(answer->data_dir_uuid());
      if (member.id == first_.cluster.self)
        founder->set_data_dir_uuid(decision.identity.data_dir_uuid());
      RosterMember* const known = roster->add_members();
      known->set_id(member.id);
      known->set_name(member.name);
      *known->mutable_peer_urls() = founder->peer_urls();
      known->set_data_dir_uuid(founder->data_dir_uuid());
    }
    if (std::ranges::any_of(answers, [this](const auto& answer) { return IsStranger(answer); })) {
      decision.event = "another cluster ignored";
      decision.why = "it runs at a listed address, but has another --initial-cluster-token";
    }
    return decision;
  }

  Decision Join(const IntroduceResponse& answer) const {
    Decision decision = Becoming(Action::kJoin, answer.cluster_id(), answer.member_id());
    *decision.identity.mutable_restore_ids() = answer.restore_ids();
    decision.identity.set_restored_revision(answer.restored_revision());
    Roster* const roster = decision.notes.mutable_roster();
    *roster = answer.card().roster();
    // Keeps the restore ids that this directory has carried out or ignored, so that they never act
    // again.
    store::LearnFrom(facts_.roster().ancestry(), roster->mutable_ancestry());
    const bool had_another_disk =
        answer.outcome() == IntroduceResponse::BOUND && !answer.never_started();
    decision.hard_state = raft::HardStateOfJoiner(raft::Term(answer.term()),
                                                  raft::NodeId(answer.leader()), had_another_disk);
    return decision;
  }

  Decision Waiting() const {
    JoiningView view = {.must_join = first_.must_join,
                        .needs_all = NeedsAllFounders(),
                        .cluster_id = first_.cluster.cluster_id,
                        .found = backups_.data.empty() ? InArchive() : backups_.data};
    for (const Answered* one : answers_)
      view.answers.push_back({one, one->response.ok() && IsStranger(*one->response)});
    return WaitingToJoin(facts_, view);
  }

  const Facts& facts_;
  const FirstStart& first_;
  const Traces& backups_;
  std::vector<std::string> own_urls_;
  std::vector<const Answered*> answers_;
  bool cluster_exists_ = false;
};

}  // namespace

Decision DecideJoining(const Facts& facts) {
  if (!facts.first_start) return {Action::kPlanFirstStart};
  const FirstStart& first = *facts.first_start;
  if (first.must_join && first.cluster.members.size() == 1) {
    return RefusingToJoinNobody(facts);
  }
  const Identity& identity = facts.directory.identity;
  // Another token means that the operator wants a new cluster.
  const bool forgets = identity.heard_living_cluster() && !identity.cluster_token().empty() &&
                       identity.cluster_token() != facts.flags.initial_cluster_token;
  if (forgets || identity.data_dir_uuid().empty()) {
    Decision decision = Recording(facts);
    if (forgets) decision.identity.clear_heard_living_cluster();
    if (forgets) decision.notes.clear_heard();
    // The uuid is saved before other members see it, so that a repeated start shows the same uuid.
    if (identity.data_dir_uuid().empty()) decision.identity.set_data_dir_uuid(first.new_uuid);
    return decision;
  }
  if (!facts.backups) return {Action::kReadBackups};
  if (!facts.answers) return {Action::kLook};
  return Joining(facts, first, *facts.backups, *facts.answers).Run();
}

}  // namespace server::start

// SPDX-License-Identifier: Apache-2.0

#include "server/start/cards.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/sha1.h"
#include "base/utf8.h"
#include "server/config/same_address.h"
#include "server/config/url.h"
#include "server/members/auto_members.h"
#include "server/members/introduction.h"
#include "server/start/cluster_views.h"
#include "server/start/roster.h"

namespace server::start {
namespace {

// A hash of the restore's flags. Members agree on a restore only if their hashes are equal.
std::string OrderOf(const Facts& facts) {
  const RestoreConfig& restore = facts.flags.restore;
  std::string text =
      absl::StrJoin({restore.id, restore.from, restore.to, restore.identity_file,
                     absl::StrCat(restore.bump_revision), facts.flags.initial_cluster_token},
                    "\n");
  for (const auto& [name, urls] : facts.listed) absl::StrAppend(&text, "\n", name);
  const auto digest = base::Sha1(text);
  return {digest.begin(), digest.end()};
}

void AddUrls(const auto& urls, Place* place) {
  for (const std::string& url : urls) {
    if (!std::ranges::contains(place->peer_urls(), url)) place->add_peer_urls(url);
  }
}

// A host may have several names. So the place also has each URL at which this process has reached
// itself.
Place OwnPlace(const Facts& facts) {
  Place place = PlaceOf(facts.flags.name, facts.flags.initial_advertise_peer_urls);
  if (UsesRegisteredUrls(facts)) {
    if (!HasPeerUrlFlag(facts.flags)) place.clear_peer_urls();
    AddUrls(FindMember(facts.roster(), facts.directory.identity.member_id())->peer_urls(), &place);
  }
  for (const auto& [name, address, answer] : AnswersIn(facts)) {
    if (!answer.ok() || answer->card().process() != facts.process) continue;
    const auto& urls = answer->card().place().peer_urls();
    AddUrls(UrlsAt({urls.begin(), urls.end()}, address), &place);
  }
  return place;
}

// The URLs at which members were last reached, where these differ from the registered URLs.
std::vector<Place> FormerPlaces(const Notes& notes) {
  std::vector<Place> places;
  for (const Notes::LastUrl& last : notes.last_urls()) {
    const RosterMember* const member = FindMember(notes.roster(), last.member_id());
    if (member != nullptr && !std::ranges::contains(member->peer_urls(), last.url()))
      places.push_back(PlaceOf(member->name(), {last.url()}));
  }
  return places;
}

Card::Stage StageOf(const Facts& facts) {
  if (facts.running) return Card::RUNS;
  if (HasPendingRestore(facts) || facts.directory.notes.has_consent()) return Card::RESTORES;
  return facts.directory.notes.has_rival() ? Card::YIELDS : Card::STARTS;
}

// Adds the fields that only the advice for operators reads.
void AddHints(const Facts& facts, Card* card) {
  if (facts.contents) *card->mutable_contents() = *facts.contents;
  *card->mutable_advice() = facts.advice;
  card->set_data_dir(base::AsUtf8(facts.directory.path));
  card->set_has_member_mark(!facts.directory.folder.mark.empty());
  const std::vector<std::string>& urls = facts.flags.advertise_client_urls;
  if (!urls.empty()) card->set_client_url(base::AsUtf8(urls.front()));
  card->set_has_force_flag(facts.flags.force_new_cluster);
  card->set_is_reader(facts.flags.join_as_learner);
}

void RefuseWith(std::string why, IntroduceResponse* answer) {
  answer->set_outcome(IntroduceResponse::REFUSED);
  answer->set_why(std::move(why));
}

std::vector<Member> FoundersIn(const Roster& roster) {
  std::vector<Member> founders;
  for (const RosterMember& member : roster.members()) {
    founders.push_back({.id = member.id(),
                        .name = member.name(),
                        .peer_urls = {member.peer_urls().begin(), member.peer_urls().end()},
                        .data_dir_uuid = member.data_dir_uuid()});
  }
  return founders;
}

}  // namespace

Place PlaceOf(const std::string& name, const std::vector<std::string>& peer_urls) {
  Place place;
  place.set_name(name);
  place.mutable_peer_urls()->Assign(peer_urls.begin(), peer_urls.end());
  return place;
}

Place PlaceOf(const RosterMember& member) {
  return PlaceOf(member.name(), {member.peer_urls().begin(), member.peer_urls().end()});
}

bool HasPendingRestore(const Facts& facts) {
  const std::string& id = facts.flags.restore.id;
  return !id.empty() && !store::HasRestore(facts.roster().ancestry(), id);
}

std::vector<std::string> UrlsAt(std::vector<std::string> urls, const std::string& address) {
  std::erase_if(urls, [&](const std::string& text) {
    const auto url = ParseUrl(text);
    return !url.ok() || url->Address() != address;
  });
  return urls;
}

bool HasAddress(const std::vector<std::string>& urls, const std::string& address) {
  return !UrlsAt(urls, address).empty();
}

bool UsesRegisteredUrls(const Facts& facts) {
  const RosterMember* const self = FindMember(facts.roster(), facts.directory.identity.member_id());
  if (self == nullptr) return false;
  bool original_answers = false;
  for (const auto& [name, address, answer] : AnswersIn(facts)) {
    if (!answer.ok() || answer->data_dir_uuid() != facts.directory.identity.data_dir_uuid())
      continue;
    if (answer->card().process() != facts.process) {
      original_answers = true;
    } else if (HasAddress({self->peer_urls().begin(), self->peer_urls().end()}, address)) {
      return true;
    }
  }
  return !HasPeerUrlFlag(facts.flags) && !original_answers;
}

Card CardOf(const Facts& facts) {
  Card card;
  card.set_stage(StageOf(facts));
  *card.mutable_place() = OwnPlace(facts);
  card.set_process(facts.process);
  card.set_token_hash(facts.token_hash);
  for (const auto& [name, urls] : facts.listed) *card.add_listed() = PlaceOf(name, urls);
  card.set_follows_list(!facts.flags.auto_members.empty());
  card.set_member_id(facts.directory.identity.member_id());
  card.set_data_dir_uuid(facts.directory.identity.data_dir_uuid());
  *card.mutable_roster() = facts.roster();
  for (const Place& place : FormerPlaces(facts.directory.notes)) *card.add_former_places() = place;
  *card.mutable_trail() = facts.directory.trail;
  card.set_has_forked(facts.directory.notes.has_forked());
  *card.mutable_heard() = facts.directory.notes.heard();
  AddHints(facts, &card);
  if (facts.free_bytes) card.set_free_bytes(*facts.free_bytes);
  const int64_t noted = facts.directory.noted_revision;
  card.set_revision(
      std::max(noted, facts.source && facts.source->ok() ? (*facts.source)->highest_revision : 0));
  if (facts.running) {
    // `noted` is an upper bound of the revision. The trail's own revision is exact, but may lag.
    card.mutable_trail()->set_revision(std::max(card.trail().revision(), noted));
    card.set_has_leader(facts.running->has_leader);
    card.set_revision(facts.running->revision);
    card.set_last_index(facts.running->last_index);
    card.set_is_fenced(facts.running->is_fenced);
    card.set_has_source_of(facts.running->has_source_of);
  }
  return card;
}

RestoreOffer OfferOf(const Facts& facts) {
  const RestoreConfig& restore = facts.flags.restore;
  RestoreOffer offer;
  offer.set_order(OrderOf(facts));
  offer.set_consent(facts.directory.notes.consent().attempt());
  offer.set_state_bytes(facts.staged ? facts.staged->state_bytes : facts.rehearsed_bytes);
  offer.set_attempt(facts.staged ? facts.staged->attempt : 0);
  offer.set_restores(facts.staged.has_value());
  if (!facts.source || !facts.source->ok()) {
    offer.set_blocks(true);
    offer.set_text(facts.source ? std::string(facts.source->status().message())
                                : "has not checked its source");
    return offer;
  }
  const Source& source = **facts.source;
  offer.set_text(source.text);
  *offer.mutable_ancestry() = source.ancestry;
  offer.mutable_rank()->Assign(source.rank.begin(), source.rank.end());
  if (restore.from == "members") {
    offer.set_cluster_id(facts.directory.identity.cluster_id());
  } else if (source.rank.empty() && !restore.from.starts_with("member:")) {
    offer.mutable_wanted()->set_from(restore.from);
    offer.mutable_wanted()->set_to(restore.to);
    offer.mutable_wanted()->set_backup_directory(facts.flags.backup.directory);
  }
  return offer;
}

EarlyAnswers::EarlyAnswers(const Facts& facts)
    : answer_(AnswerAbout(facts.flags, facts.directory.identity)) {
  const Directory& directory = facts.directory;
  *answer_.mutable_card() = CardOf(facts);
  answer_.set_cluster_id(directory.identity.cluster_id());
  answer_.set_answerer(directory.identity.member_id());
  answer_.set_data_dir_uuid(directory.identity.data_dir_uuid());
  answer_.set_waits(HasPendingRestore(facts) || !directory.has_member());
  if (HasPendingRestore(facts)) {
    *answer_.mutable_restore_offer() = OfferOf(facts);
    answer_.set_had_data(true);
    RefuseWith("waits for the restore " + facts.flags.restore.id, &answer_);
    return;
  }
  if (directory.has_member()) {
    if (!directory.has_voted) return;
    answer_.set_state(IntroduceResponse::LIVING);
    answer_.set_why("has data, but does not serve yet");
    return;
  }
  // The others must not found a cluster with this member before it has looked for backups.
  if (!facts.first_start || !facts.backups || answer_.data_dir_uuid().empty()) {
    RefuseWith("starts too", &answer_);
    return;
  }
  const FirstStart& first = *facts.first_start;
  cluster_id_of_flags_ = first.cluster.cluster_id;
  answer_.set_answerer(first.cluster.self);
  answer_.set_token_hash(first.token_hash);
  if (!first.must_join) answer_.set_cluster_id(first.cluster.cluster_id);
  if (!first.must_join && directory.identity.heard_living_cluster()) {
    answer_.set_state(IntroduceResponse::LIVING);
    answer_.set_why("also waits to join; it has reached a cluster that has data");
  }
  if (facts.backups->data.empty()) return;
  answer_.set_had_data(true);
  RefuseWith("also waits, and has " + facts.backups->data, &answer_);
}

IntroduceResponse EarlyAnswers::To(const IntroduceRequest& request) const {
  IntroduceResponse answer = answer_;
  if (cluster_id_of_flags_ != 0 && request.cluster_id() != 0 &&
      request.cluster_id() != cluster_id_of_flags_) {
    RefuseWith(absl::StrCat("the flags of ", answer.card().place().name(),
                            " are those of another cluster: compare --initial-cluster and "
                            "--initial-cluster-token"),
               &answer);
  }
  if (answer.waits() || answer.state() == IntroduceResponse::LIVING) return answer;
  const Roster& roster = answer.card().roster();
  const std::string why =
      roster.members().empty() ? "starts too" : WhyNotFoundWith(FoundersIn(roster), request);
  if (!why.empty()) RefuseWith(why, &answer);
  return answer;
}

UrlsByName ExpectedMembers(const Facts& facts) {
  UrlsByName expected;
  const auto add = [&](const std::string& name, const auto& urls) {
    for (const std::string& url : urls) {
      if (std::ranges::contains(facts.flags.initial_advertise_peer_urls, url)) continue;
      if (!std::ranges::contains(expected[name], url)) expected[name].push_back(url);
    }
  };
  // Without --auto-members, a running member ignores --initial-cluster, which may be years old. But
  // after a force or a restore, only that flag names the other members, which may also run alone.
  const Ancestry::Origin origin = facts.roster().ancestry().origin();
  const bool is_alone = (origin == Ancestry::FORCED || origin == Ancestry::RESTORED) &&
                        CountVoters(facts.roster()) == 1;
  // Members with new addresses find each other only through --initial-cluster.
  const RosterMember* const self = FindMember(facts.roster(), facts.directory.identity.member_id());
  const bool has_moved = self != nullptr && CountVoters(facts.roster()) > 1 &&
                         HasPeerUrlFlag(facts.flags) &&
                         !IsAt(facts.flags.name, self->peer_urls(),
                               PlaceOf(facts.flags.name, facts.flags.initial_advertise_peer_urls));
  if (!facts.running || is_alone || has_moved || !facts.flags.auto_members.empty()) {
    for (const auto& [name, urls] : facts.listed) add(name, urls);
  }
  if (facts.first_start && !facts.directory.has_member()) {
    for (const InitialMember& member : facts.first_start->cluster.members)
      add(member.name, member.peer_urls);
  }
  // A directory of release 0.3 has no roster.
  if (facts.roster().members().empty() && facts.flags.restore.from.starts_with("member") &&
      facts.source && facts.source->ok()) {
    for (const auto& [name, urls] : (*facts.source)->members) add(name, urls);
  }
  const Notes& notes = facts.directory.notes;
  for (const Place& participant : notes.consent().parties())
    add(participant.name(), participant.peer_urls());
  // An only voter also asks its own name, because it may have moved to the listed host.
  if (!IsOnlyVoter(notes.roster(), facts.directory.identity.member_id()))
    expected.erase(facts.flags.name);
  // This includes the member's own URL, where the original of a copied directory may run.
  for (const RosterMember& member : notes.roster().members())
    add(member.name(), member.peer_urls());
  for (const Place& place : FormerPlaces(notes)) add(place.name(), place.peer_urls());
  add(notes.rival().name(), notes.rival().peer_urls());
  return expected;
}

void AddCards(uint64_t self, const UrlsByName& asked, Answers* answers) {
  for (auto& [name, address, answer] : *answers) {
    if (!answer.ok()) continue;
    if (answer->has_card()) {
      for (const auto& same : *answers) {
        if (same.response.ok() && same.response->card().process() == answer->card().process())
          AddUrls(UrlsAt(asked.at(same.name), same.address),
                  answer->mutable_card()->mutable_place());
      }
      continue;
    }
    Card* const card = answer->mutable_card();
    card->set_stage(answer->has_restore_offer() ? Card::RESTORES : Card::RUNS);
    *card->mutable_place() = PlaceOf(name, asked.at(name));
    card->set_token_hash(answer->token_hash());
    card->set_member_id(answer->waits() ? 0 : answer->answerer());
    card->set_data_dir_uuid(answer->data_dir_uuid());
    card->set_has_leader(answer->leader() != 0);
    Roster* const roster = card->mutable_roster();
    roster->set_cluster_id(answer->cluster_id());
    *roster->mutable_ancestry()->mutable_restore_ids() = answer->restore_ids();
    if (answer->was_removed()) roster->add_removed(self);
    for (const datum::peer::KnownMember& known : answer->members()) {
      RosterMember* const member = roster->add_members();
      member->set_id(known.id());
      member->set_name(known.name());
      *member->mutable_peer_urls() = known.peer_urls();
      member->set_is_learner(known.is_learner());
      if (known.id() == card->member_id()) card->mutable_place()->set_name(known.name());
    }
  }
}

}  // namespace server::start

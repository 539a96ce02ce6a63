// SPDX-License-Identifier: Apache-2.0

#include "server/start/advice.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/log_values.h"
#include "base/utf8.h"
#include "server/disk/etcd_directory.h"
#include "server/start/cards.h"
#include "server/start/cluster_views.h"
#include "server/start/roster.h"
#include "store/format/keys.h"

namespace server::start {
namespace {

std::string HelpOf(const Advice& advice) {
  Words ways;
  for (const Way& way : advice.ways()) {
    Words steps;
    for (const Step& step : way.steps()) steps.push_back(step.text());
    const std::string number =
        advice.ways_size() > 1 ? absl::StrCat("(", ways.size() + 1, ") ") : "";
    ways.push_back(absl::StrCat(number, way.condition(), ": ", absl::StrJoin(steps, "; "),
                                ". Cost: ", way.cost(), "."));
  }
  return absl::StrJoin(ways, " ");
}

Decision Advising(Action action, Reason reason, const std::string& cause,
                  const std::vector<Way>& ways) {
  Decision decision = {.action = action, .why = cause};
  decision.advice.set_reason(reason);
  decision.advice.set_cause(base::Printable(cause));
  for (const Way& way : ways) {
    if (!way.steps().empty()) *decision.advice.add_ways() = way;
  }
  decision.help = HelpOf(decision.advice);
  return decision;
}

// A copied directory has its original's roster. Only --initial-cluster may tie a copy to those
// peers, or the advice would restart the members of the original cluster.
bool AreTied(const Card& self, const Card& other) {
  const auto expects = [](const Card& one, const Card& two) {
    return Lists(one, two.place()) || (IsRegisteredHere(one) && HasMemberAt(one, two.place()));
  };
  return (self.token_hash() == other.token_hash() || BelongTogether(self, other)) &&
         (expects(self, other) || expects(other, self));
}

bool IsReadReplica(const Card& card) {
  const RosterMember* const member = FindMember(card.roster(), card.member_id());
  return card.is_reader() ||
         (member != nullptr && member->is_learner() && !member->votes_when_ready());
}

// The card also has aliases of the member's address, which would be invalid in --initial-cluster.
Place ListedPlaceOf(const Card& card) {
  for (const Place& listed : card.listed()) {
    if (IsAt(listed.name(), listed.peer_urls(), card.place())) return listed;
  }
  Place place = card.place();
  while (place.peer_urls_size() > 1) place.mutable_peer_urls()->RemoveLast();
  return place;
}

std::string ListFlagOf(const std::vector<Place>& places) {
  std::set<std::string> entries;
  for (const Place& place : places) {
    for (const std::string& url : place.peer_urls())
      entries.insert(absl::StrCat(place.name(), "=", url));
  }
  return "--initial-cluster=" + absl::StrJoin(entries, ",");
}

// If member/ is gone, the next start moves the data to a folder set-aside-NUMBER. Moving only
// member/ also works on a mount point, and while the member runs.
std::vector<Step> SettingAside(const Card& card) {
  const Words host = {card.place().name()};
  const std::string moved = card.data_dir() + (card.has_member_mark() ? "/member" : "");
  const Step move =
      StepOf(host, Step::RUN,
             {"mv", moved, absl::StrCat(moved, ".old-", base::Hex(card.process() >> 48U))});
  if (card.has_member_mark()) return {move};
  return {StepOf(host, Step::STOP), move};
}

}  // namespace

Step ByHand(const Words& hosts, const std::string& what) {
  Step step;
  for (const std::string& host : hosts) step.add_hosts(host);
  step.set_text(base::Printable(hosts.empty() ? what : "on " + Listing(hosts) + ": " + what));
  return step;
}

Step StepOf(const Words& hosts, Step::Kind kind, const Words& words) {
  Words quoted;
  for (const std::string& word : words) quoted.push_back(ShellWord(word));
  const std::string code = absl::StrCat("`", absl::StrJoin(quoted, " "), "`");
  Step step = ByHand(hosts, kind == Step::STOP            ? "stop the member"
                            : kind == Step::RUN           ? "run " + code
                            : kind == Step::START_WITHOUT ? "restart the member without " + code
                            : words.empty()               ? "start the member"
                                                          : "restart the member with " + code);
  step.set_kind(kind);
  for (const std::string& word : words) step.add_words(base::Printable(word));
  return step;
}

Way WayOf(const std::string& condition, const std::vector<Step>& steps, const std::string& cost) {
  Way way;
  way.set_condition(base::Printable(condition));
  way.mutable_steps()->Assign(steps.begin(), steps.end());
  way.set_cost(base::Printable(cost));
  return way;
}

Decision Waiting(std::string event, Reason reason, const std::string& cause,
                 const std::vector<Way>& ways) {
  Decision decision = Advising(Action::kWait, reason, cause, ways);
  decision.event = std::move(event);
  return decision;
}

Decision Refusal(Reason reason, const std::string& cause, const std::vector<Way>& ways) {
  return Advising(Action::kRefuse, reason, cause, ways);
}

Decision WaitingForTraces(const Facts& facts, std::string event, const std::string& cause) {
  const bool is_archive = facts.archive && !facts.archive->read.ok();
  const std::string flag = is_archive ? "--archive-url" : "--backup-dir";
  const Words here = {facts.flags.name};
  return Waiting(std::move(event), Reason::TRACES_UNREADABLE, cause,
                 {WayOf("If the fault can be mended", {ByHand(here, "make " + flag + " readable")}),
                  WayOf("To go on without it", {StepOf(here, Step::START_WITHOUT, {flag})},
                        "nothing is saved there, and earlier data there goes unnoticed")});
}

Words NamesOf(const Cards& cards) {
  Words names;
  for (const Card* card : cards) names.push_back(card->place().name());
  std::ranges::sort(names);
  return names;
}

std::string Listing(const Words& names) { return absl::StrJoin(names, ", "); }

Contents ContentsOf(const Card& card) {
  if (card.contents().index() != 0) return card.contents();
  Contents contents;
  contents.set_revision(card.trail().index() != 0 ? card.trail().revision() : card.revision());
  contents.set_term(card.trail().term());
  contents.set_index(card.trail().index());
  return contents;
}

bool HasData(const Card& card) {
  // A member of a new cluster has an id before it has any log entry.
  return card.member_id() != 0 && (!card.has_contents() || ContentsOf(card).index() != 0);
}

std::string DataOf(const Card& card) {
  const Contents contents = ContentsOf(card);
  const std::string& name = card.place().name();
  if (!HasData(card)) return name + " has no data";
  if (contents.revision() == 0) return name + " has data of an unknown revision";
  const std::string time =
      absl::FormatTime(" (last write %Y-%m-%dT%H:%M:%SZ)",
                       absl::FromUnixMillis(contents.last_write_ms()), absl::UTCTimeZone());
  return absl::StrCat(name, " has revision ", contents.revision(),
                      contents.last_write_ms() == 0 ? "" : time);
}

const Card& NewestOf(const Cards& cards) {
  return **std::ranges::max_element(cards, [](const Card* a, const Card* b) {
    const auto rank = [](const Card& one, const Card& other) {
      const Contents end = ContentsOf(one);
      // The revision comes first, because an old copy of an only voter raises its term at each
      // start.
      return std::tuple(end.revision(), !IsReadReplica(one), end.term(), end.index(),
                        other.place().name());
    };
    return rank(*a, *b) < rank(*b, *a);
  });
}

Cards NewestFirst(Cards cards) {
  const Cards all = cards;
  std::ranges::stable_sort(cards, std::greater(), [&](const Card* card) {
    const Contents end = ContentsOf(*card);
    const bool is_replaced = std::ranges::any_of(all, [&](const Card* other) {
      return store::HasReplaced(other->roster().ancestry(), card->roster().ancestry());
    });
    return std::tuple(!is_replaced, HasData(*card) && end.revision() != store::kEmptyStoreRevision,
                      end.last_write_ms(), card->has_leader(), end.revision(), end.term(),
                      end.index(), card->process());
  });
  return cards;
}

Adviser::Adviser(const Facts& facts) : facts_(facts), self_(CardOf(facts)) {
  std::map<std::string, const Card*> by_name = {{self_.place().name(), &self_}};
  Cards heard = {&self_};
  for (const auto& [name, address, answer] : AnswersIn(facts)) {
    if (!answer.ok() || !AreTied(self_, answer->card())) continue;
    heard.push_back(&answer->card());
    const auto [known, is_new] = by_name.emplace(answer->card().place().name(), &answer->card());
    if (known->second != &self_ && Lists(self_, answer->card().place()))
      known->second = &answer->card();
  }
  for (const auto& [name, card] : by_name) {
    if (!IsReadReplica(*card)) hosts_.push_back(card);
  }
  std::set<std::string> silent;
  // A member with data trusts its roster, because its --initial-cluster may be years old.
  if (self_.roster().members().empty() || HasPendingRestore(facts)) {
    for (const auto& [name, urls] : facts.listed) silent.insert(name);
  } else {
    for (const RosterMember& member : self_.roster().members()) {
      const bool answers = std::ranges::any_of(heard, [&](const Card* card) {
        return card->member_id() == member.id() && AreOneCluster(self_, *card);
      });
      if (!member.is_learner() && !answers) silent.insert(member.name());
    }
  }
  std::ranges::copy_if(silent, std::back_inserter(silent_),
                       [&](const std::string& name) { return !by_name.contains(name); });
}

std::string Adviser::ListFlag(std::vector<Place> more) const {
  for (const Card* host : hosts_) more.push_back(ListedPlaceOf(*host));
  return ListFlagOf(more);
}

Way Adviser::StartingSilent() const {
  if (silent_.empty()) return {};
  return WayOf(absl::StrCat("If ", Listing(silent_), " can run"), {StepOf(silent_, Step::START)});
}

Step Adviser::Helm(const std::string& id, const std::string& from) const {
  return ByHand(
      {}, absl::StrCat("upgrade the Helm release ", facts_.flags.helm_release,
                       " with `--reuse-values --set restore.id=", id, ",restore.from=", from, "`"));
}

void Adviser::AlignFlags(const std::string& token, Words* flags) const {
  if (std::ranges::count(hosts_, self_.token_hash(), &Card::token_hash) < std::ssize(hosts_))
    flags->push_back("--initial-cluster-token=" + token);
  if (std::ranges::any_of(hosts_, &Card::has_force_flag))
    flags->emplace_back("--force-new-cluster=false");
}

Way Adviser::Restoring(const std::string& condition, const std::string& from,
                       const std::string& loses, const std::vector<Place>& more) const {
  if (hosts_.empty()) return {};
  // Each process has a random number, so all hosts print the same id, and the id is new.
  uint64_t random = 0;
  for (const Card* host : hosts_) random += host->process();
  const std::string id = absl::StrCat("r", absl::Hex(random >> 40U, absl::kZeroPad6));
  const std::string list = ListFlag(more);
  Words flags = {"--restore-id=" + id, "--restore-from=" + from};
  if (std::ranges::any_of(hosts_, [&](const Card* host) {
        return ListFlagOf({host->listed().begin(), host->listed().end()}) != list;
      }))
    flags.push_back(list);
  AlignFlags(id, &flags);
  const bool is_encrypted = !facts_.flags.backup.recipients_file.empty() &&
                            (from == "archive" || from == "backups" || from == "FILE");
  if (is_encrypted && facts_.flags.restore.identity_file.empty())
    flags.emplace_back("--restore-identity-file=SECRET_KEY_FILE");
  if (!facts_.flags.restore.to.empty() && from != facts_.flags.restore.from)
    flags.emplace_back("--restore-to=");
  Words names = NamesOf(hosts_);
  for (const Place& place : more) names.push_back(place.name());
  return WayOf(
      condition,
      {facts_.flags.helm_release.empty() ? StepOf(names, Step::START, flags) : Helm(id, from)},
      absl::StrCat(
          loses, loses.empty() ? "" : ", and ",
          "the history of changes. Watchers read again. Old files stay in set-aside-before-", id));
}

Way Adviser::Keeping(const Card& keeper, const std::string& loses) const {
  const std::string& name = keeper.place().name();
  const std::string condition = "To keep the data of " + name;
  if (!HasData(keeper)) return Restoring("To begin with an empty store", "empty", loses);
  if (std::ranges::contains(hosts_, keeper.process(), &Card::process))
    return Restoring(condition, "member:" + name, loses);
  const std::string file = absl::StrCat(keeper.data_dir(), ".db");
  Way way = Restoring(condition, file, loses);
  if (way.steps().empty()) return way;
  return WayOf(condition,
               {StepOf({name}, Step::STOP),
                StepOf({name}, Step::RUN,
                       {"datumctl", "snapshot", "save", "--data-dir=" + keeper.data_dir(), file}),
                ByHand({hosts_[0]->place().name()},
                       absl::StrCat("fetch that file to the same path, for the member's user")),
                way.steps(0), StepOf({name}, Step::START)},
               way.cost());
}

std::vector<Way> Adviser::RestoringBackups() const {
  std::vector<Way> ways;
  if (!facts_.flags.archive.url.empty())
    ways.push_back(Restoring("If the archive has the data", "archive", "the writes after its end"));
  if (!facts_.flags.backup.directory.empty())
    ways.push_back(Restoring("If a scheduled backup has the data", "backups", "the later writes"));
  ways.push_back(Restoring("If one host has a backup FILE", "FILE", "the later writes"));
  ways.push_back(Restoring("To begin with an empty store", "empty", "all keys and users"));
  return ways;
}

std::vector<Way> Adviser::Recovering() const {
  Cards survivors;
  Words gone = silent_;
  for (const Card* host : hosts_) {
    HasData(*host) ? survivors.push_back(host) : gone.push_back(host->place().name());
  }
  if (survivors.empty()) return RestoringBackups();
  std::ranges::sort(gone);
  const Card* const newest = NewestFirst(survivors).front();
  const std::string after = absl::StrCat("after revision ", ContentsOf(*newest).revision());
  if (!std::ranges::all_of(survivors,
                           [&](const Card* one) { return AreOneCluster(*one, *newest); }))
    return {Keeping(*newest, "the writes of the other cluster")};
  return {Restoring(
      absl::StrCat("To go on with the data of ", Listing(NamesOf(survivors)),
                   silent_.empty() ? "" : ", but only if " + Listing(silent_) + " will not return"),
      "members",
      gone.empty() ? ""
                   : absl::StrCat("any writes ", after, " that only ", Listing(gone), " had"))};
}

Way Adviser::SpreadingRestoreFlags(const Words& members) const {
  const Config& config = facts_.flags;
  const RestoreConfig& restore = config.restore;
  Words flags = {"--restore-id=" + restore.id, "--restore-from=" + restore.from,
                 ListFlagOf({self_.listed().begin(), self_.listed().end()})};
  if (!restore.to.empty()) flags.push_back("--restore-to=" + restore.to);
  if (!restore.identity_file.empty())
    flags.push_back("--restore-identity-file=" + restore.identity_file);
  if (restore.bump_revision != RestoreConfig().bump_revision)
    flags.push_back(absl::StrCat("--restore-bump-revision=", restore.bump_revision));
  AlignFlags(config.initial_cluster_token, &flags);
  return WayOf(absl::StrCat("If ", Listing(members), " can run, with or without data"),
               {config.helm_release.empty() ? StepOf(members, Step::START, flags)
                                            : ByHand({}, "wait until Helm has restarted all pods")},
               "the writes that the source lacks");
}

Way Adviser::Cancelling() const {
  Cards told;
  std::ranges::copy_if(hosts_, std::back_inserter(told),
                       [](const Card* host) { return host->stage() == Card::RESTORES; });
  Words flags = {"--restore-id", "--restore-from"};
  if (!facts_.flags.restore.to.empty()) flags.emplace_back("--restore-to");
  return WayOf("To cancel the restore", {facts_.flags.helm_release.empty()
                                             ? StepOf(NamesOf(told), Step::START_WITHOUT, flags)
                                             : Helm("", "")});
}

Step Adviser::Datumctl(const Card& cluster, const Words& arguments) const {
  Words words = {"datumctl"};
  if (!cluster.client_url().empty()) words.push_back("--endpoints=" + cluster.client_url());
  if (cluster.contents().has_authentication()) words.emplace_back("--user=root");
  words.insert(words.end(), arguments.begin(), arguments.end());
  return StepOf({cluster.place().name()}, Step::RUN, words);
}

std::vector<Step> Adviser::Adding(const Card& member, const Card& cluster, bool is_refused) const {
  const Place place = ListedPlaceOf(member);
  const bool needs_commands = is_refused || !(HasMemberAt(cluster, place) || member.follows_list());
  std::vector<Step> steps;
  std::vector<Place> places = {place};
  for (const RosterMember& known : cluster.roster().members()) {
    if (known.name() != place.name() && !IsAt(place.name(), known.peer_urls(), place)) {
      if (!known.name().empty()) places.push_back(PlaceOf(known));
    } else if (needs_commands) {
      steps.push_back(Datumctl(cluster, {"member", "remove", base::Hex(known.id())}));
    }
  }
  if (needs_commands) {
    Words add = {"member", "add", place.name(),
                 "--peer-urls=" + absl::StrJoin(place.peer_urls(), ",")};
    if (IsReadReplica(member)) add.emplace_back("--learner");
    steps.push_back(Datumctl(cluster, add));
  }
  // With --auto-members, --initial-cluster defines the members, so the advice keeps that flag.
  Words flags = {"--initial-cluster-state=existing"};
  if (!member.follows_list() || !Lists(member, cluster.place()))
    flags.push_back(ListFlagOf(places));
  steps.push_back(facts_.flags.helm_release.empty()
                      ? StepOf({place.name()}, Step::START, flags)
                      : ByHand({}, absl::StrCat("run `kubectl delete pod ", place.name(), "`")));
  return steps;
}

Way Adviser::Rejoining(const std::string& condition, const Cards& members,
                       const Card* cluster) const {
  std::vector<Step> steps;
  Cards sorted = members;
  std::ranges::sort(sorted, {}, [](const Card* card) { return card->place().name(); });
  // A pod cannot run mv, because the image has no shell.
  const bool is_pod = !facts_.flags.helm_release.empty();
  for (const Card* member : sorted) {
    const std::string& name = member->place().name();
    if (is_pod) {
      steps.push_back(ByHand({}, absl::StrCat("run `kubectl delete --wait=false pvc/data-", name,
                                              " pod/", name, "`")));
      continue;
    }
    std::ranges::move(SettingAside(*member), std::back_inserter(steps));
    if (cluster != nullptr) {
      std::ranges::move(Adding(*member, *cluster, /*is_refused=*/false), std::back_inserter(steps));
    } else {
      steps.push_back(StepOf({name}, Step::START, {"--initial-cluster-state=existing"}));
    }
  }
  return WayOf(condition, steps,
               absl::StrCat("any writes that only ", Listing(NamesOf(members)),
                            is_pod ? " had. To keep those, take a snapshot of the volumes first"
                                   : " had. The old files are set aside, not deleted"));
}

}  // namespace server::start

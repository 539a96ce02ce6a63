// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/members.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/members/auto_members.h"
#include "server/members/introduction.h"
#include "server/start/agreement.h"
#include "server/start/cluster_views.h"
#include "server/start/member_advice.h"
#include "server/start/member_rules.h"
#include "server/start/roster.h"
#include "tests/simulation/starts/checks.h"
#include "tests/simulation/starts/sim_host.h"

namespace server::start::simulation {
namespace {

constexpr base::Duration kRound = std::chrono::milliseconds(500);

std::shared_ptr<const Membership> MembersOf(const Machine& machine) {
  if (machine.log() != nullptr) return machine.log()->membership;
  auto founders = std::make_shared<Membership>(Membership{.index = raft::Index(1)});
  for (const auto& founder : machine.disk.data.identity.initial_members()) {
    founders->members[founder.member_id()] = {.id = founder.member_id(),
                                              .name = founder.name(),
                                              .peer_urls = {founder.peer_urls(0)},
                                              .data_dir_uuid = founder.data_dir_uuid()};
  }
  return founders;
}

void Mark(uint64_t mark, Entry* entry) {
  auto terms = std::make_shared<store::Trail>(*entry->terms);
  store::BeginTerm(entry->index, mark, terms.get());
  entry->terms = std::move(terms);
}

bool HaveForked(const Log& a, const Log& b) {
  return a != b && store::HaveForked(TrailOf(a), TrailOf(b));
}

// PeerTransport::CheckSender and CheckTrail.
bool Accepts(const Machine& receiver, const Machine& sender) {
  const Identity& from = sender.disk.data.identity;
  if (from.cluster_id() != receiver.disk.data.identity.cluster_id()) return false;
  if (receiver.log() == nullptr) return true;
  if (sender.log() != nullptr && sender.log()->first_state != receiver.log()->first_state)
    return false;
  if (HaveForked(receiver.log(), sender.log())) return false;
  return CheckPeer(*receiver.log()->membership, from.member_id(), from.data_dir_uuid()).ok();
}

std::pair<uint64_t, uint64_t> LastOf(const Machine& machine) {
  return machine.log() == nullptr ? std::pair<uint64_t, uint64_t>()
                                  : std::pair(machine.log()->term, machine.log()->index);
}

// PeerBook::Peers.
std::string UrlOf(const Member& member, const Machine& caller) {
  const auto moved = caller.moves.find(member.id);
  if (moved == caller.moves.end()) return member.peer_urls[0];
  return moved->second.empty() ? "" : moved->second[0];
}

// The members that would follow it, with itself. None if they are no quorum.
std::vector<Machine*> FollowersOf(World* world, Machine* candidate) {
  const auto membership = MembersOf(*candidate);
  const Member* const self = membership->Find(candidate->member_id());
  if (self == nullptr || self->is_learner) return {};
  std::vector<Machine*> followers;
  int margin = 0;
  for (const auto& [id, member] : membership->members) {
    Machine* const other = id == self->id ? candidate : world->At(UrlOf(member, *candidate));
    const bool is_connected =
        other == candidate ||
        (other->running != nullptr && other->leader == nullptr && other->member_id() == id &&
         UrlOf(*self, *other) == candidate->url && World::Reaches(*candidate, *other) &&
         Accepts(*other, *candidate) && Accepts(*candidate, *other));
    // raft::HasCommitted.
    const bool is_ahead = is_connected && LastOf(*other) > LastOf(*candidate);
    if (is_ahead && !member.is_learner) return {};
    const bool follows = is_connected && !is_ahead;
    if (follows) followers.push_back(other);
    if (!member.is_learner) margin += follows ? 1 : -1;
  }
  return margin > 0 ? followers : std::vector<Machine*>();
}

bool IsConnected(const World& world, const Machine* leader, uint64_t id) {
  return std::ranges::any_of(world.machines, [&](const Machine& one) {
    return one.leader == leader && one.member_id() == id;
  });
}

Ancestry AppliedIn(const Machine& machine) {
  return store::AncestryIn(machine.disk.data.identity.cluster_id(), machine.log()->ancestry);
}

// RivalWatch::CurrentFacts.
const Facts& CurrentFacts(Machine* machine) {
  Facts& facts = *machine->running;
  const Log& log = machine->log();
  facts.running = {machine->leader != nullptr, machine->leader == nullptr ? 0 : log->revision,
                   facts.running.value_or(Running()).has_source_of, /*is_fenced=*/false,
                   LastOf(*machine).second};
  facts.free_bytes = machine->host->FreeBytes();
  facts.unnoted = UnnotedEntries();
  facts.contents = machine->host->ReadContents();
  if (log != nullptr && log->index != facts.directory.trail.index())
    facts.directory.trail = TrailOf(log);
  if (log != nullptr && log->membership->index.value() != facts.roster().index())
    FollowMembers(*log->membership, facts.directory.notes.mutable_roster());
  return facts;
}

void End(World* world, Machine* machine) {
  machine->starter = nullptr;
  machine->early.reset();
  machine->callers.clear();
  machine->last = {};
  machine->rounds_expected = 0;
  if (std::exchange(machine->running, nullptr) != nullptr) Elect(world);
}

void Open(World* world, Machine* machine) {
  CheckOpen(world, *machine);
  Data& data = machine->disk.data;
  machine->running = std::make_unique<Facts>(&machine->flags, world->random.Next());
  machine->running->directory = machine->starter->facts().directory;
  machine->running->directory.notes.set_boots(++data.boots);
  data.notes = machine->running->directory.notes;
  data.ran_with_force = machine->flags.force_new_cluster;
  data.gave_way_to = nullptr;
  machine->starter = nullptr;
  machine->noted = nullptr;
  const Card self = CardOf(CurrentFacts(machine));
  machine->moves = MovesIn(self, {.card = &self});
  Elect(world);
}

const char* NameOf(Action action) {
  switch (action) {
    case Action::kOpen:
      return "open";
    case Action::kFound:
      return "found";
    case Action::kJoin:
      return "join";
    case Action::kForce:
      return "force";
    case Action::kSetAside:
      return "set aside";
    case Action::kRehearse:
      return "rehearse";
    case Action::kStage:
      return "stage";
    case Action::kUnstage:
      return "unstage";
    case Action::kCommit:
      return "commit";
    case Action::kFinishSwap:
      return "finish swap";
    case Action::kListen:
      return "listen";
    case Action::kWait:
      return "wait";
    case Action::kRefuse:
      return "refuse";
    default:
      return "record";
  }
}

void StepStart(World* world, Machine* machine) {
  const bool is_expected = std::ranges::any_of(
      world->machines, [&](const Machine& one) { return ServesAndExpects(one, *machine); });
  machine->rounds_expected = is_expected ? machine->rounds_expected + 1 : 0;
  for (int step = 0; step < 20; ++step) {
    const Decision decision = machine->starter->Next().value();
    const Action action = decision.action;
    if (action == Action::kFound) CheckFounding(world, *machine, decision.identity);
    const bool pauses = action == Action::kWait || action == Action::kRefuse;
    if (action != Action::kAskToJoin) {
      if (!pauses || decision.why != machine->last.why || decision.others != machine->last.others)
        world->Note(NameOf(action), machine,
                    absl::StrCat(decision.event, ": ", decision.why, " ", decision.others));
      machine->last = decision;
    }
    if (action == Action::kRefuse) return machine->early.reset();
    if (action == Action::kOpen) return Open(world, machine);
    if (!machine->starter->CarryOut(decision).ok() ||
        (!pauses && action != Action::kAskToJoin && world->random.Chance(world->kill_chance))) {
      world->Note("kill", machine);
      return End(world, machine);
    }
    if (pauses || action == Action::kListen || action == Action::kStage) return;
  }
  world->Require(false, "a start goes round in circles", *machine);
}

// MemberKeeper.
void Lead(World* world, Machine* leader) {
  for (Machine& other : world->machines) {
    if (other.leader != leader) continue;
    const Member& member = *leader->log()->membership->Find(other.member_id());
    if (!member.data_dir_uuid.empty() && !member.is_catching_up() &&
        member.name == other.flags.name)
      continue;
    Commit(world, leader, NextEntry(leader->log(), [&](Membership* next) {
             Member& changed = next->members.at(member.id);
             changed.data_dir_uuid = other.disk.data.identity.data_dir_uuid();
             changed.name = other.flags.name;
             changed.is_learner &= !changed.votes_when_ready;
           }));
  }
}

// RivalWatch::Tend.
void Tend(World* world, Machine* machine) {
  if (machine->leader == nullptr || std::exchange(machine->noted, machine->log()) == machine->log())
    return;
  ++world->changes;
  const Facts& facts = CurrentFacts(machine);
  Ancestry next = AppliedIn(*machine);
  FollowAncestry(next, machine->running->directory.notes.mutable_roster());
  machine->disk.data.notes = facts.directory.notes;
  // The truth: a majority has joined, or the operator has asked for fewer members.
  TrueHistory& history = *machine->log()->history;
  if (CountVoters(facts.roster()) >= std::min(history.voters_due, facts.listed.size() / 2 + 1))
    history.voters_due = 0;
  const std::string before = next.SerializeAsString();
  CompleteAncestry(facts, &next);
  if (next.id() == 0) next.set_id(world->random.Next());
  if (next.SerializeAsString() != before) {
    next.set_cluster_id(facts.directory.identity.cluster_id());
    next.set_edition(next.edition() + 1);
    Entry entry = NextEntry(machine->log(), nullptr);
    entry.ancestry = next;
    if (entry.terms->terms().empty()) Mark(next.id(), &entry);
    Commit(world, machine->leader, entry);
  }
  if (!IsReady(*machine)) return;
  std::erase_if(machine->disk.set_aside, [&](const auto& copy) {
    if (!MayDelete(facts, copy.first, TrailOf(copy.second.log))) return false;
    world->Note("delete", machine);
    CheckDeletion(world, *machine, machine->log(), copy.second.log);
    return true;
  });
  if (!machine->flags.backup.directory.empty())
    machine->marks.insert(next.restore_ids().begin(), next.restore_ids().end());
}

// RivalWatch::Look.
void Watch(World* world, Machine* machine) {
  Facts& facts = *machine->running;
  const Answers& answers = facts.answers.emplace(machine->host->Look(CurrentFacts(machine), false));
  machine->last = {};
  for (const auto& [name, url, answer] : answers) {
    if (!answer.ok() || answer->card().stage() != Card::RESTORES) continue;
    machine->last.waits_for_restarts = machine->leader == nullptr && !IsRestartedLast(facts);
    if (facts.running &&
        machine->host->SourceOf(answer->restore_offer().wanted().from()) != nullptr)
      facts.running->has_source_of = answer->restore_offer().order();
  }
  const std::optional<Decision> decision = Reconsider(facts);
  if (!decision) {
    const Card self = CardOf(facts);
    const Moves moves = MovesIn(self, ClusterViews(self, answers).own);
    const bool has_asked_all = machine->leader == nullptr || !machine->moves.empty();
    if (has_asked_all && std::exchange(machine->moves, moves) != moves) {
      world->Note("follow moves", machine, absl::StrCat(moves.size()));
      Elect(world);
    }
    if (world->needs_advice)
      machine->last.advice = AdviseRunning(facts).value_or(Decision()).advice;
  }
  facts.answers.reset();
  if (!decision) return;
  if (decision->action == Action::kWait && decision->notes.has_rival()) {
    machine->last.advice = decision->advice;
    return;
  }
  world->Note("stop serving", machine, decision->why);
  // RivalWatch::Join.
  machine->disk.data.notes =
      decision->action == Action::kRecord ? decision->notes : facts.directory.notes;
  End(world, machine);
}

// IntroduceService::Decide.
void Admit(World* world, Machine* leader, const IntroduceRequest& request,
           IntroduceResponse* answer) {
  using Kind = LeaderDecision::Kind;
  const LeaderDecision decision =
      DecideIntroduction({answer->cluster_id(), *leader->log()->membership, /*replaces=*/true,
                          [&](uint64_t id) { return IsConnected(*world, leader, id); },
                          leader->flags.auto_members, leader->running->listed,
                          answer->restore_ids().empty() ? "" : *answer->restore_ids().rbegin()},
                         request);
  answer->set_why(decision.why);
  answer->set_outcome(decision.kind == Kind::kRefuse ? IntroduceResponse::REFUSED
                                                     : IntroduceResponse::BOUND);
  answer->set_member_id(decision.kind == Kind::kReplace ? decision.by.id : decision.member_id);
  answer->set_term(leader->log()->term);
  if (decision.kind == Kind::kRefuse || decision.kind == Kind::kAlreadyBound) return;
  Commit(world, leader, NextEntry(leader->log(), [&](Membership* next) {
           if (decision.kind == Kind::kReplace)
             next->removed.insert(next->members.extract(decision.member_id).key());
           if (decision.kind != Kind::kBind) next->members[decision.by.id] = decision.by;
           next->members.at(answer->member_id()).data_dir_uuid = request.data_dir_uuid();
         }));
}

}  // namespace

Entry NextEntry(const Log& log, const std::function<void(Membership*)>& change) {
  Entry entry = *log;
  entry.parent = log;
  ++entry.index;
  if (!change) return entry;
  auto membership = std::make_shared<Membership>(*entry.membership);
  change(membership.get());
  membership->index = raft::Index(entry.index);
  entry.membership = std::move(membership);
  return entry;
}

void Commit(World* world, Machine* leader, Entry entry) {
  const Log log = std::make_shared<Entry>(std::move(entry));
  for (Machine& machine : world->machines) {
    if (machine.leader == leader) machine.disk.data.log = log;
  }
  ++world->changes;
  if (log->membership != log->parent->membership) Elect(world);
}

void Elect(World* world) {
  std::vector<std::pair<bool, Machine*>> candidates;
  for (Machine& machine : world->machines) {
    const bool has_led = std::exchange(machine.leader, nullptr) == &machine;
    if (machine.running != nullptr) candidates.emplace_back(has_led, &machine);
  }
  std::ranges::sort(candidates, std::greater(),
                    [](const auto& one) { return std::tuple(LastOf(*one.second), one); });
  for (const auto& [has_led, candidate] : candidates) {
    if (candidate->leader != nullptr) continue;
    const std::vector<Machine*> followers = FollowersOf(world, candidate);
    if (followers.empty()) continue;
    Log log = candidate->log();
    if (!has_led) {
      Entry entry = log != nullptr ? NextEntry(log, nullptr)
                                   : Entry{.membership = MembersOf(*candidate),
                                           .history = std::make_shared<TrueHistory>()};
      entry.term = 1;
      for (const Machine* follower : followers)
        entry.term = std::max(entry.term, follower->disk.data.term + 1);
      // A founder's first term begins before format 7.
      if (log != nullptr) Mark(++world->terms, &entry);
      log = std::make_shared<Entry>(std::move(entry));
      world->Note("lead", candidate,
                  absl::StrCat("members=", log->membership->members.size(),
                               " last_write=", log->last_write));
    }
    for (Machine* follower : followers) {
      CheckDeletion(world, *follower, log, follower->log());
      follower->leader = candidate;
      follower->disk.data.log = log;
      follower->disk.data.term = log->term;
    }
  }
}

void RemoveUnlisted(World* world, const Config& flags) {
  const WantedMembers wanted = WantedMembers::Of(flags.auto_members, ListedIn(flags).value());
  while (Machine* const leader = world->At(flags.initial_advertise_peer_urls[0])->leader) {
    const absl::StatusOr<uint64_t> id = NextToRemove(
        *leader->log()->membership,
        [&](const Member& member) { return !wanted.Keeps(member.peer_urls); },
        [&](uint64_t other) { return IsConnected(*world, leader, other); }, leader->member_id());
    if (!id.ok()) return;
    Commit(world, leader, NextEntry(leader->log(), [&](Membership* next) {
             next->removed.insert(next->members.extract(*id).key());
           }));
  }
}

IntroduceResponse AnswerOfRunning(World* world, Machine* machine, const IntroduceRequest& request) {
  const bool is_look = request.name().empty();
  if (!is_look && machine->leader != nullptr) machine = machine->leader;
  const Data& data = machine->disk.data;
  IntroduceResponse answer = AnswerAbout(machine->flags, data.identity);
  answer.set_state(data.term == 0 ? IntroduceResponse::FOUNDING : IntroduceResponse::LIVING);
  answer.set_answerer(machine->member_id());
  answer.set_cluster_id(data.identity.cluster_id());
  answer.set_data_dir_uuid(data.identity.data_dir_uuid());
  if (!is_look && machine->leader != nullptr) Admit(world, machine, request, &answer);
  if (!is_look && data.term == 0) {
    const auto founders = MembersOf(*machine);
    const Member* const founder = founders->FindByUrls({request.peer_urls(0)});
    if (founder != nullptr && !WhyNotFoundWith({*founder}, request).empty())
      answer.set_outcome(IntroduceResponse::REFUSED);
  }
  *answer.mutable_card() = CardOf(CurrentFacts(machine));
  return answer;
}

bool IsReady(const Machine& machine) {
  return machine.leader != nullptr && !AwaitsVoters(*machine.running) &&
         machine.running->roster().ancestry().id() != 0 &&
         !machine.log()->membership->Find(machine.member_id())->is_catching_up();
}

void Write(World* world) {
  for (Machine& machine : world->machines) {
    if (machine.leader != &machine || machine.noted != machine.log() ||
        AwaitsVoters(*machine.running))
      continue;
    CheckWrite(world, machine);
    Entry entry = NextEntry(machine.log(), nullptr);
    ++entry.revision;
    entry.last_write = ++world->writes;
    Commit(world, &machine, entry);
    world->Note("write", &machine, absl::StrCat(world->writes));
  }
}

void Start(World* world, Machine* machine, const Config& flags) {
  End(world, machine);
  machine->flags = flags;
  machine->should_run = true;
  machine->disk.data.ran_with_force &= flags.force_new_cluster;
  world->Note("start", machine,
              absl::StrCat(flags.initial_cluster, " ", flags.restore.id, " ", flags.restore.from,
                           flags.force_new_cluster ? " force" : ""));
}

void Stop(World* world, Machine* machine) {
  if (std::exchange(machine->should_run, false)) world->Note("stop", machine);
  End(world, machine);
}

void RunRound(World* world) {
  world->now += kRound;
  std::vector<Machine*> order;
  for (Machine& machine : world->machines) {
    if (machine.should_run)
      order.insert(order.begin() + static_cast<int>(world->random.Below(order.size() + 1)),
                   &machine);
  }
  for (Machine* machine : order) {
    if (!machine->is_up()) {
      machine->host = std::make_shared<SimHost>(world, machine);
      machine->starter = std::make_unique<Starter>(&machine->flags, world->random.Next(),
                                                   machine->host.get(), world);
    }
    if (machine->starter != nullptr) {
      StepStart(world, machine);
      continue;
    }
    if (machine->leader == machine) Lead(world, machine);
    Tend(world, machine);
    Watch(world, machine);
  }
}

void Settle(World* world) {
  int quiet = 0;
  for (int round = 0; quiet < 2 && world->violation.empty(); ++round) {
    world->Require(round < 500, "the members never come to rest", world->machines[0]);
    const uint64_t before = world->changes;
    RunRound(world);
    quiet = world->changes == before ? quiet + 1 : 0;
  }
  CheckOneCluster(world);
}

}  // namespace server::start::simulation

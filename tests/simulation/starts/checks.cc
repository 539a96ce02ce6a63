// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/checks.h"

#include <algorithm>
#include <vector>

namespace server::start::simulation {
namespace {

size_t VotersOf(const Log& log) { return log->membership->configuration().voters().size(); }

bool Expects(const Machine& one, const Machine& other) {
  if (&one == &other || !World::Reaches(one, other)) return false;
  const Member* const member = one.log()->membership->FindByUrls({other.url});
  return member != nullptr && !one.moves.contains(member->id) && member->name == other.flags.name &&
         member->id != one.member_id();
}

// Readers, and voters that the list has dropped, may have outlived the listed members.
void CheckUnlisted(World* world, const Machine& machine, const Log& restored) {
  if (machine.log() == nullptr) return;
  for (const Machine& other : world->machines) {
    if (other.running == nullptr || other.leader != nullptr || other.log() == nullptr ||
        other.log()->history != machine.log()->history || !Expects(other, machine) ||
        !Expects(machine, other))
      continue;
    world->Require(restored->revision > other.log()->revision,
                   "5: a restore uses the revisions of an unlisted member again", other);
    world->Require(machine.flags.restore.from != "members" || HasWritesOf(restored, other.log()),
                   "1: a restore from members drops the writes of an unlisted member", other);
  }
}

void EndHistory(World* world, const std::vector<Machine*>& parties, const Log& log) {
  const size_t outside = std::ranges::count_if(log->membership->members, [&](const auto& one) {
    return !one.second.is_learner &&
           !std::ranges::contains(parties, world->At(one.second.peer_urls[0]));
  });
  log->history->is_ended |= outside <= VotersOf(log) / 2;
}

}  // namespace

bool ServesAndExpects(const Machine& one, const Machine& other) {
  return one.leader != nullptr && Expects(one, other);
}

void CheckSetAside(World* world, const Machine& machine) {
  const Log& log = machine.log();
  if (log == nullptr) return;
  // A consent is copied with its disk.
  const auto& parties = machine.disk.data.notes.consent().parties();
  const Machine& site = parties.empty() ? machine : *world->At(parties[0].peer_urls(0));
  const bool has_successor = std::ranges::any_of(world->machines, [&](const Machine& other) {
    return (other.is_staging == machine.is_staging || other.is_staging == site.is_staging) &&
           other.member_id() != 0 && (other.log() != log || other.leader != nullptr);
  });
  world->Require(has_successor, "1: a copy and its original take each other's data away", machine);
  if (machine.disk.data.notes.has_consent()) return;
  const std::string& id = machine.flags.restore.id;
  const bool was_told = !id.empty() && !log->history->restore_ids.contains(id);
  const bool was_removed = std::ranges::any_of(world->machines, [&](const Machine& other) {
    return other.log() != nullptr && other.log()->history == log->history &&
           other.log()->membership->removed.contains(machine.member_id());
  });
  world->Require(was_told || was_removed || log->history->is_ended || machine.flags.join_as_learner,
                 "1: a voter gives up its data, and its quorum was not told to", machine);
}

void CheckCommit(World* world, Machine* machine, uint64_t attempt, const Log& restored) {
  const std::string& id = machine->flags.restore.id;
  std::vector<Machine*> parties;
  for (const auto& [name, urls] : machine->starter->facts().listed)
    parties.push_back(world->At(urls[0]));
  bool is_remembered = false;
  for (Machine* party : parties) {
    Data& data = party->disk.data;
    world->Require(party == machine || data.notes.consent().attempt() == attempt,
                   "1: a restore lacks a consent", *party);
    world->Require(!party->is_full, "1: a restore lacks room", *party);
    data.gave_way_to = restored->history;
    is_remembered |=
        party == machine && !party->flags.backup.directory.empty() && party->marks.contains(id);
    // A member that has only just joined knows its cluster, but has no entry.
    for (const Machine& other : world->machines) {
      if (data.log == nullptr && other.log() != nullptr &&
          other.log()->membership->Find(party->member_id()) != nullptr)
        EndHistory(world, parties, other.log());
    }
    if (data.log == nullptr) continue;
    is_remembered |= data.log->history->restore_ids.contains(id);
    world->Require(restored->revision > data.log->revision, "5: a restore uses revisions again",
                   *party);
    EndHistory(world, parties, data.log);
  }
  CheckUnlisted(world, *machine, restored);
  world->Require(!is_remembered, "2: an old --restore-id acts", *machine);
  restored->history->restore_ids.insert(id);
  restored->history->voters_due = parties.size() / 2 + 1;
}

void CheckForce(World* world, const Machine& machine) {
  world->Require(!machine.disk.data.ran_with_force, "2: an old --force-new-cluster acts", machine);
}

void CheckFounding(World* world, const Machine& machine, const Identity& identity) {
  world->Require(identity.initial_members_size() != 1 || machine.rounds_expected < 4,
                 "3: a member founds a cluster beside its own", machine);
}

void CheckOpen(World* world, const Machine& machine) {
  const Data& data = machine.disk.data;
  if (data.boots == 0) CheckFounding(world, machine, data.identity);
  if (data.gave_way_to == nullptr || data.log == nullptr) return;
  const auto has = [&](const std::shared_ptr<TrueHistory>& history, bool must_serve) {
    return std::ranges::any_of(world->machines, [&](const Machine& other) {
      return other.log() != nullptr && other.log()->history == history &&
             (!must_serve || other.leader != nullptr);
    });
  };
  // The restored cluster has given way itself.
  const bool has_yielded = std::ranges::any_of(world->machines, [&](const Machine& other) {
    return other.log() != nullptr && other.log()->history == data.gave_way_to &&
           other.disk.data.notes.has_rival();
  });
  world->Require(has_yielded || !has(data.gave_way_to, false) || has(data.log->history, true) ||
                     data.gave_way_to->is_copied,
                 "4: a member serves data that it has consented to give up", machine);
}

void CheckDeletion(World* world, const Machine& machine, const Log& log, const Log& old) {
  world->Require(HasWritesOf(log, old), "1: acknowledged writes are deleted", machine);
}

void CheckWrite(World* world, const Machine& machine) {
  world->Require(machine.log()->history->voters_due <= VotersOf(machine.log()),
                 "6: a restored cluster takes writes before a majority has joined", machine);
}

void CheckOneCluster(World* world) {
  for (const Machine& one : world->machines) {
    world->Require(one.leader == nullptr || one.leader->is_staging == one.is_staging,
                   "3: a copy and an original serve together", one);
    for (const Machine& other : world->machines) {
      world->Require(
          other.leader == nullptr || other.leader == one.leader || !ServesAndExpects(one, other),
          "3: members that hear each other serve as two clusters", other);
    }
  }
}

}  // namespace server::start::simulation

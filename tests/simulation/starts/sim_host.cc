// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/starts/sim_host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "server/start/cluster_views.h"
#include "server/start/roster.h"
#include "tests/simulation/starts/checks.h"
#include "tests/simulation/starts/members.h"

namespace server::start::simulation {
namespace {

std::string NewUuid(World* world) { return absl::StrCat(absl::Hex(world->random.Next() >> 8U)); }

}  // namespace

Data RestoredData(World* world, const Config& flags, const Log& source, const Ancestry& known,
                  std::shared_ptr<TrueHistory> history) {
  const InitialCluster cluster = ComputeInitialCluster(flags).value();
  Membership membership = {.index = raft::Index(1)};
  for (const InitialMember& member : cluster.members)
    membership.members[member.id] = {member.id, member.name, member.peer_urls};
  const Entry from = source == nullptr ? Entry() : *source;
  const Ancestry ancestry = store::SuccessorOf(from.ancestry, known);
  Data data = {.term = 1};
  data.log = std::make_shared<Entry>(
      Entry{.parent = source,
            .membership = std::make_shared<Membership>(membership),
            .ancestry = ancestry,
            .first_state = from.ancestry.id() + from.index,
            .revision = std::max(from.revision, ancestry.highest_revision()) + 1000,
            .last_write = from.last_write,
            .history = std::move(history)});
  data.identity.set_cluster_id(cluster.cluster_id);
  data.identity.set_member_id(cluster.self);
  data.identity.set_member_name(flags.name);
  data.identity.set_data_dir_uuid(NewUuid(world));
  Roster* const roster = data.notes.mutable_roster();
  roster->set_cluster_id(cluster.cluster_id);
  FollowAncestry(ancestry, roster);
  FollowMembers(membership, roster);
  return data;
}

absl::Status SimHost::MayBeKilled() const {
  return world_.random.Chance(world_.kill_chance) ? absl::AbortedError("killed") : absl::OkStatus();
}

absl::StatusOr<Directory> SimHost::Inspect() {
  const Data& data = machine_.disk.data;
  return Directory{.path = "/data",
                   .identity = data.identity,
                   .notes = ValidNotes(data.notes, data.identity, data.boots),
                   .trail = TrailOf(data.log),
                   .has_data = data.log != nullptr,
                   .has_voted = data.term > 0,
                   .is_unused = data.log != nullptr && data.boots == 0,
                   .has_unfinished_swap = machine_.disk.next.has_value()};
}

std::optional<uint64_t> SimHost::FreeBytes() { return (machine_.is_full ? 200U : 2000U) << 20U; }

absl::StatusOr<UnnotedEntries> SimHost::ReadLog() {
  if (machine_.log() == nullptr) return UnnotedEntries();
  const Membership& newest = *machine_.log()->membership;
  return UnnotedEntries{
      0, newest.configuration().voters().size() > 1 ? UINT64_MAX : newest.index.value()};
}

Contents SimHost::ReadContents() {
  Contents contents;
  if (const Log& log = machine_.log()) {
    contents.set_revision(log->revision);
    contents.set_last_write_ms(log->last_write);
    contents.set_term(log->term);
    contents.set_index(log->index);
  }
  return contents;
}

Traces SimHost::ReadBackups() {
  if (machine_.flags.backup.directory.empty()) return {};
  return {.data = machine_.backup == nullptr ? "" : "backups",
          .has_restore = machine_.marks.contains(machine_.flags.restore.id)};
}

Traces SimHost::ReadArchive() {
  if (machine_.flags.archive.url.empty()) return {};
  if (world_.archive.is_absent) return {absl::UnavailableError("the archive is absent")};
  return {.data = world_.archive.log == nullptr ? "" : "an archive",
          .has_restore = world_.archive.restore_ids.contains(machine_.flags.restore.id)};
}

absl::StatusOr<FirstStart> SimHost::PlanFirstStart(const Identity& identity) {
  return FirstStart{ComputeInitialCluster(machine_.flags).value(),
                    machine_.flags.initial_cluster_state == "existing", TokenHash(machine_.flags),
                    NewUuid(&world_)};
}

Log SimHost::SourceOf(const std::string& from) const {
  if (from == "members" || from == "member:" + machine_.flags.name) return machine_.log();
  if (from == "backups") return machine_.backup;
  if (from == "archive") return world_.archive.log;
  return machine_.files.contains(from) ? machine_.files.at(from) : nullptr;
}

absl::StatusOr<Source> SimHost::FindSource(const Identity& identity) {
  const std::string& from = machine_.flags.restore.from;
  if (from == "archive") RETURN_IF_ERROR(ReadArchive().read);
  Source source = {.text = from, .highest_revision = machine_.log() ? machine_.log()->revision : 0};
  const Log log = SourceOf(from);
  if (from == "empty" || from == "damaged.db") source.rank = {1};
  if (log != nullptr) source.rank = {static_cast<uint64_t>(log->last_write)};
  if (log != nullptr && from.starts_with("member"))
    source.rank = {static_cast<uint64_t>(identity.restore_ids_size()), log->term, log->index,
                   static_cast<uint64_t>(log->revision)};
  return source;
}

absl::Status SimHost::Show(EarlyAnswers answers) {
  machine_.early = std::move(answers);
  return absl::OkStatus();
}

absl::StatusOr<IntroduceResponse> SimHost::Call(Machine* other,
                                                const IntroduceRequest& request) const {
  if (World::Reaches(machine_, *other)) {
    if (other->running != nullptr) return AnswerOfRunning(&world_, other, request);
    if (other->early) return other->early->To(request);
  }
  return absl::UnavailableError("down");
}

// RivalWatch::Look.
bool SimHost::IsLeftOut(const Machine& other) const {
  return machine_.leader != nullptr && other.leader == machine_.leader && machine_.moves.empty();
}

Answers SimHost::Look(const Facts& facts, bool for_leader) {
  names_by_url_.clear();
  for (const auto& [name, urls] : ExpectedMembers(facts)) {
    for (const std::string& url : urls) {
      Machine* const other = world_.At(url);
      if (IsLeftOut(*other)) continue;
      names_by_url_.emplace(url, name);
      if (World::Reaches(machine_, *other) && other->is_up())
        other->callers.insert(&machine_ - world_.machines.data());
    }
  }
  std::erase_if(machine_.callers, [&](size_t number) {
    const Machine& caller = world_.machines[number];
    return !caller.is_up() || IsLeftOut(caller);
  });
  for (const size_t caller : machine_.callers)
    names_by_url_.emplace(world_.machines[caller].url, world_.machines[caller].flags.name);
  Answers answers;
  for (const auto& [url, name] : names_by_url_) {
    const auto& answer = answers
                             .emplace_back(ListedMembers::Answered{
                                 name, url.substr(url.rfind('/') + 1), Call(world_.At(url), {})})
                             .response;
    if (for_leader && answer.ok() && answer->card().has_leader() &&
        AreOneCluster(CardOf(facts), answer->card()))
      break;
  }
  return answers;
}

Answers SimHost::Introduce(const std::map<std::string, IntroduceRequest>& requests) {
  Answers answers;
  for (const auto& [address, request] : requests) {
    const std::string url = "http://" + address;
    answers.push_back({names_by_url_.at(url), address, Call(world_.At(url), request)});
  }
  return answers;
}

absl::StatusOr<Staged> SimHost::Stage(const Identity& identity, const RestorePlan& plan) {
  if (machine_.is_full) return absl::ResourceExhaustedError("No space left on device");
  if (machine_.flags.restore.from == "damaged.db") return absl::DataLossError("damaged");
  Config alone = machine_.flags;
  alone.initial_cluster.clear();
  alone.initial_cluster_token = NewUuid(&world_);
  staged_ = RestoredData(&world_, alone, SourceOf(alone.restore.from), plan.known,
                         std::make_shared<TrueHistory>());
  attempt_ = world_.random.Next() | 1U;
  return Staged{plan, attempt_, staged_.log->revision, 100 << 20};
}

absl::Status SimHost::Record(const Decision& decision) {
  Data& data = machine_.disk.data;
  if (decision.action != Action::kRecord) data.term = decision.hard_state.current_term.value();
  data.notes = decision.notes;
  data.identity = decision.identity;
  return MayBeKilled();
}

void SimHost::Force() {
  Data& data = machine_.disk.data;
  data.identity.set_forced_new_cluster(true);
  // The server boots for it.
  ++data.boots;
  if (data.log == nullptr) return;
  const auto& members = data.log->membership->members;
  if (members.size() == 1 && members.begin()->second.peer_urls == std::vector{machine_.url}) return;
  CheckForce(&world_, machine_);
  data.identity.set_cluster_id(world_.random.Next());
  Entry entry = NextEntry(data.log, [&](Membership* next) {
    std::erase_if(next->members, [&](const auto& one) {
      return one.first != machine_.member_id() && next->removed.insert(one.first).second;
    });
    for (auto& [id, member] : next->members) member.is_learner = false;
  });
  entry.history = std::make_shared<TrueHistory>(TrueHistory{entry.history->restore_ids});
  data.log = std::make_shared<Entry>(entry);
  data.notes = ValidNotes(data.notes, data.identity, data.boots);
  data.notes.mutable_roster()->mutable_ancestry()->set_origin(Ancestry::FORCED);
  FollowMembers(*entry.membership, data.notes.mutable_roster());
}

absl::Status SimHost::Change(const Decision& decision, const Directory& directory) {
  Disk& disk = machine_.disk;
  if (decision.action == Action::kForce) Force();
  if (decision.action == Action::kMove) {
    disk.data.log = std::make_shared<Entry>(NextEntry(machine_.log(), [&](Membership* next) {
      next->members.at(machine_.member_id()).peer_urls = {machine_.url};
    }));
    FollowMembers(*machine_.log()->membership, disk.data.notes.mutable_roster());
  }
  if (decision.action == Action::kSetAside) {
    CheckSetAside(&world_, machine_);
    disk.next = {decision.label, Data{decision.identity}};
  }
  if (decision.action == Action::kCommit) {
    CheckCommit(&world_, &machine_, attempt_, staged_.log);
    staged_.identity.MergeFrom(decision.identity);
    disk.next = {decision.label, std::exchange(staged_, {})};
  }
  RETURN_IF_ERROR(MayBeKilled());
  if (!disk.next) return absl::OkStatus();
  disk.set_aside.emplace(disk.next->first, std::exchange(disk.data, disk.next->second));
  disk.next.reset();
  return absl::OkStatus();
}

}  // namespace server::start::simulation

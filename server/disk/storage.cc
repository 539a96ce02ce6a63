// SPDX-License-Identifier: Apache-2.0

#include "server/disk/storage.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "raft/node/replay.h"
#include "server/disk/lost_promises.h"
#include "server/disk/one_owner.h"
#include "server/disk/space_watch.h"
#include "server/disk/state_options.h"
#include "store/auth/auth_change.h"
#include "store/backup/first_state.h"
#include "store/format/state_format.h"

namespace server {

Config ConfigOfFirstStart(const Config& config, const datum::disk::Identity& directory) {
  Config first_start = config;
  if (directory.initial_members().empty()) return first_start;
  std::vector<std::string> places;
  for (const datum::disk::InitialMember& member : directory.initial_members()) {
    // This member was added but has never run. It has no name yet, and could not answer.
    if (member.name().empty()) continue;
    for (const std::string& url : member.peer_urls()) {
      places.push_back(absl::StrCat(member.name(), "=", url));
    }
    if (member.name() != config.name) continue;
    first_start.initial_advertise_peer_urls = {member.peer_urls().begin(),
                                               member.peer_urls().end()};
  }
  first_start.initial_cluster = absl::StrJoin(places, ",");
  first_start.initial_cluster_state = "existing";
  return first_start;
}

bool KnowsRights(const raft::NodeStart& start) {
  return !start.state_lost && start.last_index > raft::Index{} &&
         std::none_of(start.tail.begin(), start.tail.end(), [](const raft::EntryRef& entry) {
           return entry->kind == raft::EntryKind::kCommand &&
                  store::MayChangeRights(entry->command);
         });
}

absl::StatusOr<std::unique_ptr<Storage>> Storage::Open(const Config& config) {
  auto storage = std::make_unique<Storage>();
  storage->config_ = config;
  ASSIGN_OR_RETURN(storage->directory, DataDir::Open(config.data_dir));
  ASSIGN_OR_RETURN(storage->promises, OpenOrRecoverPromises(&storage->files, *storage->directory,
                                                            config.initial_cluster_token));
  if (!storage->promises->identity().has_value() || storage->identity().member_id() == 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("data directory ", config.data_dir, " has no member"));
  }
  storage->FindKnownMembers();
  RETURN_IF_ERROR(storage->OpenState());
  storage->peer_urls = storage->PeerUrls(config);
  storage->FindIgnoredFlags(config);
  storage->FindUnknownMembers(config);
  RETURN_IF_ERROR(storage->StartMember());
  // In case the file that states the format was lost.
  RETURN_IF_ERROR(storage->directory->RaiseFormat(storage->machine->format()));
  RETURN_IF_ERROR(storage->RaiseFormatFor(storage->start.tail));
  storage->began_cluster =
      storage->start.tail.empty() && !storage->start.state_lost &&
      (storage->machine->just_restored() ||
       (!storage->founders.empty() && storage->start.last_index == raft::Index{}));
  return storage;
}

uint64_t Storage::FirstState() const {
  return founders.empty() ? machine->first_state() : store::kEmptyFirstState;
}

absl::Status Storage::RaiseFormatFor(std::span<const raft::EntryRef> entries) const {
  for (const raft::EntryRef& entry : entries) {
    if (entry->kind != raft::EntryKind::kFormat) continue;
    ASSIGN_OR_RETURN(const base::Format format, store::FormatOfEntry(*entry));
    RETURN_IF_ERROR(directory->RaiseFormat(format));
  }
  return absl::OkStatus();
}

datum::start::Notes Storage::notes() const {
  datum::start::Notes notes;
  if (!notes.ParseFromString(promises->notes())) notes.Clear();
  return notes;
}

void Storage::FindKnownMembers() {
  // A member that has just joined knows the others only from the leader's answer.
  const datum::start::Roster roster =
      promises->boots() == 0 ? notes().roster() : datum::start::Roster();
  for (const store::Member& member : roster.members()) {
    known[member.id()] = {member.name(), {member.peer_urls().begin(), member.peer_urls().end()}};
  }
  for (const datum::disk::InitialMember& initial : identity().initial_members()) {
    Member& member = founders.emplace_back();
    member.id = initial.member_id();
    member.name = initial.name();
    member.peer_urls = {initial.peer_urls().begin(), initial.peer_urls().end()};
    member.data_dir_uuid = initial.data_dir_uuid();
    known[member.id] = {member.name, member.peer_urls};
  }
}

// As in etcd, these flags are used only for the first start. Addresses may have changed since, and
// operators remove the flags from the command line.
void Storage::FindIgnoredFlags(const Config& config) {
  const datum::disk::Identity& found = identity();
  const auto ignores = [this](const char* flag, const std::string& given, const std::string& kept) {
    ignored_flags.push_back(absl::StrCat(
        "flag ignored flag=--", flag, " value=", base::Quoted(given),
        " in_use=", base::Quoted(kept), " cause=\"it is used only for the first start\""));
  };
  // --auto-members uses the token and the list at each start.
  const bool uses_list = !config.auto_members.empty();
  if (!uses_list && found.cluster_token() != config.initial_cluster_token) {
    ignores("initial-cluster-token", config.initial_cluster_token, found.cluster_token());
  }
  std::set<std::string> founded;
  for (const datum::disk::InitialMember& initial : found.initial_members()) {
    for (const std::string& url : initial.peer_urls()) {
      founded.insert(absl::StrCat(initial.name(), "=", url));
    }
  }
  const std::set<std::string> given =
      absl::StrSplit(config.initial_cluster, ',', absl::SkipEmpty());
  if (!uses_list && !founded.empty() && !given.empty() && given != founded) {
    ignores("initial-cluster", config.initial_cluster, absl::StrJoin(founded, ","));
  }
  const std::vector<std::string>& advertised = config.initial_advertise_peer_urls;
  // A restart must not wait for a name server.
  if (!SameUrls(peer_urls, advertised, [](const auto&) { return std::vector<std::string>(); })) {
    ignores("initial-advertise-peer-urls", absl::StrJoin(advertised, ","),
            absl::StrCat(absl::StrJoin(peer_urls, ","), "; etcdctl member update changes it"));
  }
}

// A restored directory has the members that `snapshot restore` was given. Without --initial-cluster
// there, each member is a cluster of its own, and nothing else would show that.
void Storage::FindUnknownMembers(const Config& config) {
  const store::Membership membership = machine->membership();
  // FindIgnoredFlags covers founders.
  if (!founders.empty() || membership.members.empty() || !config.auto_members.empty() ||
      !config.restore.id.empty())
    return;
  std::set<std::string> names;
  for (const store::Member& member : membership.members) names.insert(member.name());
  std::set<std::string> unknown;
  for (const absl::string_view place :
       absl::StrSplit(config.initial_cluster, ',', absl::SkipEmpty())) {
    const std::string name(place.substr(0, place.find('=')));
    if (name != config.name && !names.contains(name)) unknown.insert(name);
  }
  if (unknown.empty()) return;
  ignored_flags.push_back(absl::StrCat(
      "flag ignored flag=--initial-cluster not_members=", base::Quoted(absl::StrJoin(unknown, ",")),
      " members=", base::Quoted(absl::StrJoin(names, ",")),
      " cause=\"the data directory decides who is a member\" help=\"if it was restored, give "
      "--initial-cluster to datumctl snapshot restore too\""));
}

// Until the applied membership has this member, they are those with which it was introduced.
std::vector<std::string> Storage::PeerUrls(const Config& config) const {
  const store::Membership membership = machine->membership();
  for (const store::Member& member : membership.members) {
    if (member.id() != identity().member_id()) continue;
    return {member.peer_urls().begin(), member.peer_urls().end()};
  }
  const auto self = known.find(identity().member_id());
  return self == known.end() ? config.initial_advertise_peer_urls : self->second.peer_urls;
}

absl::Status Storage::OpenState() {
  directory->RemoveOtherStates(promises->state_number());
  machine_options_ = MachineOptionsOf(config_);
  machine_options_.cluster_id = identity().cluster_id();
  machine_options_.member_id = identity().member_id();
  const bool must_exist = promises->boots() > 0;
  const std::string path = directory->state(promises->state_number());
  if (must_exist && !Exists(path)) {
    state_damage_ = path + " is missing";
  } else {
    auto engine = OpenStateEngine(config_, path, &log_barrier);
    auto opened = engine.ok() ? store::KvMachine::Open(*std::move(engine), machine_options_)
                              : engine.status();
    if (opened.ok()) {
      machine = *std::move(opened);
      return absl::OkStatus();
    }
    if (!absl::IsDataLoss(opened.status())) return opened.status();
    state_damage_ = absl::StrCat(path, ": ", std::string(opened.status().message()));
  }
  machine = store::KvMachine::OpenLost(machine_options_);
  return absl::OkStatus();
}

absl::Status Storage::StartMember() {
  store::MemberStartOptions options;
  options.self = raft::NodeId(identity().member_id());
  for (const Member& member : founders) options.founders.push_back(raft::NodeId(member.id));
  options.data_directory = directory->path();
  options.log.directory = directory->log();
  options.log.log_reserve_bytes = config_.log_reserve_bytes;
  options.log.log_reserve_entries = config_.snapshot_catchup_entries;
  options.log.random_seed = base::EntropySeed();
  options.log.owner = identity().data_dir_uuid();
  options.machine = machine_options_;
  options.state_damage = state_damage_;
  options.renew_state = [this] {
    const std::string path = directory->state(promises->state_number());
    DataDir::RemoveAll(path);
    return OpenStateEngine(config_, path, &log_barrier);
  };
  ASSIGN_OR_RETURN(store::StartedMember started,
                   store::StartMember(&files, promises.get(), std::move(machine), options));
  machine = std::move(started.machine);
  log = std::move(started.log);
  start = std::move(started.node);
  // Some file systems cannot map files. The member then serves as after a power loss.
  auto mark = ShownFile::Open(directory->log() + "/shown");
  LOG_IF(WARNING, !mark.ok()) << "applied entries not noted error="
                              << base::Quoted(mark.status().message());
  if (mark.ok()) {
    shown = *std::move(mark);
    start.shown = shown->position();
    // Before the replay removes entries from the tail.
    RETURN_IF_ERROR(RaiseFormatFor(start.tail));
  }
  Replay();
  datum::start::Notes segments;
  NoteSegments(directory->path(), identity().data_dir_uuid(), &segments);
  NoteOwner(&files, *directory, *promises, segments.SerializeAsString());
  const auto& vote = start.hard_state.voted_for;
  found = absl::StrCat(
      "term=", start.hard_state.current_term.value(),
      " vote=", vote.has_value() ? base::Hex(vote->value()) : "none",
      " last_index=", start.last_index.value(), " applied_index=", start.applied.index.value(),
      " revision=", machine->revision(), " boot=", start.boot_count,
      started.torn_bytes > 0 ? absl::StrCat(" torn_bytes=", started.torn_bytes) : "",
      start.hard_state.abstaining ? " abstaining=true" : "",
      start.state_lost ? " state_lost=true" : "");
  return absl::OkStatus();
}

void Storage::Replay() {
  // A lost state has no leases.
  opened_leases = {machine->Leases().value_or(store::LeaseTtls()), machine->applied(), {}};
  machine->set_on_commit([this](std::span<const store::WriteOperation> batch, const auto&) {
    store::ForEachLeaseChange(
        batch, [this](const auto& change) { opened_leases.replayed.push_back(change); });
  });
  raft::ReplayShown(machine.get(), &start);
  machine->set_on_commit(nullptr);
  if (machine->lost()) opened_leases = {};
}

absl::StatusOr<base::Format> Storage::Checkpoint(const std::string& copy) const {
  RETURN_IF_ERROR(machine->Checkpoint(copy));
  // The directory's format rises before the entry is applied, so it is never below that of the
  // copy.
  return directory->format();
}

absl::Status Storage::CheckRoomToDelete(const etcdserverpb::DeleteRangeRequest& request) const {
  const store::KeyRange range = store::KeyRangeOf(request.key(), request.range_end());
  if (range.single) return absl::OkStatus();
  const absl::StatusOr<DiskSpace> space = ReadDiskSpace(directory->path());
  // The estimate may have to read from the disk, so it is left out if no delete can be too large.
  if (!space.ok() || space->free_bytes / 8 > machine->size_bytes()) return absl::OkStatus();
  const uint64_t needed = machine->BytesToDelete(range) / 4 * 5;
  if (needed <= space->free_bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "datum: this delete needs about ", base::MebiBytes(needed),
      " MiB of disk space until the next compaction, but ", base::MebiBytes(space->free_bytes),
      " MiB are free; delete a smaller range, compact, and repeat"));
}

absl::StatusOr<raft::LogPosition> Storage::Inspect(const std::string& state_directory) const {
  ASSIGN_OR_RETURN(auto engine, OpenStateEngine(config_, state_directory));
  ASSIGN_OR_RETURN(const auto found, store::KvMachine::Open(std::move(engine), machine_options_));
  return found->applied();
}

absl::StatusOr<std::unique_ptr<store::Engine>> Storage::TakeStaged(const std::string& staged) {
  const uint64_t number = promises->state_number() + 1;
  const std::string path = directory->state(number);
  DataDir::RemoveAll(path);
  if (rename(staged.c_str(), path.c_str()) != 0) {
    return absl::InternalError(absl::StrCat(staged, " cannot be renamed to ", path));
  }
  RETURN_IF_ERROR(files.SyncDirectory(directory->path()));
  auto engine = OpenStateEngine(config_, path, &log_barrier);
  if (!engine.ok()) DataDir::RemoveAll(path);
  return engine;
}

void Storage::KeepTaken(raft::LogPosition position) {
  // This is the one atomic step. From now on, a boot uses the new state.
  promises->SaveTakenState(promises->state_number() + 1, position);
}

}  // namespace server

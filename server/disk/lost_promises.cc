// SPDX-License-Identifier: Apache-2.0

#include "server/disk/lost_promises.h"
#include "base/log_values.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/engine/rocks_engine.h"
#include "store/kv_machine.h"
#include "store/log/file_meta.h"
#include "store/log/raft_log.h"
#include "store/log/rocks_meta.h"
#include "store/log/twin_meta.h"

namespace server {
namespace {

constexpr char kCopyName[] = "meta-copy";
constexpr char kOwnerName[] = "owner";

// The data about the member that the log and the state still contain.
struct Remains {
  datum::disk::Identity identity;
  std::string notes;
  uint64_t boots = 0;
  uint64_t state_number = 1;
  // The highest term of an entry.
  raft::Term term;
  raft::Index applied;
  // The newest configuration, and the index of its entry.
  raft::Index configured_at;
  raft::Configuration configuration;
  std::vector<store::Member> members;

  bool votes_alone() const {
    return configuration.voters().size() == 1 &&
           configuration.IsVoter(raft::NodeId(identity.member_id()));
  }
  void Learn(raft::Index index, const raft::Configuration& found) {
    if (index < configured_at || found.voters().empty()) return;
    configured_at = index;
    configuration = found;
  }
};

raft::Configuration ConfigurationOf(const datum::disk::Owner& owner) {
  std::vector<raft::NodeId> voters;
  for (uint64_t id : owner.configuration().voters()) voters.push_back(raft::NodeId(id));
  if (voters.empty()) {
    for (const auto& member : owner.identity().initial_members()) {
      voters.push_back(raft::NodeId(member.member_id()));
    }
  }
  return raft::Configuration(std::move(voters), {});
}

// If there are several owner files, the one of the latest boot counts.
void ReadOwner(base::FileSystem* files, const std::string& directory, Remains* remains) {
  const auto meta = store::FileMeta::Open(files, directory, kOwnerName);
  if (!meta.ok()) return;
  const auto records = (*meta)->ReadAll();
  if (!records.ok() || records->count(kOwnerName) == 0) return;
  datum::disk::Owner owner;
  if (!owner.ParseFromString(records->at(kOwnerName)) || owner.boots() < remains->boots) return;
  remains->identity = owner.identity();
  remains->notes = owner.notes();
  remains->boots = owner.boots();
  remains->Learn(raft::Index(owner.configuration().index()), ConfigurationOf(owner));
}

// Errors: base::NewerDataError. A state that cannot be read for another reason is ignored.
absl::Status ReadState(const DataDir& directory, uint64_t number, Remains* remains) {
  store::RocksOptions rocks;
  rocks.directory = directory.state(number);
  auto engine = store::RocksEngine::Open(rocks);
  store::KvMachineOptions options;
  options.cluster_id = remains->identity.cluster_id();
  options.member_id = remains->identity.member_id();
  const auto machine =
      engine.ok() ? store::KvMachine::Open(*std::move(engine), options) : engine.status();
  if (absl::IsFailedPrecondition(machine.status())) return machine.status();
  if (!machine.ok()) return absl::OkStatus();
  const store::Membership membership = (*machine)->membership();
  remains->state_number = number;
  remains->applied = (*machine)->applied().index;
  remains->term = std::max(remains->term, (*machine)->applied().term);
  remains->Learn(membership.index, membership.configuration);
  remains->members = {membership.members.begin(), membership.members.end()};
  return absl::OkStatus();
}

// Errors: DataLoss if the log is gone or damaged; base::NewerDataError.
absl::Status ReadLog(base::FileSystem* files, const DataDir& directory, Remains* remains) {
  store::RaftLogOptions options;
  options.must_exist = true;
  options.directory = directory.log();
  options.random_seed = base::EntropySeed();
  options.keep_after = remains->applied;
  store::RaftLogContents contents;
  // Fails if the log is damaged, and changes nothing then.
  RETURN_IF_ERROR(store::RaftLog::Open(files, options, &contents).status());
  remains->term = std::max(remains->term, contents.base.term);
  if (!contents.term_runs.empty()) {
    remains->term = std::max(remains->term, contents.term_runs.back().term);
  }
  for (const auto& [index, configuration] : contents.configurations) {
    remains->Learn(index, configuration);
  }
  return absl::OkStatus();
}

// The error of a member that cannot be recovered. It does not advise the only member of a cluster
// to start with an empty store.
absl::Status CannotContinue(const DataDir& directory, const std::string& why,
                            const std::string& unknown) {
  return absl::DataLossError(absl::StrCat(
      "data directory ", directory.path(), ": ", why,
      ". This member's term and vote are lost, and ", unknown,
      ". If other members of its cluster run: move the directory away, and start again; they "
      "accept it as a new member. If it was the only member: restore a backup, because without the "
      "directory it would start with an empty store. Keep the directory: it may hold the last copy "
      "of the data"));
}

// Continues as the same member. The identity is written last, so that an interrupted recovery
// starts again.
void ContinueAsOnlyVoter(const Remains& remains, store::Promises* promises) {
  LOG(ERROR) << "promises lost action=\"continues as the only voter\" term="
             << remains.term.value() + 1;
  promises->SaveHardState({.current_term = remains.term + 1, .voted_for = {}});
  promises->SaveTakenState(remains.state_number, {});
  promises->CountBoot(remains.boots);
  promises->SaveConfiguration(remains.configured_at,
                              raft::Configuration({raft::NodeId(remains.identity.member_id())}));
  promises->SaveIdentity(remains.identity);
}

// Starts as a new member. The directory records that a cluster exists, so that this member does not
// form another one.
void JoinAsNewMember(const Remains& remains, const std::string& token, const std::string& aside,
                     store::Promises* promises) {
  LOG(ERROR)
      << "promises lost action=\"joins its cluster as a new member\" old_data=" << aside
      << " help=\"delete old_data only when this member is ready, and the cluster has your keys\"";
  datum::disk::Identity identity;
  identity.set_heard_living_cluster(true);
  identity.set_cluster_token(token);
  for (const store::Member& member : remains.members) {
    datum::disk::InitialMember* known = identity.add_initial_members();
    known->set_member_id(member.id());
    known->set_name(member.name());
    *known->mutable_peer_urls() = member.peer_urls();
  }
  if (remains.members.empty()) {
    *identity.mutable_initial_members() = remains.identity.initial_members();
  }
  promises->SaveIdentity(identity);
}

}  // namespace

absl::StatusOr<std::unique_ptr<store::Promises>> OpenPromises(base::FileSystem* files,
                                                              const DataDir& directory) {
  const std::string copy = absl::StrCat(directory.path(), "/", kCopyName);
  ASSIGN_OR_RETURN(
      auto meta,
      store::TwinMeta::Open(
          {directory.meta(), [&] { return store::OpenRocksMeta(directory.meta()); },
           [&] { return directory.SetAside({"meta"}, directory.NextSetAside()); }},
          {copy, [&] { return store::FileMeta::Open(files, directory.path(), kCopyName); },
           [&] { return directory.SetAside({kCopyName}, directory.NextSetAside()); }}));
  return store::Promises::Load(std::move(meta));
}

void NoteOwner(base::FileSystem* files, const DataDir& directory, const store::Promises& promises,
               const std::string& notes) {
  datum::disk::Owner owner;
  owner.set_notes(notes);
  *owner.mutable_identity() = *promises.identity();
  owner.set_boots(promises.boots());
  *owner.mutable_configuration() = store::RecordOf(promises.configuration());
  for (const std::string& place : {directory.log(), directory.state(promises.state_number())}) {
    // A lost state has no directory until another member has sent its own.
    if (!files->List(place).ok()) continue;
    auto meta = store::FileMeta::Open(files, place, kOwnerName);
    if (absl::IsDataLoss(meta.status())) {
      files->Remove(absl::StrCat(place, "/", kOwnerName)).IgnoreError();
      meta = store::FileMeta::Open(files, place, kOwnerName);
    }
    if (meta.ok()) {
      (*meta)->PutDurably(kOwnerName, owner.SerializeAsString());
    } else {
      LOG(WARNING) << "owner not recorded path=" << place
                   << " error=" << base::Quoted(meta.status().message());
    }
  }
}

namespace {

absl::StatusOr<std::unique_ptr<store::Promises>> RecoverPromises(base::FileSystem* files,
                                                                 const DataDir& directory,
                                                                 const std::string& token,
                                                                 const std::string& why) {
  Remains remains;
  const std::vector<uint64_t> states = directory.StateNumbers();
  ReadOwner(files, directory.log(), &remains);
  for (uint64_t number : states) ReadOwner(files, directory.state(number), &remains);
  if (remains.identity.member_id() == 0) {
    return CannotContinue(directory, why, "neither its log nor its state names the member");
  }
  for (uint64_t number : states) RETURN_IF_ERROR(ReadState(directory, number, &remains));
  const absl::Status log = ReadLog(files, directory, &remains);
  if (absl::IsFailedPrecondition(log)) return log;
  // Members may have been added after the state was flushed and the owner was recorded. So the log
  // decides.
  if (remains.votes_alone() && !log.ok()) {
    return CannotContinue(directory, why,
                          absl::StrCat("its log cannot tell whether it was the only voter: ",
                                       std::string(log.message())));
  }
  LOG(ERROR) << "promises lost data_dir=" << directory.path() << " damage=" << base::Quoted(why);
  const std::string aside = directory.NextSetAside();
  RETURN_IF_ERROR(directory.SetAside({"meta", kCopyName}, aside));
  ASSIGN_OR_RETURN(auto promises, OpenPromises(files, directory));
  if (remains.votes_alone()) {
    ContinueAsOnlyVoter(remains, promises.get());
    return promises;
  }
  // Must come first. If the directory were empty at the next start, this member could form another
  // cluster.
  JoinAsNewMember(remains, token, aside, promises.get());
  std::vector<std::string> data = {"leases"};
  for (uint64_t number : states) data.push_back(absl::StrCat("state-", number));
  // Must come last. If this start is interrupted, the log shows the next one that there are other
  // voters.
  data.push_back("log");
  RETURN_IF_ERROR(directory.SetAside(data, aside));
  return promises;
}

}  // namespace

absl::StatusOr<std::unique_ptr<store::Promises>> OpenOrRecoverPromises(base::FileSystem* files,
                                                                       const DataDir& directory,
                                                                       const std::string& token) {
  absl::StatusOr<std::unique_ptr<store::Promises>> loaded = OpenPromises(files, directory);
  if (absl::IsDataLoss(loaded.status())) {
    return RecoverPromises(files, directory, token, std::string(loaded.status().message()));
  }
  RETURN_IF_ERROR(loaded.status());
  const auto& known = (*loaded)->identity();
  const bool has_data = Exists(directory.log()) || !directory.StateNumbers().empty();
  if (!has_data || (known.has_value() && known->member_id() != 0)) return loaded;
  loaded->reset();
  return RecoverPromises(files, directory, token, "meta/ is missing");
}

FolderOwner OwnerOf(base::FileSystem* files, const std::string& folder) {
  Remains remains;
  ReadOwner(files, folder, &remains);
  return {remains.identity.data_dir_uuid(), remains.notes};
}

absl::StatusOr<std::unique_ptr<store::Promises>> PeekPromises(base::FileSystem* files,
                                                              const std::string& data_dir) {
  ASSIGN_OR_RETURN(auto copy, store::FileMeta::Open(files, data_dir, kCopyName));
  return store::Promises::Load(std::move(copy));
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// storage.h: opens all data of this member, and prepares the start of the node.
//
// store/log/member_start.h describes what happens if the log is damaged or the state is lost.
// Errors: DataLoss for damage that no other member can repair. The text names the directory or
// file, and says what helps.

#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/file.h"
#include "proto/start.pb.h"
#include "raft/node/log_barrier.h"
#include "raft/node/node_start.h"
#include "server/config/config.h"
#include "server/disk/data_dir.h"
#include "server/disk/shown_file.h"
#include "server/members/peer_book.h"
#include "server/replica/membership.h"
#include "store/kv/lease.h"
#include "store/kv_machine.h"
#include "store/log/member_start.h"
#include "store/log/promises.h"
#include "store/log/raft_log.h"

namespace server {

// Returns the configuration for the first start. If the directory has lost its promises, this names
// the last known members instead of those in the flags.
Config ConfigOfFirstStart(const Config& config, const datum::disk::Identity& directory);

// False if a change of users or rights may be in the log, but not yet in the state.
bool KnowsRights(const raft::NodeStart& start);

// The leases of the state as it was opened, and how the start's replay of the log has changed them.
struct OpenedLeases {
  store::LeaseTtls ttls;
  raft::LogPosition applied;
  std::vector<store::LeaseChange> replayed;
};

struct Storage {
  std::unique_ptr<DataDir> directory;
  base::PosixFileSystem files;
  raft::LogBarrier log_barrier;
  std::unique_ptr<store::Promises> promises;
  std::unique_ptr<store::KvMachine> machine;
  std::unique_ptr<store::RaftLog> log;
  // May be null.
  std::unique_ptr<ShownFile> shown;
  // The first members of the cluster, if this member was one of them. Empty if it joined later.
  std::vector<Member> founders;
  // Addresses of the other members, for use until the membership has been applied.
  std::map<uint64_t, PeerPlace> known;
  // The peer URLs of this member.
  std::vector<std::string> peer_urls;
  // The data that the node starts with.
  raft::NodeStart start;
  OpenedLeases opened_leases;
  // A summary of the data, for one log line.
  std::string found;
  // This boot has formed the cluster, or is the first one that runs on a restored directory.
  bool began_cluster = false;
  // --initial-... flags that differ from the data directory, one log line each.
  std::vector<std::string> ignored_flags;

  // Requires: the directory has a member (server/start).
  static absl::StatusOr<std::unique_ptr<Storage>> Open(const Config& config);

  const datum::disk::Identity& identity() const { return *promises->identity(); }

  datum::start::Notes notes() const;
  // See store/backup/first_state.h. 0 if it is not known.
  uint64_t FirstState() const;
  // Must be called before `entries` are written to the log. Errors: those of DataDir::RaiseFormat.
  absl::Status RaiseFormatFor(std::span<const raft::EntryRef> entries) const;

  // Moves the directory `staged` to the place of the next state and opens it. Until KeepTaken, a
  // boot still uses the old state. Threads: the apply thread.
  absl::StatusOr<std::unique_ptr<store::Engine>> TakeStaged(const std::string& staged);
  // Records durably that the state that TakeStaged has opened is in use. Threads: the apply thread.
  void KeepTaken(raft::LogPosition position);
  // Copies the state to `copy`, and returns its format. Errors: those of KvMachine::Checkpoint.
  absl::StatusOr<base::Format> Checkpoint(const std::string& copy) const;
  // ResourceExhausted if the disk would probably fill up before the delete frees space. Threads:
  // any.
  absl::Status CheckRoomToDelete(const etcdserverpb::DeleteRangeRequest& request) const;
  std::string state_path() const { return directory->state(promises->state_number()); }
  // Deletes the states that are no longer used.
  void RemoveOtherStates() const { directory->RemoveOtherStates(promises->state_number()); }
  // Returns the applied position of the state in `state_directory`. Fails if it cannot be read.
  absl::StatusOr<raft::LogPosition> Inspect(const std::string& state_directory) const;

 private:
  void FindKnownMembers();
  std::vector<std::string> PeerUrls(const Config& config) const;
  void FindIgnoredFlags(const Config& config);
  void FindUnknownMembers(const Config& config);
  absl::Status OpenState();
  // Opens the log and fills `start`.
  absl::Status StartMember();
  void Replay();

  Config config_;
  store::KvMachineOptions machine_options_;
  std::string state_damage_;
};

}  // namespace server

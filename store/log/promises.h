// SPDX-License-Identifier: Apache-2.0
//
// promises.h: the durable promises of this member: its term, its vote and its identity.
//
// The records of proto/disk.proto, stored in meta/ and its copy. Each is durable before it is used.
// Threads: SaveHardState and LogSettled(position) from the log thread; SaveTakenState from the
// apply thread; the others during start-up, except where noted.

#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "proto/disk.pb.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "raft/node/ports.h"
#include "store/log/meta_store.h"

namespace store {

// A configuration with the index of its entry. Index 0: none is known.
using IndexedConfiguration = std::pair<raft::Index, raft::Configuration>;
datum::disk::NewestConfiguration RecordOf(const IndexedConfiguration& configuration);

class Promises final : public raft::PromiseStore {
 public:
  // Reads the records in `meta`. Errors: DataLoss if a record is unreadable or invalid.
  static absl::StatusOr<std::unique_ptr<Promises>> Load(std::unique_ptr<MetaStore> meta);

  // The hard state that was last loaded or saved. A new member has term 0 and no vote.
  const raft::HardState& hard_state() const { return hard_state_; }
  void SaveHardState(const raft::HardState& hard_state) override;
  // Enters `term` without a vote, unless the member already has that term or a later one. Needed if
  // the process ended after it installed a snapshot and before it saved the snapshot's term.
  void RaiseTerm(raft::Term term);

  // Empty until an identity was saved in this data directory.
  const std::optional<datum::disk::Identity>& identity() const { return identity_; }
  void SaveIdentity(const datum::disk::Identity& identity);

  // An encoded datum.start.Notes, or nothing. Threads: one at a time.
  const std::string& notes() const { return notes_; }
  void SaveNotes(std::string notes);

  // Uses one write, so that no crash leaves an identity without its notes, term and vote.
  void SaveStart(const datum::disk::Identity& identity, std::string notes,
                 const raft::HardState& hard_state);

  // Increases the boot number durably and returns it. The first boot has the number `first`. The
  // result is always higher than HardState::later_boot.
  uint64_t CountBoot(uint64_t first = 1);

  // The number of the last boot. 0 if this directory was never started.
  uint64_t boots() const { return boots_; }

  // A copy of the newest applied configuration. A member whose state is lost needs the list of
  // voters. Threads: one at a time.
  const IndexedConfiguration& configuration() const { return configuration_; }
  // Does nothing if the copy is not older.
  void SaveConfiguration(raft::Index index, const raft::Configuration& configuration);

  // The number N of the directory state-N that holds the state. 1 for a new member.
  uint64_t state_number() const { return state_.state_number(); }
  // Records that the state is now the installed snapshot in state-`number`, at `position`. The log
  // may not contain `position` yet.
  void SaveTakenState(uint64_t number, raft::LogPosition position);
  // True if a snapshot was installed at `position`, and LogSettled was not called since. If the log
  // does not contain `position`, the process ended before it could restart the log. No acknowledged
  // entry was lost then.
  bool LogUnsettledAt(raft::LogPosition position) const;
  void LogSettled(raft::LogPosition position) override;
  // Like LogSettled(position), but for every position. Must be called during start-up, when the log
  // and the state agree.
  void LogSettled();

 private:
  std::string EncodeNext(const raft::HardState& hard_state) const;
  explicit Promises(std::unique_ptr<MetaStore> meta) : meta_(std::move(meta)) {}
  // Requires: state_mutex_ is held.
  bool TookAt(raft::LogPosition position) const;
  void ForgetTaken();

  const std::unique_ptr<MetaStore> meta_;
  raft::HardState hard_state_;
  std::optional<datum::disk::Identity> identity_;
  IndexedConfiguration configuration_;
  std::string notes_;
  uint64_t boots_ = 0;
  mutable std::mutex state_mutex_;
  // Protected by state_mutex_.
  datum::disk::CurrentState state_;
};

}  // namespace store

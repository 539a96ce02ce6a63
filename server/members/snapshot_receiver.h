// SPDX-License-Identifier: Apache-2.0
//
// snapshot_receiver.h: receives a snapshot (a whole state) from another member.
//
// The snapshot is written to <data-dir>/incoming, verified, synced and opened once, to check that
// it is a state and to read its index. Then it is reported to the node, which installs or discards
// it. There is one transfer at a time. A new one replaces a transfer whose sender has given up or
// is silent.
//
// Threads: the handlers run on its own thread, one at a time. Discard and Take from any thread.
// Errors:  the sender gets the error. The files stay for its next attempt, also across a restart.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/file.h"
#include "base/progress.h"
#include "base/thread_pool.h"
#include "base/time.h"
#include "base/version.h"
#include "base/worker.h"
#include "raft/core/event.h"
#include "rpc/handler.h"
#include "store/engine/snapshot_files.h"

namespace server {

class SnapshotReceiver {
 public:
  // Opens a received state and returns its applied position. Fails if it is not a valid state.
  using Inspect = std::function<absl::StatusOr<raft::LogPosition>(const std::string& directory)>;
  using Arrived = std::function<void(raft::SnapshotArrived)>;
  // Returns an error if the sender must be refused.
  using CheckSender = std::function<absl::Status(const rpc::Call& call)>;
  // Called before a snapshot of this format is written. Returns an error to refuse it.
  using AcceptFormat = std::function<absl::Status(base::Format format)>;

  // The state that a snapshot will replace.
  struct OldState {
    std::function<std::string()> directory;
    // Called with the size of what is still to come. Returns an error to refuse the snapshot.
    std::function<absl::Status(uint64_t bytes, raft::Index first_in_log)> make_room;
    std::function<raft::Index()> applied;
  };

  SnapshotReceiver(std::string directory, const base::Clock* clock, CheckSender check,
                   AcceptFormat accept, Inspect inspect, Arrived arrived, OldState old_state);

  void Register(rpc::Registry* registry);
  // The memory for pieces that wait for the disk. Requires: Start was not called yet.
  void set_window_bytes(uint64_t bytes) { window_pieces_ = static_cast<uint32_t>(bytes >> 20U); }

  void Start();
  // Returns when all calls that have begun are answered.
  void Stop() {
    jobs_.Stop();
    expiry_.Stop();
    expiry_.Join();
  }

  // Returns the directory of a received state that will be installed. The caller must move it.
  // Errors: NotFound if the state has been discarded.
  absl::StatusOr<std::string> Take(uint64_t staged);
  // Deletes a received state that is not needed. Does not block.
  void Discard(uint64_t staged);
  // Deletes the files of a transfer that nobody has continued for long, or that the log has made
  // unnecessary. Start repeats this.
  void Expire();

 private:
  struct Transfer {
    uint64_t number = 0;
    uint64_t leader_term = 0;
    std::unique_ptr<store::SnapshotStaging> staging;
    base::ProgressLog progress{"snapshot receiving"};
    bool complete = false;
  };

  void Handle(rpc::Registry* registry, const std::string& method,
              absl::StatusOr<std::string> (SnapshotReceiver::*handler)(const std::string&));
  absl::StatusOr<std::string> Begin(const std::string& request);
  absl::StatusOr<std::string> Resume(const std::string& request);
  absl::StatusOr<std::string> Piece(const std::string& request);
  absl::StatusOr<std::string> End(const std::string& request);
  absl::StatusOr<Transfer*> Find(uint64_t number);
  void Abandon();

  uint32_t window_pieces_ = 4;
  const std::string directory_;
  const std::string taken_;
  const CheckSender check_;
  const AcceptFormat accept_;
  const Inspect inspect_;
  const Arrived arrived_;
  const OldState old_state_;
  const base::Clock* const clock_;
  base::PosixFileSystem files_;

  std::mutex transfer_mutex_;
  std::optional<Transfer> transfer_;
  base::TimePoint last_heard_;
  uint64_t next_number_;
  // Of the last complete snapshot.
  raft::Index received_index_;
  // Until then, its installation is taken to go on, unless the state has reached that index.
  base::TimePoint installed_by_ = base::TimePoint::min();
  // That of the old state at the last Expire.
  std::optional<raft::Index> applied_;
  base::Worker expiry_{/*lull=*/{}};
  base::ThreadPool jobs_;
};

}  // namespace server

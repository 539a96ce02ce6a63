// SPDX-License-Identifier: Apache-2.0
//
// snapshot_sender.h: sends a snapshot (a whole state) to a peer that needs entries which are no
// longer in the log.
//
// It makes a checkpoint (hard links), sends it (outgoing_snapshot.h) and removes it. Two voters and
// two learners are served at a time, and the learners slow down while a voter is served.
//
// Threads: SendSnapshot and Discard from the raft thread. It sends on its own threads.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/thread_pool.h"
#include "base/time.h"
#include "base/version.h"
#include "raft/node/ports.h"
#include "rpc/client/unary_client.h"
#include "server/members/outgoing_snapshot.h"

namespace server {

struct SnapshotSenderOptions {
  // Checkpoints are made in a subdirectory, which is removed after the transfer.
  std::string directory;
  // For all transfers together. 0: no limit.
  uint64_t bytes_per_second = 0;
  SnapshotOrigin origin;
};

class SnapshotSender final : public raft::SnapshotTransport {
 public:
  // Makes a checkpoint of the state in a directory that does not exist yet. Returns its format.
  using MakeCheckpoint = std::function<absl::StatusOr<base::Format>(const std::string& directory)>;
  // Errors: NotFound if there is no such member.
  using FindPeer = std::function<absl::StatusOr<PeerAddress>(raft::NodeId peer)>;
  using DiscardStaged = std::function<void(uint64_t staged)>;

  // `dialer` must outlive the sender.
  SnapshotSender(SnapshotSenderOptions options, rpc::Dialer* dialer, MakeCheckpoint make_checkpoint,
                 FindPeer find_peer, DiscardStaged discard);

  void SendSnapshot(raft::NodeId peer, raft::Term term, Done done) override;
  void Discard(uint64_t staged) override { discard_(staged); }

  // Pending transfers end with Cancelled.
  void Stop();
  void Join();

 private:
  absl::StatusOr<raft::LogPosition> Send(raft::NodeId peer, raft::Term term);
  // Waits until `bytes` more may be sent, or for Stop.
  void WaitForRate(uint64_t bytes, bool to_learner);

  const SnapshotSenderOptions options_;
  rpc::Dialer& dialer_;
  const MakeCheckpoint make_checkpoint_;
  const FindPeer find_peer_;
  const DiscardStaged discard_;
  const base::SystemClock clock_;

  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false;
  // The peers that have a job. The client is null until it runs.
  std::map<raft::NodeId, std::shared_ptr<rpc::UnaryClient>> busy_;
  // Up to here, the rate is used up.
  base::TimePoint sent_until_;
  base::TimePoint sent_to_voter_at_ = base::TimePoint::min();

  // One job for each peer that needs a snapshot.
  base::ThreadPool to_voters_{"state out", 2, std::numeric_limits<size_t>::max()};
  base::ThreadPool to_learners_{"state out", 2, std::numeric_limits<size_t>::max()};
};

}  // namespace server

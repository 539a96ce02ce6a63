// SPDX-License-Identifier: Apache-2.0
//
// snapshot_sender.h: sends a snapshot (a whole state) to a peer that needs entries which are no
// longer in the log.
//
// It makes a checkpoint (hard links) and sends its files in checksummed pieces, one at a time and
// not faster than the configured rate. Then it removes the checkpoint. Peers are served one after
// the other. So memory and disk use do not depend on the size of the state.
//
// Threads: SendSnapshot and Discard from the raft thread. It sends on its own thread.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "base/file.h"
#include "base/job_queue.h"
#include "base/named_thread.h"
#include "base/time.h"
#include "base/version.h"
#include "raft/node/ports.h"
#include "rpc/client/unary_client.h"

namespace server {

struct PeerAddress {
  std::string address;  // "host:port"
  // Identifies this member (PeerTransport::MetadataFor).
  std::map<std::string, std::string> metadata;
};

struct SnapshotSenderOptions {
  // Checkpoints are made in a subdirectory, which is removed after the transfer.
  std::string directory;
  // 0: no limit.
  uint64_t bytes_per_second = 128 << 20;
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

  void Start() {
    thread_.Start("state out", [this] { jobs_.Run(); });
  }
  // Pending transfers end with Cancelled.
  void Stop();
  void Join() { thread_.Join(); }

 private:
  absl::StatusOr<raft::LogPosition> Send(raft::NodeId peer, raft::Term term);
  absl::StatusOr<raft::LogPosition> SendFiles(const std::string& directory, base::Format format,
                                              raft::Term term, const PeerAddress& address);
  absl::Status SendFile(const std::string& path, uint64_t transfer, uint32_t file, uint64_t length);
  absl::StatusOr<std::string> Call(const std::string& method, std::string request);
  // Waits until `bytes` more may be sent. Returns false after Stop.
  bool WaitForRate(uint64_t bytes);

  const SnapshotSenderOptions options_;
  rpc::Dialer& dialer_;
  const MakeCheckpoint make_checkpoint_;
  const FindPeer find_peer_;
  const DiscardStaged discard_;
  base::PosixFileSystem files_;
  const base::SystemClock clock_;

  // One job for each peer that needs a snapshot.
  base::JobQueue jobs_{std::numeric_limits<size_t>::max()};
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false;
  std::set<raft::NodeId> busy_;  // the peers in jobs_
  std::shared_ptr<rpc::UnaryClient> client_;

  // Used on thread_ only.
  std::map<std::string, std::string> metadata_;
  uint64_t sent_bytes_ = 0;
  base::TimePoint began_;
  base::NamedThread thread_;
};

}  // namespace server

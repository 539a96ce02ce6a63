// SPDX-License-Identifier: Apache-2.0

#include "server/members/snapshot_sender.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/status.h"

namespace server {
namespace {

constexpr char kCheckpointName[] = "outgoing";
// What a piece for a learner waits while pieces for a voter are sent.
constexpr base::Duration kLearnerDelay = std::chrono::milliseconds(200);

}  // namespace

SnapshotSender::SnapshotSender(SnapshotSenderOptions options, rpc::Dialer* dialer,
                               MakeCheckpoint make_checkpoint, FindPeer find_peer,
                               DiscardStaged discard)
    : options_(std::move(options)),
      dialer_(*dialer),
      make_checkpoint_(std::move(make_checkpoint)),
      find_peer_(std::move(find_peer)),
      discard_(std::move(discard)) {
  // Removes checkpoints that a crash has left. They would keep files on the disk that are no longer
  // needed.
  for (const std::string& name :
       base::PosixFileSystem().List(options_.directory).value_or(std::vector<std::string>())) {
    std::error_code ignored;
    if (name.starts_with(kCheckpointName))
      std::filesystem::remove_all(absl::StrCat(options_.directory, "/", name), ignored);
  }
}

void SnapshotSender::Join() {
  to_voters_.Stop();
  to_learners_.Stop();
}

void SnapshotSender::SendSnapshot(raft::NodeId peer, raft::Term term, Done done) {
  const absl::StatusOr<PeerAddress> address = find_peer_(peer);
  if (!address.ok()) return done(address.status());
  {
    std::lock_guard lock(mutex_);
    if (!stopped_ && busy_.try_emplace(peer).second) {
      base::ThreadPool& jobs = address->is_learner ? to_learners_ : to_voters_;
      const bool posted = jobs.Post([this, peer, term, done] {
        absl::StatusOr<raft::LogPosition> outcome = Send(peer, term);
        std::unique_lock busy_lock(mutex_);
        // The client's destructor waits for the raft thread, so it must run without the lock.
        const auto client = busy_.extract(peer);
        busy_lock.unlock();
        done(std::move(outcome));
      });
      if (posted) return;
      busy_.erase(peer);
    }
  }
  done(absl::UnavailableError("another snapshot is being sent to this peer, or the server stops"));
}

void SnapshotSender::Stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
  const auto busy = busy_;
  // Cancel waits for the raft thread, which may need the lock in SendSnapshot.
  lock.unlock();
  for (const auto& [peer, client] : busy) {
    if (client != nullptr) client->Cancel();
  }
}

absl::StatusOr<raft::LogPosition> SnapshotSender::Send(raft::NodeId peer, raft::Term term) {
  ASSIGN_OR_RETURN(const PeerAddress address, find_peer_(peer));
  const auto client = std::make_shared<rpc::UnaryClient>(&dialer_, address.address);
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return absl::CancelledError("the server stops");
    busy_[peer] = client;
  }
  const std::string directory =
      absl::StrCat(options_.directory, "/", kCheckpointName, "-", absl::Hex(peer.value()));
  const absl::Cleanup remove = [&] {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  };
  ASSIGN_OR_RETURN(const base::Format format, make_checkpoint_(directory));
  return SendCheckpoint({directory, format, term, address, client.get(), options_.origin,
                         [&](uint64_t bytes) { WaitForRate(bytes, address.is_learner); }});
}

void SnapshotSender::WaitForRate(uint64_t bytes, bool to_learner) {
  std::unique_lock lock(mutex_);
  if (!to_learner) {
    sent_to_voter_at_ = clock_.Now();
  } else if (clock_.Now() < sent_to_voter_at_ + kLearnerDelay) {
    changed_.wait_for(lock, kLearnerDelay, [this] { return stopped_; });
  }
  if (options_.bytes_per_second == 0) return;
  const auto takes = std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(
      static_cast<double>(bytes) / static_cast<double>(options_.bytes_per_second)));
  const base::TimePoint now = clock_.Now();
  sent_until_ = std::max(sent_until_ + takes, now);
  changed_.wait_for(lock, sent_until_ - now, [this] { return stopped_; });
}

}  // namespace server

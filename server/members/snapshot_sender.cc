// SPDX-License-Identifier: Apache-2.0

#include "server/members/snapshot_sender.h"

#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/snapshot_transfer.pb.h"
#include "store/engine/snapshot_files.h"

namespace server {
namespace {

namespace wire = ::datum::snapshot;

constexpr size_t kPieceBytes = 1 << 20;
constexpr base::Duration kPatience = std::chrono::seconds(30);
constexpr base::Duration kProgressInterval = std::chrono::seconds(10);
constexpr char kCheckpointName[] = "outgoing";

}  // namespace

SnapshotSender::SnapshotSender(SnapshotSenderOptions options, rpc::Dialer* dialer,
                               MakeCheckpoint make_checkpoint, FindPeer find_peer,
                               DiscardStaged discard)
    : options_(std::move(options)),
      dialer_(*dialer),
      make_checkpoint_(std::move(make_checkpoint)),
      find_peer_(std::move(find_peer)),
      discard_(std::move(discard)) {
  // Removes a checkpoint that a crash has left. It would keep files on the disk that are no longer
  // needed.
  std::error_code ignored;
  std::filesystem::remove_all(absl::StrCat(options_.directory, "/", kCheckpointName), ignored);
}

void SnapshotSender::SendSnapshot(raft::NodeId peer, raft::Term term, Done done) {
  {
    std::lock_guard lock(mutex_);
    if (!stopped_ && busy_.insert(peer).second) {
      return jobs_.PostAlways([this, peer, term, done = std::move(done)] {
        absl::StatusOr<raft::LogPosition> outcome = Send(peer, term);
        {
          std::lock_guard busy_lock(mutex_);
          busy_.erase(peer);
        }
        done(std::move(outcome));
      });
    }
  }
  done(absl::UnavailableError("another snapshot is being sent to this peer, or the server stops"));
}

void SnapshotSender::Stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
  jobs_.Stop();
  const std::shared_ptr<rpc::UnaryClient> client = client_;
  // Cancel waits for the raft thread, which may need the lock in SendSnapshot.
  lock.unlock();
  if (client != nullptr) client->Cancel();
}

absl::StatusOr<raft::LogPosition> SnapshotSender::Send(raft::NodeId peer, raft::Term term) {
  ASSIGN_OR_RETURN(const PeerAddress address, find_peer_(peer));
  // Its destructor waits for the raft thread, so it must run without the lock.
  const auto client = std::make_shared<rpc::UnaryClient>(&dialer_, address.address);
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return absl::CancelledError("the server stops");
    client_ = client;
  }
  const std::string directory = absl::StrCat(options_.directory, "/", kCheckpointName);
  // Removes what is left of an earlier checkpoint.
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  const absl::StatusOr<base::Format> format = make_checkpoint_(directory);
  const absl::StatusOr<raft::LogPosition> outcome =
      format.ok() ? SendFiles(directory, *format, term, address) : format.status();
  std::filesystem::remove_all(directory, ignored);
  std::lock_guard lock(mutex_);
  client_ = nullptr;
  return outcome;
}

absl::StatusOr<raft::LogPosition> SnapshotSender::SendFiles(const std::string& directory,
                                                            base::Format format, raft::Term term,
                                                            const PeerAddress& address) {
  metadata_ = address.metadata;
  sent_bytes_ = 0;
  began_ = clock_.Now();
  ASSIGN_OR_RETURN(const auto files, store::ListSnapshotFiles(&files_, directory));
  wire::BeginRequest begin;
  begin.set_leader_term(term.value());
  begin.set_format(format);
  uint64_t all_bytes = 0;
  for (const store::SnapshotFile& file : files) {
    wire::File* to = begin.add_files();
    to->set_name(file.name);
    to->set_length(file.length);
    to->set_crc(file.crc);
    all_bytes += file.length;
  }
  LOG(INFO) << "snapshot sending peer=" << address.address << " files=" << files.size()
            << " size_mib=" << base::MebiBytes(all_bytes);
  const char* const method = format == base::kUnstatedFormat
                                 ? "/datum.Peer/SnapshotBegin"
                                 : "/datum.Peer/SnapshotBeginWithFormat";
  ASSIGN_OR_RETURN(const std::string began, Call(method, begin.SerializeAsString()));
  wire::BeginResponse transfer;
  if (!transfer.ParseFromString(began)) return absl::InternalError("invalid response to Begin");
  for (size_t i = 0; i < files.size(); ++i) {
    RETURN_IF_ERROR(SendFile(absl::StrCat(directory, "/", files[i].name), transfer.transfer(),
                             static_cast<uint32_t>(i), files[i].length));
  }
  wire::EndRequest end;
  end.set_transfer(transfer.transfer());
  ASSIGN_OR_RETURN(const std::string ended,
                   Call("/datum.Peer/SnapshotEnd", end.SerializeAsString()));
  wire::EndResponse position;
  if (!position.ParseFromString(ended)) return absl::InternalError("invalid response to End");
  LOG(INFO) << "snapshot sent peer=" << address.address << " index=" << position.index();
  return raft::LogPosition{raft::Term(position.term()), raft::Index(position.index())};
}

absl::Status SnapshotSender::SendFile(const std::string& path, uint64_t transfer, uint32_t file,
                                      uint64_t length) {
  ASSIGN_OR_RETURN(const std::unique_ptr<base::File> source, files_.Open(path, false));
  base::TimePoint told = clock_.Now();
  for (uint64_t offset = 0; offset < length;) {
    wire::PieceRequest piece;
    ASSIGN_OR_RETURN(*piece.mutable_bytes(), source->ReadAt(offset, kPieceBytes));
    if (piece.bytes().empty()) return absl::DataLossError(path + " became shorter");
    piece.set_transfer(transfer);
    piece.set_file(file);
    piece.set_offset(offset);
    piece.set_crc(base::Crc32c(piece.bytes()));
    offset += piece.bytes().size();
    if (!WaitForRate(piece.bytes().size())) return absl::CancelledError("the server stops");
    RETURN_IF_ERROR(Call("/datum.Peer/SnapshotPiece", piece.SerializeAsString()).status());
    if (clock_.Now() < told + kProgressInterval) continue;
    told = clock_.Now();
    LOG(INFO) << "snapshot sending sent_mib=" << base::MebiBytes(sent_bytes_);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> SnapshotSender::Call(const std::string& method, std::string request) {
  std::shared_ptr<rpc::UnaryClient> client;
  {
    std::lock_guard lock(mutex_);
    client = client_;
  }
  return client->CallAndWait(method, metadata_, std::move(request), kPatience);
}

bool SnapshotSender::WaitForRate(uint64_t bytes) {
  std::unique_lock lock(mutex_);
  sent_bytes_ += bytes;
  if (options_.bytes_per_second == 0) return !stopped_;
  const auto due =
      began_ +
      std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(
          static_cast<double>(sent_bytes_) / static_cast<double>(options_.bytes_per_second)));
  const base::TimePoint now = clock_.Now();
  if (due > now) changed_.wait_for(lock, due - now, [this] { return stopped_; });
  return !stopped_;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/members/snapshot_receiver.h"
#include "base/log_values.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/snapshot_transfer.pb.h"
#include "rpc/typed.h"

namespace server {
namespace {

namespace wire = ::datum::snapshot;

constexpr size_t kJobsMax = 64;
constexpr size_t kFilesMax = 100'000;
// For a restart of the leader, or a repair of the network.
constexpr base::Duration kKeptForResume = std::chrono::minutes(15);
constexpr base::Duration kInstallTime = std::chrono::seconds(30);
constexpr base::Duration kExpireInterval = std::chrono::seconds(30);
// How long a transfer must be silent before a leader of `term` may replace it. A leader sends one
// snapshot at a time, so it may replace its own at once. The snapshot of another leader is still
// useful, so it gets more time.
base::Duration SilenceFor(uint64_t senders_term, uint64_t term) {
  if (term == senders_term) return base::Duration::zero();
  return term > senders_term ? std::chrono::seconds(2) : std::chrono::seconds(10);
}

}  // namespace

SnapshotReceiver::SnapshotReceiver(std::string directory, const base::Clock* clock,
                                   CheckSender check, AcceptFormat accept, Inspect inspect,
                                   Arrived arrived, OldState old_state)
    : directory_(std::move(directory)),
      taken_(absl::StrCat(directory_, ".taken")),
      check_(std::move(check)),
      accept_(std::move(accept)),
      inspect_(std::move(inspect)),
      arrived_(std::move(arrived)),
      old_state_(std::move(old_state)),
      clock_(clock),
      last_heard_(clock->Now()),
      next_number_(base::EntropySeed()),
      jobs_("state in", /*threads=*/1, kJobsMax) {
  std::error_code ignored;
  std::filesystem::remove_all(taken_, ignored);
}

void SnapshotReceiver::Start() {
  const auto step = [this] {
    Expire();
    // The files of a transfer stay across restarts.
    if (std::error_code ignored; std::filesystem::exists(directory_, ignored)) expiry_.KeepAwake();
    return kExpireInterval;
  };
  expiry_.Repeat("state expiry", step, base::Worker::kUntilWoken);
}

void SnapshotReceiver::Expire() {
  std::lock_guard lock(transfer_mutex_);
  const raft::Index applied = old_state_.applied();
  const bool follows_log = std::exchange(applied_, applied).value_or(applied) != applied;
  if (transfer_ && transfer_->complete) return;
  if (clock_->Now() >= last_heard_ + (follows_log ? kExpireInterval : kKeptForResume)) Abandon();
}

void SnapshotReceiver::Register(rpc::Registry* registry) {
  Handle(registry, "/datum.Peer/SnapshotBegin", &SnapshotReceiver::Begin);
  Handle(registry, "/datum.Peer/SnapshotBeginWithFormat", &SnapshotReceiver::Begin);
  Handle(registry, "/datum.Peer/SnapshotResume", &SnapshotReceiver::Resume);
  Handle(registry, "/datum.Peer/SnapshotPiece", &SnapshotReceiver::Piece);
  Handle(registry, "/datum.Peer/SnapshotEnd", &SnapshotReceiver::End);
}

void SnapshotReceiver::Handle(
    rpc::Registry* registry, const std::string& method,
    absl::StatusOr<std::string> (SnapshotReceiver::*handler)(const std::string&)) {
  registry->AddUnary(
      method, [this, handler](const rpc::Call& call, std::string request, rpc::UnaryDone done) {
        const absl::Status allowed = check_(call);
        if (!allowed.ok()) return done(allowed, "");
        const bool posted = jobs_.Post([this, handler, request = std::move(request), done] {
          absl::StatusOr<std::string> answer = (this->*handler)(request);
          expiry_.KeepAwake();
          if (answer.ok()) return done(absl::OkStatus(), *std::move(answer));
          LOG(WARNING) << "snapshot refused error=" << base::Quoted(answer.status().message());
          done(answer.status(), "");
        });
        if (!posted) done(absl::UnavailableError("this member cannot receive a snapshot now"), "");
      });
}

absl::StatusOr<std::string> SnapshotReceiver::Begin(const std::string& request) {
  ASSIGN_OR_RETURN(const auto begin, rpc::Decode<wire::BeginRequest>(request));
  RETURN_IF_ERROR(accept_(std::max(begin.format(), base::kUnstatedFormat)));
  std::lock_guard lock(transfer_mutex_);
  if (clock_->Now() < installed_by_ && old_state_.applied() < received_index_) {
    return absl::UnavailableError("another snapshot is being installed");
  }
  if (transfer_) {
    const base::Duration silence = SilenceFor(transfer_->leader_term, begin.leader_term());
    if (transfer_->complete || clock_->Now() < last_heard_ + silence) {
      return absl::UnavailableError("another snapshot is being received");
    }
  }
  transfer_.reset();
  if (static_cast<size_t>(begin.files_size()) > kFilesMax) {
    return absl::InvalidArgumentError("the snapshot has too many files");
  }
  std::vector<store::SnapshotFile> manifest;
  for (const wire::File& file : begin.files()) {
    manifest.push_back({file.name(), file.length(), file.crc(), file.tail_crc()});
  }
  ASSIGN_OR_RETURN(auto staging,
                   store::SnapshotStaging::Begin(&files_, directory_, std::move(manifest)));
  staging->LinkFrom(old_state_.directory());
  wire::BeginResponse response;
  uint64_t missing_bytes = staging->all_bytes();
  for (const auto& [file, bytes] : staging->begun()) {
    response.add_begun(static_cast<uint32_t>(file));
    missing_bytes -= bytes;
  }
  RETURN_IF_ERROR(old_state_.make_room(missing_bytes, raft::Index(begin.first_in_log())));
  transfer_.emplace(Transfer{++next_number_, begin.leader_term(), std::move(staging)});
  last_heard_ = clock_->Now();
  LOG(INFO) << "snapshot transfer started files=" << begin.files_size()
            << " missing_mib=" << base::MebiBytes(missing_bytes);
  response.set_transfer(transfer_->number);
  response.set_window(window_pieces_);
  return response.SerializeAsString();
}

// Requires: transfer_mutex_ is held.
absl::StatusOr<SnapshotReceiver::Transfer*> SnapshotReceiver::Find(uint64_t number) {
  if (!transfer_ || transfer_->number != number || transfer_->complete) {
    return absl::FailedPreconditionError("this snapshot is not being received");
  }
  last_heard_ = clock_->Now();
  transfer_->progress.Note(
      base::ShareOf(transfer_->staging->done_bytes(), transfer_->staging->all_bytes()));
  return &*transfer_;
}

absl::StatusOr<std::string> SnapshotReceiver::Resume(const std::string& request) {
  ASSIGN_OR_RETURN(const auto resume, rpc::Decode<wire::ResumeRequest>(request));
  std::lock_guard lock(transfer_mutex_);
  ASSIGN_OR_RETURN(Transfer* const transfer, Find(resume.transfer()));
  ASSIGN_OR_RETURN(const store::SnapshotFile present, transfer->staging->Resume(resume.file()));
  wire::ResumeResponse response;
  response.set_length(present.length);
  response.set_crc(present.crc);
  return response.SerializeAsString();
}

absl::StatusOr<std::string> SnapshotReceiver::Piece(const std::string& request) {
  ASSIGN_OR_RETURN(const auto piece, rpc::Decode<wire::PieceRequest>(request));
  std::lock_guard lock(transfer_mutex_);
  ASSIGN_OR_RETURN(Transfer* const transfer, Find(piece.transfer()));
  absl::Status written = absl::DataLossError("a piece of the snapshot has a wrong checksum");
  if (base::Crc32c(piece.bytes()) == piece.crc()) {
    written = transfer->staging->Write(piece.file(), piece.offset(), piece.bytes());
  }
  if (!written.ok()) {
    // The log must not find the disk full.
    if (absl::IsResourceExhausted(written)) Abandon();
    transfer_.reset();
    return written;
  }
  return wire::PieceResponse().SerializeAsString();
}

absl::StatusOr<std::string> SnapshotReceiver::End(const std::string& request) {
  ASSIGN_OR_RETURN(const auto end, rpc::Decode<wire::EndRequest>(request));
  std::unique_lock lock(transfer_mutex_);
  ASSIGN_OR_RETURN(Transfer* const transfer, Find(end.transfer()));
  const absl::Status finished = transfer->staging->Finish();
  const absl::StatusOr<raft::LogPosition> position =
      finished.ok() ? inspect_(directory_) : finished;
  if (!position.ok()) {
    Abandon();
    return position.status();
  }
  transfer->complete = true;
  received_index_ = position->index;
  installed_by_ = base::TimePoint::min();
  const uint64_t number = transfer->number;
  lock.unlock();
  LOG(INFO) << "snapshot received index=" << position->index;
  arrived_({*position, number});
  wire::EndResponse response;
  response.set_term(position->term.value());
  response.set_index(position->index.value());
  return response.SerializeAsString();
}

absl::StatusOr<std::string> SnapshotReceiver::Take(uint64_t staged) {
  std::lock_guard lock(transfer_mutex_);
  if (!transfer_ || transfer_->number != staged || !transfer_->complete) {
    return absl::NotFoundError("the staged snapshot is gone");
  }
  // The next transfer empties `directory_`.
  std::error_code error;
  std::filesystem::remove_all(taken_, error);
  std::filesystem::rename(directory_, taken_, error);
  if (error) {
    Abandon();
    return absl::InternalError(absl::StrCat(directory_, ": ", error.message()));
  }
  transfer_.reset();
  installed_by_ = clock_->Now() + kInstallTime;
  return taken_;
}

// The caller must not wait for the disk, so a job does the work.
void SnapshotReceiver::Discard(uint64_t staged) {
  const auto discard = [this, staged] {
    std::lock_guard lock(transfer_mutex_);
    if (!transfer_ || transfer_->number != staged) return;
    LOG(INFO) << "snapshot discarded cause=\"it is no longer needed\"";
    Abandon();
  };
  if (!jobs_.PostAlways(discard)) discard();
}

// Requires: transfer_mutex_ is held.
void SnapshotReceiver::Abandon() {
  transfer_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

}  // namespace server

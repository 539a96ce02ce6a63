// SPDX-License-Identifier: Apache-2.0

#include "server/members/outgoing_snapshot.h"

#include <chrono>
#include <deque>
#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/long_job.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/snapshot_transfer.pb.h"
#include "store/engine/snapshot_files.h"

namespace server {
namespace {

namespace wire = ::datum::snapshot;

constexpr size_t kPieceBytes = 1 << 20;
// Pings find a dead peer sooner.
constexpr base::Duration kPiecePatience = std::chrono::minutes(3);
// More time for each earlier piece that is still under way. One takes 8.4 s at 1 Mbit/s.
constexpr base::Duration kQueuePatience = std::chrono::seconds(10);
constexpr base::Duration kSpacePatience = std::chrono::seconds(30);

class Sending {
 public:
  Sending(const OutgoingSnapshot& snapshot, uint32_t window_max)
      : snapshot_(snapshot),
        window_max_(window_max),
        job_("snapshot progress peer=" + snapshot.peer.address, snapshot.origin.pace) {}

  absl::StatusOr<raft::LogPosition> Run() {
    ASSIGN_OR_RETURN(const auto files, store::ListSnapshotFiles(&files_, snapshot_.directory));
    RETURN_IF_ERROR(Begin(files));
    for (size_t i = 0; i < files.size(); ++i) {
      RETURN_IF_ERROR(SendFile(static_cast<uint32_t>(i), files[i]));
      done_bytes_ += files[i].length;
    }
    wire::EndRequest end;
    end.set_transfer(began_.transfer());
    wire::EndResponse position;
    RETURN_IF_ERROR(Call("SnapshotEnd", end, &position));
    LOG(INFO) << "snapshot sent peer=" << snapshot_.peer.address << " index=" << position.index()
              << " sent_bytes=" << sent_bytes_ << " all_bytes=" << all_bytes_;
    return raft::LogPosition{raft::Term(position.term()), raft::Index(position.index())};
  }

 private:
  using Answer = absl::StatusOr<std::string>;

  absl::Status Begin(const std::vector<store::SnapshotFile>& files) {
    wire::BeginRequest begin;
    begin.set_leader_term(snapshot_.term.value());
    begin.set_format(snapshot_.format);
    for (const store::SnapshotFile& file : files) {
      wire::File* to = begin.add_files();
      to->set_name(file.name);
      to->set_length(file.length);
      to->set_crc(file.crc);
      to->set_tail_crc(file.tail_crc);
      all_bytes_ += file.length;
    }
    LOG(INFO) << "snapshot sending peer=" << snapshot_.peer.address << " files=" << files.size()
              << " size_mib=" << base::MebiBytes(all_bytes_);
    const char* const method =
        snapshot_.format == base::kUnstatedFormat ? "SnapshotBegin" : "SnapshotBeginWithFormat";
    absl::Status began = Call(method, begin, &began_);
    if (!absl::IsAborted(began)) return began;
    // The peer has room only if it gives up its own state. So all files are checked first: a
    // damaged file here must not cost both states.
    for (const store::SnapshotFile& file : files) {
      ASSIGN_OR_RETURN(auto source,
                       store::SnapshotSource::Open(&files_, snapshot_.directory, file));
      while (source.offset() < file.length) {
        RETURN_IF_ERROR(NoteDamage(file, source.Read(kPieceBytes).status()));
        job_.Advance(0);
      }
    }
    begin.set_first_in_log(snapshot_.origin.first_in_log().value());
    return Call(method, begin, &began_);
  }

  // A checkpoint keeps files that the state has since deleted, and so can fill the disk. A slow
  // transfer to a learner is then ended, and the next one uses a new checkpoint.
  absl::Status CheckSpace() {
    if (sent_bytes_ == 0) sends_since_ = clock_.Now();
    if (!snapshot_.peer.is_learner || clock_.Now() < sends_since_ + kSpacePatience ||
        !snapshot_.origin.is_short_of_space()) {
      return absl::OkStatus();
    }
    return absl::ResourceExhaustedError("the disk has no room to keep old files for a learner");
  }

  absl::Status SendFile(uint32_t number, const store::SnapshotFile& file) {
    ASSIGN_OR_RETURN(auto source, store::SnapshotSource::Open(&files_, snapshot_.directory, file));
    if (std::binary_search(began_.begun().begin(), began_.begun().end(), number)) {
      wire::ResumeRequest resume;
      resume.set_transfer(began_.transfer());
      resume.set_file(number);
      wire::ResumeResponse received;
      RETURN_IF_ERROR(Call("SnapshotResume", resume, &received));
      RETURN_IF_ERROR(
          NoteDamage(file, source.Skip({file.name, received.length(), received.crc()})));
    }
    while (source.offset() < file.length) {
      RETURN_IF_ERROR(CheckSpace());
      wire::PieceRequest piece;
      piece.set_transfer(began_.transfer());
      piece.set_file(number);
      piece.set_offset(source.offset());
      absl::StatusOr<std::string> bytes = source.Read(kPieceBytes);
      RETURN_IF_ERROR(NoteDamage(file, bytes.status()));
      sent_bytes_ += bytes->size();
      snapshot_.wait_for_rate(bytes->size());
      piece.set_crc(base::Crc32c(*bytes));
      piece.set_bytes(*std::move(bytes));
      RETURN_IF_ERROR(Start("SnapshotPiece", piece));
      job_.Advance(base::ShareOf(done_bytes_ + source.offset(), all_bytes_));
    }
    return absl::OkStatus();
  }

  absl::Status NoteDamage(const store::SnapshotFile& file, absl::Status read) const {
    if (absl::IsDataLoss(read))
      snapshot_.origin.on_damage(snapshot_.directory + "/" + file.name, read);
    return read;
  }

  absl::Status AwaitAllBut(size_t calls) {
    for (; answers_.size() > calls; answers_.pop_front())
      RETURN_IF_ERROR(answers_.front().get().status());
    return absl::OkStatus();
  }

  // Calls must arrive in order, so one is sent at a time. The next is prepared meanwhile.
  absl::Status Start(const std::string& method, const google::protobuf::MessageLite& request) {
    std::string bytes = request.SerializeAsString();
    RETURN_IF_ERROR(AwaitAllBut(std::clamp(began_.window(), 1U, window_max_) - 1));
    if (sent_.valid()) sent_.get();
    const auto answered = std::make_shared<std::promise<Answer>>();
    const auto sent = std::make_shared<std::promise<void>>();
    const base::Duration patience = kPiecePatience + std::ssize(answers_) * kQueuePatience;
    answers_.push_back(answered->get_future());
    sent_ = sent->get_future();
    snapshot_.client->Call(
        "/datum.Peer/" + method, snapshot_.peer.metadata, std::move(bytes), patience,
        [answered](Answer answer) { answered->set_value(std::move(answer)); },
        [sent] { sent->set_value(); });
    return absl::OkStatus();
  }

  absl::Status Call(const std::string& method, const google::protobuf::MessageLite& request,
                    google::protobuf::MessageLite* response) {
    // Waits for all earlier calls, because SnapshotEnd after a lost piece would discard all pieces.
    RETURN_IF_ERROR(AwaitAllBut(0));
    RETURN_IF_ERROR(Start(method, request));
    ASSIGN_OR_RETURN(const std::string answer, std::exchange(answers_, {}).front().get());
    if (response->ParseFromString(answer)) return absl::OkStatus();
    return absl::InternalError("invalid response to " + method);
  }

  const OutgoingSnapshot& snapshot_;
  const uint32_t window_max_;
  base::LongJob job_;
  base::PosixFileSystem files_;
  wire::BeginResponse began_;
  std::deque<std::future<Answer>> answers_;
  std::future<void> sent_;
  uint64_t all_bytes_ = 0;
  // The size of the files before the present one.
  uint64_t done_bytes_ = 0;
  uint64_t sent_bytes_ = 0;
  const base::SystemClock clock_;
  base::TimePoint sends_since_;
};

}  // namespace

absl::StatusOr<raft::LogPosition> SendCheckpoint(const OutgoingSnapshot& snapshot) {
  absl::StatusOr<raft::LogPosition> sent = Sending(snapshot, UINT32_MAX).Run();
  // A proxy may have reordered the pieces, so the second attempt sends one at a time.
  const bool is_refused =
      absl::IsInvalidArgument(sent.status()) || absl::IsFailedPrecondition(sent.status());
  return is_refused ? Sending(snapshot, 1).Run() : sent;
}

}  // namespace server

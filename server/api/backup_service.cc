// SPDX-License-Identifier: Apache-2.0

#include "server/api/backup_service.h"

#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/long_job.h"
#include "base/status.h"
#include "glog/logging.h"
#include "proto/etcd/rpc.pb.h"
#include "rpc/typed.h"
#include "server/backups/backup_stream.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// etcd sends 32 KiB. Its clients write each blob to their file by itself.
constexpr size_t kBlobBytes = 256 << 10;
// The writer waits while more than this is unread.
constexpr size_t kQueuedBytesMax = 1 << 20;

}  // namespace

// The writer's side of the stream.
class BackupService::Flow {
 public:
  explicit Flow(std::shared_ptr<rpc::Stream> stream) : stream_(std::move(stream)) {
    stream_->EndIfUnread();
  }

  // Waits while the client is behind. Errors: Cancelled if the call has ended.
  absl::Status Send(const etcdserverpb::SnapshotResponse& response) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return gone_ || drained_; });
    if (gone_) return absl::CancelledError("the client has disconnected");
    // Set before the write, because Drained may be called before Write returns.
    const bool full = queued_ + response.ByteSizeLong() > kQueuedBytesMax;
    if (full) drained_ = false;
    lock.unlock();
    const size_t queued = stream_->Write(response.SerializeAsString());
    lock.lock();
    queued_ = queued;
    return absl::OkStatus();
  }

  absl::Status CheckOpen() {
    std::lock_guard lock(mutex_);
    return gone_ ? absl::CancelledError("the client has disconnected") : absl::OkStatus();
  }

  void Drained() {
    std::lock_guard lock(mutex_);
    drained_ = true;
    queued_ = 0;
    changed_.notify_all();
  }
  void Gone() {
    std::lock_guard lock(mutex_);
    gone_ = true;
    changed_.notify_all();
  }
  void Finish(const absl::Status& status) { stream_->Finish(status); }
  const rpc::Call& call() const { return *stream_; }

 private:
  const std::shared_ptr<rpc::Stream> stream_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool drained_ = true;
  bool gone_ = false;
  size_t queued_ = 0;
};

class BackupService::Session final : public rpc::StreamHandler {
 public:
  Session(BackupService* service, std::shared_ptr<rpc::Stream> stream)
      : service_(service), flow_(std::make_shared<Flow>(std::move(stream))) {}

  void OnMessage(std::string message) override {
    if (std::exchange(started_, true)) return;
    const auto request = rpc::Decode<etcdserverpb::SnapshotRequest>(message);
    if (!request.ok()) return flow_->Finish(request.status());
    // A client may have opened the stream long ago.
    const auto caller = service_->gate_->CallerOf(flow_->call());
    if (!caller.ok()) return flow_->Finish(caller.status());
    const bool taken = service_->run_long_(
        [service = service_, flow = flow_] { flow->Finish(service->Write(flow.get())); });
    if (!taken) {
      flow_->Finish(absl::ResourceExhaustedError(
          "datum: other snapshots of this member are under way; try again, or ask another member"));
    }
  }
  void OnHalfClose() override {
    if (!started_) flow_->Finish(absl::InternalError("the call has no request"));
  }
  void OnDrained() override { flow_->Drained(); }
  void OnDone() override { flow_->Gone(); }

 private:
  BackupService* const service_;
  const std::shared_ptr<Flow> flow_;
  bool started_ = false;
};

void BackupService::Register(MethodRegistry* registry) {
  registry->AddStream(
      kSnapshotMethod,
      [this](std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
        return std::make_unique<Session>(this, std::move(stream));
      });
}

absl::Status BackupService::Write(Flow* flow) {
  if (gate_->stopping()) return ErrorStatus(WireError::kStopped);
  if (gate_->StateIsUnconfirmed()) return ErrorStatus(WireError::kNoLeader);
  // The other members go on, so this backup would lack their writes. etcdctl would repeat
  // Unavailable.
  if (gate_->replica().status().steps_back)
    return absl::FailedPreconditionError(ErrorStatus(WireError::kDiskFull).message());
  const base::TimePoint began = gate_->Now();
  base::LongJob planning("backup progress part=plan", pace_);
  const auto snapshot = state_->PlanBackup(BackupVersion(), [&](double done) {
    planning.Advance(done);
    return gate_->stopping() ? absl::CancelledError() : flow->CheckOpen();
  });
  if (gate_->stopping()) return ErrorStatus(WireError::kStopped);
  RETURN_IF_ERROR(flow->CheckOpen());
  RETURN_IF_ERROR(FromStore(snapshot.status()));
  LOG(INFO) << "snapshot for client started revision=" << (*snapshot)->revision()
            << " bytes=" << (*snapshot)->bytes();
  etcdserverpb::SnapshotResponse response;
  response.set_version(BackupVersion());
  absl::Status sent;
  base::LongJob writing("backup progress part=write", pace_);
  const absl::Status written =
      StreamBackup(snapshot->get(), kBlobBytes, [&](std::string_view blob, uint64_t left) {
        response.set_remaining_bytes(left);
        response.mutable_blob()->assign(blob);
        writing.Advance(1 - base::ShareOf(left, (*snapshot)->bytes()));
        sent = gate_->stopping() ? ErrorStatus(WireError::kStopped) : flow->Send(response);
        return sent;
      });
  RETURN_IF_ERROR(sent);
  RETURN_IF_ERROR(FromStore(written));
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(gate_->Now() - began);
  LOG(INFO) << "snapshot for client sent duration_ms=" << took.count();
  return absl::OkStatus();
}

}  // namespace server

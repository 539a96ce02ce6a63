// SPDX-License-Identifier: Apache-2.0

#include "raft/node/node.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/named_thread.h"
#include "base/thread_pool.h"
#include "glog/logging.h"
#include "raft/node/driver.h"
#include "raft/wire/codec.h"

namespace raft {
namespace {

// Answer threads run the callbacks of publishes. Two of them use both cores of a small machine.
// Reads have their own threads, so that a long scan does not delay writes.
constexpr int kAnswerThreads = 2;

}  // namespace

absl::Status NodeOptions::Validate() const {
  if (self == kNobody) return absl::InvalidArgumentError("self: a node needs an id");
  if (heartbeat_interval <= base::Duration::zero()) {
    return absl::InvalidArgumentError("heartbeat_interval: must be more than 0");
  }
  if (election_timeout < 5 * heartbeat_interval) {
    return absl::InvalidArgumentError(
        "election_timeout: must be at least five heartbeat intervals");
  }
  return absl::OkStatus();
}

class Node::Impl {
 public:
  Impl(const NodeOptions& options, NodeStart start, const NodePorts& ports,
       std::function<void(const NodeStatus&)> on_status)
      : clock_(ports.clock),
        runner_(ports.runner),
        reads_max_(options.inbox_publishes_max),
        read_threads_(options.read_threads),
        inbox_(options.inbox_publishes_max, options.inbox_bytes_max, [this] { runner_->Wake(); }),
        sender_(ports.transport),
        log_writer_(ports.log, ports.promises, &sender_, &inbox_, ports.barrier),
        applier_(options.self, ports.machine, &publishes_, &answers_, &inbox_, ports.shown),
        driver_(options, std::move(start),
                {&inbox_, &sender_, ports.log, &log_writer_, &applier_, &publishes_, &answers_,
                 &reads_, std::bind_front(&Impl::PostFetch, this), ports.snapshots, ports.observer},
                clock_->Now(), std::move(on_status)) {
    driver_.set_trace([](const std::string& line) { VLOG(1) << line; });
  }

  ~Impl() { Stop(); }

  void Start() {
    runner_->Start([this] { return RaftTurn(); });
    log_thread_.Start("raft log", [this] {
      while (!log_writer_.closed() || log_writer_.RunOnce()) {
        log_writer_.Wait();
        log_writer_.RunOnce();
      }
    });
    apply_thread_.Start("apply", [this] {
      while (!applier_.closed()) {
        applier_.Wait();
        applier_.RunOnce();
      }
    });
    for (int i = 0; i < kAnswerThreads; ++i) StartAnswering("answers", &answers_);
    for (int i = 0; i < read_threads_; ++i) StartAnswering("reads", &reads_);
  }

  // Ends the threads in the order of the data path, so that none gets work after it has ended.
  void Stop() {
    stopping_ = true;
    inbox_.Close();
    runner_->Stop();
    log_writer_.Close();
    log_thread_.Join();
    applier_.Close();
    apply_thread_.Join();
    driver_.StopAll();
    answers_.Close();
    reads_.Close();
    fetch_thread_.Stop();
    if (answer_threads_.empty()) {
      while (answers_.RunSome() || reads_.RunSome()) continue;
    }
    for (base::NamedThread& thread : answer_threads_) thread.Join();
    answer_threads_.clear();
  }

  void Publish(WaitingPublish item) {
    if (stopping_ || !inbox_.TryPush(&item)) {
      item.done({stopping_ ? PublishOutcome::Kind::kDropped : PublishOutcome::Kind::kRefused, {}});
    }
  }

  void ReadIndex(base::TimePoint deadline, ReadDone done) {
    WaitingRead item{deadline, std::move(done)};
    if (stopping_ || !inbox_.TryPush(&item)) {
      item.done(stopping_ ? ReadOutcome::kStopped : ReadOutcome::kRefused);
    }
  }

  void LocalRead(ReadDone done) {
    if (stopping_) return done(ReadOutcome::kStopped);
    if (reads_.size() >= reads_max_) return done(ReadOutcome::kRefused);
    if (!reads_.Push({[done] { done(ReadOutcome::kReady); }})) done(ReadOutcome::kStopped);
  }

  void Receive(std::string_view bytes) {
    absl::StatusOr<Envelope> envelope = DecodeEnvelope(bytes);
    if (!envelope.ok()) {
      LOG_EVERY_N(WARNING, 1000) << "invalid messages from peers count=" << google::COUNTER
                                 << " error=" << base::Quoted(envelope.status().message());
      return;
    }
    if (!inbox_.TryPush(&*envelope)) {
      LOG_EVERY_N(WARNING, 10000) << "messages from peers dropped count=" << google::COUNTER
                                  << " cause=\"inbox full\"";
    }
  }

  void Report(Event event) { inbox_.PushReport(std::move(event)); }

  NodeStatus status() const { return driver_.status(); }
  NodeDetails details() const { return driver_.details(); }

 private:
  void StartAnswering(const std::string& name, AnswerQueue* queue) {
    answer_threads_.emplace_back(name, [queue] {
      while (queue->WaitAndRunSome()) continue;
    });
  }

  void PostFetch(const std::function<void()>& fetch) {
    // At a limit of processes, a slow Raft thread is better than a peer that never catches up.
    if (!fetch_thread_.PostAlways(fetch)) fetch();
  }

  base::TimePoint RaftTurn() {
    driver_.RunOnce(clock_->Now());
    inbox_.SetReadsCanWait(driver_.reads_can_wait());
    return driver_.next_due();
  }

  const base::Clock* const clock_;
  base::TaskRunner* const runner_;
  const size_t reads_max_;
  const int read_threads_;
  std::atomic<bool> stopping_{false};
  Inbox inbox_;
  Sender sender_;
  PublishTable publishes_;
  AnswerQueue answers_{/*batch=*/128};
  // Small, because a read may take long.
  AnswerQueue reads_{/*batch=*/4};
  base::ThreadPool fetch_thread_{"log reads", /*threads=*/1, /*jobs_max=*/1};
  LogWriter log_writer_;
  Applier applier_;
  Driver driver_;
  base::NamedThread log_thread_;
  base::NamedThread apply_thread_;
  std::vector<base::NamedThread> answer_threads_;
};

Node::Node(const NodeOptions& options, NodeStart start, const NodePorts& ports,
           std::function<void(const NodeStatus&)> on_status)
    : impl_(std::make_unique<Impl>(options, std::move(start), ports, std::move(on_status))) {
  CHECK(options.Validate().ok()) << options.Validate();
}

Node::~Node() = default;
void Node::Start() { impl_->Start(); }
void Node::Stop() { impl_->Stop(); }
void Node::Publish(std::string command, base::TimePoint deadline, PublishDone done) {
  impl_->Publish({std::move(command), deadline, std::move(done)});
}
void Node::ChangeConfiguration(std::string command, Index based_on, base::TimePoint deadline,
                               PublishDone done) {
  impl_->Publish(
      {std::move(command), deadline, std::move(done), EntryKind::kConfiguration, based_on});
}
void Node::PublishFormat(std::string command, base::TimePoint deadline, PublishDone done) {
  impl_->Publish({std::move(command), deadline, std::move(done), EntryKind::kFormat});
}
void Node::TransferLeadership(NodeId to) { impl_->Report(raft::TransferLeadership{to}); }
void Node::Report(PeerLost report) { impl_->Report(report); }
void Node::Report(HasCommitted report) { impl_->Report(report); }
void Node::Report(SnapshotArrived report) { impl_->Report(report); }
void Node::Report(StateFlushed report) { impl_->Report(report); }
void Node::Report(StateLost report) { impl_->Report(report); }
void Node::Report(DiskChecked report) { impl_->Report(report); }
void Node::ReadIndex(base::TimePoint deadline, ReadDone done) {
  impl_->ReadIndex(deadline, std::move(done));
}
void Node::LocalRead(ReadDone done) { impl_->LocalRead(std::move(done)); }
void Node::Receive(std::string_view bytes) { impl_->Receive(bytes); }
NodeStatus Node::status() const { return impl_->status(); }
NodeDetails Node::details() const { return impl_->details(); }

}  // namespace raft

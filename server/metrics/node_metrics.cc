// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/node_metrics.h"

#include <utility>

#include "absl/strings/strip.h"
#include "google/protobuf/descriptor.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/metrics/slow_calls.h"

namespace server {
namespace {

// etcd's limits for the counters of slow work.
constexpr base::Duration kSlowApply = std::chrono::milliseconds(100);
constexpr base::Duration kSlowRead = std::chrono::milliseconds(500);
constexpr base::Duration kSampleInterval = std::chrono::milliseconds(1);

// The number of the first field in an encoded message. 0 if it is empty.
uint32_t FirstField(const std::string& bytes) {
  uint32_t tag = 0;
  for (size_t i = 0; i < bytes.size() && i < 5; ++i) {
    tag |= static_cast<uint32_t>(bytes[i] & 0x7f) << (7 * i);
    if ((bytes[i] & 0x80) == 0) return tag >> 3;
  }
  return 0;
}

}  // namespace

class NodeMetrics::Log final : public raft::LogStore {
 public:
  Log(raft::LogStore* log, NodeMetrics* metrics) : log_(*log), metrics_(*metrics) {}

  void Append(std::span<const raft::EntryRef> entries) override {
    uint64_t bytes = 0;
    for (const raft::EntryRef& entry : entries) bytes += entry->command.size();
    if (!entries.empty()) last_ = entries.back()->index;
    unsynced_ += entries.size();
    metrics_.log_bytes_.Add(bytes);
    const base::TimePoint began = metrics_.clock_->Now();
    metrics_.write_stages_.Passed(WriteStages::kQueue, last_, began);
    log_.Append(entries);
    metrics_.log_write_duration_.Add(metrics_.clock_->Now() - began);
  }

  void Sync() override {
    const base::TimePoint began = metrics_.clock_->Now();
    log_.Sync();
    const base::TimePoint now = metrics_.clock_->Now();
    metrics_.log_sync_duration_.Add(now - began);
    metrics_.entries_per_sync_.Add(std::exchange(unsynced_, 0));
    metrics_.write_stages_.Passed(WriteStages::kLog, last_, now);
  }

  absl::StatusOr<std::vector<raft::EntryRef>> Read(raft::Index from, size_t bytes_max) override {
    return log_.Read(from, bytes_max);
  }
  void Restart(raft::LogPosition base) override { log_.Restart(base); }
  raft::LogPosition Release(raft::Index through) override { return log_.Release(through); }

 private:
  raft::LogStore& log_;
  NodeMetrics& metrics_;
  // Used by the log thread only.
  uint64_t unsynced_ = 0;
  raft::Index last_;
};

class NodeMetrics::Machine final : public raft::StateMachine {
 public:
  Machine(raft::StateMachine* machine, NodeMetrics* metrics)
      : machine_(*machine), metrics_(*metrics) {}

  void Apply(std::span<const raft::ApplyItem> items,
             std::vector<raft::ApplyResult>* results) override {
    const base::TimePoint began = metrics_.clock_->Now();
    machine_.Apply(items, results);
    const base::TimePoint now = metrics_.clock_->Now();
    if (now - began > kSlowApply) metrics_.slow_batches_.Add();
    if (items.empty() || results->size() != items.size()) return;
    metrics_.write_stages_.Passed(WriteStages::kQuorum, items.back().entry->index, began);
    metrics_.write_stages_.Passed(WriteStages::kApply, items.back().entry->index, now);
    // A batch is one write of the engine, so its entries share its time equally.
    const base::Duration share = (now - began) / items.size();
    for (size_t i = 0; i < items.size(); ++i) {
      const raft::Entry& entry = *items[i].entry;
      if (Operation* operation = metrics_.OperationOf(entry)) {
        ((*results)[i].status.ok() ? operation->succeeded : operation->failed).Add(share);
      }
    }
  }

  raft::LogPosition applied() const override { return machine_.applied(); }
  raft::StateDigest digest() const override { return machine_.digest(); }
  raft::StateDigest idle_digest() const override { return machine_.idle_digest(); }
  bool lost() const override { return machine_.lost(); }
  void DeclareLost(const absl::Status& why) const override { machine_.DeclareLost(why); }
  absl::StatusOr<raft::InstalledState> Install(uint64_t staged) override {
    ++metrics_.installing_;
    auto installed = machine_.Install(staged);
    --metrics_.installing_;
    return installed;
  }

 private:
  raft::StateMachine& machine_;
  NodeMetrics& metrics_;
};

class NodeMetrics::Snapshots final : public raft::SnapshotTransport {
 public:
  Snapshots(raft::SnapshotTransport* snapshots, NodeMetrics* metrics)
      : snapshots_(*snapshots), metrics_(*metrics) {}

  void SendSnapshot(raft::NodeId peer, raft::Term term, Done done) override {
    const base::TimePoint began = metrics_.clock_->Now();
    {
      std::lock_guard lock(metrics_.mutex_);
      ++metrics_.snapshots_to_[peer].sending;
    }
    snapshots_.SendSnapshot(
        peer, term,
        [this, peer, began, done = std::move(done)](absl::StatusOr<raft::LogPosition> position) {
          Count(peer, position.ok(), metrics_.clock_->Now() - began);
          done(std::move(position));
        });
  }
  void Discard(uint64_t staged) override { snapshots_.Discard(staged); }

 private:
  void Count(raft::NodeId peer, bool ok, base::Duration duration) {
    std::lock_guard lock(metrics_.mutex_);
    SnapshotsTo& to = metrics_.snapshots_to_[peer];
    --to.sending;
    ++(ok ? to.sent : to.failed);
    if (ok) to.duration.Add(duration);
  }

  raft::SnapshotTransport& snapshots_;
  NodeMetrics& metrics_;
};

class NodeMetrics::Requests final : public Replica {
 public:
  Requests(Replica* replica, NodeMetrics* metrics) : replica_(*replica), metrics_(*metrics) {}

  void Publish(std::string command, base::TimePoint deadline, raft::PublishDone done) override {
    replica_.Publish(std::move(command), deadline, Count(std::move(done)));
  }
  void ChangeConfiguration(std::string command, raft::Index based_on, base::TimePoint deadline,
                           raft::PublishDone done) override {
    replica_.ChangeConfiguration(std::move(command), based_on, deadline, Count(std::move(done)));
  }
  void TransferLeadership(raft::NodeId to) override { replica_.TransferLeadership(to); }
  void ReadIndex(base::TimePoint deadline, raft::ReadDone done) override {
    const base::TimePoint began = metrics_.clock_->Now();
    replica_.ReadIndex(
        deadline, [&metrics = metrics_, began, done = std::move(done)](raft::ReadOutcome outcome) {
          const base::TimePoint now = metrics.clock_->Now();
          const base::Duration duration = now - began;
          metrics.read_duration_.Add(duration);
          metrics.pace_.NoteCall(duration);
          if (duration > kSlowRead) metrics.reads_slow_.Add();
          if (outcome != raft::ReadOutcome::kReady) metrics.reads_failed_.Add();
          const SlowCalls::Delivery delivery(began, now);
          done(outcome);
        });
  }
  void LocalRead(raft::ReadDone done) override { replica_.LocalRead(std::move(done)); }
  raft::NodeStatus status() const override { return replica_.status(); }
  ReplicaMode mode() const override { return replica_.mode(); }

 private:
  raft::PublishDone Count(raft::PublishDone done) {
    metrics_.writes_begun_.Add();
    return [&metrics = metrics_, began = metrics_.clock_->Now(),
            done = std::move(done)](raft::PublishOutcome outcome) {
      metrics.writes_ended_.Add();
      const bool applied = outcome.kind == raft::PublishOutcome::Kind::kApplied;
      if (!applied) {
        metrics.writes_failed_.Add();
        return done(std::move(outcome));
      }
      const base::TimePoint now = metrics.clock_->Now();
      metrics.pace_.NoteCall(now - began);
      metrics.SampleStages(outcome.index, began, now);
      const SlowCalls::Delivery delivery(outcome.index, began);
      done(std::move(outcome));
    };
  }

  Replica& replica_;
  NodeMetrics& metrics_;
};

NodeMetrics::NodeMetrics(const base::Clock* clock)
    : clock_(clock),
      stages_{base::Histogram(std::chrono::microseconds(100), 18),
              base::Histogram(std::chrono::microseconds(100), 18),
              base::Histogram(std::chrono::microseconds(100), 18),
              base::Histogram(std::chrono::microseconds(100), 18)} {
  // etcd names an operation after its message: PutRequest is "Put".
  const auto* command = etcdserverpb::InternalRaftRequest::descriptor();
  for (int i = 0; i < command->field_count(); ++i) {
    const google::protobuf::FieldDescriptor* field = command->field(i);
    if (field->message_type() == nullptr || field->name() == "header") continue;
    auto operation = std::make_unique<Operation>();
    operation->name = std::string(absl::StripSuffix(field->message_type()->name(), "Request"));
    operations_[static_cast<uint32_t>(field->number())] = std::move(operation);
  }
}

NodeMetrics::~NodeMetrics() = default;

raft::NodePorts NodeMetrics::Measure(const raft::NodePorts& ports) {
  log_ = std::make_unique<Log>(ports.log, this);
  machine_ = std::make_unique<Machine>(ports.machine, this);
  snapshots_ = std::make_unique<Snapshots>(ports.snapshots, this);
  raft::NodePorts measured = ports;
  measured.log = log_.get();
  measured.machine = machine_.get();
  measured.snapshots = snapshots_.get();
  measured.observer = this;
  return measured;
}

Replica* NodeMetrics::Measure(Replica* replica) {
  requests_ = std::make_unique<Requests>(replica, this);
  return requests_.get();
}

void NodeMetrics::OnStatus(const raft::NodeStatus& status) {
  const uint64_t leader = status.leader.value();
  if (status.leader == raft::kNobody || last_leader_.exchange(leader) == leader) return;
  leader_changes_.Add();
}

void NodeMetrics::SampleStages(raft::Index entry, base::TimePoint began, base::TimePoint now) {
  base::TimePoint due = next_sample_.load(std::memory_order_relaxed);
  if (now < due || !next_sample_.compare_exchange_strong(due, now + kSampleInterval)) return;
  const auto durations = write_stages_.Of(entry, began);
  if (!durations) return;
  for (int i = 0; i < WriteStages::kStages; ++i) stages_[i].Add((*durations)[i]);
}

NodeMetrics::Operation* NodeMetrics::OperationOf(const raft::Entry& entry) const {
  if (entry.kind != raft::EntryKind::kCommand) return nullptr;
  const auto found = operations_.find(FirstField(entry.command));
  return found == operations_.end() ? nullptr : found->second.get();
}

}  // namespace server

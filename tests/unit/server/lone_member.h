// SPDX-License-Identifier: Apache-2.0
//
// lone_member.h: a member that is its own leader, without threads, disks or a network. The real
// state machine applies each publish at once. Reads are ready at once.

#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "rpc/handler.h"
#include "server/api/key_waiters.h"
#include "server/replica/gate.h"
#include "server/replica/node_replica.h"
#include "store/engine/memory_engine.h"
#include "store/kv_machine.h"

namespace server {

class LoneClock final : public base::Clock {
 public:
  base::TimePoint Now() const override { return now; }
  base::TimePoint now = base::TimePoint(std::chrono::hours(1));
};

// Runs callbacks on the caller's thread, one after the other. A callback that is added by another
// one runs after it, not inside it.
class LoneReplica final : public Replica {
 public:
  LoneReplica() {
    auto machine = store::KvMachine::Open(
        std::make_unique<store::MemoryEngine>(std::make_shared<store::MemoryDisk>()),
        {.cluster_id = 11, .member_id = 22});
    EXPECT_TRUE(machine.ok()) << machine.status();
    machine_ = *std::move(machine);
    node.self = raft::NodeId(22);
    node.leader = raft::NodeId(22);
    node.role = raft::Role::kLeader;
    node.term = raft::Term(4);
  }

  void Publish(std::string command, base::TimePoint, raft::PublishDone done) override {
    Do([this, command = std::move(command), done = std::move(done)] {
      CatchUp();
      done({raft::PublishOutcome::Kind::kApplied, ApplyNow(command)});
    });
  }
  // Applies a command in the middle of another task, as if another thread did it.
  raft::ApplyResult ApplyNow(const std::string& command) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = machine_->applied().index + 1;
    entry->term = node.term;
    entry->command = command;
    const raft::ApplyItem item{entry, true};
    std::vector<raft::ApplyResult> results;
    machine_->Apply({&item, 1}, &results);
    return results.at(0);
  }
  void ChangeConfiguration(std::string, raft::Index, base::TimePoint, raft::PublishDone) override {}
  void TransferLeadership(raft::NodeId) override { ++hand_overs; }
  void ReadIndex(base::TimePoint deadline, raft::ReadDone done) override {
    if (!has_quorum) {
      failed_read_deadlines.push_back(deadline);
      return done(raft::ReadOutcome::kNoLeader);
    }
    CatchUp();
    LocalRead(std::move(done));
  }
  void LocalRead(raft::ReadDone done) override {
    Do([done = std::move(done)] { done(raft::ReadOutcome::kReady); });
  }
  raft::NodeStatus status() const override { return node; }

  store::KvMachine* machine() { return machine_.get(); }
  raft::NodeStatus node;
  int hand_overs = 0;
  // False: linearizable reads fail.
  bool has_quorum = true;
  // A real member would have waited until then.
  std::vector<base::TimePoint> failed_read_deadlines;
  // Commands that are committed, but that this member applies only before its next publish or
  // linearizable read.
  std::vector<std::string> lagging;

 private:
  void CatchUp() {
    for (const std::string& command : std::exchange(lagging, {}))
      EXPECT_TRUE(ApplyNow(command).status.ok());
  }
  void Do(std::function<void()> task) {
    tasks_.push_back(std::move(task));
    if (running_) return;
    running_ = true;
    while (!tasks_.empty()) {
      const std::function<void()> next = std::move(tasks_.front());
      tasks_.pop_front();
      next();
    }
    running_ = false;
  }

  std::unique_ptr<store::KvMachine> machine_;
  std::deque<std::function<void()>> tasks_;
  bool running_ = false;
};

class LoneCall final : public rpc::Call {
 public:
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    const auto found = metadata.find(std::string(name));
    if (found == metadata.end()) return std::nullopt;
    return found->second;
  }
  base::TimePoint deadline() const override { return base::kForever; }
  std::string peer() const override { return "test"; }
  bool cancelled() const override { return gone; }
  void WhenCancelled(std::function<void()> on_cancel) const override { on_cancel_ = on_cancel; }
  void Cancel() {
    gone = true;
    if (on_cancel_) on_cancel_();
  }
  std::map<std::string, std::string> metadata;

 private:
  bool gone = false;
  mutable std::function<void()> on_cancel_;
};

class LoneStream final : public rpc::Stream {
 public:
  std::shared_ptr<rpc::MemoryAccount> account() const override { return memory_account; }
  std::string_view method() const override { return "/test.Lone/Stream"; }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    if (name == "hasleader" && hasleader) return "true";
    const auto found = metadata.find(std::string(name));
    if (found == metadata.end()) return std::nullopt;
    return found->second;
  }
  base::TimePoint deadline() const override { return base::kForever; }
  std::string peer() const override { return "test"; }
  bool cancelled() const override { return false; }
  size_t Write(std::string message) override {
    written.push_back(std::move(message));
    return unread;
  }
  void Finish(absl::Status status) override {
    if (!finished) finished = std::move(status);
  }
  void Abort(absl::Status status) override {
    aborted = !finished;
    Finish(std::move(status));
  }
  void EndIfUnread() override { ends_if_unread = true; }

  bool hasleader = false;
  std::map<std::string, std::string> metadata;
  std::vector<std::string> written;
  // The result of Write: the number of bytes in the queue.
  size_t unread = 0;
  std::optional<absl::Status> finished;
  bool aborted = false;
  bool ends_if_unread = false;
  std::shared_ptr<rpc::MemoryAccount> memory_account;
};

// Calls a unary method. `result` and `response` are set when `ended` is true.
template <typename Response>
struct Asked {
  template <typename Request>
  Asked(const auto& registry, const std::string& path, const Request& request,
        const std::map<std::string, std::string>& metadata = {}) {
    call.metadata = metadata;
    const auto& handler = std::get<rpc::UnaryHandler>(*registry.Find(path));
    handler(call, request.SerializeAsString(), [this](absl::Status status, std::string bytes) {
      EXPECT_FALSE(ended) << "the call has ended twice";
      ended = true;
      result = status;
      EXPECT_TRUE(response.ParseFromString(bytes));
    });
  }

  LoneCall call;
  bool ended = false;
  absl::Status result;
  Response response;
};

}  // namespace server

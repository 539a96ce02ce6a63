// SPDX-License-Identifier: Apache-2.0
//
// state_scenario.h: one random life of a KvMachine on RocksDB with tiny buffers, blocks and files.
//
// It mixes requests, reads, background work, rights, limits, alarms, policies, retention,
// snapshots, restores, restarts and flipped bits. It has one thread. But at any read of the engine,
// it may do the work of the server's other threads.
//
// Each answer must equal that of VersionModel. The only exception is damage, and only if a bit of
// this state was flipped and the state then counts as lost.
//
// The seed decides the steps. RocksDB's threads decide when files are merged, so a seed may need
// several runs to fail again.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/random.h"
#include "store/kv_machine.h"
#include "tests/unit/store/guard_model.h"
#include "tests/unit/store/model_reads.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/retention_model.h"
#include "tests/unit/store/version_model.h"

namespace store {

// How often each thing has happened.
using Happened = std::map<std::string, int>;

class StateScenario {
 public:
  // Creates `directory`, and removes it in the end. `happened` must outlive this.
  StateScenario(uint64_t seed, std::string directory, Happened* happened);
  ~StateScenario();

  // The error says what went wrong in which step.
  absl::Status Run(int steps);
  // Only policies, writes and leases, which Run seldom brings together. A seed always takes the
  // same course.
  absl::Status RunReviews(int steps);

 private:
  // The thread of the server whose work is being done.
  enum class Thread { kNone, kApply, kRead, kUpkeep };

  struct Logged {
    raft::EntryRef entry;
    etcdserverpb::InternalRaftRequest request;
    // Nothing if the model does not know this kind of request. Only the refusal is compared then.
    std::optional<std::string> answer;
    std::string refusal;
    // The state hash after this entry. 0 until it was the last one of a batch.
    uint64_t state_hash = 0;
    // That of the write that a verdict has caused, or 0.
    int64_t undone_as = 0;
  };

  absl::Status Step();
  // Does `work`, during which the other threads may interrupt.
  absl::Status On(Thread thread, absl::FunctionRef<absl::Status()> work);
  void Interrupt(double probability);
  // OK if `result` and that of the interruptions are OK, or are damage that may be reported.
  absl::Status Judge(const absl::Status& result);

  void Append(const etcdserverpb::InternalRaftRequest& request);
  void AppendFormat(base::Format format);
  void AppendCompaction(int64_t revision);
  void AppendReadOfOldest();
  absl::Status Write();
  absl::Status SetLimit();
  // Changes policies and proposals, with writes in between.
  absl::Status Review();
  // Perhaps changes a rule, and runs the leader's pass.
  absl::Status Retain();
  // Unless `is_quiet`, it has writes between its steps, and may be cut off.
  absl::Status Pass(bool is_quiet);
  // Compacts everything. The quota and the files must then follow the live data.
  absl::Status CheckSpace();
  int64_t NowMs() const { return static_cast<int64_t>(log_.size()) * 500; }
  // Applies the entries that the machine lacks, in random batches.
  absl::Status CatchUp();
  absl::Status Upkeep();
  absl::Status Reclaim();
  absl::Status FinishCompaction();
  // No entry is applied between a compaction and the end of its background work.
  absl::Status CompactWhileIdle();
  ModelReads Reads();
  absl::Status Read();
  absl::Status CheckHash();

  void FlipRandomBit();
  absl::StatusOr<std::unique_ptr<Engine>> OpenEngine(const std::string& directory);
  absl::Status Restart();
  // Makes a checkpoint, copies it like a snapshot, and continues with the copy.
  absl::Status MoveToSnapshot();
  // Continues with a restored backup.
  absl::Status MoveToBackup();
  // Continues with the last snapshot, as if another member had sent it.
  absl::Status Repair();
  // Keeps a copy of the state for Repair, and installs it.
  absl::Status KeepAndInstall(const std::string& directory);
  absl::Status Install(const std::string& directory);
  std::string NewStatePath() { return root_ + "/state-" + std::to_string(++states_); }

  base::Random random_;
  const std::string root_;
  Happened& happened_;
  const bool flips_bits_;
  // The cluster has history from the start, and uses retention.
  const bool retains_;
  bool has_policies_ = false;
  VersionModel model_;
  RetentionModel retention_{&model_, &random_};
  GuardModel guards_{&model_, &random_};
  const RandomRequests::Sizes sizes_;
  RandomRequests requests_;
  std::vector<Logged> log_;
  // HashKV by revision.
  std::map<int64_t, uint32_t> kv_hashes_;

  int states_ = 0;
  std::string state_;
  // A bit in state_ was flipped.
  bool flipped_ = false;
  Thread running_ = Thread::kNone;
  // The first error of an interruption since the last Judge.
  absl::Status interrupted_;
  std::unique_ptr<KvMachine> machine_;
};

}  // namespace store

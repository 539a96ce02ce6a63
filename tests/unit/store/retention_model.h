// SPDX-License-Identifier: Apache-2.0
//
// retention_model.h: what retention rules promise, computed from all changes of a VersionModel, and
// checks of a KvMachine's history against it.
//
// Errors: Internal for a wrong answer; otherwise those of the machine.

#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/random.h"
#include "store/kv_machine.h"
#include "tests/unit/store/version_model.h"

namespace store {

// Does the leader's work. `apply` must apply each step to the machine.
void RunRetentionPass(const KvMachine& machine,
                      absl::FunctionRef<void(const etcdserverpb::InternalRaftRequest&)> apply,
                      int step_records = 1000);

class RetentionModel {
 public:
  // By key: the number of its oldest changes.
  using Counts = std::map<std::string, size_t>;

  // Both must outlive this.
  RetentionModel(const VersionModel* model, base::Random* random)
      : model_(*model), random_(*random) {}

  // Must be called after each request that the VersionModel has applied.
  void NoteTime(int64_t time_ms) { times_.emplace(model_.revision(), time_ms); }
  // A command that is not refused.
  datum::retention::Command NextCommand();
  bool is_finished() const { return is_finished_; }

  // Returns what the pass must drop.
  Counts BeginPass(int64_t now_ms);
  void NotePurged() { purged_prefixes_.clear(); }
  void NoteFinished();
  // After a whole pass, nothing of `dropped` may be left.
  absl::Status CheckDropped(const KvMachine& machine, const Counts& dropped) const;

  // After a compaction of everything and a pass: each retained byte belongs to a change that can be
  // read, and counts towards the quota and its limits.
  absl::Status CheckOwners(const KvMachine& machine) const;

  // These read a random prefix or key, in small pages. The model must not change meanwhile.
  absl::Status CheckHistory(const KvMachine& machine) const;
  absl::Status CheckMoment(const KvMachine& machine) const;

 private:
  struct Rule {
    datum::config::RetentionRule rule;
    bool is_copied = false;
  };
  using Changes = std::vector<mvccpb::KeyValue>;

  std::map<std::string, Changes> ChangesByKey() const;
  const Rule* RuleOf(const std::string& key) const;
  // The number of changes before the one that is current at the compact revision. A delete counts.
  size_t Compacted(const Changes& changes) const;
  size_t Droppable(const Rule& rule, const Changes& changes, int64_t now_ms) const;
  // The number of oldest changes that the machine need not have.
  size_t MayLack(const std::string& key, const Changes& changes) const;
  absl::StatusOr<Changes> HistoryOf(const KvMachine& machine, const std::string& key,
                                    const std::string& range_end) const;
  std::string RandomPrefix() const;

  const VersionModel& model_;
  base::Random& random_;
  std::map<int64_t, int64_t> times_;
  std::map<std::string, Rule> rules_;
  std::vector<std::string> purged_prefixes_;
  bool is_finished_ = true;
  Counts may_lack_;
};

}  // namespace store

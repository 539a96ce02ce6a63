// SPDX-License-Identifier: Apache-2.0
//
// test_cluster.h: members with real states and archivers, on one committed log and a simulated
// clock. The test decides how far each has applied, and who believes that it leads.

#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/job_pace.h"
#include "proto/membership_change.pb.h"
#include "server/archive/recovery/recovery.h"
#include "server/archive/writer/backup_archiver.h"
#include "server/archive/writer/log_archiver.h"
#include "tests/unit/server/archive/memory_store.h"

namespace server::archive {

// What several clusters share.
struct World final : base::Clock {
  World();
  ~World() override;

  base::TimePoint Now() const override { return now; }
  int64_t CalendarMs() const {
    return began_ms + clock_error_ms + now.time_since_epoch() / std::chrono::milliseconds(1);
  }
  std::string NewPath();

  // The records of that moment, as RecordsToRestore has them.
  absl::StatusOr<std::string> Restore(const Target& target);

  base::TimePoint now;
  const int64_t began_ms;
  int64_t clock_error_ms = 0;
  const std::string directory;
  int paths = 0;
  uint64_t ids = 0;
  MemoryStore store;
  std::vector<age::Identity> identities;
  // Runs while an archiver waits.
  std::function<void()> meanwhile = [] {};
};

inline constexpr base::Duration kTestBackupInterval = std::chrono::seconds(30);
inline constexpr base::Duration kTestWindow = std::chrono::minutes(2);

class TestCluster;

class TestMember final : public raft::LogStore {
 public:
  TestMember(TestCluster* cluster, uint64_t id, const std::string& state);

  // Forgets what it knew of the archive.
  void Reboot();
  void Apply(size_t count = SIZE_MAX);
  absl::Status Step() { return log->Step(LogArchiver::Urgency::kWhenDue).status(); }
  // Applies all, and steps both archivers after a tick.
  absl::Status Tick();

  absl::StatusOr<std::vector<raft::EntryRef>> Read(raft::Index from, size_t bytes_max) override;
  raft::LogPosition Release(raft::Index through) override;
  void Append(std::span<const raft::EntryRef> /*entries*/) override {}
  void Sync() override {}
  void Restart(raft::LogPosition /*base*/) override {}

  uint64_t id() const { return id_; }

  raft::NodeId leader{1};
  std::unique_ptr<store::KvMachine> machine;
  std::optional<LogArchiver> log;
  std::optional<BackupArchiver> backups;

 private:
  friend class TestCluster;

  absl::Status ChangeAncestry(absl::FunctionRef<void(store::Ancestry*)> change);

  TestCluster* const cluster_;
  const uint64_t id_;
  const std::string data_dir_;
  raft::Index released_;
  base::JobPace pace_;
};

class TestCluster {
 public:
  // All clusters have the same id. `on_disks` makes the uuids of their directories.
  TestCluster(World* in, std::string on_disks, size_t size);
  // One member, on the restored directory.
  TestCluster(World* in, const std::string& data_dir);

  // One member, on a copy of the disk of the first member of `original`.
  TestCluster(TestCluster* original, const std::string& url);

  // `is_measured`: the leader commits its tick, as in format 7.
  void SetClock(int64_t error_ms, bool is_measured);
  // Begins the next term.
  void Elect();

  void Commit(raft::EntryKind kind, std::string command);
  // Each takes a millisecond.
  void Commit(etcdserverpb::InternalRaftRequest request);
  void Commit(const std::string& text);
  void Commit(const datum::membership::MembershipChange& change,
              std::vector<raft::NodeId> learners);

  TestMember& operator[](size_t i) { return members[i]; }

  World* const world;
  const std::string disks;
  // What the members advertise after their next Reboot.
  std::vector<std::string> own_urls;
  std::string archive_url = "memory";
  base::Duration window = kTestWindow;
  // As in format 7. That adds entries to the log.
  bool names_history = false;
  raft::Term term{1};
  std::vector<raft::EntryRef> entries;
  std::vector<age::Recipient> recipients;
  std::deque<TestMember> members;
};

}  // namespace server::archive

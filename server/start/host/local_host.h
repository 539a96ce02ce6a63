// SPDX-License-Identifier: Apache-2.0
//
// local_host.h: the real disks and the real network of a start.
//
// With --dry-run it opens no port, takes no lock, and writes only temporary files elsewhere. The
// caller must then not call Stage, and Change only on a copy.
//
// Threads: one.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/file.h"
#include "server/archive/objects/object_store.h"
#include "server/backups/copies.h"
#include "server/disk/data_dir.h"
#include "server/start/host/peer_prober.h"
#include "server/start/starter.h"
#include "store/log/promises.h"

namespace server::start {

// What a start needs from the process around it.
struct Surroundings {
  const Config& config;
  const TlsContexts& tls;
  const base::Clock* clock = nullptr;
  // The archive that a member would write to, or null.
  archive::ObjectStore* archive = nullptr;
  std::function<bool()> stop_asked;
  // See TakeoverContext::on_progress.
  std::function<void()> takes_over;
  // The data directory is a dry run's own copy.
  bool is_copy = false;
};

class LocalHost final : public Host {
 public:
  // `around` must outlive this object.
  explicit LocalHost(const Surroundings* around)
      : around_(*around), config_(around->config), prober_(around->tls, around->clock) {}
  ~LocalHost() override;

  absl::StatusOr<Directory> Inspect() override;
  std::optional<uint64_t> FreeBytes() override;
  absl::StatusOr<UnnotedEntries> ReadLog() override;
  Contents ReadContents() override;
  Traces ReadBackups() override;
  Traces ReadArchive() override;
  absl::StatusOr<FirstStart> PlanFirstStart(const Identity& identity) override;
  absl::StatusOr<Source> FindSource(const Identity& identity) override;
  absl::Status Show(EarlyAnswers answers) override;
  Answers Look(const Facts& facts, bool for_leader) override;
  Answers Introduce(const std::map<std::string, IntroduceRequest>& requests) override;
  absl::StatusOr<Staged> Stage(const Identity& identity, const RestorePlan& plan) override;
  void Unstage() override;
  absl::Status Record(const Decision& decision) override;
  absl::Status Change(const Decision& decision, const Directory& directory) override;

  // The users that ReadContents has found. Null before that call, and if the data cannot be read.
  const std::shared_ptr<const store::AuthView>& users() const { return users_; }
  // See TakeOverDirectory.
  std::shared_ptr<void> etcd_lock() const { return etcd_lock_; }

 private:
  bool is_read_only() const { return config_.dry_run && !around_.is_copy; }
  absl::Status Lock();
  absl::Status Swap(const Decision& decision);
  // The path of an empty directory, which is deleted with the last copy of the pointer.
  absl::StatusOr<std::shared_ptr<const std::string>> Scratch();

  const Surroundings& around_;
  const Config& config_;
  base::PosixFileSystem files_;
  // Both are opened at their first use, and closed by each change.
  std::unique_ptr<DataDir> directory_;
  std::unique_ptr<store::Promises> promises_;
  std::shared_ptr<void> etcd_lock_;
  std::optional<int64_t> highest_revision_;
  std::shared_ptr<const store::AuthView> users_;
  PeerProber prober_;
  std::mutex mutex_;
  EarlyAnswers answers_;  // guarded by mutex_
  std::unique_ptr<WaitingPort> port_;
};

}  // namespace server::start

// SPDX-License-Identifier: Apache-2.0
//
// standby.h: the role of a server with --standby-of. It applies the archive of another cluster, the
// primary, and serves reads. A promotion makes it a new cluster that replaces the primary.
//
// Threads: one of its own follows the archive.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/worker.h"
#include "server/archive/layout/catalog.h"
#include "server/archive/layout/timeline.h"
#include "server/archive/role.h"
#include "server/archive/standby/follower.h"
#include "server/archive/standby/watched_store.h"

namespace server::archive {

class Standby final : public Role {
 public:
  struct Parts {
    const Config* config = nullptr;
    Storage* storage = nullptr;
    const base::Clock* clock = nullptr;
    // Makes the server start again, so that PrepareStandby does the next step.
    std::function<void()> restart;
  };

  Standby(Parts parts, std::unique_ptr<ObjectStore> store, StandbyState state);

  void Start() override;
  // False until the standby has caught up or is stuck. A full backup alone has old values and
  // rights.
  bool MayServe() const override { return may_serve_; }
  void Stop() override;
  StatusResponse Status() const override;
  absl::Status BackUp() override;
  absl::StatusOr<SwitchResponse> HandOver() override;
  absl::StatusOr<SwitchResponse> Claim(bool force) override;
  absl::StatusOr<SwitchResponse> Promote(bool force) override;

 private:
  // Returns the pause before the next step, or nothing before a restart.
  std::optional<base::Duration> Step();

  // The watchdog of a forced promotion: cancels the store if nothing arrives for a while. Runs
  // until `done` is stopped.
  void GiveUpIfSilent(base::Worker* done);
  // These require work_mutex_.
  base::Duration PollPause() const;
  absl::StatusOr<bool> Follow();
  absl::Status PollHead();
  absl::Status NoteProgress();
  absl::Status CatchUp();
  // If the follower is stuck, loads a full backup from after that point, if there is one.
  absl::Status Reload();
  absl::Status TakeArchive(bool force, std::string* warning);
  // The revision at which the promoted cluster begins.
  absl::StatusOr<int64_t> FirstRevision(Answer answer) const;
  // Makes the promotion durable, and restarts the server as a cluster.
  absl::Status Commit(int64_t revision, bool has_archive);

  // True if an earlier attempt has taken the archive.
  bool OwnsArchive() const { return IsSameCluster(chain_.head().owner(), self_); }

  const Parts parts_;
  const std::unique_ptr<WatchedStore> store_;
  Owner self_;

  // Held while a step waits for the archive.
  std::mutex work_mutex_;
  std::atomic<bool> promotion_waits_ = false;
  std::atomic<bool> has_given_up_ = false;
  StandbyState state_;
  std::atomic<bool> may_serve_ = state_.has_caught_up();
  base::TimePoint followed_at_ = parts_.clock->Now();
  // When the revision has last changed.
  base::TimePoint written_at_ = base::TimePoint::min();
  Follower follower_;
  Chain chain_;
  Pin pin_;
  base::TimePoint head_poll_due_ = base::TimePoint::min();
  base::Duration reload_pause_{};
  base::TimePoint reload_due_ = base::TimePoint::min();
  Attempts attempts_{"following the archive"};

  // Guards the next two.
  mutable std::mutex mutex_;
  Link last_;
  // When the archive last had nothing more.
  int64_t caught_up_at_ms_ = 0;

  base::Worker worker_;
};

}  // namespace server::archive

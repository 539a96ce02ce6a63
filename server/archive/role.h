// SPDX-License-Identifier: Apache-2.0
//
// role.h: what a server does with an archive: a member writes it, and a standby follows it.
//
// Threads: Status and BackUp from any. HandOver, Claim and Promote (the "switches") from one, and
//          they may wait for the archive. The rest from the thread that starts and stops the
//          server.

#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/archive.pb.h"

namespace server::archive {

using datum::archive::StatusResponse;
using datum::archive::SwitchResponse;

// proto/archive.proto describes the functions.
class Role {
 public:
  virtual ~Role() = default;

  virtual void Start() = 0;
  // Clients must not come before this is true.
  virtual bool MayServe() const { return true; }
  // Requires: the node does not run. A switch that still runs ends soon.
  virtual void Stop() = 0;

  virtual StatusResponse Status() const = 0;
  virtual absl::Status BackUp() = 0;

  virtual absl::StatusOr<SwitchResponse> HandOver() = 0;
  virtual absl::StatusOr<SwitchResponse> Claim(bool force) = 0;
  virtual absl::StatusOr<SwitchResponse> Promote(bool force) {
    return absl::FailedPreconditionError("this server is a member of a cluster, and no standby");
  }
};

// The outcome of a step that is repeated. Logs a lasting failure once a minute. Threads: any.
class Attempts {
 public:
  // `what` begins the log lines.
  explicit Attempts(std::string what) : what_(std::move(what)) {}

  void Note(const absl::Status& outcome);
  void AddTo(StatusResponse* status) const;

 private:
  const std::string what_;
  mutable std::mutex mutex_;
  absl::Status last_;
  uint64_t failures_ = 0;
  base::TimePoint logged_at_;
};

}  // namespace server::archive

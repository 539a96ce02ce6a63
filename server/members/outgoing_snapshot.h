// SPDX-License-Identifier: Apache-2.0
//
// outgoing_snapshot.h: the calls with which one checkpoint goes to one peer.
//
// Threads: one.
// Errors:  those of the calls and of the disk.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/job_pace.h"
#include "base/version.h"
#include "raft/core/types.h"
#include "rpc/client/unary_client.h"

namespace server {

struct PeerAddress {
  std::string address;  // "host:port"
  // Identifies this member (PeerTransport::MetadataFor).
  std::map<std::string, std::string> metadata;
  // It is not going to vote.
  bool is_learner = false;
};

// What a transfer needs of the member that sends.
struct SnapshotOrigin {
  base::JobPace* pace = nullptr;
  // Called if this file of the checkpoint is damaged.
  std::function<void(const std::string& path, const absl::Status&)> on_damage;
  std::function<raft::Index()> first_in_log;
  std::function<bool()> is_short_of_space;
};

struct OutgoingSnapshot {
  std::string directory;
  base::Format format = base::kUnstatedFormat;
  raft::Term term;
  PeerAddress peer;
  rpc::UnaryClient* client = nullptr;
  SnapshotOrigin origin;
  // Waits until so many more bytes may be sent.
  std::function<void(uint64_t bytes)> wait_for_rate;
};

// Sends the bytes that the peer lacks. Returns the position of the state.
absl::StatusOr<raft::LogPosition> SendCheckpoint(const OutgoingSnapshot& snapshot);

}  // namespace server

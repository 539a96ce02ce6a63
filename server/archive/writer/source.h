// SPDX-License-Identifier: Apache-2.0
//
// source.h: the member whose data is archived.
//
// Threads: any.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/age/keys.h"
#include "raft/node/node.h"
#include "server/archive/writer/ownership.h"
#include "store/kv_machine.h"

namespace server::archive {

struct Source {
  // The position of the member's state. Errors: Unavailable if the state is lost.
  absl::StatusOr<Point> Applied() const;

  // The facts that follow from the member's state and flags. A lost state gives fewer.
  Facts ReadFacts() const;

  // The keys to encrypt for. Errors: also FailedPrecondition if there are none, and the archive of
  // `head` is encrypted.
  absl::StatusOr<std::vector<age::Recipient>> RecipientsFor(const Link& head) const;

  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  std::string data_dir_uuid;
  // The peer and client URLs that its flags advertise.
  std::vector<std::string> own_urls;
  store::KvMachine* machine = nullptr;
  raft::LogStore* log = nullptr;
  // See raft::LogBarrier.
  std::function<void()> await_log = [] {};
  std::function<raft::NodeStatus()> status;
  const base::Clock* clock = nullptr;
  std::function<int64_t()> calendar_ms;
  std::function<absl::StatusOr<std::vector<age::Recipient>>()> recipients;
  // Commits and applies an entry that changes nothing, and that no copy of the cluster has.
  std::function<absl::Status()> mark_log;
  Wait wait;
};

Point PointOf(const store::AppliedRecord& numbers, int64_t time_ms);

}  // namespace server::archive

// SPDX-License-Identifier: Apache-2.0
//
// workbench.h: the readers, appliers and pending writes with which KvMachine applies a batch of
// entries. When another state replaces the current one, KvMachine makes a new Workbench.
//
// Threads: the one that has reserved the workbench.

#pragma once

#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "base/status.h"
#include "store/batch_parts.h"
#include "store/entry_hash.h"
#include "store/format/command_decoder.h"
#include "store/format/state_format.h"
#include "store/format/state_hash.h"
#include "store/kv/lease.h"
#include "store/kv_machine.h"
#include "store/members/membership_applier.h"
#include "store/request_applier.h"
#include "store/versions/pending_writes.h"

namespace store {

struct KvMachine::Workbench {
  Workbench(std::shared_ptr<Backing> kept_in, const KvMachineOptions& options,
            const AppliedRecord& found, ClusterRecord* cluster, AuthTable* auth, LimitTable* limits)
      : backing(std::move(kept_in)),
        numbers(found),
        view(backing->engine->NewIndexView()),
        // Most datums that are read here are replaced at once.
        newest(view.get(), backing->engine.get(), CachedReader::Missing::kRead),
        state(&newest, backing->engine.get()),
        pending(&state),
        requests({options.cluster_id, options.member_id}, &pending,
                 History(&pending, backing->compaction.dropped_to()), &numbers, &leases, cluster,
                 auth, limits),
        memberships({options.cluster_id, options.member_id}, &pending, cluster),
        part_bytes(options.part_bytes) {
    requests.writer()->set_on_change(
        [this] { return pending.bytes() < part_ends_at ? absl::OkStatus() : WritePart(); });
    requests.writer()->set_overflow(backing->engine.get());
  }

  void SetFormat(base::Format to, const KvMachineOptions& options) {
    format = to;
    requests.writer()->set_value_layout(ValueLayout::Of(to, options.apart_bytes_min));
    if (to >= kFormatOfHistory) requests.writer()->RecordOrigins();
    if (to >= kFormatOfCountedHistory) requests.retention()->CountHistory();
    if (to >= kFormatOfClock) requests.retention()->RecordClock();
    if (to >= kFormatOfReviews) requests.policies()->KeepReviews();
    if (to >= kFormatOfSeats) requests.policies()->UseSeats();
  }

  void RenewView() {
    view = backing->engine->NewIndexView();
    newest.set_view(view.get());
  }

  // Passes the entry's new writes to the cache and to the hash.
  void TakeWrites(const absl::Status& result) {
    const std::span<const WriteOperation> writes = pending.operations().subspan(taken_writes);
    taken_writes += writes.size();
    backing->engine->UpdateCache(writes);
    if (!hash.has_value()) hash = BeginEntryHash(numbers, *entry, result);
    FoldWrites(writes, &*hash);
  }

  absl::Status WritePart() {
    // An entry that has written is not refused any more.
    TakeWrites(absl::OkStatus());
    if (!parts.has_value()) parts.emplace(backing->engine.get());
    RETURN_IF_ERROR(parts->Write(pending.operations(), *view));
    pending.Clear();
    taken_writes = 0;
    part_ends_at = part_bytes;
    RenewView();
    return absl::OkStatus();
  }

  const std::shared_ptr<Backing> backing;
  AppliedRecord numbers;
  base::Format format = base::kUnstatedFormat;
  LeaseTable leases;
  // The state without the pending writes.
  std::shared_ptr<const IndexView> view;
  CachedReader newest;
  NewestHistoryReader state;
  PendingWrites pending;
  RequestApplier requests;
  MembershipApplier memberships;
  CommandDecoder commands;
  // The entry that is being applied, and its hash with the first `taken_writes` pending writes.
  const raft::Entry* entry = nullptr;
  std::optional<StateHash> hash;
  size_t taken_writes = 0;
  const size_t part_bytes;
  // The size of the pending writes at which they are written as a part.
  size_t part_ends_at = SIZE_MAX;
  std::optional<BatchParts> parts;
};

}  // namespace store

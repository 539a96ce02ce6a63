// SPDX-License-Identifier: Apache-2.0
//
// log_archiver.h: appends a member's applied entries to the archive.
//
// Applied entries are the same on all members, and an append is a compare-and-set. So any member
// may append. Normally the leader does, and another member steps in if the archive stands still.
//
// Threads: one at a time.
// Errors:  those of the store; FailedPrecondition if the archive is not this cluster's.

#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/archive/writer/records.h"
#include "server/archive/writer/source.h"
#include "server/archive/writer/upkeep_notes.h"

namespace server::archive {

class LogArchiver {
 public:
  // kAtOnce appends pending entries without waiting for the interval or for the leader.
  enum class Urgency { kWhenDue, kAtOnce };

  LogArchiver(Source source, RecordsOptions records, ObjectStore* store, base::Duration interval,
              base::Duration window)
      : source_(std::move(source)),
        interval_(interval),
        store_(store),
        chain_(store, source_.clock),
        records_(std::move(records), source_.data_dir_uuid, store),
        notes_(window, store, source_.clock) {}

  // Reads the head.
  absl::Status Poll();
  const Link& head() const { return chain_.head(); }
  Relation relation() const;

  // Polls, and appends one object if that is due. True if the next step must not wait.
  absl::StatusOr<bool> Step(Urgency urgency);

  // True if the cluster is idle and the last poll is recent.
  bool MaySkipStep();
  UpkeepNotes& notes() { return notes_; }
  // The archive has lost an object of that run, so the next step notes a gap. Threads: any.
  void EndRun(uint64_t run_id) { damaged_run_ = run_id; }

  // OK if this cluster owns the archive, and the archived log is a prefix of this member's log.
  absl::Status CheckOwner() const;

  // Requires: CheckOwner. Errors: also Aborted if the head has moved.
  absl::Status NoteHandOver();

  // Makes this cluster the owner, and ends a hand-over. Errors: also Aborted; those of AskOwner.
  absl::Status Claim(bool force);

 private:
  // `is_current`: this member has applied all that was committed before the last poll.
  Facts GatherFacts(bool is_current = false) const;
  // Where the log of the owner, or of the silent owner, ends in the archive.
  struct LogEnd {
    uint32_t timeline = 0;
    Point point;
    std::optional<uint32_t> crc;
  };
  LogEnd EndOf(Relation relation) const;
  // True if this cluster's log lacks the archived entry at `end`, so that the two have forked.
  bool LacksEntryAt(const LogEnd& end, bool is_current) const;

  absl::Status Advance(Urgency urgency);
  absl::Status Begin(Move move, const Facts& facts, Order order);
  absl::Status AnswerQuestion(const raft::NodeStatus& node, const Point& applied);
  // Names this member as the writer of the next object, which ends at an applied entry.
  void FillWriterFields(Link* link);
  base::Duration IdlePollInterval() const;
  bool IsObjectDue(const raft::NodeStatus& node, const Point& applied, Urgency urgency) const;
  absl::Status Continue(const raft::NodeStatus& node, Urgency urgency);
  absl::Status Append(const Point& applied, std::span<const raft::EntryRef> entries);
  absl::Status AppendGap(Link link, const Point& applied, const absl::Status& cause);

  // Reads the entries after the head, as many as fit into one object. Errors: OutOfRange, DataLoss.
  absl::StatusOr<std::vector<raft::EntryRef>> ReadEntries(const Point& applied) const;

  // True if an object has been due for that long, and nobody has written one.
  bool HasWaited(base::Duration patience) const {
    return due_since_ + patience <= source_.clock->Now();
  }
  // The checksum of an applied entry, if the log still has it.
  std::optional<uint32_t> OwnCrc(raft::Index index) const;

  const Source source_;
  const base::Duration interval_;
  ObjectStore* const store_;
  Chain chain_;
  Records records_;
  UpkeepNotes notes_;
  // The last head that this process has seen, if it was this cluster's.
  Link owned_;
  // The last timeline that this process has seen the cluster own, and the applied term at that
  // time.
  std::pair<uint32_t, raft::Term> owned_in_;
  std::atomic<uint64_t> damaged_run_ = 0;
  base::Duration upload_time_{};
  // The index and the checksum of an applied entry. It can be large, so it is read only once.
  mutable std::pair<raft::Index, uint32_t> own_entry_;
  // The number of the head, and when this member has first seen it.
  uint64_t seen_ = UINT64_MAX;
  base::TimePoint seen_at_;
  base::TimePoint due_since_;
  // When the last step began, or min() if that step found a problem, and the leader at that time.
  base::TimePoint polled_at_ = base::TimePoint::min();
  raft::NodeId leader_;
};

}  // namespace server::archive

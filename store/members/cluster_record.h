// SPDX-License-Identifier: Apache-2.0
//
// cluster_record.h: the members of the cluster, the removed members, the alarms and the fence.
//
// Stored in the family `applied`; ids are 8 bytes big endian:
//   "member/" id           datum.membership.Member
//   "removed/" id          nothing
//   "configuration"        | index of its entry 8 | the entry's configuration, without payload |
//   "alarm/" id, type 1    nothing
//   "fence"                nothing
// Threads: changes from the apply thread; reads from any.

#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/membership_change.pb.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"
#include "store/versions/pending_writes.h"

namespace store {

using Member = datum::membership::Member;

enum class AlarmKind : uint8_t { kNone = 0, kNoSpace = 1, kCorrupt = 2 };

struct Alarm {
  uint64_t member_id = 0;
  AlarmKind kind = AlarmKind::kNone;
  friend auto operator<=>(const Alarm&, const Alarm&) = default;
};

// A consistent copy.
struct Membership {
  // Sorted by id.
  std::vector<Member> members;
  // The ids of removed members. They are never used again.
  std::set<uint64_t> removed;
  // The newest applied configuration, and the index of its entry. 0: none yet.
  raft::Configuration configuration;
  raft::Index index;
};

class ClusterRecord {
 public:
  // Replaces the contents by those of `state`. Errors: those of the engine's reads, DataLoss.
  absl::Status Load(const Reader& state);
  // Replaces the contents by those of `other`, in one step.
  void TakeFrom(const ClusterRecord& other);

  void SetConfiguration(const raft::Configuration& configuration, raft::Index index,
                        PendingWrites* pending);
  // Adds the member, or replaces the one with the same id.
  void SetMember(Member member, PendingWrites* pending);
  // Requires: it is a member.
  void RemoveMember(uint64_t id, PendingWrites* pending);
  // False if the alarm was already raised, or already cleared.
  bool Raise(Alarm alarm, PendingWrites* pending);
  bool Disarm(Alarm alarm, PendingWrites* pending);
  void SetFence(bool fenced, PendingWrites* pending);

  // Deletes the records of all that was loaded, except for the configuration.
  void DeleteRecords(PendingWrites* pending) const;

  Membership membership() const;
  std::optional<Member> member(uint64_t id) const;
  bool WasRemoved(uint64_t id) const;
  // The alarms of this kind; all of them for kNone.
  std::vector<Alarm> alarms(AlarmKind kind) const;
  bool Raised(AlarmKind kind) const;
  bool fenced() const { return fenced_; }

 private:
  absl::Status LoadMembers(const Reader& state);
  absl::Status LoadAlarms(const Reader& state);
  absl::Status LoadConfiguration(const Reader& state);

  std::atomic<bool> fenced_ = false;
  mutable std::mutex mutex_;
  // The members below are protected by mutex_.
  std::map<uint64_t, Member> members_;
  std::set<uint64_t> removed_;
  raft::Configuration configuration_;
  raft::Index configuration_index_;
  std::set<Alarm> alarms_;
};

// True if the write adds, changes or removes a member.
bool IsMemberRecord(const WriteOperation& write);

}  // namespace store

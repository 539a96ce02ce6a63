// SPDX-License-Identifier: Apache-2.0
//
// no_space_alarm.h: the NOSPACE alarm, and the warnings that come before it.
//
// This member raises the alarm if its disk is nearly full and the others are no quorum with room.
// SpaceGate raises it for the quota. This class clears both kinds when their cause has gone. An
// alarm that a client has raised stays, unless it looks like one of these.
//
// Threads: one, which may wait for the disk.

#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/time.h"
#include "server/replica/quota.h"
#include "server/replica/replica.h"

namespace server {

struct NoSpaceAlarmOptions {
  uint64_t member_id = 0;
  // The timeout for raising or clearing the alarm.
  base::Duration request_timeout;
  // A file that exists while the alarm is this member's own, so that a restart keeps that fact.
  std::string own_path;
  // The last boot had a full disk, so it may have failed to create that file.
  bool may_be_own = false;
  // Asked on the leader: whether that member is down or has stepped back.
  std::function<bool(uint64_t member_id)> is_absent;
};

class NoSpaceAlarm {
 public:
  // All must outlive this object.
  NoSpaceAlarm(NoSpaceAlarmOptions options, Replica* replica, const State* state,
               const Quota* quota);

  // Must be called regularly. Requires: the state contains all alarms that are raised now.
  void Update(base::TimePoint now);

 private:
  void WarnOfQuota(base::TimePoint now);
  void NoteRaised(bool raised);
  // Proposes to raise or clear the alarm of that member.
  void Publish(uint64_t member_id, bool active, base::TimePoint now);

  const NoSpaceAlarmOptions options_;
  Replica* const replica_;
  const State* const state_;
  const Quota* const quota_;
  // An earlier boot has raised the alarm, for an unknown cause.
  bool is_inherited_;
  bool has_file_;
  bool was_for_disk_ = false;
  bool was_raised_ = false;
  // The last times at which the disks and the quota were a cause for an alarm.
  std::optional<base::TimePoint> disk_was_full_at_;
  std::optional<base::TimePoint> quota_was_full_at_;
  base::TimePoint warning_due_ = base::TimePoint::min();
};

}  // namespace server

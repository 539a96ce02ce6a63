// SPDX-License-Identifier: Apache-2.0
//
// outage_clock.h: finds the outages of the lease service, as one member sees them.
//
// The leader confirms renewals with a quorum in regular "rounds". So each round shows that leases
// can be renewed. A long time without a round is an outage, whatever its cause: no quorum, no
// leader, a paused process or a stalled disk.
//
// It has no threads and reads no clock.

#pragma once

#include "base/time.h"

namespace server {

struct LeaseTiming {
  // While leases exist, a leader begins a round this long after the last one, at the latest.
  base::Duration pulse = std::chrono::milliseconds(100);
  // A round that takes longer fails.
  base::Duration round_timeout = std::chrono::milliseconds(400);
  // Clients back off during an outage. So their time to reconnect is as long as the outage was,
  // within these bounds.
  base::Duration grace_min = std::chrono::seconds(2);
  base::Duration grace_max = std::chrono::seconds(5);
};

class OutageClock {
 public:
  explicit OutageClock(const LeaseTiming& timing)
      : timing_(timing), pause_(timing.pulse), next_timeout_(timing.round_timeout) {}

  // Forgets the time since the last round, because it concerns no lease.
  void Restart(base::TimePoint now) { served_at_ = now; }
  // Notes a round. The next one begins within `pause`. Returns the length of the outage that this
  // round ends, or zero.
  base::Duration OnRound(base::TimePoint now, base::Duration pause);

  // Takes effect with the next round, so that a longer timeout cannot hide an outage that has
  // begun.
  void set_round_timeout(base::Duration timeout) { next_timeout_ = timeout; }

  const LeaseTiming& timing() const { return timing_; }
  base::TimePoint round_due() const { return served_at_ + pause_; }
  bool InOutage(base::TimePoint now) const;
  // The time up to which leases have aged: `now`, or the beginning of the outage.
  base::TimePoint AgedUntil(base::TimePoint now) const { return InOutage(now) ? served_at_ : now; }
  // The latest deadline for which a lease may be ended now.
  base::TimePoint ExpiresUntil(base::TimePoint now) const;

 private:
  LeaseTiming timing_;
  base::TimePoint served_at_;
  base::Duration pause_;
  base::Duration next_timeout_;
  // There was no round in this boot yet.
  bool booting_ = true;
  base::Duration grace_{};
  base::TimePoint grace_ends_at_ = base::TimePoint::min();
};

}  // namespace server

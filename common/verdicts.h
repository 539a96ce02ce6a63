// SPDX-License-Identifier: Apache-2.0
//
// verdicts.h: what the applications have made of one change, from a series of listings. The
// leader judges with it, and so does datumctl if the cluster has no wait for its change.
//
// Threads: one.

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "proto/rollout.pb.h"

namespace common {

class Verdicts {
 public:
  // An application leaves a silent member after 5 s. Until then, no member lists it.
  static constexpr base::Duration kTimeToMove = std::chrono::seconds(7);
  // After a fault of the cluster, an application may try a silent member, or be busy, for 30 s.
  static constexpr base::Duration kTimeToReturn = std::chrono::seconds(35);
  // After the first refusal, the others get this time for their reasons.
  static constexpr base::Duration kTimeForReasons = std::chrono::seconds(5);

  using Keys = std::vector<std::pair<std::string, int64_t>>;

  // `keys` has the revision that an application must accept if it follows that key. `revision` is
  // that of the store with the change.
  Verdicts(Keys keys, int64_t revision, base::TimePoint now);

  // For the applications that it has not seen yet.
  void Add(Keys::value_type key);

  // Returns true if a later listing is not worth waiting for. Requires: `accepted_ids` are those of
  // `revision`.
  bool Take(const datum::applications::ListResponse& listing, base::TimePoint now);

  datum::policy::Verdict Result() const;
  // The number of applications that it has seen.
  int size() const { return static_cast<int>(by_id_.size()); }

 private:
  // The ends of connections show a moment before or after the fault of their member.
  static constexpr base::Duration kTimeToNotice = std::chrono::seconds(2);

  enum State { kAccepted, kRestarts, kCanary, kRefused, kPending, kGone };
  struct Verdict {
    State state = kPending;
    // Empty for kAccepted.
    datum::applications::Application application;
  };
  struct Sighting {
    uint64_t member = 0;
    base::TimePoint listed_at{};
    base::TimePoint missed_at = base::kForever;
  };

  static bool IsAcceptance(State state) { return state == kAccepted || state == kRestarts; }
  // 0 if the change does not concern the application.
  int64_t NeededBy(const datum::applications::ReportRequest& report);
  void Judge(const datum::applications::Application& application);
  void FindSurvivor(base::TimePoint now);
  bool WentWithMember(const Sighting& last) const;
  bool MayReturn(Sighting* last, base::TimePoint now) const;
  bool Has(State state) const;
  // Then nobody has judged the stored keys.
  bool HasOnlyCanaries() const { return Has(kCanary) && !Has(kAccepted) && !Has(kRestarts); }

  // Sorted.
  Keys keys_;
  const int64_t revision_;
  std::map<std::string, int64_t> needed_by_prefix_;
  std::map<uint64_t, Verdict> by_id_;
  std::vector<std::string> silent_members_;
  // The last one of each application.
  std::map<uint64_t, Sighting> sightings_;
  // When each member was last unreachable or just removed.
  std::map<uint64_t, base::TimePoint> lost_at_;
  // An application has accepted while none was missing, or has not ended within kTimeToMove.
  bool has_survivor_ = false;
  // Until then, the listed applications that have accepted.
  std::map<uint64_t, base::TimePoint> accepting_since_;
  base::TimePoint listed_at_;
  // The end of the last long gap between listings. Any member may have been lost in that gap.
  base::TimePoint stalled_at_ = base::TimePoint::min();
  base::TimePoint settled_at_{};
  base::TimePoint refused_at_ = base::kForever;
};

}  // namespace common

// SPDX-License-Identifier: Apache-2.0
//
// verdicts.h: finds out from a series of listings which applications have accepted one write,
// refused it, or gone away. The leader uses it, and so does datumctl if the cluster does not wait
// for its write.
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

// The `owner` of the ids that this user reports. 0 without a user.
uint64_t OwnerOf(const std::string& user);
// Sets the keys of the request, unless they are too many.
void AskAbout(const std::vector<std::string>& keys, datum::applications::ListRequest* request);

class Verdicts {
 public:
  // An application leaves a silent member after 5 s. Until then, no member lists it.
  static constexpr base::Duration kTimeToMove = std::chrono::seconds(7);
  // After a fault of the cluster, an application may try a silent member, or be busy, for 30 s.
  static constexpr base::Duration kTimeToReturn = std::chrono::seconds(35);
  // After the first refusal, the other applications get this time to report their reasons.
  static constexpr base::Duration kTimeForReasons = std::chrono::seconds(5);

  using Keys = std::vector<std::pair<std::string, int64_t>>;

  // `keys` has the revision that an application must accept if it follows that key. `revision` is
  // the store's revision after the change.
  Verdicts(Keys keys, int64_t revision, base::TimePoint now);

  // `count` applications were listed before the first Take, so missing ones are gone. With
  // `is_inherited`, the wait has begun under an earlier leader.
  void Expect(int count, bool is_inherited);
  // Adds a key. An application that has accepted already does not become pending again.
  void Add(Keys::value_type key);

  // Returns true if a later listing is not worth waiting for. Requires: the `accepted_ids` of the
  // listing refer to `revision`.
  bool Take(const datum::applications::ListResponse& listing, base::TimePoint now);

  datum::policy::Verdict Result(bool is_late = false) const;
  // The number of applications that it has seen.
  int size() const { return static_cast<int>(by_id_.size()); }

 private:
  // An application may drop out of the listings this long before or after its member fails.
  static constexpr base::Duration kTimeToNotice = std::chrono::seconds(2);

  // The id of an application, and its owner.
  using Id = std::pair<uint64_t, uint64_t>;
  // A bystander reads no changed key. It has accepted, or else it is ignored.
  enum State { kAccepted, kRestarts, kCanary, kBystander, kRefused, kPending, kGone, kIgnored };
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
  // The revision that the application must accept. 0 if the change does not concern it.
  int64_t NeededBy(const datum::applications::ReportRequest& report);
  Id IdOf(uint64_t id, uint64_t owner) const;
  Id IdOf(const datum::applications::Application& application) const {
    return IdOf(application.report().id(), OwnerOf(application.user()));
  }
  void Judge(const datum::applications::Application& application);
  void FindSurvivor(base::TimePoint now);
  bool WentWithMember(const Sighting& last) const;
  bool MayReturn(Sighting* last, base::TimePoint now) const;
  bool Has(State state) const;
  // Canaries run with the values of a rollout, so their acceptance does not test the stored keys.
  bool HasOnlyCanaries() const { return Has(kCanary) && !Has(kAccepted) && !Has(kRestarts); }

  // Sorted.
  Keys keys_;
  const int64_t revision_;
  const base::TimePoint began_;
  // -1 unless Expect was called.
  int expected_ = -1;
  bool is_inherited_ = false;
  std::map<std::string, int64_t> needed_by_prefix_;
  std::map<Id, Verdict> by_id_;
  std::vector<std::string> silent_members_;
  // Where and when each application was last listed.
  std::map<Id, Sighting> sightings_;
  // When each member was last unreachable or just removed.
  std::map<uint64_t, base::TimePoint> lost_at_;
  // True once an acceptance cannot come from a crash loop: no application was gone at that time, or
  // the accepting one has lived for kTimeToMove, or has left only with its member.
  bool has_survivor_ = false;
  // Since when each listed application has accepted. Empty once has_survivor_ is true.
  std::map<Id, base::TimePoint> accepting_since_;
  base::TimePoint listed_at_;
  // The end of the last long gap between listings. Any member may have been lost in that gap.
  base::TimePoint stalled_at_ = base::TimePoint::min();
  base::TimePoint settled_at_{};
  base::TimePoint refused_at_ = base::kForever;
};

}  // namespace common

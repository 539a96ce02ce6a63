// SPDX-License-Identifier: Apache-2.0
//
// lease_book.h: one member's record of all leases: which exist, when each was last renewed, and, on
// the leader, which have expired.
//
// After a boot, this record lacks renewals that were acknowledged before. The member then assumes
// that each lease was renewed when the boot began. This can only make a lease last longer. The
// record is `forgetful` until a leader has sent the renewals (docs/adr/0007). The lease file of the
// earlier boot has more exact times (server/leases/lease_file.h). This class also decides what to
// write to that file.
//
// An outage moves the assumed renewals forward by its length. One member cannot tell an outage from
// its own absence, so it asks for the leader's renewals then too.
//
// It has no threads and reads no clock.

#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/time.h"
#include "proto/disk.pb.h"
#include "proto/peer.pb.h"
#include "server/leases/outage_clock.h"
#include "store/kv/lease.h"

namespace server {

class LeaseBook {
 public:
  struct Lease {
    int64_t ttl_seconds = 0;
    // The last renewal that this member has noted.
    base::TimePoint noted_at = base::TimePoint::min();
    // This member may have missed renewals of this lease, but only renewals before this time. The
    // time becomes earlier when a leader sends the renewals.
    base::TimePoint assumed_at = base::TimePoint::min();
    // The time of this lease in deadlines_; kForever if it is not there.
    base::TimePoint checked_at = base::kForever;
    // The expiry of this lease has been proposed. The lease can no longer be renewed in this term.
    bool doomed = false;
    // The last renewal in the lease file; kForever if the file does not list the lease. If the
    // lease was renewed later, a boot that reads this file would expire it too early.
    base::TimePoint filed_at = base::kForever;

    base::TimePoint renewed_at() const { return std::max(noted_at, assumed_at); }
    base::TimePoint Deadline() const;
  };

  // The time since the last renewal, by lease.
  using Ages = absl::flat_hash_map<int64_t, base::Duration>;

  // `book_id` must be far from those of earlier boots.
  explicit LeaseBook(const LeaseTiming& timing, uint64_t book_id = 0)
      : outages_(timing), book_id_(book_id) {}

  // Loads the leases at the start of a boot, or after a snapshot. `remembered`: the renewals in the
  // lease file, which is not older than the state. The file may list leases whose log entries are
  // not applied yet.
  void Load(const store::LeaseTtls& ttls, base::TimePoint now, Ages remembered = {});
  void Apply(const store::LeaseChange& change, base::TimePoint now);

  // Null if the lease does not exist.
  const Lease* Find(int64_t lease) const;
  size_t size() const { return leases_.size(); }
  // True if acknowledged renewals may be missing here.
  bool forgetful() const { return forgetful_; }
  // True if renewals were moved by an outage that no leader has confirmed.
  bool saw_outage() const { return saw_outage_; }

  // Renews the lease. Returns false if it does not exist or its expiry is proposed.
  bool Note(int64_t lease, base::TimePoint now);
  // Notes that leases can be renewed now, and that the next round begins within `pause`. Returns
  // true if that ends an outage.
  bool NoteRound(base::TimePoint now, base::Duration pause);
  void set_round_timeout(base::Duration timeout) { outages_.set_round_timeout(timeout); }
  const OutageClock& outages() const { return outages_; }
  // Takes part in a round of the leader. Requires: this member has applied an entry of the
  // request's term, and knows no later term.
  datum::peer::LeaseRoundResponse Answer(const datum::peer::LeaseRoundRequest& request,
                                         base::TimePoint now);

  // Notes a renewal before it is forwarded. True if that counts as an answer in a round, as long as
  // id() stays the same. Requires: as for Answer.
  bool NoteAhead(int64_t lease, base::TimePoint now) {
    return !forgetful_ && Note(lease, now) && FiledInTime(lease);
  }
  uint64_t id() const { return book_id_; }

  // Returns the last renewal of each lease, for another member.
  datum::peer::LeaseTable Renewals(base::TimePoint now) const;
  // Takes over the renewals of all leases, which the leader has sent.
  void Adopt(const datum::peer::LeaseTable& renewals, base::TimePoint now);
  // Takes over the renewals that members have sent to this new leader, each with the time at which
  // it arrived. `own_counts`: assumed_at of this member is taken into account too.
  using ReceivedRenewals = std::pair<const datum::peer::LeaseTable*, base::TimePoint>;
  void Settle(const std::vector<ReceivedRenewals>& received, bool own_counts);

  // Says what the next record for the lease file must contain.
  struct Filing {
    // The file is written again. Otherwise the record is appended.
    bool replaces_file = false;
    // Leases that are no longer renewed are added. Otherwise, only wrong times are corrected.
    bool adds_quiet = false;
    // Leases that were renewed more recently are not listed.
    base::Duration quiet_after{};
    // Leases that are renewed regularly are not listed, because their next renewal would have to
    // wait for the disk.
    bool spares_kept_alive = true;
    // This is the last record of this boot, and no more renewals are acknowledged. All leases are
    // listed.
    bool last = false;
  };
  struct News {
    datum::disk::LeaseRecord record;
    // New values of Lease::filed_at, for when the record is durable.
    std::vector<std::pair<int64_t, base::TimePoint>> filed;
    // False if the file would not change.
    bool needed = false;
    uint64_t load = 0;
  };
  News TakeNews(base::TimePoint now, const Filing& filing);
  // Must be called when the record is durable, before the next TakeNews.
  void Filed(const News& news);
  // Must be called when the file has been removed.
  void FileIsGone();
  // Must be called when the file belongs to an earlier boot or to another state. FiledInTime then
  // returns false until there is a new file.
  void AwaitFile() { awaits_file_ = true; }
  bool awaits_file() const { return awaits_file_; }
  // True if a renewal must wait until the file has been corrected.
  bool overtakes_file() const { return overtakes_file_; }
  // True if a boot that reads the file would not expire the lease too early. Only then may this
  // member confirm that it has noted the renewal.
  bool FiledInTime(int64_t lease) const;
  // True if the file lists leases whose log entries are not applied yet.
  bool remembers() const { return !remembered_.empty(); }
  // Must be called when all entries up to the index of the file are applied.
  void StopRemembering() { remembered_.clear(); }

  // Start and stop the search for expired leases. Both clear `doomed` of all leases.
  void WatchDeadlines();
  void IgnoreDeadlines();
  // The earliest time at which a lease may expire.
  base::TimePoint next_due() const;
  // Returns up to `most` leases whose deadline has passed, and marks them as doomed.
  std::vector<int64_t> TakeDue(base::TimePoint now, size_t most);

 private:
  void Begin(int64_t id, Lease* lease, int64_t ttl_seconds, base::TimePoint now);
  void TakeMisfiled(base::TimePoint now, const Filing& filing, News* news);
  void NoteOvertaken(int64_t id, const Lease& lease);
  void Watch(int64_t id, Lease* lease);
  void Unwatch(int64_t id, Lease* lease);

  absl::flat_hash_map<int64_t, Lease> leases_;
  OutageClock outages_;
  // LeaseRoundResponse::book_id.
  uint64_t book_id_;
  bool forgetful_ = true;
  bool saw_outage_ = false;
  bool watching_ = false;
  // The times at which leases are checked: at the deadline or earlier. A renewal does not change
  // this set.
  std::set<std::pair<base::TimePoint, int64_t>> deadlines_;
  // The number of calls of Load. News from before the last call are ignored.
  uint64_t load_ = 0;
  Ages remembered_;
  bool awaits_file_ = false;
  bool overtakes_file_ = false;
  // Leases whose time in the file is wrong: they were renewed since, or do not exist any more.
  std::vector<int64_t> misfiled_;
};

}  // namespace server

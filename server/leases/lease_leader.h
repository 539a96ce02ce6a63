// SPDX-License-Identifier: Apache-2.0
//
// lease_leader.h: the work of a leader on leases. It collects the renewals that earlier leaders
// have acknowledged, acknowledges keep-alives when a quorum has noted them, and finds expired
// leases.
//
// Only the leader of the current term can do this. docs/adr/0007 has the proof.
//
// It has no threads, clock or network. The caller passes in the time and the answers of other
// members, and carries out the Effects.

#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "proto/peer.pb.h"
#include "raft/core/types.h"
#include "server/leases/lease_book.h"

namespace server {

// A pending keep-alive.
struct Renewal {
  int64_t lease = 0;
  base::TimePoint deadline;
  // Another member forwarded it. It is returned to that member and not forwarded again.
  bool forwarded = false;
  // See LeaseKeepAliveBatch.
  raft::NodeId noted_by{};
  raft::Term noted_in{};
  // The leader did not find the lease. A linearizable read has been done since.
  bool checked_again = false;
  // Gets the TTL, or 0 if the lease does not exist.
  std::function<void(absl::StatusOr<int64_t>)> done;
};

struct LeaseLeaderOptions {
  raft::NodeId self;
  uint64_t cluster_id = 0;
  // A new leader waits this long for the answers of all voters. After that a quorum is enough.
  base::Duration gather_patience = std::chrono::milliseconds(200);
  // A member that could not answer is asked again after this pause.
  base::Duration repeat_pause = std::chrono::milliseconds(20);
  // Each member is asked at least this often, so that a restarted member is noticed.
  base::Duration look_pause = std::chrono::seconds(1);
  size_t round_leases_max = 4096;
  size_t questions_per_peer_max = 8;
  // The maximum number of pending proposals of expiries.
  size_t expiries_max = 500;
};

class LeaseLeader {
 public:
  struct Question {
    raft::NodeId to;
    uint64_t number = 0;
    datum::peer::LeaseRoundRequest request;
  };
  struct Effects {
    std::vector<Question> questions;
    std::vector<std::pair<Renewal, absl::StatusOr<int64_t>>> answered;
    // The leases of these keep-alives were not found. The caller must do a linearizable read, set
    // checked_again and add them again.
    std::vector<Renewal> unknown;
    // The expiry of these leases must be proposed in this term. OnExpiryEnded must follow for each.
    std::vector<int64_t> expire;
  };

  LeaseLeader(const LeaseLeaderOptions& options, LeaseBook* book)
      : options_(options), book_(book) {}

  // Must be called before each Advance while this member is the leader of `term`. Requires: it has
  // applied an entry of that term.
  void Lead(raft::Term term, const std::set<raft::NodeId>& voters, base::TimePoint now);
  // This member no longer leads. Returns the pending keep-alives, which another leader may answer.
  std::vector<Renewal> StopLeading();
  bool leads() const { return term_ != raft::Term{}; }
  raft::Term term() const { return term_; }
  // True if this leader has collected all acknowledged renewals.
  bool serves() const { return leads() && !gathering_; }

  void Add(Renewal renewal) {
    (renewal.noted_in == term_ ? noted_ahead_ : waiting_).push_back(std::move(renewal));
  }
  size_t waiting() const { return waiting_.size() + noted_ahead_.size(); }

  // `term` and `number` are those of the question.
  void OnAnswer(raft::NodeId from, raft::Term term, uint64_t number,
                const absl::StatusOr<datum::peer::LeaseRoundResponse>& answer, base::TimePoint now);
  // The proposal of an expiry in that term has ended, with or without success.
  void OnExpiryEnded(raft::Term term, int64_t lease, base::TimePoint now);

  void Advance(base::TimePoint now, Effects* effects);
  // The time at which Advance must be called at the latest.
  base::TimePoint next_due() const;

 private:
  struct Peer {
    size_t in_flight = 0;
    // The last round in which this peer was asked. 0 if it must be asked again, at ask_again_at.
    uint64_t asked_in = 0;
    base::TimePoint ask_again_at = base::TimePoint::min();
    base::TimePoint asked_at = base::TimePoint::min();
    bool forgetful = false;
    uint64_t book_id = 0;
  };
  struct Gathered {
    datum::peer::LeaseTable table;
    base::TimePoint at;
    bool forgetful = false;
    bool has_renewals = false;
  };
  // One question to all voters. While gathering_ is true, it asks for the renewals that they have
  // noted. Later, it sends them new renewals.
  struct Round {
    uint64_t number = 0;
    std::set<raft::NodeId> voters;
    std::set<raft::NodeId> noted;
    bool filed = false;
    std::vector<Renewal> renewals;
    // See unshared_.
    std::vector<int64_t> shared;
  };

  void Gather(base::TimePoint now, Effects* effects);
  // The members whose renewals are used: the first quorum among those that are not forgetful, those
  // that have at most seen an outage, and all that have answered.
  std::set<raft::NodeId> Counted() const;
  void AnswerNotedAhead(base::TimePoint now, Effects* effects);
  void Renew(base::TimePoint now, Effects* effects);
  void BeginRound(base::TimePoint now, Effects* effects);
  void FinishRound(base::TimePoint now, Effects* effects);
  // When a round must begin even without renewals, to show that there is no outage.
  base::TimePoint pulse_due() const;
  void Expire(base::TimePoint now, Effects* effects);
  // True if the expiry of this lease is proposed. False for a new lease with the same id.
  bool IsDoomed(int64_t lease) const;
  void AnswerDoomed(base::TimePoint now, Effects* effects);
  void AskInRound(base::TimePoint now, Effects* effects);
  // Asks members that were not asked for some time, and sends all renewals to forgetful ones.
  void AskQuietMembers(base::TimePoint now, Effects* effects);
  // `number`: the round that the request belongs to, or 0.
  void Ask(raft::NodeId to, uint64_t number, base::TimePoint now,
           datum::peer::LeaseRoundRequest request, Effects* effects);
  // Ends the keep-alives of the round whose deadline has passed.
  void DropLate(base::TimePoint now, Effects* effects);
  // True if LeaseBook::FiledInTime is true for all leases of the round.
  bool RoundIsFiled();
  // True if these members are a quorum of the round's voters, and also of the current voters.
  bool IsQuorum(const std::set<raft::NodeId>& members) const;

  const LeaseLeaderOptions options_;
  LeaseBook* const book_;

  raft::Term term_;
  std::set<raft::NodeId> voters_;
  std::map<raft::NodeId, Peer> peers_;
  bool gathering_ = false;
  base::TimePoint gather_until_;
  std::map<raft::NodeId, Gathered> gathered_;
  uint64_t last_number_ = 0;
  std::optional<Round> round_;

  std::deque<Renewal> waiting_;
  std::deque<Renewal> noted_ahead_;
  // Leases that were renewed without a round. The next round tells the other voters.
  std::vector<int64_t> unshared_;
  // Keep-alives of leases whose expiry is proposed.
  std::vector<Renewal> doomed_;
  size_t expiring_ = 0;
  // Leases whose expiry was proposed without success, by the time of the next attempt.
  std::multimap<base::TimePoint, int64_t> again_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_leader.h"

#include <algorithm>

#include "base/canary.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using datum::peer::LeaseRoundRequest;
using datum::peer::LeaseRoundResponse;

constexpr base::Duration kExpireAgainPause = std::chrono::milliseconds(500);

bool IsMajority(const std::set<raft::NodeId>& of, const std::set<raft::NodeId>& members) {
  const auto in = [&](raft::NodeId id) { return members.count(id) > 0; };
  return 2 * static_cast<size_t>(std::count_if(of.begin(), of.end(), in)) > of.size();
}

}  // namespace

void LeaseLeader::Lead(raft::Term term, const std::set<raft::NodeId>& voters, base::TimePoint now) {
  if (term != term_) {
    for (Renewal& renewal : StopLeading()) waiting_.push_back(std::move(renewal));
    term_ = term;
    gathering_ = true;
    gather_until_ = now + options_.gather_patience;
    round_ = Round{.number = ++last_number_, .voters = voters};
  }
  if (round_ && !std::ranges::includes(voters, round_->voters)) {
    // A removed voter never answers, so the round may never get its quorum. It begins again.
    round_ = Round{.number = ++last_number_,
                   .voters = voters,
                   .renewals = std::move(round_->renewals),
                   .shared = std::move(round_->shared)};
    gathered_.clear();
  }
  voters_ = voters;
  for (const raft::NodeId voter : voters) {
    if (voter != options_.self) peers_.try_emplace(voter);
  }
  std::erase_if(peers_, [&](const auto& item) { return voters.count(item.first) == 0; });
}

std::vector<Renewal> LeaseLeader::StopLeading() {
  std::vector<Renewal> back;
  if (round_) back.swap(round_->renewals);
  std::move(doomed_.begin(), doomed_.end(), std::back_inserter(back));
  std::move(waiting_.begin(), waiting_.end(), std::back_inserter(back));
  std::move(noted_ahead_.begin(), noted_ahead_.end(), std::back_inserter(back));
  noted_ahead_.clear();
  unshared_.clear();
  doomed_.clear();
  waiting_.clear();
  round_.reset();
  gathered_.clear();
  peers_.clear();
  voters_.clear();
  again_.clear();
  expiring_ = 0;
  gathering_ = false;
  if (leads()) book_->IgnoreDeadlines();
  term_ = raft::Term{};
  return back;
}

bool LeaseLeader::IsQuorum(const std::set<raft::NodeId>& members) const {
  return IsMajority(round_->voters, members) && IsMajority(voters_, members);
}

void LeaseLeader::OnAnswer(raft::NodeId from, raft::Term term, uint64_t number,
                           const absl::StatusOr<LeaseRoundResponse>& answer, base::TimePoint now) {
  const auto found = peers_.find(from);
  if (term != term_ || found == peers_.end()) return;
  Peer& peer = found->second;
  if (peer.in_flight > 0) --peer.in_flight;
  if (!answer.ok() || answer->outcome() != LeaseRoundResponse::NOTED) {
    peer.ask_again_at = now + options_.repeat_pause;
    if (peer.asked_in == number) peer.asked_in = 0;
    return;
  }
  peer.forgetful = answer->forgetful();
  peer.book_id = answer->book_id();
  if (!round_ || round_->number != number) return;
  round_->noted.insert(from);
  if (gathering_)
    gathered_[from] = {answer->known(), now, answer->forgetful(), answer->has_renewals()};
}

void LeaseLeader::OnExpiryEnded(raft::Term term, int64_t lease, base::TimePoint now) {
  if (term != term_) return;
  --expiring_;
  // The proposal may still be applied later. So the lease stays doomed, and its expiry is proposed
  // again.
  if (IsDoomed(lease)) again_.emplace(now + kExpireAgainPause, lease);
}

bool LeaseLeader::IsDoomed(int64_t lease) const {
  const LeaseBook::Lease* found = book_->Find(lease);
  return found != nullptr && found->doomed;
}

void LeaseLeader::Advance(base::TimePoint now, Effects* effects) {
  if (!leads()) return;
  if (gathering_) Gather(now, effects);
  if (gathering_) return;
  Expire(now, effects);
  AnswerDoomed(now, effects);
  AnswerNotedAhead(now, effects);
  Renew(now, effects);
  AskQuietMembers(now, effects);
}

void LeaseLeader::Gather(base::TimePoint now, Effects* effects) {
  std::set<raft::NodeId> answered = round_->noted;
  answered.insert(options_.self);
  const bool all = std::includes(answered.begin(), answered.end(), voters_.begin(), voters_.end());
  bool enough = all || (IsQuorum(answered) && now >= gather_until_);
  if (base::Planted("lease-leader-asks-nobody")) enough = true;
  if (!enough) return AskInRound(now, effects);
  const bool was_outage = book_->NoteRound(now, book_->outages().timing().pulse);
  const std::set<raft::NodeId> counted = Counted();
  std::vector<LeaseBook::ReceivedRenewals> received;
  for (const auto& [from, each] : gathered_) {
    // An outage includes the time since the answer.
    if (counted.count(from) > 0) received.push_back({&each.table, was_outage ? now : each.at});
  }
  book_->Settle(received, counted.count(options_.self) > 0);
  book_->WatchDeadlines();
  gathered_.clear();
  round_.reset();
  gathering_ = false;
}

std::set<raft::NodeId> LeaseLeader::Counted() const {
  std::set<raft::NodeId> exact;
  std::set<raft::NodeId> complete;
  std::set<raft::NodeId> all = {options_.self};
  if (!book_->forgetful()) complete.insert(options_.self);
  if (!book_->forgetful() && !book_->saw_outage()) exact.insert(options_.self);
  for (const auto& [from, answer] : gathered_) {
    all.insert(from);
    if (!answer.forgetful || answer.has_renewals) complete.insert(from);
    if (!answer.forgetful) exact.insert(from);
  }
  if (IsQuorum(exact)) return exact;
  return IsQuorum(complete) ? complete : all;
}

// If the forwarder and this leader are a quorum, a round would add nothing.
void LeaseLeader::AnswerNotedAhead(base::TimePoint now, Effects* effects) {
  for (; !noted_ahead_.empty(); noted_ahead_.pop_front()) {
    Renewal& renewal = noted_ahead_.front();
    const int64_t lease = renewal.lease;
    if (unshared_.size() < options_.round_leases_max && !book_->outages().InOutage(now) &&
        IsMajority(voters_, {options_.self, renewal.noted_by}) && book_->NoteAhead(lease, now)) {
      unshared_.push_back(lease);
      effects->answered.push_back({std::move(renewal), book_->Find(lease)->ttl_seconds});
    } else {
      waiting_.push_back(std::move(renewal));
    }
  }
}

void LeaseLeader::Renew(base::TimePoint now, Effects* effects) {
  do {
    if (!round_ && (!waiting_.empty() || now >= pulse_due())) BeginRound(now, effects);
    if (!round_) return;
    AskInRound(now, effects);
    std::set<raft::NodeId> noted = round_->noted;
    if (RoundIsFiled()) noted.insert(options_.self);
    bool is_noted = IsQuorum(noted);
    if (base::Planted("lease-renewal-by-leader-alone")) is_noted = true;
    if (!is_noted) return DropLate(now, effects);
    FinishRound(now, effects);
  } while (true);
}

void LeaseLeader::BeginRound(base::TimePoint now, Effects* effects) {
  Round round{.number = ++last_number_, .voters = voters_};
  while (!waiting_.empty() && round.renewals.size() < options_.round_leases_max) {
    Renewal renewal = std::move(waiting_.front());
    waiting_.pop_front();
    const LeaseBook::Lease* lease = book_->Find(renewal.lease);
    if (lease == nullptr && renewal.checked_again) {
      effects->answered.push_back({std::move(renewal), 0});
    } else if (lease == nullptr) {
      effects->unknown.push_back(std::move(renewal));
    } else if (lease->doomed) {
      doomed_.push_back(std::move(renewal));
    } else {
      // Noted before the other members are asked, because the leader must know every renewal that
      // it acknowledges.
      book_->Note(renewal.lease, now);
      round.renewals.push_back(std::move(renewal));
    }
  }
  if (round.renewals.empty() && now < pulse_due()) return;
  round.shared.swap(unshared_);
  round_ = std::move(round);
}

base::TimePoint LeaseLeader::pulse_due() const {
  return book_->size() == 0 ? base::kForever : book_->outages().round_due();
}

bool LeaseLeader::RoundIsFiled() {
  const auto filed = [&](const Renewal& renewal) { return book_->FiledInTime(renewal.lease); };
  if (!round_->filed) round_->filed = std::ranges::all_of(round_->renewals, filed);
  return round_->filed;
}

void LeaseLeader::FinishRound(base::TimePoint now, Effects* effects) {
  book_->NoteRound(now, book_->outages().timing().pulse);
  for (Renewal& renewal : round_->renewals) {
    // The TTL is 0 if the lease was revoked meanwhile.
    const LeaseBook::Lease* lease = book_->Find(renewal.lease);
    const int64_t ttl = lease == nullptr ? 0 : lease->ttl_seconds;
    effects->answered.push_back({std::move(renewal), ttl});
  }
  round_.reset();
}

void LeaseLeader::DropLate(base::TimePoint now, Effects* effects) {
  // The first renewal is the oldest.
  if (round_->renewals.empty() || now < round_->renewals.front().deadline) return;
  std::vector<Renewal> still;
  for (Renewal& renewal : round_->renewals) {
    if (now < renewal.deadline) {
      still.push_back(std::move(renewal));
    } else {
      effects->answered.push_back({std::move(renewal), ErrorStatus(WireError::kTimeout)});
    }
  }
  round_->renewals.swap(still);
}

void LeaseLeader::Expire(base::TimePoint now, Effects* effects) {
  while (!again_.empty() && again_.begin()->first <= now && expiring_ < options_.expiries_max) {
    const int64_t lease = again_.begin()->second;
    again_.erase(again_.begin());
    if (!IsDoomed(lease)) continue;
    effects->expire.push_back(lease);
    ++expiring_;
  }
  if (expiring_ >= options_.expiries_max) return;
  const base::TimePoint until = book_->outages().ExpiresUntil(now);
  for (const int64_t lease : book_->TakeDue(until, options_.expiries_max - expiring_)) {
    effects->expire.push_back(lease);
    ++expiring_;
  }
}

void LeaseLeader::AnswerDoomed(base::TimePoint now, Effects* effects) {
  std::vector<Renewal> still;
  for (Renewal& renewal : doomed_) {
    const LeaseBook::Lease* lease = book_->Find(renewal.lease);
    if (lease == nullptr) {
      effects->answered.push_back({std::move(renewal), 0});
    } else if (now >= renewal.deadline) {
      effects->answered.push_back({std::move(renewal), ErrorStatus(WireError::kTimeout)});
    } else if (!lease->doomed) {
      // This is a new lease with the same id.
      waiting_.push_back(std::move(renewal));
    } else {
      still.push_back(std::move(renewal));
    }
  }
  doomed_.swap(still);
}

void LeaseLeader::AskInRound(base::TimePoint now, Effects* effects) {
  for (auto& [id, peer] : peers_) {
    if (round_->noted.count(id) > 0 || peer.asked_in == round_->number) continue;
    if (now < peer.ask_again_at || peer.in_flight >= options_.questions_per_peer_max) continue;
    LeaseRoundRequest request;
    request.set_tell(gathering_);
    request.mutable_renewed()->Reserve(static_cast<int>(round_->renewals.size()));
    for (const Renewal& renewal : round_->renewals) request.add_renewed(renewal.lease);
    for (const int64_t lease : round_->shared) request.add_renewed(lease);
    peer.asked_in = round_->number;
    Ask(id, round_->number, now, std::move(request), effects);
  }
}

void LeaseLeader::AskQuietMembers(base::TimePoint now, Effects* effects) {
  for (auto& [id, peer] : peers_) {
    if (peer.in_flight > 0 || now < peer.ask_again_at) continue;
    if (!peer.forgetful && now < peer.asked_at + options_.look_pause) continue;
    Ask(id, 0, now, {}, effects);
  }
}

void LeaseLeader::Ask(raft::NodeId to, uint64_t number, base::TimePoint now,
                      LeaseRoundRequest request, Effects* effects) {
  Peer& peer = peers_.at(to);
  request.set_cluster_id(options_.cluster_id);
  request.set_to(to.value());
  request.set_term(term_.value());
  request.set_pulses(true);
  if (peer.forgetful && !gathering_) {
    *request.mutable_whole() = book_->Renewals(now);
    request.set_book_id(peer.book_id);
    // If this message is lost, the next answer sets it again.
    peer.forgetful = false;
  }
  ++peer.in_flight;
  peer.asked_at = now;
  effects->questions.push_back({to, number, std::move(request)});
}

base::TimePoint LeaseLeader::next_due() const {
  if (!leads()) return base::kForever;
  base::TimePoint due = gathering_ ? gather_until_ : base::kForever;
  for (const auto& [id, peer] : peers_) {
    const bool asked = !round_ || round_->noted.count(id) > 0 || peer.asked_in == round_->number;
    if (peer.in_flight >= options_.questions_per_peer_max) continue;
    if (!asked) due = std::min(due, peer.ask_again_at);
    if (gathering_ || peer.in_flight > 0) continue;
    due = std::min(due, std::max(peer.ask_again_at, peer.asked_at + options_.look_pause));
  }
  if (gathering_) return due;
  if (!round_) due = std::min(due, pulse_due());
  if (!doomed_.empty()) due = std::min(due, doomed_.front().deadline);
  if (round_ && !round_->renewals.empty()) {
    due = std::min(due, round_->renewals.front().deadline);
  }
  if (expiring_ < options_.expiries_max) {
    // A deadline that must wait for a round or a grace is looked at again with each pulse.
    const base::TimePoint deadline = book_->next_due();
    if (book_->outages().ExpiresUntil(deadline) == deadline) due = std::min(due, deadline);
    if (!again_.empty()) due = std::min(due, again_.begin()->first);
  }
  return due;
}

}  // namespace server

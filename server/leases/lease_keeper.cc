// SPDX-License-Identifier: Apache-2.0

#include "server/leases/lease_keeper.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "base/canary.h"
#include "base/random.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using datum::peer::LeaseKeepAliveAnswers;
using datum::peer::LeaseKeepAliveBatch;
using datum::peer::LeaseRoundResponse;

// The maximum number of keep-alives without an answer, on one member.
constexpr size_t kUnansweredMax = 200'000;
// The maximum number of keep-alives in one batch for the leader.
constexpr size_t kForwardLeasesMax = 4096;
// The pause after the leader has not answered, or no longer leads.
constexpr base::Duration kForwardPause = std::chrono::milliseconds(50);
// The queue is searched for expired keep-alives at most this often.
constexpr base::Duration kDropPause = std::chrono::milliseconds(20);
constexpr base::Duration kIdlePause = std::chrono::seconds(1);

constexpr int64_t kTtlUnknown = -1;

// The batches that may be on their way to the leader.
size_t ForwardsMax(base::Duration round_trip) {
  return std::min<size_t>(4 + round_trip / std::chrono::milliseconds(4), 64);
}

LeaseLeaderOptions LeaderOptions(const LeaseKeeper::Parts& parts) {
  LeaseLeaderOptions options;
  options.self = raft::NodeId(parts.peers->identity().self);
  options.cluster_id = parts.peers->identity().cluster_id;
  options.gather_patience = parts.election_timeout / 2;
  return options;
}

}  // namespace

LeaseKeeper::LeaseKeeper(const Parts& parts)
    : parts_(parts),
      book_({.round_timeout = parts.election_timeout}, base::EntropySeed()),
      leader_(LeaderOptions(parts), &book_),
      clients_(parts.dialer) {}

void LeaseKeeper::Load(const store::LeaseTtls& leases, raft::LogPosition applied) {
  std::lock_guard lock(mutex_);
  remembered_to_ = raft::Index{};
  // The file describes this member's own state, not one that it installs later.
  LeaseBook::Ages remembered;
  if (!loaded_) remembered = Recall(applied.index);
  loaded_ = true;
  book_.Load(leases, parts_.clock->Now(), std::move(remembered));
  if (parts_.file != nullptr) book_.AwaitFile();
  applied_ = applied;
  WakeLocked();
}

void LeaseKeeper::OnCommit(std::span<const store::WriteOperation> batch,
                           const store::AppliedRecord& numbers) {
  std::vector<store::LeaseChange> changes;
  store::ForEachLeaseChange(batch,
                            [&](const store::LeaseChange& change) { changes.push_back(change); });
  Apply(changes, numbers.applied);
}

void LeaseKeeper::Apply(std::span<const store::LeaseChange> changes, raft::LogPosition applied) {
  std::lock_guard lock(mutex_);
  const bool new_term = applied.term != applied_.term;
  applied_ = applied;
  const base::TimePoint now = parts_.clock->Now();
  for (const store::LeaseChange& change : changes) book_.Apply(change, now);
  if (book_.remembers() && applied_.index >= remembered_to_) {
    book_.StopRemembering();
    file_wake_.notify_one();
  }
  if (!changes.empty() || new_term) WakeLocked();
}

void LeaseKeeper::Wake() {
  std::lock_guard lock(mutex_);
  WakeLocked();
}

void LeaseKeeper::WakeLocked() {
  if (woken_) return;
  woken_ = true;
  wake_.notify_one();
}

void LeaseKeeper::KeepAlive(int64_t lease, base::TimePoint deadline, KeepAliveDone done) {
  WireError refused;
  {
    std::lock_guard lock(mutex_);
    if (!stopping_ && unanswered_ < kUnansweredMax) {
      ++unanswered_;
      queue_.push_back({.lease = lease, .deadline = deadline, .done = std::move(done)});
      return WakeLocked();
    }
    refused = stopping_ ? WireError::kStopped : WireError::kTooManyRequests;
  }
  done(ErrorStatus(refused));
}

void LeaseKeeper::Start() {
  thread_.Start("leases", [this] { Run(); });
  file_thread_.Start("lease file", [this] { KeepFile(); });
}

void LeaseKeeper::Join() {
  thread_.Join();
  file_thread_.Join();
}

void LeaseKeeper::Run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    lock.unlock();
    RunOnce();
    lock.lock();
    const base::TimePoint now = parts_.clock->Now();
    wake_.wait_for(lock, NextDue(now) - now, [this] { return woken_ || stopping_; });
  }
}

void LeaseKeeper::RunOnce() {
  Work work;
  {
    std::lock_guard lock(mutex_);
    woken_ = false;
    if (!stopping_) work = Plan(parts_.clock->Now());
    if (FilingIsUrgent()) file_wake_.notify_one();
  }
  Perform(std::move(work));
}

base::TimePoint LeaseKeeper::NextDue(base::TimePoint now) const {
  base::TimePoint due = std::min(now + kIdlePause, leader_.next_due());
  if (!queue_.empty()) due = std::min(due, std::max(forward_after_, now + kForwardPause / 5));
  if (!later_.empty()) due = std::min(due, later_.begin()->first);
  return due;
}

LeaseKeeper::Work LeaseKeeper::Plan(base::TimePoint now) {
  Work work;
  const raft::NodeStatus status = parts_.replica->status();
  book_.set_round_timeout(ElectionTimeout());
  if (status.leader != raft::kNobody && status.leader != last_leader_)
    work.former_leader = std::exchange(last_leader_, status.leader);
  // Nobody can renew behind a fence. Without rounds, that time counts as an outage.
  const bool leads = status.leader == status.self && status.role == raft::Role::kLeader &&
                     parts_.replica->mode() == ReplicaMode::kInCharge;
  if (leads && applied_.term == status.term) {
    if (leader_.term() != status.term) {
      LOG(INFO) << "lease clock started term=" << status.term << " leases=" << book_.size()
                << " renewals_known="
                << (!book_.forgetful()               ? "all"
                    : remembered_to_ > raft::Index{} ? "from file"
                                                     : "none");
    }
    leader_.Lead(status.term, Voters(), now);
  } else {
    for (Renewal& renewal : leader_.StopLeading()) queue_.push_back(std::move(renewal));
  }
  work.term = leader_.term();
  for (const Answer& answer : answers_) {
    leader_.OnAnswer(answer.from, answer.term, answer.number, answer.response, now);
  }
  for (const Ended& ended : ended_) leader_.OnExpiryEnded(ended.term, ended.lease, now);
  answers_.clear();
  ended_.clear();
  if (leader_.leads()) {
    for (Renewal& renewal : queue_) leader_.Add(std::move(renewal));
    queue_.clear();
    leader_.Advance(now, &work.effects);
  } else if (!leads) {
    PlanForwarding(status, now, &work);
  }
  while (!later_.empty() && later_.begin()->first <= now) {
    work.calls.push_back(std::move(later_.begin()->second));
    later_.erase(later_.begin());
  }
  return work;
}

void LeaseKeeper::PlanForwarding(const raft::NodeStatus& status, base::TimePoint now, Work* work) {
  DropFromQueue(now, work);
  if (status.leader == raft::kNobody || now < forward_after_ ||
      forwards_ >= ForwardsMax(status.round_trip))
    return;
  while (!queue_.empty() && work->forward.size() < kForwardLeasesMax) {
    Renewal renewal = std::move(queue_.front());
    queue_.pop_front();
    if (renewal.forwarded) {
      work->effects.answered.push_back({std::move(renewal), ErrorStatus(WireError::kNotLeader)});
    } else {
      work->forward.push_back(std::move(renewal));
    }
  }
  work->forward_to = status.leader;
  work->book_id = book_.id();
  const auto note = [&](const Renewal& renewal) { return book_.NoteAhead(renewal.lease, now); };
  if (applied_.term == status.term && std::ranges::all_of(work->forward, note))
    work->noted_in = status.term;
  if (!work->forward.empty()) ++forwards_;
}

void LeaseKeeper::DropFromQueue(base::TimePoint now, Work* work) {
  if (now < drop_due_) return;
  drop_due_ = now + kDropPause;
  std::deque<Renewal> still;
  for (Renewal& renewal : queue_) {
    if (renewal.forwarded) {
      work->effects.answered.push_back({std::move(renewal), ErrorStatus(WireError::kNotLeader)});
    } else if (now >= renewal.deadline) {
      work->effects.answered.push_back({std::move(renewal), ErrorStatus(WireError::kTimeout)});
    } else {
      still.push_back(std::move(renewal));
    }
  }
  queue_.swap(still);
}

std::set<raft::NodeId> LeaseKeeper::Voters() const {
  const raft::Configuration configuration = parts_.state->membership().configuration();
  return {configuration.voters().begin(), configuration.voters().end()};
}

base::Duration LeaseKeeper::ElectionTimeout() const {
  return std::max(parts_.election_timeout, parts_.replica->status().election_timeout);
}

void LeaseKeeper::Perform(Work work) {
  // The calls then go to the new leader.
  if (work.former_leader != raft::kNobody)
    clients_.Abandon(parts_.peers->AddressOf(work.former_leader.value()));
  for (LeaseLeader::Question& question : work.effects.questions) {
    AskPeer(std::move(question), work.term);
  }
  for (auto& [renewal, ttl] : work.effects.answered) {
    if (ttl.ok() && *ttl > 0) renewed_.Add();
    Finish(std::move(renewal), std::move(ttl));
  }
  expired_.Add(work.effects.expire.size());
  for (const int64_t lease : work.effects.expire) ProposeEnd(lease, work.term);
  if (!work.effects.unknown.empty()) LookAgain(std::move(work.effects.unknown));
  if (!work.forward.empty()) Forward(&work);
  for (const std::function<void()>& call : work.calls) call();
}

void LeaseKeeper::Finish(Renewal renewal, absl::StatusOr<int64_t> ttl) {
  {
    std::lock_guard lock(mutex_);
    --unanswered_;
  }
  renewal.done(std::move(ttl));
}

void LeaseKeeper::Call(raft::NodeId member, const char* method, std::string request,
                       base::Duration timeout, rpc::UnaryClient::Done done) {
  const std::string address = parts_.peers->AddressOf(member.value());
  if (address.empty()) return done(absl::UnavailableError("its address is not known"));
  clients_.Call(address, method, parts_.peers->MetadataFor(member.value()), std::move(request),
                timeout, std::move(done));
}

void LeaseKeeper::AskPeer(LeaseLeader::Question question, raft::Term term) {
  const auto done = [this, to = question.to, number = question.number,
                     term](absl::StatusOr<std::string> bytes) {
    Answer answer{to, term, number, absl::DataLossError("the answer cannot be decoded")};
    LeaseRoundResponse response;
    if (!bytes.ok()) answer.response = bytes.status();
    if (bytes.ok() && response.ParseFromString(*bytes)) answer.response = std::move(response);
    std::lock_guard lock(mutex_);
    answers_.push_back(std::move(answer));
    WakeLocked();
  };
  Call(question.to, kLeaseRoundMethod, question.request.SerializeAsString(), ElectionTimeout(),
       done);
}

void LeaseKeeper::ProposeEnd(int64_t lease, raft::Term term) {
  if (base::Planted("lease-end-not-proposed")) return;
  etcdserverpb::InternalRaftRequest request;
  request.mutable_lease_revoke()->set_id(lease);
  // A later leader may have acknowledged renewals that are unknown here. So this command has no
  // effect in a later term.
  request.set_in_term(term.value());
  if (parts_.calendar_ms) request.set_time_ms(static_cast<uint64_t>(parts_.calendar_ms()));
  parts_.replica->Publish(request.SerializeAsString(), parts_.clock->Now() + 5 * ElectionTimeout(),
                          [this, lease, term](const raft::PublishOutcome&) {
                            std::lock_guard lock(mutex_);
                            ended_.push_back({term, lease});
                            WakeLocked();
                          });
}

void LeaseKeeper::LookAgain(std::vector<Renewal> renewals) {
  auto shared = std::make_shared<std::vector<Renewal>>(std::move(renewals));
  base::TimePoint deadline = base::TimePoint::min();
  for (const Renewal& renewal : *shared) deadline = std::max(deadline, renewal.deadline);
  parts_.replica->ReadIndex(deadline, [this, shared](raft::ReadOutcome outcome) {
    const bool ready = outcome == raft::ReadOutcome::kReady;
    const bool elsewhere = outcome == raft::ReadOutcome::kNoLeader;
    for (Renewal& renewal : *shared) {
      renewal.checked_again = ready;
      if (!ready && !elsewhere) Finish(std::move(renewal), FromRead(outcome));
    }
    if (ready || elsewhere) GiveBack(std::move(*shared), base::Duration::zero());
  });
}

void LeaseKeeper::GiveBack(std::vector<Renewal> renewals, base::Duration pause) {
  std::vector<Renewal> stopped;
  {
    std::lock_guard lock(mutex_);
    if (stopping_) {
      stopped.swap(renewals);
    } else {
      for (Renewal& renewal : renewals) queue_.push_back(std::move(renewal));
      if (pause > base::Duration::zero()) forward_after_ = parts_.clock->Now() + pause;
      WakeLocked();
    }
  }
  for (Renewal& renewal : stopped) Finish(std::move(renewal), ErrorStatus(WireError::kStopped));
}

void LeaseKeeper::Forward(Work* work) {
  std::vector<Renewal>& renewals = work->forward;
  const raft::NodeId leader = work->forward_to;
  LeaseKeepAliveBatch batch;
  batch.set_cluster_id(parts_.peers->identity().cluster_id);
  batch.set_to(leader.value());
  batch.set_noted_by(parts_.peers->identity().self);
  batch.set_noted_in(work->noted_in.value());
  for (const Renewal& renewal : renewals) batch.add_leases(renewal.lease);
  auto shared = std::make_shared<std::vector<Renewal>>(std::move(renewals));
  const auto done = [this, shared, is_noted = batch.noted_in() != 0,
                     book_id = work->book_id](absl::StatusOr<std::string> bytes) {
    {
      std::lock_guard lock(mutex_);
      --forwards_;
      if (is_noted && book_id != book_.id())
        bytes = absl::AbortedError("the book may have lost its notes");
    }
    LeaseKeepAliveAnswers answers;
    if (bytes.ok() && !answers.ParseFromString(*bytes)) answers.Clear();
    std::vector<Renewal> back;
    for (size_t i = 0; i < shared->size(); ++i) {
      const int at = static_cast<int>(i);
      const int64_t ttl = at < answers.ttls_size() ? answers.ttls(at) : kTtlUnknown;
      if (ttl == kTtlUnknown) {
        back.push_back(std::move((*shared)[i]));
      } else {
        Finish(std::move((*shared)[i]), ttl);
      }
    }
    GiveBack(std::move(back), back.empty() ? base::Duration::zero() : kForwardPause);
  };
  Call(leader, kLeaseKeepAliveMethod, batch.SerializeAsString(), 4 * ElectionTimeout(), done);
}

void LeaseKeeper::Stop() {
  std::vector<Renewal> waiting;
  std::multimap<base::TimePoint, std::function<void()>> later;
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    waiting = leader_.StopLeading();
    std::move(queue_.begin(), queue_.end(), std::back_inserter(waiting));
    queue_.clear();
    later.swap(later_);
    wake_.notify_all();
    file_wake_.notify_all();
  }
  for (Renewal& renewal : waiting) Finish(std::move(renewal), ErrorStatus(WireError::kStopped));
  for (const auto& [due, call] : later) call();
}

}  // namespace server

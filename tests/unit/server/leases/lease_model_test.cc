// SPDX-License-Identifier: Apache-2.0
//
// Runs random histories of the leases of five members. Messages are late or lost, old leaders do
// not know that they were replaced, and members restart, one or all at once. A restarted member has
// the files that a killed process or a power failure has left.
//
// No lease may expire before its acknowledged renewals allow it. An expired lease must not be
// renewed. Each lease must expire in the end.
//
// Raft is only modelled here. A quorum chooses the leader of a term, and stays in that term or a
// later one. An entry takes effect only in the term of a leader that a quorum still follows.

#include <algorithm>
#include <map>
#include <memory>

#include "base/canary.h"
#include "base/random.h"
#include "base/simulated_file.h"
#include "gtest/gtest.h"
#include "server/leases/lease_file.h"
#include "server/leases/lease_leader.h"

namespace server {
namespace {

using datum::peer::LeaseRoundResponse;
using std::chrono::milliseconds;

constexpr int kMembers = 5;
constexpr int64_t kTtl = 3;

std::set<raft::NodeId> Voters() {
  std::set<raft::NodeId> voters;
  for (uint64_t id = 1; id <= kMembers; ++id) voters.insert(raft::NodeId(id));
  return voters;
}

class World {
 public:
  explicit World(uint64_t seed) : random_(seed) {
    for (uint64_t id = 1; id <= kMembers; ++id) {
      members_.push_back(std::make_unique<Member>(raft::NodeId(id),
                                                  std::make_shared<base::SimulatedFileSystem>()));
      members_.back()->book.Load({}, now_);
    }
    Elect();
  }

  // Returns what went wrong. Empty if nothing did.
  std::string Run(int steps) {
    for (int step = 0; step < steps && wrong_.empty(); ++step) {
      now_ += milliseconds(random_.Between(1, 40));
      Deliver();
      if (random_.Chance(0.02)) Elect();
      if (random_.Chance(0.01)) StartAnew(random_.Below(kMembers));
      if (random_.Chance(0.002)) {
        for (size_t i = 0; i < kMembers; ++i) StartAnew(i);
      }
      if (random_.Chance(0.05)) Grant();
      for (auto& member : members_) {
        // A paused member does nothing for a while.
        if (random_.Chance(0.005)) member->wakes_at = now_ + milliseconds(random_.Below(3000));
        if (member->wakes_at > now_) continue;
        Act(member.get());
        if (random_.Chance(0.2)) File(member.get());
      }
    }
    return wrong_;
  }
  size_t acknowledged() const { return acknowledged_; }
  size_t ended() const { return ended_; }

 private:
  struct Member {
    Member(raft::NodeId self, std::shared_ptr<base::SimulatedFileSystem> disk_of_self,
           uint64_t boot_of_self = 1)
        : disk(std::move(disk_of_self)),
          file(disk.get(), "d"),
          boot(boot_of_self),
          // A grace would hide an early expiry.
          book({.round_timeout = milliseconds(1500), .grace_min = {}, .grace_max = {}}, boot << 32),
          leader({.self = self, .gather_patience = milliseconds(100)}, &book) {}
    std::shared_ptr<base::SimulatedFileSystem> disk;
    LeaseFile file;
    bool writes = false;
    size_t flushed = 0;       // the state has this many entries after a crash
    raft::Term term;          // the Raft term, durable
    raft::Term applied_term;  // the term of the last applied entry, durable
    base::TimePoint wakes_at;
    uint64_t boot;
    LeaseBook book;
    LeaseLeader leader;
    bool leads = false;
  };

  Member& At(raft::NodeId id) { return *members_[id.value() - 1]; }

  // A quorum enters a new term. The other members, which may include the old leader, learn of it
  // later.
  void Elect() {
    ++term_;
    std::vector<size_t> order = {0, 1, 2, 3, 4};
    for (size_t i = order.size(); i > 1; --i) std::swap(order[i - 1], order[random_.Below(i)]);
    for (size_t i = 0; i < kMembers / 2 + 1; ++i) Hear(members_[order[i]].get(), false);
    members_[order[0]]->leads = true;
  }
  void Hear(Member* member, bool applies) {
    if (member->term < raft::Term(term_)) member->leads = false;
    member->term = raft::Term(term_);
    if (applies) member->applied_term = member->term;
  }

  void StartAnew(size_t at) {
    Member* old = members_[at].get();
    if (random_.Chance(0.3)) EndCleanly(old);
    random_.Chance(0.5) ? old->disk->KillProcess() : old->disk->LosePower(&random_);
    auto member = std::make_unique<Member>(raft::NodeId(at + 1), old->disk, old->boot + 1);
    member->term = old->term;
    member->applied_term = old->applied_term;
    member->flushed = entries_.size();
    if (random_.Chance(0.3)) {
      member->flushed = old->flushed + random_.Below(entries_.size() - old->flushed + 1);
    }
    LeaseBook::Ages remembered;
    const auto found = member->file.Read();
    // Like LeaseKeeper::Recall.
    if (found.ok() && member->flushed <= found->applied.value()) remembered = found->ages;
    store::LeaseTtls state;
    for (size_t i = 0; i < member->flushed; ++i) {
      state.erase(entries_[i].lease);
      if (entries_[i].granted) state[entries_[i].lease] = entries_[i].ttl_seconds;
    }
    member->book.Load(state, now_, remembered);
    member->book.AwaitFile();
    for (size_t i = member->flushed; i < entries_.size(); ++i) {
      member->book.Apply(entries_[i], now_);
    }
    member->book.StopRemembering();
    members_[at] = std::move(member);
  }
  void EndCleanly(Member* member) {
    LeaseBook::News news = member->book.TakeNews(now_, {.replaces_file = true, .last = true});
    news.record.set_applied_index(entries_.size());
    EXPECT_TRUE(member->file.Replace(news.record).ok());
    member->flushed = entries_.size();
  }

  // Like LeaseKeeper::FileOnce, with a slow disk.
  void File(Member* member) {
    if (member->writes) return;
    const bool adds_quiet = random_.Chance(0.5);
    const bool replaces_file =
        member->book.awaits_file() || (adds_quiet && member->file.needs_rewrite());
    if (!replaces_file && !adds_quiet && !member->book.overtakes_file()) return;
    LeaseBook::News news = member->book.TakeNews(now_, {.replaces_file = replaces_file,
                                                        .adds_quiet = adds_quiet,
                                                        .quiet_after = milliseconds(200),
                                                        .spares_kept_alive = random_.Chance(0.5)});
    news.record.set_applied_index(entries_.size());
    if (!news.needed) return;
    member->writes = true;
    Later([this, id = IdOf(member), boot = member->boot, replaces_file, news = std::move(news)] {
      Member& writer = At(id);
      if (writer.boot != boot) return;
      const bool sync = !news.filed.empty();
      EXPECT_TRUE(
          (replaces_file ? writer.file.Replace(news.record) : writer.file.Append(news.record, sync))
              .ok());
      writer.book.Filed(news);
      writer.writes = false;
    });
  }

  // Ids are used again after their lease has ended, usually soon after.
  void Grant() {
    const auto any = static_cast<int64_t>(1 + random_.Below(200));
    const int64_t id = random_.Chance(0.7) && ended_last_ != 0 ? ended_last_ : any;
    if (!leases_.contains(id)) Apply({id, true, kTtl}, term_);
  }

  // An entry takes effect in its term, or just before the first entry of the next term.
  void Apply(const store::LeaseChange& change, uint64_t in_term) {
    const bool next_began = std::any_of(
        members_.begin(), members_.end(),
        [this](const auto& member) { return member->applied_term == raft::Term(term_); });
    const bool in_time = in_term == term_ || (in_term + 1 == term_ && !next_began);
    if (!in_time && !base::Planted("expiry-of-another-term")) return;
    if (change.granted) {
      leases_[change.lease] = change.ttl_seconds;
      promises_[change.lease] = now_ + std::chrono::seconds(kTtl);
    } else {
      const auto found = promises_.find(change.lease);
      if (found == promises_.end()) return;
      if (now_ < found->second) wrong_ = "a lease was ended early";
      leases_.erase(change.lease);
      promises_.erase(found);
      ++ended_;
      ended_last_ = change.lease;
    }
    entries_.push_back(change);
    for (auto& member : members_) member->book.Apply(change, now_);
  }

  void Act(Member* member) {
    // In the end, each member learns of the new term. Later it applies an entry of that term.
    if (member->term < raft::Term(term_) && random_.Chance(0.05)) Hear(member, false);
    if (member->term == raft::Term(term_) && random_.Chance(0.3)) Hear(member, true);
    if (!member->leads || member->applied_term != member->term) {
      member->leader.StopLeading();
      return;
    }
    member->leader.Lead(member->term, Voters(), now_);
    for (const auto& [lease, sure_until] : promises_) {
      // Outages end no lease, so half of the clients must be negligent.
      if (random_.Chance(lease % 2 == 0 ? 0.03 : 0.002)) KeepAlive(member, lease);
    }
    LeaseLeader::Effects effects;
    member->leader.Advance(now_, &effects);
    for (auto& [renewal, ttl] : effects.answered) renewal.done(std::move(ttl));
    for (const int64_t lease : effects.expire) {
      // The proposal takes some time. It may be lost, or arrive when another member leads.
      const uint64_t term = member->term.value();
      const raft::NodeId self = IdOf(member);
      const bool lost = random_.Chance(0.1);
      Later([this, lease, term, self, lost] {
        if (!lost) Apply({lease, false, 0}, term);
        At(self).leader.OnExpiryEnded(raft::Term(term), lease, now_);
      });
    }
    for (LeaseLeader::Question& question : effects.questions) {
      Ask(IdOf(member), std::move(question));
    }
  }

  void KeepAlive(Member* member, int64_t lease) {
    const base::TimePoint sent = now_;
    member->leader.Add({.lease = lease,
                        .deadline = now_ + std::chrono::seconds(5),
                        .done = [this, lease, sent](absl::StatusOr<int64_t> ttl) {
                          if (!ttl.ok() || *ttl == 0) return;
                          ++acknowledged_;
                          const auto found = promises_.find(lease);
                          if (found == promises_.end()) {
                            wrong_ = "a lease that is gone was acknowledged";
                          } else {
                            found->second =
                                std::max(found->second, sent + std::chrono::seconds(kTtl));
                          }
                        }});
  }

  // The question or its answer may be lost. The leader notices the loss.
  void Ask(raft::NodeId asker, LeaseLeader::Question question) {
    Later([this, asker, question = std::move(question)] {
      Member& asked = At(question.to);
      absl::StatusOr<LeaseRoundResponse> answer = absl::UnavailableError("lost");
      if (asked.wakes_at <= now_ && !random_.Chance(0.1)) answer = Answer(&asked, question.request);
      if (random_.Chance(0.1)) answer = absl::UnavailableError("lost");
      Later([this, asker, question, answer] {
        At(asker).leader.OnAnswer(question.to, raft::Term(question.request.term()), question.number,
                                  answer, now_);
      });
    });
  }
  raft::NodeId IdOf(const Member* member) const {
    for (size_t i = 0; i < members_.size(); ++i) {
      if (members_[i].get() == member) return raft::NodeId(i + 1);
    }
    return raft::kNobody;
  }

  // Like LeaseKeeper::OnRound.
  LeaseRoundResponse Answer(Member* member, const datum::peer::LeaseRoundRequest& request) {
    LeaseRoundResponse response;
    const raft::Term term(request.term());
    if (member->term > term) return response;
    response.set_outcome(LeaseRoundResponse::NOT_YET);
    if (member->term < term || member->applied_term != term) return response;
    return member->book.Answer(request, now_);
  }

  // Runs `what` later, usually soon.
  void Later(std::function<void()> what) {
    const uint64_t most = random_.Chance(0.1) ? 2000 : 50;
    later_.emplace(now_ + milliseconds(random_.Below(most)), std::move(what));
  }
  void Deliver() {
    while (!later_.empty() && later_.begin()->first <= now_) {
      const auto what = std::move(later_.begin()->second);
      later_.erase(later_.begin());
      what();
    }
  }

  base::Random random_;
  base::TimePoint now_{std::chrono::hours(1)};
  uint64_t term_ = 0;
  std::vector<std::unique_ptr<Member>> members_;
  store::LeaseTtls leases_;
  std::vector<store::LeaseChange> entries_;
  // Until this time, a client may rely on its lease: one TTL after it sent the last acknowledged
  // renewal.
  std::map<int64_t, base::TimePoint> promises_;
  std::multimap<base::TimePoint, std::function<void()>> later_;
  std::string wrong_;
  size_t acknowledged_ = 0;
  size_t ended_ = 0;
  int64_t ended_last_ = 0;
};

std::string RunSeeds(uint64_t seeds) {
  size_t acknowledged = 0;
  size_t ended = 0;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    World world(seed);
    const std::string wrong = world.Run(2000);
    if (!wrong.empty()) return "seed " + std::to_string(seed) + ": " + wrong;
    acknowledged += world.acknowledged();
    ended += world.ended();
  }
  EXPECT_GT(acknowledged, seeds * 20);
  EXPECT_GT(ended, seeds * 5);
  return "";
}

#ifdef DATUM_CANARIES
TEST(LeaseModelTest, PlantedBugsAreFound) {
  for (const std::string bug :
       {"lease-renewal-ignored", "lease-leader-asks-nobody", "lease-renewal-by-leader-alone",
        "expiry-of-another-term", "lease-forgetful-assumes-nothing", "lease-renewal-not-filed"}) {
    base::PlantedCanary() = bug;
    EXPECT_NE(RunSeeds(1000), "") << bug << " is not found";
  }
}
#else
TEST(LeaseModelTest, NoLeaseExpiresEarlyOrIsRenewedAfterItsExpiry) { EXPECT_EQ(RunSeeds(200), ""); }
#endif

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "tests/simulation/sim_leases.h"

#include <utility>

#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/leases/lease_file.h"

namespace simulation {
namespace {

using datum::peer::LeaseRoundResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr base::Duration kTurn = milliseconds(10);
constexpr server::LeaseTiming kTiming;

bool IsAwake(const SimNode& node) { return node.running() && !node.paused(); }

bool TakesPartIn(const SimNode& node, raft::Term term) {
  return IsAwake(node) && node.core()->current_term() == term && node.kv()->applied().term == term;
}

bool Leads(const SimNode& node) {
  return IsAwake(node) && node.core()->role() == raft::Role::kLeader &&
         TakesPartIn(node, node.core()->current_term());
}

}  // namespace

struct SimLeases::Boot {
  explicit Boot(Member* member)
      : generation(member->node->generation()),
        file(&member->disk, "member"),
        book(kTiming, generation << 32),
        leader({.self = member->node->id()}, &book) {}

  const uint64_t generation;
  server::LeaseFile file;
  server::LeaseBook book;
  server::LeaseLeader leader;
  // The leases of the state at `applied`.
  store::LeaseTtls leases;
  raft::Index applied;
  raft::Index remembered_to;
  base::TimePoint file_due;
};

SimLeases::SimLeases(World* world, const Network* network, Checker* checker,
                     const std::vector<std::unique_ptr<SimNode>>* nodes)
    : world_(world), network_(network), checker_(checker) {
  for (const auto& node : *nodes) {
    if (node->inhabited()) members_[node->id()].node = node.get();
  }
}

SimLeases::~SimLeases() = default;

void SimLeases::Stop() {
  stopped_ = true;
  checker_.Finish();
}

void SimLeases::Turn() {
  if (stopped_) return;
  for (auto& [id, member] : members_) {
    if (member.boot && member.boot->generation != member.node->generation()) member.boot = nullptr;
    if (!IsAwake(*member.node)) continue;
    FollowState(&member);
    Lead(&member);
    File(&member);
  }
  Member* const leader = ServingLeader();
  checker_.Pass(kTurn, leader == nullptr ? raft::Term{} : leader->node->core()->current_term());
  if (leader != nullptr) RunClients(leader);
  world_->After(kTurn, [this] { Turn(); });
}

void SimLeases::FollowState(Member* member) {
  const store::KvMachine& state = *member->node->kv();
  const raft::Index applied = state.applied().index;
  if (member->boot && member->boot->applied == applied) return;
  store::LeaseTtls leases = state.Leases().value();
  if (!member->boot) {
    member->boot = std::make_shared<Boot>(member);
    // Ids are used once, so a file that is older than the state is still right.
    server::LeaseFile::Content filed;
    if (auto read = member->boot->file.Read(); read.ok()) filed = *std::move(read);
    member->boot->book.Load(leases, world_->now(), std::move(filed.ages));
    member->boot->book.AwaitFile();
    member->boot->remembered_to = filed.applied;
    member->boot->leases = leases;
    // The start may have applied grants that no turn has seen.
    for (const auto& [lease, ttl] : leases) checker_.OnGranted(lease, seconds(ttl));
  }
  Boot& boot = *member->boot;
  for (const auto& [lease, ttl] : leases) {
    if (boot.leases.erase(lease) > 0) continue;
    boot.book.Apply({lease, true, ttl}, world_->now());
    checker_.OnGranted(lease, seconds(ttl));
  }
  for (const auto& [lease, ttl] : boot.leases) {
    boot.book.Apply({lease, false, 0}, world_->now());
    checker_.OnEnded(lease);
  }
  boot.leases = std::move(leases);
  boot.applied = applied;
  if (applied >= boot.remembered_to) boot.book.StopRemembering();
}

void SimLeases::Lead(Member* member) {
  server::LeaseLeader& leader = member->boot->leader;
  if (!Leads(*member->node)) {
    leader.StopLeading();
    return;
  }
  const raft::Term term = member->node->core()->current_term();
  const auto& voters = member->node->core()->configuration().voters();
  leader.Lead(term, {voters.begin(), voters.end()}, world_->now());
  server::LeaseLeader::Effects effects;
  leader.Advance(world_->now(), &effects);
  for (auto& [renewal, ttl] : effects.answered) renewal.done(std::move(ttl));
  for (const auto& question : effects.questions) Ask(member, question);
  for (const int64_t lease : effects.expire) {
    // The expiry of a deposed leader has no effect.
    const Member* const serving = ServingLeader();
    if (serving == nullptr || serving == member) checker_.OnExpired(lease);
    etcdserverpb::InternalRaftRequest request;
    request.mutable_lease_revoke()->set_id(lease);
    request.set_in_term(term.value());
    member->node->Publish(request.SerializeAsString(), seconds(2),
                          [this, boot = member->boot, term, lease](const raft::PublishOutcome&) {
                            boot->leader.OnExpiryEnded(term, lease, world_->now());
                          });
  }
}

void SimLeases::File(Member* member) {
  Boot& boot = *member->boot;
  if (boot.book.remembers()) return;
  if (world_->now() < boot.file_due && !boot.book.overtakes_file()) return;
  boot.file_due = world_->now() + seconds(1);
  server::LeaseBook::News news =
      boot.book.TakeNews(world_->now(), {.replaces_file = true, .quiet_after = seconds(1)});
  news.record.set_applied_index(boot.applied.value());
  CHECK(boot.file.Replace(news.record).ok());
  boot.book.Filed(news);
}

void SimLeases::Ask(Member* from, const server::LeaseLeader::Question& question) {
  const base::Duration delay = world_->RandomDelay(milliseconds(1), milliseconds(8));
  world_->After(delay, [this, from, asker = from->boot, question, delay] {
    const Member& to = members_.at(question.to);
    const raft::Term term(question.request.term());
    const bool arrives = Reaches(*from->node, *to.node) && to.boot;
    absl::StatusOr<LeaseRoundResponse> answer = absl::UnavailableError("it takes no part");
    if (arrives && TakesPartIn(*to.node, term)) {
      answer = to.boot->book.Answer(question.request, world_->now());
    }
    world_->After(arrives ? delay : kTiming.round_timeout, [this, asker, question, term, answer] {
      asker->leader.OnAnswer(question.to, term, question.number, answer, world_->now());
    });
  });
}

void SimLeases::RunClients(Member* leader) {
  const base::TimePoint now = world_->now();
  base::Random* const random = world_->random();
  if (random->Chance(0.04)) {
    const seconds ttl(random->Between(2, 6));
    const seconds stays(random->Chance(0.5) ? 0 : random->Below(40));
    clients_[++last_lease_] = {ttl, now + ttl / 3, now + stays};
    etcdserverpb::InternalRaftRequest request;
    request.mutable_lease_grant()->set_id(last_lease_);
    request.mutable_lease_grant()->set_ttl(ttl.count());
    leader->node->Publish(request.SerializeAsString(), seconds(2),
                          [](const raft::PublishOutcome&) {});
  }
  std::erase_if(clients_, [now](const auto& client) { return now >= client.second.leaves_at; });
  for (auto& [lease, client] : clients_) {
    if (now < client.renewal_due) continue;
    client.renewal_due = now + client.ttl / 3;
    // The client may use another member, which notes the renewal first.
    const auto& [id, used] =
        *std::next(members_.begin(), static_cast<int>(random->Below(members_.size())));
    const raft::Term term = leader->node->core()->current_term();
    const bool is_noted = used.boot && Reaches(*leader->node, *used.node) &&
                          TakesPartIn(*used.node, term) && used.boot->book.NoteAhead(lease, now);
    leader->boot->leader.Add({.lease = lease,
                              .deadline = now + client.ttl,
                              .noted_by = id,
                              .noted_in = is_noted ? term : raft::Term{},
                              .done = [acknowledged = checker_.OnRenewalSent(lease)](
                                          const absl::StatusOr<int64_t>& ttl) {
                                if (ttl.value_or(0) > 0) acknowledged();
                              }});
  }
}

bool SimLeases::Reaches(const SimNode& from, const SimNode& to) const {
  return IsAwake(to) && !network_->IsCut(from.host(), to.host()) &&
         !network_->IsCut(to.host(), from.host());
}

SimLeases::Member* SimLeases::ServingLeader() {
  for (auto& [id, member] : members_) {
    const SimNode& node = *member.node;
    const auto follows = [&](raft::NodeId voter) {
      const SimNode& other = *members_.at(voter).node;
      return Reaches(node, other) && TakesPartIn(other, node.core()->current_term());
    };
    if (Leads(node) && node.core()->configuration().IsQuorum(follows)) return &member;
  }
  return nullptr;
}

}  // namespace simulation

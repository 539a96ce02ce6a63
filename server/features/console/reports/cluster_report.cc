// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/reports/cluster_report.h"

#include <algorithm>
#include <utility>

#include "base/version.h"
#include "glog/logging.h"
#include "raft/node/node.h"
#include "rpc/typed.h"
#include "server/disk/space_watch.h"
#include "server/members/survey.h"
#include "server/metrics/process_metrics.h"

namespace server {
namespace {

namespace console = datum::console;

console::Role WireRole(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return console::FOLLOWER;
    case raft::Role::kPreCandidate:
      return console::PRE_CANDIDATE;
    case raft::Role::kCandidate:
      return console::CANDIDATE;
    case raft::Role::kLeader:
      return console::LEADER;
  }
  LOG(FATAL) << "unknown role";
}

// At least 1, because 0 means that no such clock runs.
int64_t MsUntil(base::TimePoint due, base::TimePoint now) {
  return due == base::kForever ? 0 : std::max<int64_t>(WholeMs(due - now), 1);
}

void AddNode(const raft::NodeDetails& node, base::TimePoint now, console::MemberReport* report) {
  const raft::NodeStatus& status = node.status;
  report->set_role(WireRole(status.role));
  report->set_term(status.term.value());
  report->set_voted_for(node.changes.back().state.voted_for.value());
  report->set_leader(status.leader.value());
  report->set_last_index(status.last_index.value());
  report->set_commit_index(status.commit_index.value());
  report->set_applied_index(status.applied_index.value());
  report->set_leader_due_ms(MsUntil(node.leader_due, now));
  report->set_heartbeat_due_ms(MsUntil(node.heartbeat_due, now));
  report->set_abstaining(status.abstaining);
  report->set_state_is_lost(status.state_lost);
  for (const raft::RoleChange& change : node.changes) {
    console::RaftEvent* const event = report->add_events();
    event->set_ago_ms(WholeMs(now - change.at));
    event->set_number(change.number);
    event->set_role(WireRole(change.state.role));
    event->set_term(change.state.term.value());
    event->set_voted_for(change.state.voted_for.value());
    event->set_leader(change.state.leader.value());
  }
}

}  // namespace

ClusterReport::ClusterReport(const Survey::Parts& parts, const LocalMember* member,
                             MethodRegistry* registry)
    : parts_(parts),
      member_(member),
      started_at_(parts.clock->Now()),
      survey_(parts, "cluster report", "/datum.Peer/ClusterReport",
              [this](const std::string&, const rpc::UnaryDone& done) {
                rpc::Reply(done, absl::OkStatus(), OwnReport());
              }) {
  registry->AddUnary(
      kClusterMethod,
      rpc::TypedUnary<console::ClusterRequest>(
          [this](const rpc::Call&, const console::ClusterRequest&, rpc::UnaryDone done) {
            survey_.Ask(
                "", [this](const auto& replies) { return Combine(replies); }, std::move(done));
          }));
}

console::MemberReport ClusterReport::OwnReport() const {
  const Config& config = member_->config;
  const DiskSpace disk = ReadDiskSpace(member_->storage->directory->path()).value_or(DiskSpace());
  console::MemberReport report;
  report.set_revision(parts_.state->revision());
  report.set_size_bytes(parts_.state->size_bytes());
  report.set_quota_bytes(static_cast<int64_t>(member_->quota.bytes_max()));
  report.set_disk_free_bytes(static_cast<int64_t>(disk.free_bytes));
  report.set_memory_bytes(static_cast<int64_t>(ResidentBytes()));
  report.set_memory_bytes_max(static_cast<int64_t>(config.memory_bytes));
  report.set_version(base::kDatumVersion);
  report.set_leader_due_ms_max(WholeMs(2 * config.election_timeout));
  report.set_heartbeat_due_ms_max(WholeMs(config.heartbeat_interval));
  // The clock is read last, so that no event is in the future.
  raft::NodeDetails node = member_->node.details();
  if (config.IsStandby()) node.status = member_->replica.status();
  const base::TimePoint now = parts_.clock->Now();
  AddNode(node, now, &report);
  report.set_uptime_ms(WholeMs(now - started_at_));
  return report;
}

std::string ClusterReport::Combine(const std::vector<Survey::Reply>& replies) const {
  console::ClusterResponse response;
  response.set_cluster_id(parts_.peers->identity().cluster_id);
  response.set_member_id(parts_.self.id);
  for (const Survey::Reply& reply : replies) {
    console::ClusterMember* const member = response.add_members();
    member->set_is_learner(reply.member.is_learner && !reply.member.is_catching_up());
    for (const std::string& url : reply.member.client_urls) member->add_client_urls(ValidText(url));
    for (const std::string& url : reply.member.peer_urls) member->add_peer_urls(ValidText(url));
    console::MemberReport report;
    *member->mutable_source() = reply.Decode(&report);
    if (member->source().outcome() != console::Source::ANSWERED) continue;
    // Add the age of the reply. Otherwise the times of events would shift whenever a member is
    // slow.
    const int64_t age_ms = WholeMs(reply.age);
    report.set_uptime_ms(report.uptime_ms() + age_ms);
    for (console::RaftEvent& event : *report.mutable_events()) {
      event.set_ago_ms(event.ago_ms() + age_ms);
    }
    *member->mutable_report() = std::move(report);
  }
  return response.SerializeAsString();
}

}  // namespace server

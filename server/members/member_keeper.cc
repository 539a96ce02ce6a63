// SPDX-License-Identifier: Apache-2.0

#include "server/members/member_keeper.h"
#include "base/log_values.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "glog/logging.h"
#include "server/members/introduction.h"
#include "server/replica/errors.h"

namespace server {
namespace {

constexpr base::Duration kChangeTimeout = std::chrono::seconds(5);
constexpr base::Duration kChangePause = std::chrono::milliseconds(300);
// Shorter waits are normal for disks and networks.
constexpr base::Duration kWaitWorthALine = std::chrono::seconds(2);
constexpr base::Duration kWaitLinePause = std::chrono::seconds(10);
// Most learners are promoted in this time. A large state may need longer.
constexpr base::Duration kVoteWaitWorthALine = std::chrono::seconds(10);

constexpr char kNoLeaderHelp[] = " help=\"`datumctl inspect` shows all members, and what to run\"";

std::string Who(const Member& member) {
  return absl::StrCat(member.name, "(", base::Hex(member.id), ")");
}

}  // namespace

void MemberKeeper::OnRefused(const std::string& why) {
  if (why == kRemovedText) removed_ = true;
}

void MemberKeeper::AwaitRemoval(base::TimePoint deadline, std::function<void(bool removed)> done) {
  {
    const std::lock_guard lock(removal_waits_mutex_);
    removal_waits_.emplace(deadline, std::move(done));
  }
  // The member does not end while a call is open.
  if (stopped_) EndRemovalWaits(base::kForever);
}

void MemberKeeper::EndRemovalWaits(base::TimePoint due) {
  std::unique_lock lock(removal_waits_mutex_);
  while (!removal_waits_.empty() && removal_waits_.begin()->first <= due) {
    const auto wait = removal_waits_.extract(removal_waits_.begin());
    lock.unlock();
    wait.mapped()(removed_);
    lock.lock();
  }
}

void MemberKeeper::Stop() {
  worker_.Stop();
  stopped_ = true;
  EndRemovalWaits(base::kForever);
}

void MemberKeeper::Start(bool abstaining) {
  if (abstaining) LogAbstaining(true, /*votes=*/false);
  const auto step = [this] {
    RunOnce(parts_.clock->Now());
    return std::chrono::milliseconds(20);
  };
  worker_.Repeat("members", step, /*rest=*/std::chrono::milliseconds(250));
}

void MemberKeeper::RunOnce(base::TimePoint now) {
  const Membership membership = parts_.state->membership();
  FollowMembership(membership);
  const raft::NodeStatus status = parts_.replica->status();
  parts_.transfers->EndFinished(status, now);
  if (membership.removed.count(parts_.identity.self) > 0) removed_ = true;
  const bool removed = removed_;
  EndRemovalWaits(removed ? base::kForever : now);
  if (removed && !ended_) {
    ended_ = true;
    parts_.on_removed(kRemovedText);
  }
  if (status.leader == status.self) {
    MakeNextChange(membership, now);
  } else {
    waits_to_vote_.clear();
  }
  LogWaits(membership, status, now);
}

void MemberKeeper::FollowMembership(const Membership& membership) {
  if (membership.index != followed_) {
    followed_ = membership.index;
    parts_.book->SetApplied(membership);
    parts_.on_configuration(membership);
    std::vector<std::string> names;
    for (const auto& [id, member] : membership.members) {
      names.push_back(absl::StrCat(Who(member), member.is_learner ? " learns" : "",
                                   member.data_dir_uuid.empty() ? ", not bound" : ""));
    }
    LOG(INFO) << "members changed member=" << name_ << " index=" << membership.index
              << " members=" << base::Quoted(absl::StrJoin(names, ", "));
    news_ = true;
  }
  if (news_.exchange(false)) parts_.set_peers(parts_.book->Peers());
}

void MemberKeeper::Change(Plan plan, std::string what) {
  changing_ = true;
  parts_.changer->Change(
      parts_.clock->Now() + kChangeTimeout, std::move(plan),
      [this, what = std::move(what)](const absl::Status& status, const std::string&) {
        if (status.ok()) {
          LOG(INFO) << what;
        } else if (status != ErrorStatus(WireError::kLearnerNotReady)) {
          LOG(WARNING) << what << " outcome=\"not yet\" error=" << base::Quoted(status.message());
        }
        changing_ = false;
      });
}

// Returns the reason why this learner cannot be promoted yet, as far as this leader can see.
std::string MemberKeeper::WhatLacks(const Member& member) const {
  if (!member.started()) return "it has not been started";
  if (!parts_.connected_uuid(member.id)) return "it has not connected to the leader";
  if (!parts_.connected(member.id)) return "the leader cannot connect to it";
  return "";
}

std::map<uint64_t, MemberKeeper::Wanted> MemberKeeper::WantedChanges(
    const Membership& membership) const {
  std::map<uint64_t, Wanted> wanted;
  for (const auto& [id, member] : membership.members) {
    // Each change gives Raft the listed members. Binding the leader again has no other effect.
    if (member.data_dir_uuid.empty() ||
        (membership.differs_from_raft && id == parts_.identity.self)) {
      const std::string uuid = id == parts_.identity.self ? parts_.identity.data_dir_uuid
                                                          : parts_.connected_uuid(id).value_or("");
      if (uuid.empty()) continue;
      wanted[id] = {
          [id = id, uuid](const Membership& latest) { return PlanBind(latest, id, uuid); },
          absl::StrCat(
              member.data_dir_uuid.empty() ? "data directory bound" : "configuration repaired",
              " member=", base::Quoted(Who(member)))};
    } else if (WaitsToVote(member, parts_.identity.cluster_id) && WhatLacks(member).empty()) {
      wanted[id] = {[id = id](const Membership& latest) { return PlanPromote(latest, id); },
                    absl::StrCat("learner promoted member=", base::Quoted(Who(member)))};
    }
  }
  return wanted;
}

// Makes one change at a time, with a pause after each. The members take turns, so a change that
// fails does not block the others.
void MemberKeeper::MakeNextChange(const Membership& membership, base::TimePoint now) {
  LogWaitingLearners(membership, now);
  if (changing_ || now < change_due_ || membership.index == raft::Index{}) return;
  const std::map<uint64_t, Wanted> wanted = WantedChanges(membership);
  if (wanted.empty()) return;
  change_due_ = now + kChangePause;
  auto next = wanted.upper_bound(tried_last_);
  if (next == wanted.end()) next = wanted.begin();
  tried_last_ = next->first;
  Change(next->second.plan, next->second.what);
}

// Logs one line per learner, because the member list does not show why it is not promoted.
void MemberKeeper::LogWaitingLearners(const Membership& membership, base::TimePoint now) {
  std::map<uint64_t, WaitToVote> waits;
  for (const auto& [id, member] : membership.members) {
    if (!WaitsToVote(member, parts_.identity.cluster_id)) continue;
    const auto known = waits_to_vote_.find(id);
    WaitToVote& wait = waits[id];
    wait = known == waits_to_vote_.end() ? WaitToVote{now} : known->second;
    if (wait.logged || now < wait.since + kVoteWaitWorthALine) continue;
    wait.logged = true;
    const std::string lacks = WhatLacks(member);
    LOG(WARNING) << "learner not promoted yet member=" << base::Quoted(Who(member)) << " cause="
                 << base::Quoted(lacks.empty() ? "its log is too far behind the leader's" : lacks);
  }
  waits_to_vote_ = std::move(waits);
}

void MemberKeeper::LogAbstaining(bool abstaining, bool votes) {
  abstaining_ = abstaining;
  LOG(WARNING) << (abstaining_ ? "abstaining from voting" : "acknowledged entries complete")
               << " member=" << name_
               << (abstaining_ ? " cause=\"it may lack entries that it acknowledged\""
                   : votes     ? " action=\"votes again\""
                               : "");
}

void MemberKeeper::LogWaits(const Membership& membership, const raft::NodeStatus& status,
                            base::TimePoint now) {
  const Member* self = membership.Find(parts_.identity.self);
  const bool votes = self == nullptr || !self->is_learner;
  // Without a leader, the status may still be the empty one from before the start.
  if (status.abstaining != abstaining_ && (status.abstaining || status.leader != raft::kNobody)) {
    LogAbstaining(status.abstaining, votes);
  }
  if (status.state_lost != state_lost_) {
    state_lost_ = status.state_lost;
    const char* const next =
        membership.members.size() == 1
            ? " help=\"no other member has a copy: restore a backup "
              "(docs/operations/restore.md)\""
            : " action=\"gets the leader's state, and serves no requests until then\"";
    LOG(WARNING) << (state_lost_ ? "state missing" : "state restored") << " member=" << name_
                 << (state_lost_ ? next : "");
  }
  if (status.commit_wait != wait_) {
    if (wait_logged_) {
      LOG(INFO) << "commits resumed member=" << name_
                << " waited_for=" << base::Quoted(raft::CommitWaitName(wait_));
    }
    wait_ = status.commit_wait;
    wait_since_ = now;
    wait_log_due_ = now + kWaitWorthALine;
    wait_logged_ = false;
  }
  if (wait_ == raft::CommitWait::kNone || now < wait_log_due_) return;
  wait_log_due_ = now + kWaitLinePause;
  wait_logged_ = true;
  std::vector<std::string> missing;
  for (const auto& [id, member] : membership.members) {
    if (id != status.self.value() && !parts_.connected(id)) missing.push_back(Who(member));
  }
  LOG(WARNING) << "no commits member=" << name_ << " duration_s="
               << std::chrono::duration_cast<std::chrono::seconds>(now - wait_since_).count()
               << " waiting_for=" << base::Quoted(raft::CommitWaitName(wait_))
               << (missing.empty() ? ""
                                   : " disconnected=" + base::Quoted(absl::StrJoin(missing, ", ")))
               << (wait_ == raft::CommitWait::kNoLeader ? kNoLeaderHelp : "");
}

}  // namespace server

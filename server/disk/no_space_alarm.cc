// SPDX-License-Identifier: Apache-2.0

#include "server/disk/no_space_alarm.h"
#include "base/log_values.h"

#include <algorithm>

#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"

namespace server {
namespace {

constexpr base::Duration kQuotaPause = std::chrono::seconds(10);
constexpr base::Duration kTransferPause = std::chrono::seconds(30);

}  // namespace

void NoSpaceAlarm::Update(base::TimePoint now) {
  const absl::Status checked = space_.Check();
  LOG_IF_EVERY_N(WARNING, !checked.ok(), 200)
      << "free space unknown error=" << base::Quoted(checked.message());
  const std::set<uint64_t> full = MembersWithoutSpace();
  const bool raised = full.contains(options_.member_id);
  LogIfChanged(raised);
  if (space_.low() && now >= transfer_due_ && Leads() && OthersHaveSpace(full)) {
    transfer_due_ = now + kTransferPause;
    replica_->TransferLeadership(raft::kNobody);
  }
  quota_->ForgetEndedAlarm();
  // The disk of a learner must not stop the voters.
  const bool needs_alarm = space_.low() && !replica_->status().is_learner;
  if (space_.low() && !needs_alarm) {
    LOG_EVERY_N(WARNING, 1200) << "disk nearly full effect=\"this learner ends when it is full\"";
  }
  if (needs_alarm && !raised) {
    Publish(true, now);
  } else if (!needs_alarm && raised && QuotaHasSpace(now) &&
             (space_.alarm_is_ours() || quota_->alarm_is_ours())) {
    Publish(false, now);
  } else if (!space_.low() && !raised) {
    space_.AlarmCleared();
    quota_has_space_since_.reset();
  }
}

void NoSpaceAlarm::LogIfChanged(bool raised) {
  if (raised == logged_raised_) return;
  logged_raised_ = raised;
  if (!raised) {
    LOG(INFO) << "NOSPACE alarm cleared";
  } else if (space_.low()) {
    LOG(WARNING)
        << "NOSPACE alarm raised cause=\"the disk is nearly full\" effect=\"no member of the "
           "cluster accepts puts\"";
  } else {
    LOG(WARNING)
        << "NOSPACE alarm raised store_bytes=" << state_->size_bytes()
        << " quota_backend_bytes=" << quota_->bytes_max()
        << " effect=\"no member of the cluster accepts puts\" help=\"compact the history, or "
           "delete keys\"";
  }
}

bool NoSpaceAlarm::Leads() const {
  const raft::NodeStatus status = replica_->status();
  return status.leader == status.self;
}

std::set<uint64_t> NoSpaceAlarm::MembersWithoutSpace() const {
  std::set<uint64_t> full;
  for (const etcdserverpb::AlarmMember& alarm : state_->alarms()) {
    if (alarm.alarm() == etcdserverpb::NOSPACE) full.insert(alarm.memberid());
  }
  return full;
}

// If the disks of all members are nearly full, leadership stays where it is.
bool NoSpaceAlarm::OthersHaveSpace(const std::set<uint64_t>& full) const {
  const Membership membership = state_->membership();
  return std::any_of(membership.members.begin(), membership.members.end(), [&](const auto& item) {
    return item.first != options_.member_id && !item.second.is_learner &&
           !full.contains(item.first);
  });
}

// True if the store has been below its quota for kQuotaPause. During this pause, an operator who
// has freed the space can still see the alarm and clear it.
bool NoSpaceAlarm::QuotaHasSpace(base::TimePoint now) {
  if (!quota_->alarm_is_ours()) return true;
  if (!quota_->HasSpaceAgain()) {
    quota_has_space_since_.reset();
    return false;
  }
  if (!quota_has_space_since_.has_value()) quota_has_space_since_ = now;
  return now - *quota_has_space_since_ >= kQuotaPause;
}

// This call is repeated until the state shows the change. Applying the same change twice does no
// harm.
void NoSpaceAlarm::Publish(bool active, base::TimePoint now) {
  etcdserverpb::InternalRaftRequest request;
  auto* alarm = request.mutable_alarm();
  alarm->set_action(active ? etcdserverpb::AlarmRequest::ACTIVATE
                           : etcdserverpb::AlarmRequest::DEACTIVATE);
  alarm->set_memberid(options_.member_id);
  alarm->set_alarm(etcdserverpb::NOSPACE);
  replica_->Publish(request.SerializeAsString(), now + options_.request_timeout,
                    [](const raft::PublishOutcome&) {});
}

}  // namespace server

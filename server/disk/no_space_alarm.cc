// SPDX-License-Identifier: Apache-2.0

#include "server/disk/no_space_alarm.h"

#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/disk/data_dir.h"

namespace server {
namespace {

// During this pause, an operator who has freed the space can still see the alarm and clear it.
constexpr base::Duration kQuotaPause = std::chrono::seconds(10);
// A new leader needs a moment to learn whose disks have room.
constexpr base::Duration kDiskPause = std::chrono::seconds(1);
constexpr base::Duration kWarningPause = std::chrono::hours(1);
constexpr uint64_t kWarningPercent = 80;

std::string QuotaFacts(const State& state, const Quota& quota) {
  return absl::StrCat(" store_bytes=", state.size_bytes(),
                      " quota_backend_bytes=", quota.bytes_max(), " help=\"`datumctl compaction ",
                      state.revision(),
                      "` drops the history, and --auto-compaction-retention=1h keeps it short. Or "
                      "delete keys, or raise --quota-backend-bytes\"");
}

}  // namespace

NoSpaceAlarm::NoSpaceAlarm(NoSpaceAlarmOptions options, Replica* replica, const State* state,
                           const Quota* quota)
    : options_(std::move(options)), replica_(replica), state_(state), quota_(quota) {
  has_file_ = Exists(options_.own_path);
  is_inherited_ = has_file_ || options_.may_be_own;
}

void NoSpaceAlarm::Update(base::TimePoint now) {
  const raft::NodeStatus node = replica_->status();
  WarnOfQuota(now);
  quota_->ForgetEndedAlarm();
  if (node.quorum_lacks_room || !disk_was_full_at_) disk_was_full_at_ = now;
  if (!quota_->HasSpaceAgain() || !quota_was_full_at_ || !state_->no_space())
    quota_was_full_at_ = now;
  const bool disks_have_room = now >= *disk_was_full_at_ + kDiskPause;
  const bool all_have_room = disks_have_room && now >= *quota_was_full_at_ + kQuotaPause;

  bool raised = false;
  for (const etcdserverpb::AlarmMember& alarm : state_->alarms()) {
    if (alarm.alarm() != etcdserverpb::NOSPACE) continue;
    const uint64_t id = alarm.memberid();
    raised |= id == options_.member_id;
    // An absent member cannot clear its alarm.
    if (node.leader == node.self && id != options_.member_id && quota_->HasSpaceAgain() &&
        options_.is_absent(id))
      Publish(id, false, now);
  }
  NoteRaised(raised);
  if (!raised && node.quorum_lacks_room && node.leader != raft::kNobody) {
    was_for_disk_ = true;
    Publish(options_.member_id, true, now);
  }
  const bool may_be_for_quota = is_inherited_ || quota_->alarm_is_ours();
  if (raised && (may_be_for_quota ? all_have_room : was_for_disk_ && disks_have_room))
    Publish(options_.member_id, false, now);
}

void NoSpaceAlarm::WarnOfQuota(base::TimePoint now) {
  const uint64_t percent = static_cast<uint64_t>(state_->size_bytes()) * 100 / quota_->bytes_max();
  // A store that stays near the mark must not fill the log.
  if (percent < kWarningPercent - 10) warning_due_ = now;
  if (percent < kWarningPercent || now < warning_due_) return;
  warning_due_ = now + kWarningPause;
  LOG(WARNING) << "quota nearly used percent=" << percent << QuotaFacts(*state_, *quota_);
}

void NoSpaceAlarm::NoteRaised(bool raised) {
  is_inherited_ &= raised;
  const bool is_own = raised && (is_inherited_ || was_for_disk_ || quota_->alarm_is_ours());
  if (is_own && !has_file_) has_file_ = base::PosixFileSystem().Open(options_.own_path, true).ok();
  if (!is_own && has_file_) has_file_ = std::remove(options_.own_path.c_str()) != 0;
  if (std::exchange(was_raised_, raised) == raised) return;
  LOG_IF(INFO, !raised) << "NOSPACE alarm cleared";
  LOG_IF(WARNING, raised)
      << "NOSPACE alarm raised effect=\"no member of the cluster accepts puts\""
      << (was_for_disk_ && quota_->HasSpaceAgain()
              ? " cause=\"the disk is nearly full, and the other members are no quorum with room\""
              : QuotaFacts(*state_, *quota_));
}

// This call is repeated until the state shows the change. Applying the same change twice does no
// harm.
void NoSpaceAlarm::Publish(uint64_t member_id, bool active, base::TimePoint now) {
  etcdserverpb::InternalRaftRequest request;
  auto* alarm = request.mutable_alarm();
  alarm->set_action(active ? etcdserverpb::AlarmRequest::ACTIVATE
                           : etcdserverpb::AlarmRequest::DEACTIVATE);
  alarm->set_memberid(member_id);
  alarm->set_alarm(etcdserverpb::NOSPACE);
  replica_->Publish(request.SerializeAsString(), now + options_.request_timeout,
                    [](const raft::PublishOutcome&) {});
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "store/members/cluster_record.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "base/status.h"
#include "glog/logging.h"
#include "store/format/keys.h"
#include "store/format/read_record.h"

namespace store {
namespace {

constexpr std::string_view kMemberPrefix = "member/";
constexpr std::string_view kRemovedPrefix = "removed/";
constexpr std::string_view kConfigurationName = "configuration";
constexpr std::string_view kAlarmPrefix = "alarm/";
constexpr std::string_view kFenceName = "fence";

std::string KeyOf(std::string_view prefix, uint64_t id) {
  std::string key(prefix);
  AppendFixed64(&key, id);
  return key;
}

std::string AlarmKey(Alarm alarm) {
  std::string key = KeyOf(kAlarmPrefix, alarm.member_id);
  key.push_back(static_cast<char>(alarm.kind));
  return key;
}

}  // namespace

absl::Status ClusterRecord::Load(const Reader& state) {
  std::lock_guard<std::mutex> lock(mutex_);
  members_.clear();
  removed_.clear();
  alarms_.clear();
  configuration_ = raft::Configuration();
  configuration_index_ = raft::Index();
  RETURN_IF_ERROR(LoadMembers(state));
  RETURN_IF_ERROR(LoadAlarms(state));
  ASSIGN_OR_RETURN(fenced_, state.Get(Family::kApplied, kFenceName, [](std::string_view) {}));
  return LoadConfiguration(state);
}

absl::Status ClusterRecord::LoadMembers(const Reader& state) {
  RETURN_IF_ERROR(ForEach(
      state, Family::kApplied, kMemberPrefix, [&](std::string_view rest, std::string_view value) {
        Member member;
        if (rest.size() != 8 ||
            !member.ParseFromArray(value.data(), static_cast<int>(value.size())) ||
            member.id() != DecodeFixed64(rest.data())) {
          return absl::DataLossError("a member's record cannot be read");
        }
        members_[member.id()] = std::move(member);
        return absl::OkStatus();
      }));
  return ForEach(state, Family::kApplied, kRemovedPrefix,
                 [&](std::string_view rest, std::string_view) {
                   if (rest.size() != 8)
                     return absl::DataLossError("a removed member's record is damaged");
                   removed_.insert(DecodeFixed64(rest.data()));
                   return absl::OkStatus();
                 });
}

absl::Status ClusterRecord::LoadAlarms(const Reader& state) {
  return ForEach(state, Family::kApplied, kAlarmPrefix,
                 [&](std::string_view rest, std::string_view) {
                   if (rest.size() != 9)
                     return absl::DataLossError("an alarm's record has a wrong length");
                   alarms_.insert({DecodeFixed64(rest.data()), static_cast<AlarmKind>(rest[8])});
                   return absl::OkStatus();
                 });
}

absl::Status ClusterRecord::LoadConfiguration(const Reader& state) {
  absl::Status decoded;
  const auto on_record = [&](std::string_view bytes) {
    const auto command =
        bytes.size() < 8 ? std::nullopt : raft::DecodeConfigurationCommand(bytes.substr(8));
    if (!command) {
      decoded = absl::DataLossError("the configuration's record cannot be read");
      return;
    }
    configuration_ = command->configuration;
    configuration_index_ = raft::Index(DecodeFixed64(bytes.data()));
  };
  RETURN_IF_ERROR(state.Get(Family::kApplied, kConfigurationName, on_record).status());
  return decoded;
}

void ClusterRecord::TakeFrom(const ClusterRecord& other) {
  std::scoped_lock lock(mutex_, other.mutex_);
  members_ = other.members_;
  removed_ = other.removed_;
  configuration_ = other.configuration_;
  configuration_index_ = other.configuration_index_;
  alarms_ = other.alarms_;
  fenced_ = other.fenced();
}

void ClusterRecord::SetConfiguration(const raft::Configuration& configuration, raft::Index index,
                                     PendingWrites* pending) {
  std::string record;
  AppendFixed64(&record, index.value());
  record += raft::EncodeConfigurationCommand(configuration, "");
  pending->Put(Family::kApplied, kConfigurationName, pending->Copy(record));
  std::lock_guard<std::mutex> lock(mutex_);
  configuration_ = configuration;
  configuration_index_ = index;
}

void ClusterRecord::SetMember(Member member, PendingWrites* pending) {
  const uint64_t id = member.id();
  pending->Put(Family::kApplied, pending->Copy(KeyOf(kMemberPrefix, id)),
               pending->Copy(member.SerializeAsString()));
  std::lock_guard<std::mutex> lock(mutex_);
  members_[id] = std::move(member);
}

void ClusterRecord::RemoveMember(uint64_t id, PendingWrites* pending) {
  pending->Delete(Family::kApplied, pending->Copy(KeyOf(kMemberPrefix, id)));
  pending->Put(Family::kApplied, pending->Copy(KeyOf(kRemovedPrefix, id)), {});
  // Also clear the alarms of the removed member. It can no longer clear them itself.
  for (const Alarm& alarm : alarms(AlarmKind::kNone)) {
    if (alarm.member_id == id) Disarm(alarm, pending);
  }
  std::lock_guard<std::mutex> lock(mutex_);
  CHECK_EQ(members_.erase(id), 1u) << id;
  removed_.insert(id);
}

bool ClusterRecord::Raise(Alarm alarm, PendingWrites* pending) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (!alarms_.insert(alarm).second) return false;
  pending->Put(Family::kApplied, pending->Copy(AlarmKey(alarm)), {});
  return true;
}

bool ClusterRecord::Disarm(Alarm alarm, PendingWrites* pending) {
  std::lock_guard<std::mutex> lock(mutex_);
  if (alarms_.erase(alarm) == 0) return false;
  pending->Delete(Family::kApplied, pending->Copy(AlarmKey(alarm)));
  return true;
}

void ClusterRecord::SetFence(bool fenced, PendingWrites* pending) {
  fenced_ = fenced;
  if (fenced) return pending->Put(Family::kApplied, kFenceName, {});
  pending->Delete(Family::kApplied, kFenceName);
}

void ClusterRecord::DeleteRecords(PendingWrites* pending) const {
  const auto remove = [&](std::string_view key) {
    pending->Delete(Family::kApplied, pending->Copy(key));
  };
  std::lock_guard<std::mutex> lock(mutex_);
  for (const auto& [id, member] : members_) remove(KeyOf(kMemberPrefix, id));
  for (const uint64_t id : removed_) remove(KeyOf(kRemovedPrefix, id));
  for (const Alarm& alarm : alarms_) remove(AlarmKey(alarm));
  if (fenced_) remove(kFenceName);
}

Membership ClusterRecord::membership() const {
  std::lock_guard<std::mutex> lock(mutex_);
  Membership membership;
  for (const auto& [id, member] : members_) membership.members.push_back(member);
  membership.removed = removed_;
  membership.configuration = configuration_;
  membership.index = configuration_index_;
  return membership;
}

std::optional<Member> ClusterRecord::member(uint64_t id) const {
  std::lock_guard<std::mutex> lock(mutex_);
  const auto found = members_.find(id);
  if (found == members_.end()) return std::nullopt;
  return found->second;
}

bool ClusterRecord::WasRemoved(uint64_t id) const {
  std::lock_guard<std::mutex> lock(mutex_);
  return removed_.contains(id);
}

std::vector<Alarm> ClusterRecord::alarms(AlarmKind kind) const {
  std::lock_guard<std::mutex> lock(mutex_);
  std::vector<Alarm> alarms;
  for (const Alarm& alarm : alarms_) {
    if (kind == AlarmKind::kNone || alarm.kind == kind) alarms.push_back(alarm);
  }
  return alarms;
}

bool ClusterRecord::Raised(AlarmKind kind) const {
  std::lock_guard<std::mutex> lock(mutex_);
  return std::any_of(alarms_.begin(), alarms_.end(),
                     [kind](const Alarm& alarm) { return alarm.kind == kind; });
}

bool IsMemberRecord(const WriteOperation& write) {
  return write.family == Family::kApplied && write.key.starts_with(kMemberPrefix);
}

}  // namespace store

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/trimmer.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log_values.h"
#include "base/status.h"
#include "common/nacos/layout.h"
#include "glog/logging.h"
#include "server/features/nacos/churn.h"
#include "server/features/nacos/listener_index.h"
#include "server/replica/ancestry_change.h"
#include "store/format/errors.h"
#include "store/history/trim_plan.h"

namespace nacos {
namespace {

constexpr base::Duration kTrimmerPause = std::chrono::milliseconds(250);
constexpr base::Duration kFullStorePause = std::chrono::seconds(15);
// Each read of history is compared with each trimmed range, so the ranges must stay few.
constexpr size_t kTrimsOfKindMax = 32;
constexpr int64_t kUsualVersions = 10;
// Old configurations keep this part of the quota, whoever fills the rest.
constexpr int64_t kShareOfConfigs = 16;

store::TrimmedRange TrimOfOwner(const std::string& owner, int64_t revision) {
  store::TrimmedRange range;
  range.set_key(owner);
  range.set_end(EndOfTopic(owner));
  range.set_revision(revision);
  return range;
}

// If there are too many trims below `prefix`, one range replaces the older half. That range
// overrides no retention rule.
void MergeOldTrims(const store::Trims& trims, const char* prefix,
                   std::vector<store::TrimmedRange>* added) {
  std::vector<int64_t> revisions;
  for (const store::TrimmedRange& trim : trims.ranges()) {
    if (trim.key().starts_with(prefix)) revisions.push_back(trim.revision());
  }
  if (revisions.size() < kTrimsOfKindMax) return;
  std::ranges::sort(revisions);
  added->push_back(TrimOfOwner(prefix, revisions[revisions.size() / 2]));
}

}  // namespace

datum::config::RetentionRule DefaultRule() {
  datum::config::RetentionRule rule;
  rule.set_prefix(kConfigPrefix);
  rule.set_age_seconds(int64_t{30} * 24 * 3600);
  return rule;
}

Trimmer::Trimmer(const Backend* backend, const server::Gate* gate, const server::State* state,
                 const Options& options)
    : backend_(*backend), gate_(*gate), state_(*state), options_(options) {
  thread_.Start("nacos trims", [this] { Run(); });
}

void Trimmer::Run() {
  std::vector<std::function<void()>> writes;
  base::TimePoint held_until;
  for (bool stops = false; !stops;) {
    wakes_.Wait(gate_.Now() + (writes.empty() ? kTrimmerPause : kTrimmerPause / 25));
    stops = wakes_.closed();
    if (writes.empty()) held_until = gate_.Now() + gate_.options().request_timeout;
    for (auto& write : wakes_.TakeNow()) {
      if (write) writes.push_back(std::move(write));
    }
    bool frees = false;
    const auto trim = [&](const auto& view) -> absl::Status {
      ASSIGN_OR_RETURN(frees, TrimIfDue(*view));
      return absl::OkStatus();
    };
    // The state reports its own damage, and the next round repeats a failed trim.
    if (!stops && store::ErrorOf(state_.WithView(trim)) == store::Error::kStepOutdated)
      frees = true;
    if (frees && IsNearlyFull() && gate_.Now() < held_until) continue;
    for (const auto& write : std::exchange(writes, {})) write();
  }
}

void Trimmer::AwaitRoom(std::function<void()> write) {
  if (!IsNearlyFull() || !wakes_.TryPush(&write)) write();
}

Trimmer::~Trimmer() {
  Stop();
  Join();
}

void Trimmer::OnCommit(std::span<const store::WriteOperation> batch) {
  for (const store::WriteOperation& write : batch) bytes_since_wake_ += std::ssize(write.value);
  if (bytes_since_wake_ <= options_.quota_bytes / 64) return;
  bytes_since_wake_ = 0;
  wakes_.Push({});
}

absl::StatusOr<bool> Trimmer::TrimIfDue(const store::View& view) {
  const int64_t quota = options_.quota_bytes;
  const int64_t size = view.numbers.size_bytes();
  const int64_t due_from = quota / 3 * 2;
  const int64_t scarce_from = quota / 5 * 4;
  // The NOSPACE alarm ends only below nine tenths of the quota.
  const int64_t room = std::max(quota / 10 * 9 - size, quota / 64);
  const bool is_raised = std::exchange(format_, view.format) != view.format;
  looked_at_bytes_ = is_raised ? 0 : std::min(looked_at_bytes_, size);
  // The scan below reads the whole history, so it waits until the store has grown. A full store
  // hardly grows, but its deletes make history, so it is scanned by a timer.
  const bool has_deletes =
      state_.no_space() && size != looked_at_bytes_ && gate_.Now() >= looks_again_at_;
  if (quota <= 0 || size < due_from || (size - looked_at_bytes_ < room / 4 && !has_deletes))
    return false;
  looks_again_at_ = gate_.Now() + kFullStorePause;
  RETURN_IF_ERROR(backend_.check_serving());
  RETURN_IF_ERROR(gate_.CheckInCharge());

  const auto go_on = [this] {
    return gate_.stopping() ? absl::CancelledError() : absl::OkStatus();
  };
  const int64_t versions = size < scarce_from ? kUsualVersions : 1;
  Churn all;
  Churn services;
  ASSIGN_OR_RETURN(const int64_t owed,
                   store::ForEachTrimmable(
                       view, {kConfigPrefix, store::EndOfPrefix(kServicePrefix)}, DefaultRule(),
                       go_on, [&](std::string_view key, int64_t revision, int64_t bytes) {
                         all.Add(key, revision, bytes);
                         if (key.starts_with(kServicePrefix)) services.Add(key, revision, bytes);
                       }));
  const Churn& churn = all.BytesOf(kConfigPrefix) > quota / kShareOfConfigs ? all : services;
  if (size - owed < (versions == 1 ? scarce_from : due_from)) return true;
  if (view.format == store::kFormatOfFence && !options_.has_auto_compaction &&
      churn.BytesOf(kServicePrefix) > room / 2)
    return CompactAll(view).ok();
  const Churn::Owner busiest = churn.Busiest();
  // The newest revision cannot be trimmed.
  store::TrimmedRange range =
      TrimOfOwner(busiest.name, std::min(busiest.middle, view.numbers.revision));
  range.set_versions(versions);
  if (view.format < store::kFormatOfTrims || churn.bytes() <= room / 2 ||
      store::HasTrim(view.trims(), range)) {
    if (owed <= room / 2) looked_at_bytes_ = size;
    return owed > 0;
  }

  std::vector<store::TrimmedRange> ranges;
  for (const char* prefix : {kConfigPrefix, kServicePrefix})
    MergeOldTrims(view.trims(), prefix, &ranges);
  ranges.push_back(range);
  etcdserverpb::InternalRaftRequest command;
  ASSIGN_OR_RETURN(*command.mutable_retention()->mutable_trim(),
                   store::PlanTrim(view, ranges, DefaultRule(), go_on));
  RETURN_IF_ERROR(server::PublishAsServer(gate_, std::move(command)));
  for (const store::TrimmedRange& one : ranges) {
    LOG(INFO) << "history trimmed keys=" << base::Quoted(one.key())
              << " revision=" << one.revision() << " cause=\"it would fill the quota\"";
  }
  looked_at_bytes_ = versions == 1 ? 0 : size;
  return true;
}

// Members of 0.3 cannot trim, and their clusters depend on this compaction to stay writable.
absl::Status Trimmer::CompactAll(const store::View& view) const {
  const int64_t first = std::max<int64_t>(view.numbers.compact_revision, 0);
  etcdserverpb::InternalRaftRequest command;
  command.mutable_compaction()->set_revision(first + (view.numbers.revision - first + 1) / 2);
  RETURN_IF_ERROR(server::PublishAsServer(gate_, command));
  LOG(WARNING) << "history compacted revision=" << command.compaction().revision()
               << " cause=\"ephemeral instances would fill the quota\""
               << " help=\"after `datumctl cluster upgrade`, other keys keep their history\"";
  return absl::OkStatus();
}

}  // namespace nacos

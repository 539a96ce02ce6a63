// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/trimmer.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/nacos/layout.h"
#include "server/replica/ancestry_change.h"
#include "store/history/trim_plan.h"

namespace server::nacos {
namespace {

constexpr base::Duration kTrimmerPause = std::chrono::milliseconds(250);
// Each read of the past is compared with each range.
constexpr size_t kTrimsMax = 64;
constexpr size_t kOwnersBytesMax = 4 << 20;
constexpr size_t kOwnerBytesMax = 4 << 10;

// The history of one service or configuration, or of all of one kind.
struct Churn {
  void Add(int64_t revision, int64_t freed) {
    bytes += freed;
    weighted += static_cast<long double>(revision) * static_cast<long double>(freed);
  }
  // A trim to this revision frees about half.
  int64_t Middle() const {
    return static_cast<int64_t>(weighted / static_cast<long double>(bytes)) + 1;
  }

  int64_t bytes = 0;
  long double weighted = 0;
};

class Tally {
 public:
  void Add(std::string_view key, int64_t revision, int64_t bytes) {
    const bool is_service = key.starts_with(kServicePrefix);
    if (!is_service && !key.starts_with(kConfigPrefix)) return;
    (is_service ? services_ : configs_).Add(revision, bytes);
    const std::string owner(is_service ? key.substr(0, key.rfind('/') + 1) : ContentKeyOf(key));
    if (owner.size() > kOwnerBytesMax) return;
    if (!owners_.contains(owner) && (owners_bytes_ += BytesOf(owner)) > kOwnersBytesMax)
      ForgetQuiet();
    owners_[owner].Add(revision, bytes);
  }

  int64_t bytes() const { return services_.bytes + configs_.bytes; }
  int64_t service_bytes() const { return services_.bytes; }

  // The few owners that have most of the history, or else all of the busier kind.
  std::vector<store::TrimmedRange> Choose(const store::View& view) const {
    std::vector<store::TrimmedRange> ranges;
    store::Trims planned = view.trims();
    int64_t chosen = 0;
    for (const auto& [owner, churn] : owners_) {
      if (churn.bytes < bytes() / 16) continue;
      store::AddTrim(ranges.emplace_back(RangeOf(view, owner, churn)), &planned);
      chosen += churn.bytes;
    }
    if (chosen >= bytes() / 2 && std::cmp_less_equal(planned.ranges_size(), kTrimsMax))
      return ranges;
    return {services_.bytes >= configs_.bytes ? RangeOf(view, kServicePrefix, services_)
                                              : RangeOf(view, kConfigPrefix, configs_)};
  }

 private:
  static size_t BytesOf(const std::string& owner) { return 128 + owner.size(); }

  static store::TrimmedRange RangeOf(const store::View& view, const std::string& owner,
                                     const Churn& churn) {
    store::TrimmedRange range;
    range.set_key(owner);
    range.set_end(owner.ends_with('/') ? store::EndOfPrefix(owner) : EndOfConfig(owner));
    range.set_revision(std::min(churn.Middle(), view.numbers.revision));
    return range;
  }

  void ForgetQuiet() {
    std::erase_if(owners_, [&](const auto& one) { return one.second.bytes <= bytes() / 256; });
    owners_bytes_ = 0;
    for (const auto& [owner, churn] : owners_) owners_bytes_ += BytesOf(owner);
  }

  Churn services_;
  Churn configs_;
  std::map<std::string, Churn> owners_;
  size_t owners_bytes_ = 0;
};

}  // namespace

datum::config::RetentionRule DefaultRule() {
  datum::config::RetentionRule rule;
  rule.set_prefix(kConfigPrefix);
  rule.set_age_seconds(int64_t{30} * 24 * 3600);
  return rule;
}

Trimmer::Trimmer(const Backend* backend, const Gate* gate, const State* state,
                 const Options& options)
    : backend_(*backend), gate_(*gate), options_(options) {
  thread_.Start("nacos trims", [this, state] {
    while (true) {
      wakes_.Wait(gate_.Now() + kTrimmerPause);
      if (wakes_.closed()) return;
      wakes_.TakeNow();
      // The state reports its own damage, and the next round repeats a failed trim.
      state->WithView([this](const auto& view) { return TrimIfDue(*view); }).IgnoreError();
    }
  });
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

absl::Status Trimmer::TrimIfDue(const store::View& view) {
  const int64_t quota = options_.quota_bytes;
  const int64_t size = view.numbers.size_bytes();
  const int64_t room = std::max(quota - size, quota / 32);
  const bool is_raised = std::exchange(format_, view.format) != view.format;
  looked_at_bytes_ = is_raised ? 0 : std::min(looked_at_bytes_, size);
  // A look reads the whole history, so it waits until the result can be different.
  if (quota <= 0 || room > quota / 3 || size - looked_at_bytes_ < room / 4) return absl::OkStatus();
  RETURN_IF_ERROR(backend_.check_serving());
  RETURN_IF_ERROR(gate_.CheckInCharge());

  const auto go_on = [this] {
    return gate_.stopping() ? absl::CancelledError() : absl::OkStatus();
  };
  Tally tally;
  RETURN_IF_ERROR(store::ForEachTrimmable(view, {kConfigPrefix, store::EndOfPrefix(kServicePrefix)},
                                          DefaultRule(), go_on,
                                          [&](std::string_view key, int64_t revision,
                                              int64_t bytes) { tally.Add(key, revision, bytes); }));
  const bool can_trim = view.format >= store::kFormatOfTrims;
  if (view.format == store::kFormatOfFence && !options_.has_auto_compaction &&
      tally.service_bytes() > room / 2)
    return CompactAll(view);
  if (!can_trim || tally.bytes() <= room / 2) {
    looked_at_bytes_ = size;
    return absl::OkStatus();
  }

  const std::vector<store::TrimmedRange> ranges = tally.Choose(view);
  // The newest revision cannot be trimmed.
  if (std::ranges::all_of(ranges,
                          [&](const auto& range) { return store::HasTrim(view.trims(), range); })) {
    looked_at_bytes_ = size;
    return absl::OkStatus();
  }
  etcdserverpb::InternalRaftRequest command;
  ASSIGN_OR_RETURN(*command.mutable_retention()->mutable_trim(),
                   store::PlanTrim(view, ranges, DefaultRule(), go_on));
  RETURN_IF_ERROR(server::PublishAsServer(gate_, std::move(command)));
  for (const store::TrimmedRange& range : ranges) {
    LOG(INFO) << "history trimmed keys=" << base::Quoted(range.key())
              << " revision=" << range.revision() << " cause=\"it would fill the quota\"";
  }
  return absl::OkStatus();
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

}  // namespace server::nacos

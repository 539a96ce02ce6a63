// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/janitor.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log_values.h"
#include "base/status.h"
#include "common/nacos/instance.h"
#include "common/nacos/layout.h"
#include "common/nacos/service.h"
#include "glog/logging.h"
#include "server/features/nacos/configs.h"
#include "server/features/nacos/listener_index.h"
#include "store/policy/policy_state.h"
#include "store/retention/rules.h"

namespace nacos {
namespace {

constexpr base::Duration kJanitorPause = std::chrono::milliseconds(250);
constexpr base::Duration kSweepPause = std::chrono::seconds(15);
// As in Nacos: a restart keeps the overlay, but the next user of the address does not get it.
constexpr base::Duration kOverlayLife = std::chrono::seconds(60);
constexpr int kRestPerCensus = 50;
constexpr size_t kOrphansMax = 2000;

// Reads all services. Errors: those of the view.
absl::StatusOr<Census> TakeCensus(const store::View& view) {
  Census census;
  std::string prefix;
  std::optional<ServiceBuilder> builder;
  const auto count = [&] {
    if (!builder) return;
    const Service service = builder->Finish();
    census.services += service.exists() ? 1 : 0;
    for (const Host* const host : service.Select({}))
      ++(!host->enabled ? census.offline : host->healthy ? census.healthy : census.unhealthy);
  };
  const auto add = [&](std::string_view key, const store::Datum& datum) {
    if (InstanceKey::Of(key).prefix != prefix) {
      count();
      prefix = InstanceKey::Of(key).prefix;
      builder.emplace(ServiceId(), view.numbers.revision, nullptr);
    }
    builder->Add(key, datum.value, datum.mod_revision.main, datum.lease != 0);
    return true;
  };
  RETURN_IF_ERROR(
      view.keys().Scan({kServicePrefix, store::EndOfPrefix(kServicePrefix)}, store::kNewest, add));
  count();
  return census;
}

}  // namespace

Janitor::Janitor(const NamingParts* parts, Grace* grace)
    : parts_(*parts), grace_(*grace), sweep_at_(parts->gate->Now() + kSweepPause) {
  worker_.Start("nacos janitor", [this] {
    while (!worker_.StopsWithin(kJanitorPause)) Step();
  });
}

void Janitor::Stop() {
  worker_.Stop();
  worker_.Join();
}

// Each change restarts the overlay's time, because an instance may come and go between two sweeps.
void Janitor::NoteChange(std::string_view address_key) {
  has_changes_ = true;
  const std::lock_guard lock(mutex_);
  if (address_key.empty()) return orphans_.clear();
  if (const auto orphan = orphans_.find(address_key); orphan != orphans_.end())
    orphans_.erase(orphan);
}

void Janitor::Step() {
  // No instance can come back while the member does not serve, so all overlays' times restart.
  if (!parts_.backend->check_serving().ok()) return NoteChange("");
  const auto work = [this](const std::shared_ptr<const store::View>& view) {
    RETURN_IF_ERROR(grace_.Step(*view));
    RETURN_IF_ERROR(CountIfDue(*view));
    if (parts_.gate->Now() < sweep_at_ || !CheckEphemeralFormat(*parts_.gate).ok())
      return absl::OkStatus();
    sweep_at_ = parts_.gate->Now() + kSweepPause;
    return Sweep(*view);
  };
  // The state reports its own damage.
  parts_.state->WithView(work).IgnoreError();
}

Census Janitor::census() const {
  const std::lock_guard lock(mutex_);
  return census_;
}

absl::Status Janitor::CountIfDue(const store::View& view) {
  const base::TimePoint began = parts_.gate->Now();
  if (began < count_at_ || !has_changes_.exchange(false)) return absl::OkStatus();
  // A change may have come since the view was taken.
  if (parts_.state->revision() != view.numbers.revision) has_changes_ = true;
  ASSIGN_OR_RETURN(const Census census, TakeCensus(view));
  count_at_ = began + kRestPerCensus * (parts_.gate->Now() - began);
  const store::RuleState* const rule = store::RuleOf(*view.retention, kServicePrefix);
  LOG_IF(WARNING, census.services > 0 && rule != nullptr &&
                      rule->rule().prefix() != kServicePrefix && !std::exchange(has_warned_, true))
      << "a retention rule keeps each registration prefix=" << base::Quoted(rule->rule().prefix())
      << " help=\"give " << kServicePrefix << " a short rule of its own\"";
  const std::lock_guard lock(mutex_);
  census_ = census;
  return absl::OkStatus();
}

absl::Status Janitor::Sweep(const store::View& view) {
  const base::TimePoint now = parts_.gate->Now();
  Orphans found;
  // Keys with an instance sort before the overlay's key, except for the keys of sessions.
  std::string registered;
  RETURN_IF_ERROR(
      view.keys().ScanKeys({kServicePrefix, EndOfTopic(kServicePrefix)}, [&](std::string_view key) {
        const std::string_view suffix = InstanceKey::Of(key).suffix;
        key.remove_suffix(suffix.size());
        if (suffix != kOverlaySuffix) {
          found.erase(registered = key);
        } else if (key != registered && found.size() < kOrphansMax) {
          found[std::string(key)] = now;
        }
      }));
  std::vector<std::string> due;
  {
    const std::lock_guard lock(mutex_);
    for (auto& [key, since] : found) {
      if (const auto known = orphans_.find(key); known != orphans_.end()) since = known->second;
      if (now >= since + kOverlayLife) due.push_back(key);
    }
    orphans_ = std::move(found);
  }
  for (const std::string& key : due) {
    if (view.policy->policies->GuardOf(key + kOverlaySuffix) != nullptr) continue;
    const auto remove = [&](const store::Datum& datum) {
      DeleteOverlay(key, datum.mod_revision.main);
    };
    RETURN_IF_ERROR(view.keys().Get(key + kOverlaySuffix, store::kNewest, remove).status());
  }
  return absl::OkStatus();
}

void Janitor::DeleteOverlay(const std::string& address_key, int64_t revision) const {
  etcdserverpb::InternalRaftRequest command;
  etcdserverpb::TxnRequest* const txn = command.mutable_txn();
  for (const char* suffix : {"", kBeatSuffix, kSessionSuffix})
    RequireRevision(address_key + suffix, 0, txn);
  txn->mutable_compare()->rbegin()->set_range_end(store::EndOfPrefix(address_key + kSessionSuffix));
  RequireRevision(address_key + kOverlaySuffix, revision, txn);
  *txn->add_success() = DeleteOp(address_key + kOverlaySuffix);
  // If the delete fails, the next sweep repeats it.
  PublishAsServer(*parts_.gate, std::move(command), [](const absl::Status&) {});
}

}  // namespace nacos

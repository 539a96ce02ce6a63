// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/naming/janitor.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string_view>
#include <utility>

#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/nacos/configs.h"
#include "server/nacos/layout.h"
#include "server/nacos/listener_index.h"
#include "server/nacos/naming/instance.h"
#include "store/kv/view.h"
#include "store/policy/policy_state.h"
#include "store/retention/rules.h"

namespace server::nacos {
namespace {

constexpr base::Duration kJanitorPause = std::chrono::milliseconds(250);
constexpr base::Duration kSweepPause = std::chrono::seconds(15);
// As in Nacos: a restart keeps the overlay, but the next user of the address does not get it.
constexpr base::Duration kOverlayLife = std::chrono::seconds(60);
constexpr size_t kOrphansMax = 2000;

}  // namespace

Janitor::Janitor(const NamingParts* parts, int64_t quota_bytes)
    : parts_(*parts), quota_bytes_(quota_bytes), sweep_at_(parts->gate->Now() + kSweepPause) {
  worker_.Start("nacos janitor", [this] {
    while (!worker_.StopsWithin(kJanitorPause)) Step();
  });
}

void Janitor::Stop() {
  worker_.Stop();
  worker_.Join();
}

void Janitor::Step() {
  // Meanwhile no instance could come back.
  if (!parts_.backend->check_serving().ok()) return orphans_.clear();
  if (!CheckEphemeralFormat(*parts_.gate).ok()) return;
  const auto work = [this](const std::shared_ptr<const store::View>& view) {
    if (has_churn_.exchange(false)) CompactIfDue(*view);
    if (parts_.gate->Now() < sweep_at_) return absl::OkStatus();
    sweep_at_ = parts_.gate->Now() + kSweepPause;
    return Sweep(*view);
  };
  // The state reports its own damage.
  parts_.state->WithView(work).IgnoreError();
}

void Janitor::CompactIfDue(const store::View& view) {
  const store::RuleState* const rule = store::RuleOf(*view.retention, kServicePrefix);
  LOG_IF(WARNING, rule != nullptr && rule->rule().prefix() != kServicePrefix &&
                      !std::exchange(has_warned_, true))
      << "a retention rule keeps each registration prefix=" << base::Quoted(rule->rule().prefix())
      << " help=\"give " << kServicePrefix << " a short rule of its own\"";
  const store::AppliedRecord& numbers = view.numbers;
  const int64_t kept = numbers.live_bytes + numbers.retained_bytes + numbers.policy_bytes;
  const int64_t first = std::max<int64_t>(numbers.compact_revision, 0);
  const int64_t revision = first + (numbers.revision - first) / 2;
  if (quota_bytes_ == 0 || revision == first ||
      numbers.size_bytes() - kept <= (quota_bytes_ - kept) / 2)
    return;
  etcdserverpb::InternalRaftRequest command;
  command.mutable_compaction()->set_revision(revision);
  PublishAsServer(*parts_.gate, std::move(command), [revision](const absl::Status& compacted) {
    LOG_IF(INFO, compacted.ok()) << "history compacted revision=" << revision
                                 << " cause=\"ephemeral instances would fill the quota\"";
  });
}

absl::Status Janitor::Sweep(const store::View& view) {
  const base::TimePoint now = parts_.gate->Now();
  std::map<std::string, Orphan> found;
  // Of the keys with an instance, only that of a session follows the overlay.
  std::string registered;
  RETURN_IF_ERROR(
      view.keys().ScanKeys({kServicePrefix, EndOfTopic(kServicePrefix)}, [&](std::string_view key) {
        const std::string_view suffix = InstanceKey::Of(key).suffix;
        key.remove_suffix(suffix.size());
        if (suffix != kOverlaySuffix) {
          found.erase(registered = key);
        } else if (key != registered && found.size() < kOrphansMax) {
          found[std::string(key)] = {0, now};
        }
      }));
  for (auto& [key, orphan] : found) {
    int64_t& revision = orphan.revision;
    RETURN_IF_ERROR(view.keys()
                        .Get(key + kOverlaySuffix, store::kNewest,
                             [&](const store::Datum& datum) { revision = datum.mod_revision.main; })
                        .status());
    if (const auto known = orphans_.find(key);
        known != orphans_.end() && known->second.revision == revision)
      orphan = known->second;
    if (view.policy->policies->ReviewOf(key + kOverlaySuffix) != nullptr) continue;
    if (now >= orphan.since + kOverlayLife) DeleteOverlay(key, revision);
  }
  orphans_ = std::move(found);
  return absl::OkStatus();
}

void Janitor::DeleteOverlay(const std::string& address_key, int64_t revision) const {
  etcdserverpb::InternalRaftRequest command;
  etcdserverpb::TxnRequest* const txn = command.mutable_txn();
  for (const char* suffix : {"", kSessionSuffix, kBeatSuffix})
    RequireRevision(address_key + suffix, 0, txn);
  RequireRevision(address_key + kOverlaySuffix, revision, txn);
  *txn->add_success() = DeleteOp(address_key + kOverlaySuffix);
  // The next sweep repeats it.
  PublishAsServer(*parts_.gate, std::move(command), [](const absl::Status&) {});
}

}  // namespace server::nacos

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/prober.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/status.h"
#include "common/nacos/layout.h"
#include "glog/logging.h"
#include "server/features/nacos/configs.h"
#include "store/kv/view.h"

namespace nacos {
namespace {

// A step lasts kProbePatience, so these two constants bound the rate of probes.
constexpr size_t kProbesPerStep = 200;
constexpr base::Duration kProbePatience = std::chrono::seconds(1);
constexpr base::Duration kRoundPause = std::chrono::seconds(2);
// As in Nacos, health changes after this many contrary results in a row. An instance fails at once
// on a refused connection, or on an unexpected HTTP status other than 503 and 302.
constexpr int kResultsForChange = 3;
constexpr size_t kStreaksMax = 100'000;
constexpr int kSlashesOfService = 6;

}  // namespace

Prober::Prober(const NamingParts* parts, const std::vector<std::string>& networks)
    : parts_(*parts) {
  for (const std::string& text : networks) {
    if (const auto network = base::Network::Parse(text)) networks_.push_back(*network);
  }
  if (!is_on()) return;
  worker_.Start("nacos probes", [this] {
    for (base::Duration pause = kRoundPause; !worker_.StopsWithin(pause);) pause = Step();
  });
}

void Prober::Stop() {
  worker_.Stop();
  worker_.Join();
}

base::Duration Prober::Step() {
  const raft::NodeStatus status = parts_.gate->replica().status();
  if (next_key_.empty()) last_streaks_ = std::exchange(streaks_, {});
  std::vector<Target> targets;
  if (status.leader != status.self || !parts_.backend->check_serving().ok() ||
      !parts_.gate->CheckInCharge().ok() ||
      !parts_.state->WithView([&](const auto& view) { return FindTargets(*view, &targets); })
           .ok()) {
    next_key_.clear();
    return kRoundPause;
  }
  std::map<Probe, ProbeResult> results;
  for (const Target& target : targets) results[target.probe] = ProbeResult::kNotTried;
  const base::TimePoint until = parts_.gate->Now() + kProbePatience;
  RunProbes(&results, [&] { return parts_.gate->stopping() || parts_.gate->Now() >= until; });
  if (parts_.gate->stopping()) return kRoundPause;
  for (const auto& [probe, result] : results) {
    if (result != ProbeResult::kNotTried) ++(result == ProbeResult::kPassed ? passed_ : failed_);
  }
  for (const Target& target : targets) Judge(target, results.at(target.probe), status.term);
  return until - parts_.gate->Now() + (next_key_.empty() ? kRoundPause : base::Duration());
}

std::optional<Probe> Prober::ProbeOf(const Instance& instance,
                                     const ClusterSettings& cluster) const {
  const std::optional<base::IpAddress> address = base::IpAddress::Parse(instance.ip);
  const auto has_address = [&](const base::Network& network) { return network.Contains(*address); };
  if (!address || cluster.type == "NONE" || std::ranges::none_of(networks_, has_address))
    return std::nullopt;
  const int port = cluster.uses_instance_port ? instance.port : cluster.port;
  return Probe{*address, port, cluster.Request(absl::StrCat(instance.UrlHost(), ":", port)),
               cluster.expected_status};
}

absl::Status Prober::FindTargets(const store::View& view, std::vector<Target>* targets) {
  const std::string first = std::max<std::string>(std::exchange(next_key_, {}), kServicePrefix);
  std::string prefix;
  ServiceSettings settings;
  int64_t settings_revision = 0;
  absl::Status read;
  const auto take_settings = [&](const store::Datum& datum) {
    settings = ServiceSettings::Decode(datum.value);
    settings_revision = datum.mod_revision.main;
  };
  const auto visit = [&](std::string_view key, const store::Datum&) {
    const InstanceKey parts = InstanceKey::Of(key);
    if (!parts.suffix.empty() || std::ranges::count(key, '/') != kSlashesOfService) return true;
    if (targets->size() == kProbesPerStep) {
      next_key_ = key;
      return false;
    }
    if (std::exchange(prefix, parts.prefix) != parts.prefix) {
      take_settings({});
      read.Update(
          view.keys().Get(prefix + kSettingsSuffix, store::kNewest, take_settings).status());
    }
    const auto take = [&](const store::Datum& datum) {
      const auto instance = Instance::Of(Json::Parse(datum.value).value_or(Json()));
      if (!instance.ok() || !WithinLimit(EncodeMetadata(instance->metadata)).ok()) return;
      if (const auto probe = ProbeOf(*instance, settings.OfCluster(instance->cluster)))
        targets->push_back({std::string(key), datum.mod_revision.main, settings_revision,
                            std::string(datum.origin.user), *instance, *probe});
    };
    read.Update(view.keys().Get(key, store::kNewest, take).status());
    return read.ok();
  };
  RETURN_IF_ERROR(view.keys().WithoutValues().Scan({first, store::EndOfPrefix(kServicePrefix)},
                                                   store::kNewest, visit));
  return read;
}

void Prober::Judge(Target target, ProbeResult result, raft::Term term) {
  const bool healthy = result == ProbeResult::kPassed;
  if (result == ProbeResult::kNotTried || healthy == target.instance.healthy) return;
  const size_t hash = std::hash<std::string>()(target.key);
  const int in_a_row = 1 + (last_streaks_.contains(hash) ? last_streaks_.at(hash) : 0);
  if (in_a_row < kResultsForChange && result != ProbeResult::kRefused) {
    if (streaks_.size() < kStreaksMax) streaks_[hash] = in_a_row;
    return;
  }
  const bool may_pass_limits = parts_.gate->options().format() >= store::kFormatOfWiderRegistry;
  if (healthy && may_pass_limits && !HasRoomForHealth(parts_)) return;
  const std::string prefix(InstanceKey::Of(target.key).prefix);
  target.instance.healthy = healthy;
  target.instance.ephemeral = false;
  etcdserverpb::InternalRaftRequest command;
  // The write is valid only in this term: a leader that was cut off may reach no instance either.
  command.set_in_term(term.value());
  // Neither a policy nor a full quota may keep a dead instance in rotation.
  command.set_unlimited(may_pass_limits);
  // The key must go on counting towards the limits of its user.
  command.mutable_header()->set_username(target.writer);
  if (parts_.gate->options().format() >= store::kFormatOfHistory)
    command.set_apply_message("Datum's probe has changed the health");
  etcdserverpb::TxnRequest* const txn = command.mutable_txn();
  RequireRevision(target.key, target.revision, txn);
  RequireRevision(prefix + kSettingsSuffix, target.settings_revision, txn);
  *txn->add_success() = PutOp(target.key, target.instance.Encode(ServiceId::OfPrefix(prefix)));
  txn->mutable_success(0)->mutable_request_put()->set_ignore_lease(true);
  PublishAsServer(*parts_.gate, std::move(command),
                  [key = target.key](const absl::Status& written) {
                    LOG_IF_EVERY_N(WARNING, !written.ok(), 100)
                        << "health not written key=" << base::Quoted(key)
                        << " error=" << base::Quoted(written.message());
                  });
}

}  // namespace nacos

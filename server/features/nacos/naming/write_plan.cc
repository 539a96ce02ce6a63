// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/write_plan.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/nacos/instance.h"
#include "server/features/nacos/naming/writes.h"
#include "store/kv/view.h"

namespace nacos {

StoredKey ReadKey(const server::State& state, const std::string& key) {
  StoredKey stored;
  const auto take = [&](const store::Datum& datum) {
    stored = {datum.lease, datum.timestamp, std::string(datum.value),
              std::string(datum.origin.user)};
  };
  state
      .WithView(
          [&](const auto& view) { return view->keys().Get(key, store::kNewest, take).status(); })
      .IgnoreError();
  return stored;
}

bool FitsAgain(const server::State& state, const std::string& key) {
  const StoredKey stored = ReadKey(state, key);
  const auto is_above = [](int64_t use, int64_t most) { return most != 0 && use > most; };
  const auto refuses = [&](const store::LimitState& one) {
    store::Use use = {one.keys(), one.bytes() + one.retained_bytes()};
    // Count the key once more: another write may take its space, or a retention rule may keep it.
    store::CountDatum(one.limit(), {key, stored.writer, stored.value.size()}, 1, &use);
    return use.keys > one.keys() && (is_above(use.keys, one.limit().keys_max()) ||
                                     is_above(use.bytes, one.limit().bytes_max()));
  };
  return !state.no_space() && std::ranges::none_of(state.limits(), refuses);
}

size_t BytesOf(const SessionValues& values) {
  size_t bytes = 0;
  for (const auto& [key, value] : values) bytes += 384 + 2 * key.size() + value.size();
  return bytes;
}

std::map<int64_t, std::string> KeysOfAddress(const server::State& state, const std::string& key) {
  std::map<int64_t, std::string> keys;
  const auto take = [&](std::string_view found, const store::Datum& datum) {
    if (datum.lease != 0) keys.emplace(datum.lease, found);
    return keys.size() < kBatchMax;
  };
  const auto scan = [&](const std::shared_ptr<const store::View>& view) {
    return view->keys().WithoutValues().Scan({key, store::EndOfPrefix(key)}, store::kNewest, take);
  };
  state.WithView(scan).IgnoreError();
  return keys;
}

WritePlan WritePlanner::Register(SessionValues wanted) const {
  // A spare key stays spare. It was exempt from limits, so its delete must not free room for more.
  for (const auto& [key, value] : held_keys_.values) {
    if (key.ends_with(kSessionSuffix)) continue;
    if (auto one = wanted.extract(SessionKeyOf(key))) wanted[key] = std::move(one.mapped());
  }
  return Plan(std::move(wanted), OwnKeys());
}

WritePlan WritePlanner::Repair(const SessionValues& waiting, bool may_share) const {
  SessionValues values;
  std::set<std::string> unwanted = OwnKeys();
  std::erase_if(unwanted, [&](const std::string& key) {
    return waiting.contains(key) && !held_keys_.values.contains(key);
  });
  bool makes_spares = false;
  for (const auto& [key, value] : held_keys_.values) {
    const int64_t lease = ReadKey(state_, key).lease;
    const bool is_taken =
        may_share && lease != 0 && lease != lease_ && key.ends_with(kSessionSuffix);
    if (is_taken && !held_keys_.doubtful.contains(key)) unwanted.erase(key);
    values[is_taken ? absl::StrCat(key, ".", absl::Hex(lease_)) : key] = value;
    makes_spares |= is_taken;
  }
  WritePlan plan = Plan(std::move(values), std::move(unwanted));
  plan.makes_spares = makes_spares;
  return plan;
}

std::set<std::string> WritePlanner::OwnKeys() const {
  std::set<std::string> keys = held_keys_.doubtful;
  for (const auto& [key, value] : held_keys_.values) keys.insert(key);
  return keys;
}

WritePlan WritePlanner::Plan(SessionValues values, std::set<std::string> unwanted) const {
  WritePlan plan = {std::move(values)};
  for (const auto& [key, value] : plan.values) {
    unwanted.erase(key);
    const StoredKey stored = ReadKey(state_, key);
    // This member may not have applied a doubtful write yet, so write again if there is room.
    const bool may_be_outdated = has_room_ && held_keys_.doubtful.contains(key);
    const bool is_stored = stored.lease == lease_ && stored.value == value && !may_be_outdated;
    const bool is_held = held_keys_.values.contains(key);
    if (is_stored && is_held) continue;
    plan.acquired[key] = (is_held && stored.lease == lease_ ? stored.version : 0) + 1;
    if (is_stored) continue;
    plan.operations.push_back(PutOp(key, value, lease_));
    plan.touched.insert(key);
  }
  for (const std::string& key : unwanted) plan.operations.push_back(DeleteIfOn(lease_, key));
  plan.touched.merge(unwanted);
  return plan;
}

bool HasDisplacedAnother(const server::State& state, const WritePlan& plan) {
  return std::ranges::any_of(plan.acquired, [&state](const auto& one) {
    return ReadKey(state, one.first).version > one.second;
  });
}

}  // namespace nacos

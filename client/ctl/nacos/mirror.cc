// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/mirror.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"

namespace client {
namespace {

using Instance = Registry::Instance;
using server::nacos::kStandInMark;
using Listed = absl::StatusOr<std::vector<Instance>>;

constexpr char kSourceMark[] = "datum.mirror.source";
constexpr size_t kMirrorThreads = 16;
// Nacos's lists show a change only after a round or two.
constexpr int kRoundsToSettle = 3;
// An operator's change outlasts its instance for so long.
constexpr base::Duration kMoveTime = std::chrono::seconds(90);

bool IsCopy(const Instance& instance) { return instance.metadata.contains(kCopyMark); }

// Copies of release 0.3 name no source. A persistent one may be the only record of its instance.
bool IsCopyFrom(const std::string& source, const Instance& copy) {
  const auto named = copy.metadata.find(kSourceMark);
  return named == copy.metadata.end() ? copy.ephemeral : named->second == source;
}

Instance CopyOf(Instance instance, const std::string& source) {
  instance.metadata[kCopyMark] = "true";
  instance.metadata[kSourceMark] = source;
  if (!instance.enabled) instance.metadata.emplace(kOfflineMark, "true");
  if (!instance.ephemeral) return instance;
  // Time to restart the mirror.
  instance.metadata[server::nacos::kBeatTimeoutName] =
      instance.metadata[server::nacos::kDeleteTimeoutName] = "60000";
  instance.metadata.erase(server::nacos::kBeatIntervalName);
  return instance;
}

// Gives one side the copies of one service.
struct Copier {
  // Without `is_whole`, copies without an original stay. Returns the number of copies.
  size_t Run(const std::vector<Instance>& originals, bool is_whole,
             const std::vector<Instance>& present) const {
    std::map<std::string, Instance> wanted;
    std::map<std::string, Instance> copies;
    for (const bool enabled : {true, false}) {
      for (const Instance& one : originals) {
        if (one.healthy && one.enabled == enabled && !IsCopy(one))
          wanted.emplace(one.Address(), CopyOf(one, source));
      }
    }
    for (const Instance& one : present) {
      if (!IsCopy(one)) continue;
      copies.emplace(one.Address(), one);
      if (!is_whole && IsCopyFrom(source, one)) wanted.emplace(one.Address(), one);
    }
    for (const Instance& one : present) {
      const auto twin = wanted.find(one.Address());
      // Its provider may have moved without a deregistration, and must not wait until it expires.
      const bool is_silent = !IsCopy(one) && one.ephemeral && !one.healthy && one.enabled;
      if (twin != wanted.end() && (is_silent || one.metadata.contains(kStandInMark))) {
        copies.emplace(one.Address(), one);
        if (to.is_datum()) twin->second.metadata[kStandInMark] = "true";
      } else if (!IsCopy(one)) {
        const bool has_twin = wanted.erase(one.Address()) > 0;
        Known(one).has_own_switch = !one.enabled && (has_twin || Known(one).has_own_switch);
        round.failure.Update(Receive(one));
      }
    }
    // New copies come first, so that the list is not empty in between.
    for (const auto& [address, instance] : wanted) {
      const auto old = copies.extract(address);
      round.failure.Update(Keep(instance, old ? &old.mapped() : nullptr));
    }
    for (const auto& [address, copy] : copies) round.failure.Update(Drop(copy));
    for (auto& [address, one] : known) {
      one.was_wanted = wanted.contains(address);
      if (!copies.contains(address)) one.orphan_rounds = 0;
    }
    return wanted.size();
  }

  KnownAddress& Known(const Instance& instance) const {
    KnownAddress& address = known[instance.Address()];
    address.seen_at = base::SystemClock().Now();
    return address;
  }

  // Nacos does not say whether a weight is the operator's. So only an instance that arrives with
  // another one gets it.
  absl::Status Receive(const Instance& real) const {
    KnownAddress& address = Known(real);
    std::optional<double> weight;
    std::optional<bool> enabled;
    if (address.weight != 1 && address.weight != real.weight) weight = address.weight;
    if (address.arrives_offline && !address.is_switched_off && real.enabled) enabled = false;
    if (weight || enabled) RETURN_IF_ERROR(to.Override(service, real, weight, enabled));
    address.weight.reset();
    address.arrives_offline = false;
    address.is_switched_off = false;
    return absl::OkStatus();
  }

  // `old` is null if no copy is listed.
  absl::Status Keep(const Instance& copy, const Instance* old) const {
    KnownAddress& address = Known(copy);
    if (old != nullptr && !IsCopyFrom(source, *old) && address.was_taken) return absl::OkStatus();
    const bool was_new =
        std::exchange(address.is_new, old == nullptr && (address.is_new || !address.weight));
    address.weight = copy.weight;
    const bool is_offline = copy.metadata.contains(kOfflineMark);
    address.arrives_offline = is_offline && copy.metadata.at(kOfflineMark) != kByItself;
    const bool was_offline = old != nullptr && old->metadata.contains(kOfflineMark);
    // A switch from before a restart of the mirror shows only when the copy itself is online.
    if (was_new && old != nullptr && !old->enabled && !was_offline && !address.has_own_switch)
      address.is_switched_off = true;
    if (was_offline && !is_offline) {
      address.is_new = true;
      address.has_own_switch = false;
    }
    const bool has_other_weight = old != nullptr && old->weight != copy.weight;
    address.other_weight_rounds = has_other_weight ? address.other_weight_rounds + 1 : 0;
    // A server without a list for operators hides a copy that is offline.
    const bool exists = old != nullptr || to.Find(service, copy).ok();
    const Instance& present = old != nullptr ? *old : copy;
    const bool goes_offline = is_offline && !present.metadata.contains(kOfflineMark);
    // The beat comes first, so that a refused change costs no provider its copy. But a copy that
    // cannot be taken offline must expire.
    if (beats && exists && present.ephemeral && IsCopy(present) && !goes_offline)
      round.failure.Update(to.Beat(service, present));
    if (!exists || has_other_weight || present.metadata != copy.metadata) {
      round.changes += old != nullptr ? 0 : 1;
      RETURN_IF_ERROR(to.Register(service, copy));
      address.was_taken = true;
      if (old != nullptr && old->ephemeral != copy.ephemeral && IsCopy(*old) &&
          IsCopyFrom(source, *old))
        return to.Deregister(service, *old);
      // Nacos does not know a new copy at once.
      if (old == nullptr && !(is_offline && to.Find(service, copy).ok())) return absl::OkStatus();
    }
    // The operator's switch also holds for the instance itself, from the moment that it arrives.
    if (address.is_switched_off != is_offline && ((to.is_datum() && address.arrives_offline) ||
                                                  !is_offline || (was_offline && old->enabled))) {
      RETURN_IF_ERROR(to.Override(service, copy, std::nullopt, !is_offline));
      address.is_switched_off = is_offline;
    } else if (old != nullptr && address.other_weight_rounds > kRoundsToSettle) {
      RETURN_IF_ERROR(to.Override(service, *old, copy.weight, std::nullopt));
    }
    return absl::OkStatus();
  }

  // A console saves all metadata of an edited copy as the operator's. The mark then sticks to the
  // address, and a real instance that moves there looks like a copy. So one that we did not make
  // loses the operator's mark first, and goes only if it still has a mark of its own.
  absl::Status Drop(const Instance& copy) const {
    if (!IsCopyFrom(source, copy)) {
      round.left_alone += copy.ephemeral ? 0 : 1;
      return absl::OkStatus();
    }
    ++round.changes;
    KnownAddress& address = Known(copy);
    // Nacos gets the switch only now that the instance may be moving.
    if (address.was_wanted && address.arrives_offline && !address.is_switched_off)
      address.is_switched_off = to.Override(service, copy, std::nullopt, false).ok();
    const int rounds = address.was_wanted ? 0 : address.orphan_rounds + 1;
    if (rounds == kRoundsToSettle) {
      const Instance marked = CopyOf({.enabled = false, .ephemeral = true}, source);
      RETURN_IF_ERROR(to.DeleteOperatorMetadata(service, copy, marked.metadata));
    } else if (rounds == 0 || rounds >= 2 * kRoundsToSettle) {
      RETURN_IF_ERROR(to.Deregister(service, copy));
    }
    address.orphan_rounds = rounds;
    return absl::OkStatus();
  }

  const std::string& service;
  const std::string& source;
  const bool beats;
  Registry& to;
  KnownAddresses& known;
  MirrorRound& round;
};

void ForgetOld(MirrorMemory* memory) {
  const base::TimePoint oldest = base::SystemClock().Now() - kMoveTime;
  for (auto& [service, sides] : *memory) {
    for (KnownAddresses& known : sides)
      std::erase_if(known, [&](const auto& one) { return one.second.seen_at < oldest; });
  }
  std::erase_if(*memory,
                [](const auto& one) { return one.second[0].empty() && one.second[1].empty(); });
}

// `is_up`: a side that hangs must not cost its timeout for each service.
MirrorRound MirrorService(const std::array<Registry*, 2>& sides,
                          std::array<std::atomic<bool>, 2>* is_up, const std::string& service,
                          bool beats, std::array<KnownAddresses, 2>* known) {
  MirrorRound round;
  std::array<Listed, 2> lists;
  for (const size_t side : {0, 1}) {
    if (!(*is_up)[side]) continue;
    lists[side] = sides[side]->Instances(service, &round.failure);
    round.failure.Update(lists[side].status());
    if (absl::IsUnavailable(lists[side].status())) (*is_up)[side] = false;
  }
  for (const size_t side : {0, 1}) {
    const Registry& from = *sides[1 - side];
    const Listed& originals = lists[1 - side];
    if (!lists[side].ok()) continue;
    const Copier copier = {service, from.source(), beats, *sides[side], (*known)[side], round};
    round.copies[side] = copier.Run(originals.value_or(std::vector<Instance>()),
                                    originals.ok() && !from.Recovers(), *lists[side]);
  }
  return round;
}

}  // namespace

MirrorRound MirrorOnce(const std::array<Registry*, 2>& sides,
                       const std::vector<std::string>& groups, bool beats, MirrorMemory* memory) {
  MirrorRound all;
  std::set<std::string> services;
  std::array<std::atomic<bool>, 2> is_up = {true, true};
  for (const size_t side : {0, 1}) {
    for (size_t i = 0; i < groups.size() && is_up[side]; ++i) {
      auto found = sides[side]->Services(groups[i]);
      all.failure.Update(found.status());
      is_up[side] = !absl::IsUnavailable(found.status());
      if (found.ok()) services.merge(*found);
    }
  }
  ForgetOld(memory);
  // Otherwise a limit of requests would refuse the changes of the same services in each round.
  std::vector<std::string> order(services.begin(), services.end());
  base::Random random(base::EntropySeed());
  for (size_t i = 1; i < order.size(); ++i) std::swap(order[i], order[random.Below(i + 1)]);
  std::mutex mutex;
  const auto work = [&] {
    for (std::unique_lock lock(mutex); !order.empty();) {
      const std::string service = std::move(order.back());
      order.pop_back();
      auto* const known = &(*memory)[service];
      lock.unlock();
      const MirrorRound one = MirrorService(sides, &is_up, service, beats, known);
      lock.lock();
      for (const size_t side : {0, 1}) all.copies[side] += one.copies[side];
      all.left_alone += one.left_alone;
      all.changes += one.changes;
      all.failure.Update(
          {one.failure.code(), absl::StrCat(base::Quoted(service), ": ", one.failure.message())});
    }
  };
  std::vector<std::thread> threads(std::min(kMirrorThreads, services.size()));
  for (std::thread& thread : threads) thread = std::thread(work);
  for (std::thread& thread : threads) thread.join();
  return all;
}

}  // namespace client

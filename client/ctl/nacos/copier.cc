// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/copier.h"

#include <algorithm>

#include "base/status.h"

namespace client {
namespace {

using Instance = Registry::Instance;
using nacos::kSourceMark;
using ByAddress = std::map<std::string, Instance>;

// Nacos's lists show a change only after a round or two.
constexpr int kRoundsToSettle = 3;

bool IsCopy(const Instance& instance) { return instance.metadata.contains(kCopyMark); }

// Copies of release 0.3 name no source. Only the ephemeral ones count as ours, because a persistent
// copy may be the only record of its instance.
bool IsCopyFrom(const std::string& source, const Instance& copy) {
  const auto named = copy.metadata.find(kSourceMark);
  return named == copy.metadata.end() ? copy.ephemeral : named->second == source;
}

// True if an original has stopped beating. Its provider may have moved without a deregistration, so
// a copy may replace the original before it expires.
bool IsSilent(const Instance& one) {
  return !IsCopy(one) && one.ephemeral && !one.healthy && one.enabled;
}

Instance CopyOf(Instance instance, const std::string& source) {
  instance.metadata[kCopyMark] = "true";
  instance.metadata[kSourceMark] = source;
  if (!instance.enabled) instance.metadata.emplace(kOfflineMark, "true");
  if (!instance.ephemeral) return instance;
  // The copy lasts a minute without beats, so that the mirror can restart.
  instance.metadata[nacos::kBeatTimeoutName] = instance.metadata[nacos::kDeleteTimeoutName] =
      "60000";
  instance.metadata.erase(nacos::kBeatIntervalName);
  return instance;
}

struct Copier : CopyTask {
  size_t Run(const std::vector<Instance>& originals, bool is_whole,
             const std::vector<Instance>& present) const {
    ByAddress wanted;
    ByAddress copies;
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
      if (IsSilent(one) && wanted.contains(one.Address())) {
        copies.emplace(one.Address(), one);
      } else if (!IsCopy(one)) {
        const bool is_on_both_sides = wanted.erase(one.Address()) > 0;
        Known(one).has_own_switch = !one.enabled && (is_on_both_sides || Known(one).has_own_switch);
        Note(one, Receive(one));
      }
    }
    if (!to.is_datum()) KeepOneCluster(present, &wanted);
    // Each step pairs a wanted copy with the listed copy. New copies come first, so that the
    // service's list is never empty in between.
    std::vector<std::pair<const Instance*, const Instance*>> steps;
    for (const auto& [address, copy] : wanted)
      steps.emplace_back(&copy, copies.contains(address) ? &copies.at(address) : nullptr);
    for (const auto& [address, old] : copies) {
      if (!wanted.contains(address)) steps.emplace_back(nullptr, &old);
    }
    plan.Order(&steps);
    for (const auto& [copy, old] : steps)
      copy != nullptr ? Note(*copy, Keep(*copy, old)) : Note(*old, Drop(*old));
    for (auto& [address, one] : known) {
      one.was_wanted = wanted.contains(address);
      if (one.was_wanted || !copies.contains(address)) one.orphan_rounds = 0;
    }
    return wanted.size();
  }

  // By HTTP, Nacos finds an instance by its ip and port alone. So registering or removing a copy
  // would also replace or remove an instance in another cluster.
  void KeepOneCluster(const std::vector<Instance>& present, ByAddress* wanted) const {
    std::map<std::pair<std::string, int>, std::string> clusters;
    const auto claim = [&](const Instance& one) {
      return clusters.emplace(std::pair(one.ip, one.port), one.cluster).first->second ==
             one.cluster;
    };
    for (const Instance& one : present) {
      if (!IsOwn(one) && !IsSilent(one)) claim(one);
    }
    // Nacos may refuse the name of the other cluster, so a copy stays where it is.
    for (const Instance& one : present) {
      const auto copy = wanted->find(one.Address());
      if (copy != wanted->end() && copy->second.enabled) claim(one);
    }
    for (const auto& [address, copy] : *wanted) {
      if (copy.enabled) claim(copy);
    }
    std::erase_if(*wanted, [&](const auto& one) {
      if (claim(one.second)) return false;
      Note(one.second,
           absl::AlreadyExistsError("Nacos can have this ip and port in only one cluster"));
      return true;
    });
    // The copy in the new cluster replaces this copy. Drop waits until the list shows that.
    for (const Instance& one : present) {
      if (IsOwn(one) && !claim(one)) Known(one).was_wanted = false;
    }
  }

  bool IsOwn(const Instance& one) const { return IsCopy(one) && IsCopyFrom(source, one); }

  void Note(const Instance& instance, const absl::Status& status) const {
    if (!status.ok()) outcome.failures.push_back(AboutInstance(instance, status));
  }

  KnownAddress& Known(const Instance& instance) const {
    KnownAddress& address = known[instance.Address()];
    address.seen_at = base::SystemClock().Now();
    return address;
  }

  // Gives an arriving instance the weight and offline switch that it had on the other side. Nacos
  // does not report a weight's origin, so the copier overrides only a weight that differs.
  absl::Status Receive(const Instance& real) const {
    KnownAddress& address = Known(real);
    std::optional<double> weight;
    std::optional<bool> enabled;
    if (address.weight != 1 && address.weight != real.weight) weight = address.weight;
    if (address.arrives_offline && !address.is_switched_off && real.enabled) enabled = false;
    if (weight || enabled) RETURN_IF_ERROR(to.Override(service, real, weight, enabled));
    address.weight.reset();
    address.sent.reset();
    address.arrives_offline = false;
    address.is_switched_off = false;
    return absl::OkStatus();
  }

  // Creates, renews or updates a wanted copy. `old` is null if no copy is listed.
  absl::Status Keep(const Instance& copy, const Instance* old) const {
    KnownAddress& address = Known(copy);
    if (old != nullptr && !IsCopyFrom(source, *old) && address.was_taken) return absl::OkStatus();
    const bool was_new =
        std::exchange(address.is_new, old == nullptr && (address.is_new || !address.weight));
    address.weight = copy.weight;
    const bool is_offline = copy.metadata.contains(kOfflineMark);
    address.arrives_offline = is_offline && copy.metadata.at(kOfflineMark) != kByItself;
    const bool was_offline = old != nullptr && old->metadata.contains(kOfflineMark);
    // The copy is disabled but has no offline mark: the mirror switched it off before a restart.
    if (was_new && old != nullptr && !old->enabled && !was_offline && !address.has_own_switch)
      address.is_switched_off = true;
    // A restore of Datum may have undone the copy and its switch.
    if (to.is_datum() && address.arrives_offline && !was_offline) address.is_switched_off = false;
    if (was_offline && !is_offline) {
      address.is_new = true;
      address.has_own_switch = false;
    }
    const bool has_other_weight = old != nullptr && old->weight != copy.weight;
    address.other_weight_rounds = has_other_weight ? address.other_weight_rounds + 1 : 0;
    // A server without a list for operators hides a copy that is offline.
    const bool exists = old != nullptr || to.Find(service, copy).ok();
    const Instance& present = old != nullptr ? *old : copy;
    // The beat comes first, so that a refused change costs no provider its copy.
    if (plan.beats && exists && present.ephemeral && IsCopy(present))
      Note(present, to.Beat(service, present));
    const bool was_sent = address.sent == std::pair(copy.weight, copy.metadata);
    const bool has_other_metadata = present.metadata != copy.metadata;
    // An operator's edit only adds or changes entries. A missing entry is one that Nacos hides.
    const bool is_edited = was_sent && !std::ranges::includes(copy.metadata, present.metadata);
    address.edited_rounds = is_edited ? address.edited_rounds + 1 : 0;
    // Nacos saves all metadata of an edited copy as the operator's, which would hide later changes.
    if (!to.is_datum() && plan.beats && address.edited_rounds > 3 * kRoundsToSettle)
      Note(present, to.DeleteOperatorMetadata(service, present, present.metadata));
    if (!exists || ((has_other_weight || has_other_metadata) && (plan.beats || !was_sent))) {
      RETURN_IF_ERROR(Send(copy, old));
      if (old != nullptr && old->ephemeral != copy.ephemeral && IsOwn(*old))
        return to.Deregister(service, *old);
      address.sent.emplace(copy.weight, copy.metadata);
      // Nacos does not know a new copy at once.
      if (old == nullptr && !(is_offline && to.Find(service, copy).ok())) return absl::OkStatus();
    }
    // An operator's switch belongs to the address, so it also covers the instance when it arrives.
    if (address.is_switched_off != is_offline && ((to.is_datum() && address.arrives_offline) ||
                                                  !is_offline || (was_offline && old->enabled))) {
      RETURN_IF_ERROR(to.Override(service, copy, std::nullopt, !is_offline));
      address.is_switched_off = is_offline;
    } else if (old != nullptr && address.other_weight_rounds > kRoundsToSettle) {
      RETURN_IF_ERROR(to.Override(service, *old, copy.weight, std::nullopt));
    }
    return absl::OkStatus();
  }

  absl::Status Send(const Instance& copy, const Instance* old) const {
    outcome.changes += old != nullptr ? 0 : 1;
    absl::Status sent = to.Register(service, copy);
    Known(copy).was_taken |= sent.ok();
    if (sent.ok() || old == nullptr || !IsOwn(*old)) return sent;
    // The provider must get no more calls, so remove the copy. A full store still allows that.
    if ((!copy.enabled && !old->metadata.contains(kOfflineMark)) ||
        (copy.weight == 0 && old->weight != 0))
      Note(*old, to.Deregister(service, *old));
    return sent;
  }

  // Removes a copy without an original. A console saves all metadata of an edited copy as the
  // operator's, so a real instance at that address can look like a copy. Unless the last round
  // wanted the copy, first delete the operator's marks, and remove only what is still marked.
  absl::Status Drop(const Instance& copy) const {
    if (!IsCopyFrom(source, copy)) {
      outcome.left_alone += copy.ephemeral ? 0 : 1;
      return absl::OkStatus();
    }
    ++outcome.changes;
    KnownAddress& address = Known(copy);
    // The original is gone, and its provider may be moving here. Switch the address off, so that
    // the provider arrives offline. In Datum, Keep has usually done so already.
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
};

}  // namespace

size_t CopyInstances(const CopyTask& task, const std::vector<Instance>& originals, bool is_whole,
                     const std::vector<Instance>& present) {
  return Copier{task}.Run(originals, is_whole, present);
}

}  // namespace client

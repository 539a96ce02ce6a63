// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/mirror.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"

namespace client {
namespace {

using Instance = Registry::Instance;
using Listed = absl::StatusOr<std::vector<Instance>>;

constexpr char kCopyMark[] = "datum.mirror";
constexpr size_t kMirrorThreads = 16;
constexpr int kWantedCopy = -1;
// Nacos's lists show a change only after a round or two.
constexpr int kRoundsToSettle = 3;

bool IsCopy(const Instance& instance) { return instance.metadata.contains(kCopyMark); }

Instance CopyOf(Instance instance) {
  instance.metadata[kCopyMark] = "true";
  if (!instance.ephemeral) return instance;
  // Time to restart the mirror.
  instance.metadata[server::nacos::kBeatTimeoutName] =
      instance.metadata[server::nacos::kDeleteTimeoutName] = "60000";
  instance.metadata.erase(server::nacos::kBeatIntervalName);
  return instance;
}

// By address.
std::map<std::string, Instance> WantedCopies(const Listed& source, bool is_whole,
                                             const std::vector<Instance>& present) {
  std::map<std::string, Instance> wanted;
  for (const Instance& one : source.value_or(std::vector<Instance>())) {
    if (one.healthy && !IsCopy(one)) wanted.emplace(one.Address(), CopyOf(one));
  }
  for (const Instance& one : present) {
    if (IsCopy(one) && !is_whole) wanted.emplace(one.Address(), one);
  }
  for (const Instance& one : present) {
    if (!IsCopy(one)) wanted.erase(one.Address());
  }
  return wanted;
}

// A console saves all metadata of an edited copy as the operator's. The mark then sticks to the
// address, and a real instance that moves there looks like a copy. So one that we did not make
// loses the operator's mark first, and goes only if it still has a mark of its own.
absl::Status DropCopy(const std::string& service, const Instance& instance, int age,
                      Registry* from) {
  if (age == kRoundsToSettle)
    return from->DeleteOperatorMetadata(service, instance, CopyOf({.ephemeral = true}).metadata);
  return age == 0 || age >= 2 * kRoundsToSettle ? from->Deregister(service, instance)
                                                : absl::OkStatus();
}

// New copies come first, so that the list is not empty in between.
void Copy(const std::string& service, const std::map<std::string, Instance>& wanted,
          const std::vector<Instance>& present, bool beats, Registry* to, CopyAges* ages,
          MirrorRound* round) {
  CopyAges before = std::exchange(*ages, {});
  std::map<std::string, Instance> copies;
  for (const Instance& one : present) {
    if (IsCopy(one)) copies.emplace(one.Address(), one);
  }
  for (const auto& [address, instance] : wanted) {
    const auto old = copies.extract(address);
    (*ages)[address] = kWantedCopy;
    // One that is there but not listed was disabled by an operator.
    if (old ? old.mapped().weight != instance.weight || old.mapped().metadata != instance.metadata
            : !to->Find(service, instance).ok()) {
      round->changes += old ? 0 : 1;
      round->failure.Update(to->Register(service, instance));
    } else if (beats && instance.ephemeral) {
      round->failure.Update(to->Beat(service, instance));
    }
  }
  round->changes += copies.size();
  for (const auto& [address, instance] : copies) {
    const absl::Status dropped = DropCopy(service, instance, before[address] + 1, to);
    (*ages)[address] = before[address] + (dropped.ok() ? 1 : 0);
    round->failure.Update(dropped);
  }
}

// `is_up`: a side that hangs must not cost its timeout for each service.
MirrorRound MirrorService(const std::array<Registry*, 2>& sides,
                          std::array<std::atomic<bool>, 2>* is_up, const std::string& service,
                          bool beats, std::array<CopyAges, 2>* ages) {
  MirrorRound round;
  std::array<Listed, 2> lists;
  for (const size_t side : {0, 1}) {
    if (!(*is_up)[side]) continue;
    lists[side] = sides[side]->Instances(service);
    round.failure.Update(lists[side].status());
    if (absl::IsUnavailable(lists[side].status())) (*is_up)[side] = false;
  }
  for (const size_t side : {0, 1}) {
    if (!lists[side].ok()) continue;
    const auto wanted = WantedCopies(
        lists[1 - side], lists[1 - side].ok() && !sides[1 - side]->Recovers(), *lists[side]);
    round.copies[side] = wanted.size();
    Copy(service, wanted, *lists[side], beats, sides[side], &(*ages)[side], &round);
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
  std::erase_if(*memory, [&](const auto& one) { return !services.contains(one.first); });
  std::mutex mutex;
  const auto work = [&] {
    for (std::unique_lock lock(mutex); !services.empty();) {
      const std::string service = services.extract(services.begin()).value();
      auto* const ages = &(*memory)[service];
      lock.unlock();
      const MirrorRound one = MirrorService(sides, &is_up, service, beats, ages);
      lock.lock();
      for (const size_t side : {0, 1}) all.copies[side] += one.copies[side];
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

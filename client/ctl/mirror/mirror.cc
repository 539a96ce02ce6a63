// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/mirror/mirror.h"

#include <thread>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <set>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/log_values.h"

namespace client {
namespace {

using Instance = Registry::Instance;
using Listed = absl::StatusOr<std::vector<Instance>>;

constexpr char kCopyMark[] = "datum.mirror";
constexpr size_t kMirrorThreads = 16;

bool IsCopy(const Instance& instance) { return instance.metadata.contains(kCopyMark); }

Instance CopyOf(Instance instance) {
  instance.metadata[kCopyMark] = "true";
  if (!instance.ephemeral) return instance;
  // Time to restart the mirror.
  instance.metadata["preserved.heart.beat.timeout"] =
      instance.metadata["preserved.ip.delete.timeout"] = "60000";
  instance.metadata.erase("preserved.heart.beat.interval");
  return instance;
}

// By address.
std::map<std::string, Instance> WantedCopies(const Listed& source,
                                             const std::vector<Instance>& present) {
  std::map<std::string, Instance> wanted;
  for (const Instance& one : source.ok() ? *source : present) {
    if (source.ok() ? one.healthy && !IsCopy(one) : IsCopy(one))
      wanted.emplace(one.Address(), CopyOf(one));
  }
  for (const Instance& one : present) {
    if (!IsCopy(one)) wanted.erase(one.Address());
  }
  return wanted;
}

// New copies come first, so that the list is not empty in between.
void Copy(const std::string& service, const std::map<std::string, Instance>& wanted,
          const std::vector<Instance>& present, bool beats, Registry* to, MirrorRound* round) {
  std::map<std::string, Instance> copies;
  for (const Instance& one : present) {
    if (IsCopy(one)) copies.emplace(one.Address(), one);
  }
  for (const auto& [address, instance] : wanted) {
    const auto old = copies.extract(address);
    if (!old || old.mapped().weight != instance.weight ||
        old.mapped().metadata != instance.metadata) {
      round->changes += old ? 0 : 1;
      round->failure.Update(to->Register(service, instance));
    } else if (beats && instance.ephemeral) {
      round->failure.Update(to->Beat(service, instance));
    }
  }
  round->changes += copies.size();
  for (const auto& [address, instance] : copies)
    round->failure.Update(to->Deregister(service, instance));
}

// `is_up`: a side that hangs must not cost its timeout for each service.
MirrorRound MirrorService(const std::array<Registry*, 2>& sides,
                          std::array<std::atomic<bool>, 2>* is_up, const std::string& service,
                          bool beats) {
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
    const auto wanted = WantedCopies(lists[1 - side], *lists[side]);
    round.copies[side] = wanted.size();
    Copy(service, wanted, *lists[side], beats, sides[side], &round);
  }
  return round;
}

}  // namespace

MirrorRound Mirror(const std::array<Registry*, 2>& sides, const std::vector<std::string>& groups,
                   bool beats) {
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
  std::mutex mutex;
  const auto work = [&] {
    for (std::unique_lock lock(mutex); !services.empty();) {
      const std::string service = services.extract(services.begin()).value();
      lock.unlock();
      const MirrorRound one = MirrorService(sides, &is_up, service, beats);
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

// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/mirror.h"

#include <algorithm>
#include <atomic>
#include <chrono>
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

constexpr size_t kMirrorThreads = 16;
// The mirror remembers an operator's change for so long after it has last seen the address.
constexpr base::Duration kMoveTime = std::chrono::seconds(90);

void ForgetOld(MirrorMemory* memory) {
  const base::TimePoint oldest = base::SystemClock().Now() - kMoveTime;
  for (auto& [service, sides] : *memory) {
    for (KnownAddresses& known : sides)
      std::erase_if(known, [&](const auto& one) { return one.second.seen_at < oldest; });
  }
  std::erase_if(*memory,
                [](const auto& one) { return one.second[0].empty() && one.second[1].empty(); });
}

// `is_up` is cleared for a side that does not answer, so that later services skip its timeout.
MirrorRound MirrorService(const std::array<Registry*, 2>& sides,
                          std::array<std::atomic<bool>, 2>* is_up, const std::string& service,
                          RoundPlan plan, std::array<KnownAddresses, 2>* known) {
  MirrorRound round;
  std::array<Listed, 2> lists;
  for (const size_t side : {0, 1}) {
    if (!(*is_up)[side]) continue;
    lists[side] = sides[side]->Instances(service, &round.failures);
    if (!lists[side].ok()) round.failures.push_back(lists[side].status());
    if (absl::IsUnavailable(lists[side].status())) (*is_up)[side] = false;
  }
  for (const size_t side : {0, 1}) {
    const Registry& from = *sides[1 - side];
    const Listed& originals = lists[1 - side];
    if (!lists[side].ok()) continue;
    const CopyTask task = {service, from.source(), plan, *sides[side], (*known)[side], round};
    round.copies[side] = CopyInstances(task, originals.value_or(std::vector<Instance>()),
                                       originals.ok() && !from.Recovers(), *lists[side]);
  }
  return round;
}

}  // namespace

MirrorRound MirrorOnce(const std::array<Registry*, 2>& sides,
                       const std::vector<std::string>& groups, RoundPlan plan,
                       MirrorMemory* memory) {
  MirrorRound all;
  std::set<std::string> services;
  std::array<std::atomic<bool>, 2> is_up = {true, true};
  for (const size_t side : {0, 1}) {
    for (size_t i = 0; i < groups.size() && is_up[side]; ++i) {
      auto found = sides[side]->Services(groups[i]);
      if (!found.ok()) all.failures.push_back(found.status());
      is_up[side] = !absl::IsUnavailable(found.status());
      if (found.ok()) services.merge(*found);
    }
  }
  ForgetOld(memory);
  std::vector<std::string> order;
  for (const std::string& service : services) {
    if (!service.ends_with(' ')) {
      order.push_back(service);
      continue;
    }
    // Version 1 of the API drops the blank, so two services would remove each other's copies.
    all.failures.push_back(absl::InvalidArgumentError(
        base::Quoted(service) + ": a service whose name ends with a blank cannot be copied"));
  }
  plan.Order(&order);
  std::mutex mutex;
  const auto work = [&] {
    for (std::unique_lock lock(mutex); !order.empty();) {
      const std::string service = std::move(order.back());
      order.pop_back();
      auto* const known = &(*memory)[service];
      lock.unlock();
      const MirrorRound one = MirrorService(sides, &is_up, service, plan, known);
      lock.lock();
      for (const size_t side : {0, 1}) all.copies[side] += one.copies[side];
      all.left_alone += one.left_alone;
      all.changes += one.changes;
      for (const absl::Status& failure : one.failures)
        all.failures.emplace_back(failure.code(),
                                  absl::StrCat(base::Quoted(service), ": ", failure.message()));
    }
  };
  std::vector<std::thread> threads(std::min(kMirrorThreads, order.size()));
  for (std::thread& thread : threads) thread = std::thread(work);
  for (std::thread& thread : threads) thread.join();
  return all;
}

}  // namespace client

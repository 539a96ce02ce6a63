// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/audience.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/hash/hash.h"
#include "absl/strings/ascii.h"
#include "base/crc32c.h"
#include "store/format/errors.h"
#include "store/policy/rollout_moves.h"

namespace server {
namespace {

constexpr int kUntriedProgramsMax = 256;

std::string_view ProgramIn(const Audience::Application* one) {
  return ProgramOf(one->report().name());
}

std::map<std::string_view, int> CountByProgram(const Audience::Applications& all) {
  std::map<std::string_view, int> counts;
  for (const auto* one : all) counts[ProgramIn(one)] += one->report().tries() ? 1 : 0;
  return counts;
}

}  // namespace

// A seat has only the first 64 bytes of a name.
std::string_view ProgramOf(std::string_view name) {
  const std::string_view program = name.substr(0, name.find('@'));
  // A deployment changes the version in the name of a jar.
  const size_t dash = program.rfind('-', program.find('.'));
  const bool has_version = program.ends_with(".jar") && absl::ascii_isdigit(program[dash + 1]);
  return program.substr(0, std::min<size_t>(has_version ? dash : program.npos, 56));
}

Audience::Audience(std::vector<std::string> keys) : keys_(std::move(keys)) {
  std::ranges::sort(keys_);
  for (size_t i = 0; i < keys_.size(); ++i) by_checksum_.emplace_back(base::Crc32c(keys_[i]), i);
  std::ranges::sort(by_checksum_);
}

Audience::Spans Audience::KeysOf(const Application& one, bool only_read) const {
  const auto& report = one.report();
  Spans spans;
  for (const std::string& prefix : report.prefixes()) {
    const auto has_prefix = [&](const std::string& key) { return key.starts_with(prefix); };
    const auto first = std::ranges::lower_bound(keys_, prefix);
    const auto end = std::partition_point(first, keys_.end(), has_prefix);
    if (first == end) continue;
    if (!only_read || report.read_keys().empty())
      spans.emplace_back(first - keys_.begin(), end - keys_.begin());
    for (const uint32_t checksum : report.read_keys()) {
      for (auto each = std::ranges::lower_bound(by_checksum_, std::pair(checksum, 0U));
           each != by_checksum_.end() && each->first == checksum; ++each) {
        if (has_prefix(keys_[each->second])) spans.emplace_back(each->second, each->second + 1);
      }
    }
  }
  return spans;
}

bool Audience::RemoveKeysReadBy(const Application& one, std::set<size_t>* untried) const {
  const size_t before = untried->size();
  if (before == 0) return false;
  for (const auto& [first, end] : KeysOf(one, true))
    untried->erase(untried->lower_bound(first), untried->lower_bound(end));
  return untried->size() < before;
}

std::set<size_t> Audience::UntriedKeys(const Applications& canaries) const {
  std::set<size_t> untried;
  for (size_t i = 0; i < keys_.size(); ++i) untried.insert(untried.end(), i);
  for (const Application* canary : canaries) RemoveKeysReadBy(*canary, &untried);
  return untried;
}

Audience::Untried Audience::FindUntried(const Untried& earlier, const Applications& all,
                                        const Applications& canaries, int64_t lone_ms) const {
  Untried untried;
  auto known = CountByProgram(canaries);
  const auto add = [&](std::string_view program) {
    if (untried.programs_size() < kUntriedProgramsMax && known.emplace(program, 0).second)
      untried.add_programs(std::string(program));
  };
  std::ranges::for_each(earlier.programs(), add);
  const auto sizes = CountByProgram(all);
  for (const Application* one : all) {
    // A lone process may be a job that ends before it has baked. Without "@", each instance of a
    // program may have a name of its own.
    const bool lasts = one->connected_ms() >= lone_ms && one->report().name() != ProgramIn(one);
    if (sizes.at(ProgramIn(one)) > (lasts ? 0 : 1)) add(ProgramIn(one));
  }
  std::set<size_t> unread = UntriedKeys(all);
  for (const uint32_t key : earlier.keys()) unread.erase(key);
  for (const size_t key : UntriedKeys(canaries)) {
    if (!unread.contains(key)) untried.add_keys(static_cast<uint32_t>(key));
  }
  return untried;
}

std::string Audience::LackOf(const Untried& untried) const {
  std::string programs;
  for (const std::string& one : untried.programs())
    programs += (programs.empty() ? "" : " or ") + store::KeyInError(one);
  if (!programs.empty()) return "no instance of " + programs + " has tried it";
  if (untried.keys().empty()) return "";
  return "no canary reads " + store::KeyInError(keys_.at(untried.keys(0))) +
         ", but other applications do";
}

Audience::Applications Audience::Order(Applications others, const Applications& canaries) const {
  // Applications in trouble would fail or delay a good change, so they come last. A former canary
  // keeps its rank, so that a retry of a bad value reaches no other instance.
  const auto has_trouble = [](const Application* one) {
    const auto& report = one->report();
    return report.refused_revision() != 0 || !report.needs_restart().empty() ||
           !report.before().failing().empty();
  };
  // Programs with one instance come later, because each may be a job that is about to end.
  const auto sizes = CountByProgram(others);
  std::ranges::sort(others, {}, [&](const Application* one) {
    return std::tuple(has_trouble(one), sizes.at(ProgramIn(one)) < 2, one->report().id());
  });
  auto chosen = CountByProgram(canaries);
  std::set<size_t> untried = UntriedKeys(canaries);
  std::map<const Application*, std::tuple<bool, bool, bool, double>> ranks;
  auto totals = chosen;
  for (const Application* one : others) ++totals[ProgramIn(one)];
  for (const Application* one : others) {
    // Rank by the share of its program, so that a stage does not take all of a small program.
    const std::string_view program = ProgramIn(one);
    ranks[one] = {!RemoveKeysReadBy(*one, &untried), has_trouble(one), totals[program] < 2,
                  static_cast<double>(chosen[program]++) / totals[program]};
  }
  std::ranges::stable_sort(others, {}, [&](const Application* one) { return ranks[one]; });
  return others;
}

Audience::Applications Audience::Cover(const Applications& ordered, const Applications& canaries,
                                       const Untried& untried) const {
  std::set<std::string_view> programs(untried.programs().begin(), untried.programs().end());
  auto sizes = CountByProgram(canaries);
  for (const Application* one : canaries) {
    // A canary that was unhealthy before shows little, so its program gets a second one.
    if (sizes[ProgramIn(one)] == 1 && !one->report().before().failing().empty())
      programs.insert(ProgramIn(one));
  }
  std::set<size_t> keys = UntriedKeys(canaries);
  Applications added;
  for (const Application* one : ordered) {
    const bool covers_program = programs.erase(ProgramIn(one)) > 0;
    if (RemoveKeysReadBy(*one, &keys) || covers_program) added.push_back(one);
  }
  return added;
}

Audience::Applications FirstWithTheirProcesses(const Audience::Applications& ordered, size_t count,
                                               const Audience::Applications& canaries) {
  // The sets hold hashes, because thousands of applications may each read hundreds of keys.
  std::map<uint64_t, std::set<size_t>> reads_by_process;
  const auto add = [&](const Audience::Application* one) {
    const auto& [prefixes, keys] = std::tie(one->report().prefixes(), one->report().read_keys());
    const size_t reads = absl::HashOf(std::set<std::string_view>(prefixes.begin(), prefixes.end()),
                                      std::set<uint32_t>(keys.begin(), keys.end()));
    return reads_by_process[store::ProcessOf(one->report().id())].insert(reads).second;
  };
  std::ranges::for_each(canaries, add);
  Audience::Applications chosen;
  for (const Audience::Application* one : ordered) {
    const bool is_first = chosen.size() < count;
    if (!is_first && !reads_by_process.contains(store::ProcessOf(one->report().id()))) continue;
    if (add(one) || is_first) chosen.push_back(one);
  }
  return chosen;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/applications/audience.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/hash/hash.h"
#include "base/crc32c.h"
#include "store/format/errors.h"
#include "store/policy/rollout_moves.h"

namespace server {
namespace {

constexpr int kUntriedProgramsMax = 256;

std::map<std::string_view, int> CountCandidatesByProgram(const Audience::Reports& reports) {
  std::map<std::string_view, int> counts;
  for (const Audience::Report* one : reports) {
    // Such an application cannot try the change, but will take it as its first values.
    const bool has_no_values = one->accepted_revision() == 0 && one->refused_revision() != 0;
    counts[ProgramOf(one->name())] += one->tries() || has_no_values ? 1 : 0;
  }
  return counts;
}

}  // namespace

std::string_view ProgramOf(std::string_view name) { return name.substr(0, name.find('@')); }

Audience::Audience(std::vector<std::string> keys) : keys_(std::move(keys)) {
  std::ranges::sort(keys_);
  for (size_t i = 0; i < keys_.size(); ++i) by_checksum_.emplace_back(base::Crc32c(keys_[i]), i);
  std::ranges::sort(by_checksum_);
}

Audience::Spans Audience::KeysOf(const Report& report) const {
  Spans spans;
  for (const std::string& prefix : report.prefixes()) {
    const auto has_prefix = [&](const std::string& key) { return key.starts_with(prefix); };
    const auto first = std::ranges::lower_bound(keys_, prefix);
    const auto end = std::partition_point(first, keys_.end(), has_prefix);
    if (first == end) continue;
    if (report.read_keys().empty()) spans.emplace_back(first - keys_.begin(), end - keys_.begin());
    for (const uint32_t checksum : report.read_keys()) {
      for (auto each = std::ranges::lower_bound(by_checksum_, std::pair(checksum, 0U));
           each != by_checksum_.end() && each->first == checksum; ++each) {
        if (has_prefix(keys_[each->second])) spans.emplace_back(each->second, each->second + 1);
      }
    }
  }
  return spans;
}

bool Audience::RemoveKeysReadBy(const Report& report, std::set<size_t>* untried) const {
  const size_t before = untried->size();
  if (before == 0) return false;
  for (const auto& [first, end] : KeysOf(report))
    untried->erase(untried->lower_bound(first), untried->lower_bound(end));
  return untried->size() < before;
}

std::set<size_t> Audience::UntriedKeys(const Reports& canaries) const {
  std::set<size_t> untried;
  for (size_t i = 0; i < keys_.size(); ++i) untried.insert(untried.end(), i);
  for (const Report* canary : canaries) RemoveKeysReadBy(*canary, &untried);
  return untried;
}

Audience::Untried Audience::FindUntried(const Untried& earlier, const Reports& all,
                                        const Reports& canaries) const {
  Untried untried;
  auto known = CountCandidatesByProgram(canaries);
  const auto add = [&](std::string_view program) {
    if (untried.programs_size() < kUntriedProgramsMax && known.emplace(program, 0).second)
      untried.add_programs(std::string(program));
  };
  std::ranges::for_each(earlier.programs(), add);
  for (const auto& [program, count] : CountCandidatesByProgram(all)) {
    if (count > 1) add(program);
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

Audience::Reports Audience::Order(Reports others, const Reports& canaries) const {
  // Applications in trouble would fail or delay a good change, so they come last. A former canary
  // keeps its rank, so that a retry of a bad value reaches no other instance.
  const auto has_trouble = [](const Report* one) {
    return one->refused_revision() != 0 || !one->needs_restart().empty();
  };
  // Programs with one instance come later, because FindUntried requires no canary of them.
  const auto sizes = CountCandidatesByProgram(others);
  std::ranges::sort(others, {}, [&](const Report* one) {
    return std::tuple(has_trouble(one), sizes.at(ProgramOf(one->name())) < 2, one->id());
  });
  auto chosen = CountCandidatesByProgram(canaries);
  std::set<size_t> untried = UntriedKeys(canaries);
  std::map<const Report*, std::tuple<bool, bool, double>> ranks;
  auto totals = chosen;
  for (const Report* one : others) ++totals[ProgramOf(one->name())];
  for (const Report* one : others) {
    // Rank by the share of its program, so that a stage does not take all of a small program.
    const std::string_view program = ProgramOf(one->name());
    ranks[one] = {!RemoveKeysReadBy(*one, &untried), has_trouble(one),
                  static_cast<double>(chosen[program]++) / totals[program]};
  }
  std::ranges::stable_sort(others, {}, [&](const Report* one) { return ranks[one]; });
  return others;
}

const Audience::Report* FindStarting(const Audience::Reports& all,
                                     const Audience::Reports& canaries) {
  const auto tried = CountCandidatesByProgram(canaries);
  const auto found = std::ranges::find_if(all, [&](const Audience::Report* one) {
    return !one->tries() && one->accepted_revision() == 0 && one->refused_revision() == 0 &&
           !tried.contains(ProgramOf(one->name()));
  });
  return found == all.end() ? nullptr : *found;
}

Audience::Reports FirstWithTheirProcesses(const Audience::Reports& ordered, size_t count,
                                          const Audience::Reports& canaries) {
  // The sets hold hashes, because thousands of applications may each read hundreds of keys.
  std::map<uint64_t, std::set<size_t>> reads_by_process;
  const auto add = [&](const Audience::Report* one) {
    const size_t reads =
        absl::HashOf(std::set<std::string_view>(one->prefixes().begin(), one->prefixes().end()),
                     std::set<uint32_t>(one->read_keys().begin(), one->read_keys().end()));
    return reads_by_process[store::ProcessOf(one->id())].insert(reads).second;
  };
  std::ranges::for_each(canaries, add);
  Audience::Reports chosen;
  for (const Audience::Report* one : ordered) {
    const bool is_first = chosen.size() < count;
    if (!is_first && !reads_by_process.contains(store::ProcessOf(one->id()))) continue;
    if (add(one) || is_first) chosen.push_back(one);
  }
  return chosen;
}

}  // namespace server

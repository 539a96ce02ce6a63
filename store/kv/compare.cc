// SPDX-License-Identifier: Apache-2.0

#include "store/kv/compare.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <queue>
#include <string_view>
#include <utility>

#include "base/status.h"

namespace store {
namespace {

using etcdserverpb::Compare;

// A number or a value. The other part is zero or empty.
using Operand = std::pair<int64_t, std::string_view>;

// Fields of the union that are not set count as 0 or empty. An unknown target compares as equal, as
// in etcd.
Operand OperandOf(const Compare& compare) {
  switch (compare.target()) {
    case Compare::VERSION:
      return {compare.version(), {}};
    case Compare::CREATE:
      return {compare.create_revision(), {}};
    case Compare::MOD:
      return {compare.mod_revision(), {}};
    case Compare::VALUE:
      return {0, compare.value()};
    case Compare::LEASE:
      return {compare.lease(), {}};
    default:
      return {};
  }
}

Operand OperandOf(const Datum& datum, Compare::CompareTarget target) {
  switch (target) {
    case Compare::VERSION:
      return {datum.timestamp, {}};
    case Compare::CREATE:
      return {datum.create_revision, {}};
    case Compare::MOD:
      return {datum.mod_revision.main, {}};
    case Compare::VALUE:
      return {0, datum.value};
    case Compare::LEASE:
      return {datum.lease, {}};
    default:
      return {};
  }
}

bool Holds(const Compare& compare, const Datum& datum) {
  const auto order = OperandOf(datum, compare.target()) <=> OperandOf(compare);
  switch (compare.result()) {
    case Compare::EQUAL:
      return std::is_eq(order);
    case Compare::NOT_EQUAL:
      return std::is_neq(order);
    case Compare::GREATER:
      return std::is_gt(order);
    case Compare::LESS:
      return std::is_lt(order);
    default:
      return true;
  }
}

// A key that does not exist has no value: every comparison of values fails, also "not equal". Its
// numbers are 0.
bool HoldsWithoutKeys(const Compare& compare) {
  return compare.target() != Compare::VALUE && Holds(compare, Datum{});
}

KeyRange RangeOf(const Compare& compare) { return KeyRangeOf(compare.key(), compare.range_end()); }

// Takes the datums in key order, and removes the compares that each of them refutes.
class Sweep {
 public:
  explicit Sweep(std::span<const Compare* const> compares) : compares_(compares) {
    for (size_t i = 0; i < compares.size(); ++i) {
      holds_.push_back(HoldsWithoutKeys(*compares[i]));
      const KeyRange range = RangeOf(*compares[i]);
      if (range.empty()) continue;
      if (waiting_.empty() || range.end.empty() || (!end_.empty() && end_ < range.end)) {
        end_ = range.end;
      }
      waiting_.emplace(range.begin, i);
    }
  }

  absl::StatusOr<std::vector<bool>> Run(const KeySpace& keys) && {
    // A scan ends where no compare is open, so the keys between the ranges are not read.
    while (!waiting_.empty()) {
      bool stopped = false;
      RETURN_IF_ERROR(keys.Scan({waiting_.top().first, end_, false}, kNewest,
                                [&](std::string_view key, const Datum& datum) {
                                  Open(key);
                                  stopped = !Refute(key, datum);
                                  return !stopped;
                                }));
      if (!stopped) break;
    }
    return std::move(holds_);
  }

 private:
  using Kind = std::pair<Compare::CompareTarget, Compare::CompareResult>;
  using ByOperand = std::multimap<Operand, size_t>;
  using Bound = std::pair<std::string_view, size_t>;
  using Bounds = std::priority_queue<Bound, std::vector<Bound>, std::greater<>>;

  void Open(std::string_view key) {
    for (; !waiting_.empty() && waiting_.top().first <= key; waiting_.pop()) {
      const size_t i = waiting_.top().second;
      const Compare& compare = *compares_[i];
      const std::string_view end = RangeOf(compare).end;
      if (!end.empty() && end <= key) continue;
      holds_[i] = true;
      // With an unknown target or result, all datums give the same answer.
      if (!Compare::CompareTarget_IsValid(compare.target()) ||
          !Compare::CompareResult_IsValid(compare.result())) {
        holds_[i] = Holds(compare, Datum{});
        continue;
      }
      ByOperand& kind = open_[{compare.target(), compare.result()}];
      places_[i] = {&kind, kind.emplace(OperandOf(compare), i)};
      if (!end.empty()) ends_.emplace(end, i);
    }
  }

  // Returns false if no compare is open afterwards.
  bool Refute(std::string_view key, const Datum& datum) {
    for (; !ends_.empty() && ends_.top().first <= key; ends_.pop()) Close(ends_.top().second);
    for (auto& [kind, open] : open_) {
      // Those that fail have the lowest or the highest operands, or the datum's own.
      while (!open.empty()) {
        const auto own = open.find(OperandOf(datum, kind.first));
        const auto suspects = {open.begin(), std::prev(open.end()),
                               own == open.end() ? open.begin() : own};
        const auto* const failing = std::find_if(suspects.begin(), suspects.end(), [&](auto at) {
          return !Holds(*compares_[at->second], datum);
        });
        if (failing == suspects.end()) break;
        holds_[(*failing)->second] = false;
        Close((*failing)->second);
      }
    }
    return !places_.empty();
  }

  void Close(size_t i) {
    const auto place = places_.extract(i);
    if (!place.empty()) place.mapped().first->erase(place.mapped().second);
  }

  const std::span<const Compare* const> compares_;
  std::vector<bool> holds_;
  // The end of the last range.
  std::string_view end_;
  // The first keys of the ranges that the sweep has not reached, and the ends of those that it has.
  Bounds waiting_;
  Bounds ends_;
  // The compares whose range has the present key, and that no datum has refuted.
  std::map<Kind, ByOperand> open_;
  std::map<size_t, std::pair<ByOperand*, ByOperand::iterator>> places_;
};

}  // namespace

absl::StatusOr<bool> Holds(const Compare& compare, const KeySpace& keys) {
  bool any = false;
  bool holds = true;
  const KeySpace compared = keys.WithoutValues(compare.target() != Compare::VALUE);
  RETURN_IF_ERROR(
      compared.Scan(RangeOf(compare), kNewest, [&](std::string_view, const Datum& datum) {
        any = true;
        holds = Holds(compare, datum);
        return holds;
      }));
  return any ? holds : HoldsWithoutKeys(compare);
}

absl::StatusOr<std::vector<bool>> WhichHold(std::span<const Compare* const> compares,
                                            const KeySpace& keys) {
  const auto of_value = [](const Compare* compare) { return compare->target() == Compare::VALUE; };
  return Sweep(compares).Run(keys.WithoutValues(std::ranges::none_of(compares, of_value)));
}

}  // namespace store

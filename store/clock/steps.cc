// SPDX-License-Identifier: Apache-2.0

#include "store/clock/steps.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace store {
namespace {

constexpr int kStepsMax = 64;
// Trying one candidate stretch can cost a replay of an archive.
constexpr size_t kCandidatesMax = 6;
// More than a wrong time zone.
constexpr int64_t kFarAheadMs = int64_t{24} * 3600 * 1000;

std::vector<Stretch> StretchesOf(const ClockSteps& steps) {
  std::vector<Stretch> stretches(1);
  for (const datum::clock::Step& step : steps) {
    stretches.back().end = step.from();
    stretches.push_back({.begin = step.to()});
  }
  return stretches;
}

void Append(Stamp from, Stamp to, bool is_measured, ClockSteps* steps) {
  if (!steps->empty())
    from.set_position(std::max(from.position(), steps->rbegin()->to().position()));
  to.set_position(std::max(from.position(), to.position()));
  datum::clock::Step* const step = steps->Add();
  *step->mutable_from() = std::move(from);
  *step->mutable_to() = std::move(to);
  step->set_is_measured(is_measured);
  if (steps->size() > kStepsMax) steps->DeleteSubrange(0, 1);
}

class Lookup {
 public:
  Lookup(const ClockSteps& steps, int64_t time_ms, FindMatch find)
      : stretches_(StretchesOf(steps)),
        has_all_steps_(steps.size() < kStepsMax),
        time_ms_(time_ms),
        find_(find) {}

  absl::StatusOr<Match> Run(int64_t now_ms) {
    for (const Stretch& stretch : stretches_) {
      if (stretch.begin.time_ms() <= time_ms_ && time_ms_ <= stretch.end.time_ms()) Try(stretch);
    }
    // A clock that was a year ahead at one start must not make a year of times ambiguous.
    const auto leaps_ahead = [&](const Candidate& one) {
      return one.after_ms != INT64_MAX && one.after_ms - kFarAheadMs > now_ms;
    };
    if (!std::ranges::all_of(candidates_, leaps_ahead)) std::erase_if(candidates_, leaps_ahead);
    const bool was_skipped = candidates_.size() <= 1 && TryNearerEnds();
    return Decide(was_skipped);
  }

 private:
  struct Candidate {
    Stretch stretch;
    absl::StatusOr<Match> match;
    int64_t before_ms = 0;
    int64_t after_ms = 0;
    // The number of its call of find_.
    int call = 0;
  };

  void Try(const Stretch& stretch) {
    absl::StatusOr<Match> match = absl::OutOfRangeError(
        "datum: the clock was set too often since that time; give a revision");
    if ((has_all_steps_ || &stretch != &stretches_.front()) && candidates_.size() < kCandidatesMax)
      match = find_(stretch);
    ++calls_;
    if (absl::IsNotFound(match.status())) return;
    const Match known = match.value_or(Match());
    candidates_.push_back({stretch, std::move(match),
                           std::max(known.before_ms, stretch.begin.time_ms()),
                           std::min(known.after_ms, stretch.end.time_ms()), calls_});
  }

  // Writes with a wrong time may lie between the match and a stretch that comes nearer to the time.
  // Returns true if one step has skipped the time, so that the clock before it may have been
  // behind.
  bool TryNearerEnds() {
    const bool has_match = !candidates_.empty();
    int64_t before_ms = has_match ? candidates_[0].before_ms : INT64_MIN;
    int64_t after_ms = has_match ? candidates_[0].after_ms : INT64_MAX;
    const Stretch* before = nullptr;
    const Stretch* after = nullptr;
    const int64_t matched = has_match ? candidates_[0].stretch.begin.position() : 0;
    for (const Stretch& stretch : stretches_) {
      const bool is_earlier = !has_match || stretch.end.position() <= matched;
      const bool is_later = !has_match || !is_earlier;
      if (const int64_t end_ms = stretch.end.time_ms();
          is_earlier && before_ms < end_ms && end_ms < time_ms_) {
        before = &stretch;
        before_ms = end_ms;
      }
      if (const int64_t begin_ms = stretch.begin.time_ms();
          is_later && time_ms_ < begin_ms && begin_ms < after_ms) {
        after = &stretch;
        after_ms = begin_ms;
      }
    }
    if (before != nullptr) Try({before->end, before->end});
    if (after != nullptr) Try({after->begin, after->begin});
    return !has_match && (candidates_.size() < 2 || after - before == 1);
  }

  absl::StatusOr<Match> Decide(bool was_skipped) {
    std::set<std::pair<uint32_t, int64_t>> revisions;
    std::set<int64_t> positions;
    absl::Status missing;
    for (const Candidate& one : candidates_) {
      if (!one.match.ok() && !absl::IsOutOfRange(one.match.status())) return one.match;
      missing.Update(one.match.status());
      if (!one.match.ok()) continue;
      revisions.emplace(one.match->timeline, one.match->revision);
      positions.insert(one.match->position);
    }
    if (revisions.empty())
      return missing.ok() ? absl::OutOfRangeError("datum: no moment has that time") : missing;
    if (positions.size() == 1 && missing.ok() && !was_skipped) {
      const Candidate& last = candidates_.back();
      return last.call == calls_ ? last.match : find_(last.stretch);
    }
    const auto name = [](std::string* text, const std::pair<uint32_t, int64_t>& moment) {
      absl::StrAppend(text, moment.second);
      if (moment.first != 0) absl::StrAppend(text, " with --timeline=", moment.first);
    };
    return absl::OutOfRangeError(absl::StrCat(
        "datum: the clock of the cluster was set, so that time can mean several moments: revision ",
        absl::StrJoin(revisions, ", or revision ", name), was_skipped ? ", or an earlier one" : "",
        missing.ok() ? "" : ", or one that was not found",
        ". Give a revision; the right one may lie between"));
  }

  const std::vector<Stretch> stretches_;
  const bool has_all_steps_;
  const int64_t time_ms_;
  const FindMatch find_;
  std::vector<Candidate> candidates_;
  int calls_ = 0;
};

}  // namespace

Stamp StampOf(int64_t position, int64_t time_ms, uint64_t link) {
  Stamp stamp;
  stamp.set_position(position);
  stamp.set_time_ms(time_ms);
  stamp.set_link(link);
  return stamp;
}

void AddStepBack(Stamp from, const Stamp& to, ClockSteps* steps) {
  Append(std::move(from), to, /*is_measured=*/false, steps);
}

void AddMeasuredStep(int64_t written_ms, Stamp from, const Stamp& to, ClockSteps* steps) {
  const auto lies_within = [&](const datum::clock::Step& step) {
    return step.from().position() >= from.position() &&
           (!step.is_measured() || step.to().position() > from.position());
  };
  // A list that was full stays full, because that shows that steps are forgotten.
  while (!steps->empty() && steps->size() < kStepsMax && lies_within(*steps->rbegin())) {
    const Stamp& replaced = steps->rbegin()->from();
    if (replaced.position() == from.position()) written_ms = replaced.time_ms();
    from.set_link(replaced.link());
    steps->RemoveLast();
  }
  if (!steps->empty() && steps->rbegin()->to().position() >= from.position())
    written_ms = steps->rbegin()->to().time_ms();
  // The clock was set back while nobody led. A stretch must not end before its newest write.
  if (GoesBack(written_ms, from.time_ms()))
    AddStepBack(StampOf(from.position(), written_ms, from.link()), from, steps);
  Append(std::move(from), to, /*is_measured=*/true, steps);
}

absl::StatusOr<Match> MomentOfTime(const ClockSteps& steps, int64_t time_ms, int64_t now_ms,
                                   FindMatch find) {
  return steps.empty() ? find({}) : Lookup(steps, time_ms, find).Run(now_ms);
}

absl::Status CheckAgo(const ClockSteps& steps, int64_t now_ms, int64_t ago_ms) {
  int64_t shift_ms = 0;
  for (auto step = steps.rbegin();
       step != steps.rend() && now_ms - shift_ms - step->to().time_ms() < ago_ms; ++step)
    shift_ms += step->to().time_ms() - step->from().time_ms();
  if (std::abs(shift_ms) <= std::max(kDisorderMsMax, ago_ms / 100)) return absl::OkStatus();
  return absl::OutOfRangeError(
      absl::StrCat("datum: the clock of the cluster was set by ", shift_ms / 1000,
                   " s since then. Give a revision, or a time that the history shows"));
}

}  // namespace store

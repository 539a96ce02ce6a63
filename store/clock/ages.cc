// SPDX-License-Identifier: Apache-2.0

#include "store/clock/ages.h"

#include <algorithm>

namespace store {
namespace {

using datum::clock::Sample;

int64_t AgeOf(const ClockRecord& record, int64_t (Sample::*kind)() const, int64_t number,
              int64_t written_ms, int64_t now_ms) {
  const auto& samples = record.samples();
  if (samples.empty()) return now_ms - written_ms;
  const auto first =
      std::partition_point(samples.begin(), samples.end(),
                           [&](const Sample& sample) { return (sample.*kind)() < number; });
  if (first == samples.end()) return 0;
  const int64_t elapsed_ms = record.elapsed_ms() - first->elapsed_ms();
  if (first != samples.begin()) return elapsed_ms;
  return std::max(elapsed_ms, std::min(now_ms, record.first_time_ms() + elapsed_ms) - written_ms);
}

}  // namespace

void AddSample(const Sample& sample, int64_t time_ms, ClockRecord* record) {
  if (sample.elapsed_ms() < record->elapsed_ms()) return;
  record->set_elapsed_ms(sample.elapsed_ms());
  auto& samples = *record->mutable_samples();
  if (samples.empty()) record->set_first_time_ms(time_ms);
  if (samples.empty() || samples.rbegin()->revision() < sample.revision() ||
      samples.rbegin()->proposal() < sample.proposal())
    *samples.Add() = sample;
  for (int i = samples.size() - 2; i > 0; --i) {
    const int64_t next_ms = samples[i + 1].elapsed_ms();
    if (next_ms - samples[i - 1].elapsed_ms() <= (record->elapsed_ms() - next_ms) / kSamplesPerAge)
      samples.DeleteSubrange(i, 1);
  }
}

int64_t AgeOfRevision(const ClockRecord& record, int64_t revision, int64_t written_ms,
                      int64_t now_ms) {
  return AgeOf(record, &Sample::revision, revision, written_ms, now_ms);
}

int64_t AgeOfProposal(const ClockRecord& record, int64_t id, int64_t written_ms, int64_t now_ms) {
  return AgeOf(record, &Sample::proposal, id, written_ms, now_ms);
}

}  // namespace store

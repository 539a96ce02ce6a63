// SPDX-License-Identifier: Apache-2.0

#include "base/long_job.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

#include "base/pause.h"

namespace base {
namespace {

// From Linux 6.12 on, a thread that wakes up displaces one with a longer time slice. Unlike a lower
// priority, that cannot starve the job. Older kernels ignore the slice.
void TakeLongSlices() {
  // The first version of sched_attr, for which glibc 2.36 has no declaration.
  struct {
    uint32_t size = 48;
    uint32_t policy = SCHED_BATCH;
    uint64_t flags = 0;
    int32_t nice = getpriority(PRIO_PROCESS, 0);
    uint32_t priority = 0;
    uint64_t slice_ns = 100'000'000;
    uint64_t deadline_ns = 0;
    uint64_t period_ns = 0;
  } attributes;
  syscall(SYS_sched_setattr, 0, &attributes, 0);
}

}  // namespace

LongJob::LongJob(std::string line, JobPace* pace) : log_(std::move(line)), pace_(*pace) {
  TakeLongSlices();
  pace_.BeginJob(rested_at_);
}

void LongJob::Advance(double done) {
  log_.Note(done);
  const TimePoint now = clock_.Now();
  const Duration rest = pace_.RestAfter(now - rested_at_, now);
  if (rest > Duration::zero()) Pause(rest);
  rested_at_ = clock_.Now();
}

}  // namespace base

// SPDX-License-Identifier: Apache-2.0
//
// long_job.h: a job that moves the whole store while clients use it. It logs its progress, and
// gives way to the clients.
//
// Threads: one that runs only such jobs.

#pragma once

#include <string>

#include "base/job_pace.h"
#include "base/progress.h"
#include "base/time.h"

namespace base {

class LongJob {
 public:
  // `line` begins each progress message (see ProgressLog). `pace` must outlive this.
  LongJob(std::string line, JobPace* pace);
  ~LongJob() { pace_.EndJob(); }
  LongJob(const LongJob&) = delete;
  LongJob& operator=(const LongJob&) = delete;

  // To be called after about each millisecond of work. It may sleep.
  void Advance(double done);

 private:
  ProgressLog log_;
  JobPace& pace_;
  const SystemClock clock_;
  TimePoint rested_at_ = clock_.Now();
};

}  // namespace base

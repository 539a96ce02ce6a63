// SPDX-License-Identifier: Apache-2.0
//
// progress.h: how far a long job has come, and how long the rest will take.
//
// Threads: one for each object.

#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "base/time.h"

namespace base {

// A job calls this often, with the share of its work that is done. An error ends the job.
using OnProgress = std::function<absl::Status(double done)>;

inline absl::Status IgnoreProgress(double /*done*/) { return absl::OkStatus(); }

// `part` of `whole`, from 0 to 1. `whole` may be an estimate.
double ShareOf(uint64_t part, uint64_t whole);

// Assumes that the job keeps its speed. Requires: done > 0.
int64_t SecondsLeft(Duration elapsed, double done);

// Logs a line every few seconds, so a short job logs nothing.
class ProgressLog {
 public:
  // `line` is the event with its first fields.
  explicit ProgressLog(std::string line) : line_(std::move(line)) {}

  void Note(double done);

 private:
  const std::string line_;
  const SystemClock clock_;
  const TimePoint began_ = clock_.Now();
  TimePoint logged_at_ = began_;
};

}  // namespace base

// SPDX-License-Identifier: Apache-2.0
//
// progress.h: shows the progress of a long command on stderr. A terminal shows a bar. Elsewhere, a
// line is printed for each tenth. After a second, both have the time left.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <functional>
#include <ostream>
#include <string>

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace client {

class ProgressBar {
 public:
  // If `total` is 0, it is not known, and only the count is shown. `show` formats a number, for
  // example as 20 kB.
  ProgressBar(std::string label, uint64_t total, bool terminal, std::ostream* out,
              std::function<std::string(uint64_t)> show);

  // Writes nothing if the output would not change.
  void Update(uint64_t done);
  // Keeps the last state on the screen.
  void Finish();

 private:
  void Draw();

  const std::string label_;
  const uint64_t total_;
  const bool terminal_;
  std::ostream& out_;
  const std::function<std::string(uint64_t)> show_;
  const absl::Time began_ = absl::Now();
  uint64_t done_ = 0;
  // The step that was drawn last. -1 before the first one.
  int64_t step_ = -1;
};

// A ProgressBar on stderr that appears only if the work takes more than a second.
class LateProgress {
 public:
  LateProgress(std::string label, uint64_t total, std::string unit);
  ~LateProgress();

  void Add(uint64_t more);

 private:
  ProgressBar bar_;
  const absl::Time shows_at_;
  uint64_t done_ = 0;
  bool is_shown_ = false;
};

}  // namespace client

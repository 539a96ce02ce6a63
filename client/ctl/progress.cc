// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/progress.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "base/progress.h"

namespace client {
namespace {

// The width of the bar on a terminal, and the number of lines elsewhere.
constexpr uint64_t kColumns = 40;
constexpr uint64_t kLines = 10;
// If the total is not known, the count is shown this often.
constexpr uint64_t kCounts = 10000;

}  // namespace

ProgressBar::ProgressBar(std::string label, uint64_t total, bool terminal, std::ostream* out,
                         std::function<std::string(uint64_t)> show)
    : label_(std::move(label)),
      total_(total),
      terminal_(terminal),
      out_(*out),
      show_(std::move(show)) {}

void ProgressBar::Update(uint64_t done) {
  done_ = done;
  // On a terminal, every percent is shown.
  const uint64_t steps = terminal_ ? 100 : kLines;
  const double part = total_ == 0 ? 0 : static_cast<double>(done) / static_cast<double>(total_);
  const int64_t step = total_ == 0 ? static_cast<int64_t>(done / kCounts)
                                   : static_cast<int64_t>(part * static_cast<double>(steps));
  if (step <= step_) return;
  step_ = step;
  Draw();
}

void ProgressBar::Draw() {
  std::string line = label_;
  if (total_ == 0) {
    absl::StrAppend(&line, " ", show_(done_));
  } else {
    const double part = std::min(1.0, static_cast<double>(done_) / static_cast<double>(total_));
    if (terminal_) {
      const auto filled = static_cast<size_t>(part * kColumns);
      absl::StrAppend(&line, " [", std::string(filled, '='), std::string(kColumns - filled, ' '),
                      "]");
    }
    absl::StrAppend(&line, absl::StrFormat(" %3d%% ", static_cast<int>(part * 100)), show_(done_),
                    " of ", show_(total_));
    const absl::Duration elapsed = absl::Now() - began_;
    if (elapsed >= absl::Seconds(1) && part > 0 && part < 1) {
      const int64_t left = base::SecondsLeft(absl::ToChronoNanoseconds(elapsed), part);
      absl::StrAppend(&line, ", ", absl::FormatDuration(absl::Seconds(left)), " left");
    }
  }
  if (terminal_) {
    // ESC [K deletes the rest of a longer line.
    out_ << "\r" << line << "\x1b[K" << std::flush;
  } else {
    out_ << line << std::endl;
  }
}

LateProgress::LateProgress(std::string label, uint64_t total, std::string unit)
    : bar_(std::move(label), total, isatty(STDERR_FILENO) == 1, &std::cerr,
           [unit = std::move(unit)](uint64_t count) { return absl::StrCat(count, " ", unit); }),
      shows_at_(absl::Now() + absl::Seconds(1)) {}

LateProgress::~LateProgress() {
  if (is_shown_) bar_.Finish();
}

void LateProgress::Add(uint64_t more) {
  done_ += more;
  is_shown_ = is_shown_ || absl::Now() >= shows_at_;
  if (is_shown_) bar_.Update(done_);
}

void ProgressBar::Finish() {
  if (!terminal_) return;
  Draw();
  out_ << std::endl;
}

}  // namespace client

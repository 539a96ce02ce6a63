// SPDX-License-Identifier: Apache-2.0
//
// time_keeper.h: records in the log when the cluster's calendar clock has jumped (a "step"), and
// how much time has really passed (a "sample"). So ages and lookups by time survive a wrong clock
// (docs/design/clocks.md).
//
// Threads: one.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "proto/clock.pb.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class TimeKeeper {
 public:
  // Both pointers must outlive this object. The file at `path` keeps a reading across restarts.
  TimeKeeper(const Gate* gate, const State* state, std::string path)
      : gate_(gate), state_(state), path_(std::move(path)) {}

  // Must be called many times a second.
  void Step();

 private:
  struct Reading {
    base::TimePoint at;
    int64_t time_ms = 0;
    int64_t revision = 0;
    uint64_t index = 0;
    bool leads = false;
  };

  // The saved reading, as if no time had passed since. `now` if there is none.
  Reading Load(const Reading& now) const;
  void SaveIfDue(const Reading& now);
  void AddStepIfSettled(const datum::clock::Record& clock, const Reading& now,
                        datum::clock::Tick* tick);
  void AddSampleIfDue(const store::View& view, base::TimePoint now, datum::clock::Tick* tick);

  const Gate* const gate_;
  const State* const state_;
  const std::string path_;
  Reading saved_;
  // The previous reading. An election does not reset it.
  std::optional<Reading> last_;
  // The last reading before a step that the log does not have yet.
  std::optional<Reading> before_step_;
  base::TimePoint stepped_at_;
  // The elapsed time of the state, and when this member has first seen it.
  int64_t elapsed_ms_ = -1;
  base::TimePoint seen_at_;
  base::TimePoint sample_due_ = base::TimePoint::min();
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// http2_limits.h: decides when an HTTP/2 client has used too many resources.
//
// HTTP/2 has frames that are cheap to send and expensive to serve. A connection that sends too many
// of them is closed. The limits are far above what gRPC clients do.
//
// Source: for pings, the gRPC proposal A8 (client-side keepalive). For the others, CVE-2023-44487
//         (Rapid Reset), CVE-2025-8671 (MadeYouReset), and the floods of CVE-2019-9512 to 9518.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace rpc {

class Http2Limits {
 public:
  // `ping_interval_min`: the time between two pings while calls are open. Without open calls, it is
  // two hours unless `pings_without_calls`.
  Http2Limits(base::Duration ping_interval_min, bool pings_without_calls)
      : ping_interval_min_(ping_interval_min), pings_without_calls_(pings_without_calls) {}

  // These return false if the connection must be closed.
  bool AddPing(base::TimePoint now, bool calls_open);
  // The client has made the server reset a stream.
  bool AddReset(base::TimePoint now) { return Count(now, &resets_, kResetsMax); }
  bool AddSettings(base::TimePoint now) { return Count(now, &settings_, kSettingsMax); }
  bool AddEmptyData(base::TimePoint now) { return Count(now, &empty_data_, kEmptyDataMax); }
  // `received`: the size of everything that was received. `content`: the size of the header fields
  // and data in it, and of everything that was sent.
  bool AddBytes(base::TimePoint now, uint64_t received, uint64_t content);

  // The server has sent a response or a part of one, so the next ping is welcome.
  void AnswerSent() {
    strikes_ = 0;
    last_ping_ = base::TimePoint::min();
  }

 private:
  // The limits for each minute.
  static constexpr int kResetsMax = 400;
  static constexpr int kSettingsMax = 100;
  static constexpr int kEmptyDataMax = 1'000;

  bool Count(base::TimePoint now, int* count, int count_max);
  void StartMinute(base::TimePoint now);

  const base::Duration ping_interval_min_;
  const bool pings_without_calls_;
  base::TimePoint last_ping_ = base::TimePoint::min();
  int strikes_ = 0;

  // The numbers of events in the minute that began at `minute_`.
  base::TimePoint minute_ = base::TimePoint::min();
  int resets_ = 0;
  int settings_ = 0;
  int empty_data_ = 0;
  uint64_t received_bytes_ = 0;
  uint64_t content_bytes_ = 0;
};

}  // namespace rpc

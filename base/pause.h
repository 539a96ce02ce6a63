// SPDX-License-Identifier: Apache-2.0
//
// pause.h: waits between two attempts.

#pragma once

#include <condition_variable>
#include <mutex>

#include "base/time.h"

namespace base {

// Sleeps, because the condition is never true.
inline void Pause(base::Duration pause) {
  std::mutex mutex;
  std::condition_variable never;
  std::unique_lock lock(mutex);
  never.wait_for(lock, pause, [] { return false; });
}

}  // namespace base

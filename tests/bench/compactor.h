// SPDX-License-Identifier: Apache-2.0
//
// compactor.h: compacts as Kubernetes does: at a fixed interval, to the revision that the store had
// one interval before.

#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "tests/bench/connections.h"
#include "tests/bench/messages.h"
#include "tests/bench/report.h"

namespace bench {

class Compactor {
 public:
  // With 0 seconds, it never compacts. `caller` gets the answers.
  Compactor(double seconds, uint32_t caller) : seconds_(seconds), caller_(caller) {}

  uint32_t caller() const { return caller_; }
  void NoteRevision(int64_t revision) {
    newest_ = std::max(newest_, revision);
    if (previous_ == 0) previous_ = revision;
  }

  void CompactIfDue(const Window& window, Connections* connections) {
    const std::chrono::duration<double> elapsed = Clock::now() - window.begin();
    // The first one comes after half an interval, so the work of the last one is measured too.
    if (seconds_ == 0 || elapsed.count() < (compactions_ + 0.5) * seconds_) return;
    ++compactions_;
    std::string request;
    AppendNumberField(1, static_cast<uint64_t>(std::exchange(previous_, newest_)), &request);
    connections->Of(caller_).Call(path_, caller_, Framed(request));
  }

 private:
  const std::string path_ = "/etcdserverpb.KV/Compact";
  const double seconds_;
  const uint32_t caller_;
  int64_t previous_ = 0;
  int64_t newest_ = 0;
  int compactions_ = 0;
};

}  // namespace bench

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/naming/change_loop.h"

#include <utility>

namespace nacos {

void ChangeLoop::Start(const std::string& name) {
  thread_.Start(name, [this] {
    for (bool stops = false; !stops;) {
      stops = jobs_.closed();
      jobs_.Wait(Turn());
    }
  });
}

base::TimePoint ChangeLoop::Turn() {
  for (auto& job : jobs_.TakeNow()) std::exchange(job, nullptr)();
  return hooks_.step();
}

void ChangeLoop::Stop() {
  jobs_.Close();
  thread_.Join();
}

void ChangeLoop::Tell(std::vector<std::string> names) {
  constexpr size_t kWaitingBytesMax = 4 << 20;
  constexpr size_t kNameOverhead = 96;
  if (names.empty()) return;
  size_t bytes = 0;
  for (const std::string& name : names) bytes += kNameOverhead + name.size();
  if (waiting_bytes_ + bytes > kWaitingBytesMax) return TellAll();
  waiting_bytes_ += bytes;
  Post([this, bytes, names = std::move(names)] {
    hooks_.on_changes(names);
    waiting_bytes_ -= bytes;
  });
}

void ChangeLoop::TellAll() {
  if (tells_all_.exchange(true)) return;
  Post([this] {
    tells_all_ = false;
    hooks_.on_changes({});
  });
}

}  // namespace nacos

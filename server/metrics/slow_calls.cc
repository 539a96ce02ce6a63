// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/slow_calls.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"

namespace server {
namespace {

constexpr int kLinesInASecond = 10;
constexpr const char* kStageNames[] = {"queue", "log", "quorum", "apply"};
static_assert(std::size(kStageNames) == WriteStages::kStages);

std::string Milliseconds(const char* name, base::Duration duration) {
  return absl::StrCat(
      " ", name, "_ms=", std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

}  // namespace

thread_local const SlowCalls::Delivery* SlowCalls::Delivery::current_ = nullptr;

std::string SlowCalls::LineOf(const Ended& call) const {
  std::string line =
      absl::StrCat("slow request stats method=", call.method, " client=", call.client,
                   " status=", absl::StatusCodeToString(call.code),
                   Milliseconds("duration", call.ended - call.began),
                   " request_bytes=", call.request_bytes, " response_bytes=", call.response_bytes);
  const Delivery* const delivery = Delivery::current_;
  if (delivery == nullptr) return line;
  if (delivery->entry_ == raft::Index()) {
    absl::StrAppend(&line, Milliseconds("confirm", delivery->allowed_ - delivery->began_),
                    Milliseconds("read", call.ended - delivery->allowed_));
    return line;
  }
  const auto stages = stages_.Of(delivery->entry_, delivery->began_);
  if (!stages) return line;
  base::Duration rest = call.ended - call.began;
  for (int i = 0; i < WriteStages::kStages; ++i) {
    absl::StrAppend(&line, Milliseconds(kStageNames[i], (*stages)[i]));
    rest -= (*stages)[i];
  }
  absl::StrAppend(&line, Milliseconds("rest", rest));
  return line;
}

void SlowCalls::Log(const Ended& call) {
  uint64_t left_out = 0;
  {
    std::lock_guard lock(mutex_);
    if (call.ended >= second_ + std::chrono::seconds(1)) {
      second_ = call.ended;
      lines_ = 0;
    }
    if (lines_ == kLinesInASecond) {
      ++left_out_;
      return;
    }
    ++lines_;
    left_out = std::exchange(left_out_, 0);
  }
  LOG(WARNING) << LineOf(call)
               << (left_out == 0 ? "" : absl::StrCat(" slow_requests_not_logged=", left_out));
}

}  // namespace server

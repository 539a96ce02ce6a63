// SPDX-License-Identifier: Apache-2.0

#include "server/archive/role.h"

#include <chrono>

#include "base/log_values.h"
#include "base/utf8.h"
#include "glog/logging.h"

namespace server::archive {

void Attempts::Note(const absl::Status& outcome) {
  if (absl::IsCancelled(outcome)) return;
  const base::TimePoint now = base::SystemClock().Now();
  const std::lock_guard lock(mutex_);
  const bool has_changed = std::exchange(last_, outcome).code() != outcome.code();
  LOG_IF(INFO, has_changed && outcome.ok()) << what_ << " works again";
  if (outcome.ok()) return;
  ++failures_;
  if (!has_changed && now < logged_at_ + std::chrono::minutes(1)) return;
  logged_at_ = now;
  LOG(ERROR) << what_ << " failed error=" << base::Quoted(outcome.message());
}

void Attempts::AddTo(StatusResponse* status) const {
  const std::lock_guard lock(mutex_);
  status->set_failures(status->failures() + failures_);
  if (status->error().empty()) status->set_error(base::AsUtf8(std::string(last_.message())));
}

}  // namespace server::archive

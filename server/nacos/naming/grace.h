// SPDX-License-Identifier: Apache-2.0
//
// grace.h: keeps the ephemeral instances of a restored or promoted cluster alive until their
// clients can be back.
//
// The new cluster refuses the old tokens, and clients log in again only when their timer says so.
// That can take longer than their leases last.
//
// Threads: one.

#pragma once

#include <cstdint>
#include <set>

#include "absl/status/status.h"
#include "server/nacos/naming/writes.h"

namespace server::nacos {

class Grace {
 public:
  explicit Grace(const NamingParts* parts) : parts_(*parts) {}

  // To be called several times a second while the member serves. Errors: those of the view.
  absl::Status Step(const store::View& view);

 private:
  absl::Status Begin(const store::View& view);

  const NamingParts& parts_;
  // The history that was last looked at.
  uint64_t history_ = 0;
  std::set<int64_t> leases_;
  base::TimePoint until_;
  base::TimePoint renew_at_;
};

}  // namespace server::nacos

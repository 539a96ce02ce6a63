// SPDX-License-Identifier: Apache-2.0
//
// grace.h: keeps ephemeral instances alive while their clients wait for a new token.
//
// Clients log in again only when their timer says so, which can take longer than their leases last.
// Once a token's key is gone, nothing tells that token from a forged one. So the grace only renews
// leases, and only for as long as that timer takes.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>

#include "absl/status/status.h"
#include "common/nacos/instance.h"
#include "server/features/nacos/naming/service_cache.h"
#include "server/features/nacos/naming/write_plan.h"
#include "server/features/nacos/naming/writes.h"

namespace nacos {

class Grace {
 public:
  // Both must outlive this.
  Grace(const NamingParts* parts, ServiceCache* cache) : parts_(*parts), cache_(*cache) {}

  // To be called by one thread, several times a second while the member serves. In a restored or
  // promoted cluster it renews all instances, because clients may not have found the cluster yet.
  // Errors: those of the view.
  absl::Status Step(const store::View& view);

  // These are for any thread. CoversRefusal is true if only the call's token was refused, soon
  // after tokens may have ended. Such a call shows that its client lives.
  bool CoversRefusal(const Client& client, const absl::Status& failure) const;
  // Renew the leases of the instance that such a call names.
  void RenewBeats(const ServiceId& service, const Instance& instance) const;
  void RenewSessions(const SessionValues& values) const;

 private:
  base::Duration Length() const;
  absl::Status FollowIncarnation(const store::View& view);
  void Renew(int64_t lease) const;

  const NamingParts& parts_;
  ServiceCache& cache_;
  std::atomic<base::TimePoint> refusals_count_until_ = base::TimePoint::min();
  // The users as the last Step saw them.
  std::shared_ptr<const store::AuthView> users_;
  uint64_t incarnation_ = 0;
  // The leases of instances that the incarnation began with.
  std::set<int64_t> inherited_;
  base::TimePoint inherited_until_;
  base::TimePoint renew_at_;
};

}  // namespace nacos

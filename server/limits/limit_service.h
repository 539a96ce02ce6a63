// SPDX-License-Identifier: Apache-2.0
//
// limit_service.h: datum.limits.Limits.

#pragma once

#include <functional>
#include <memory>

#include "proto/limits.pb.h"
#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class LimitService {
 public:
  // Runs a long job on another thread. Returns false if there are too many jobs.
  using RunLong = std::function<bool(std::function<void()>)>;

  // All must outlive the registry's transport.
  LimitService(const Gate* gate, const State* state, RunLong run_long)
      : gate_(gate), state_(state), run_long_(std::move(run_long)) {}

  void Register(MethodRegistry* registry) const;

 private:
  // Counts the keys, and proposes the limit. If the count is outdated then, tries again up to
  // `tries` times in all.
  void Set(const rpc::Call& call, const store::Limit& limit, int tries, rpc::UnaryDone done) const;
  void List(const rpc::Call& call, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const State* const state_;
  const RunLong run_long_;
};

}  // namespace server

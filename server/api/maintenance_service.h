// SPDX-License-Identifier: Apache-2.0
//
// maintenance_service.h: etcdserverpb.Maintenance.

#pragma once

#include <functional>

#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "server/replica/transfers.h"

namespace server {

class MaintenanceService {
 public:
  // Runs a long job on another thread. Returns false if there are too many jobs.
  using RunLong = std::function<bool(std::function<void()>)>;

  // All must outlive the registry's transport.
  MaintenanceService(const Gate* gate, const State* state, Transfers* transfers, RunLong run_long,
                     uint64_t quota_bytes)
      : gate_(gate),
        state_(state),
        transfers_(transfers),
        run_long_(std::move(run_long)),
        quota_bytes_(quota_bytes) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Status(const rpc::UnaryDone& done) const;
  void MoveLeader(const rpc::Call& call, uint64_t target, const rpc::UnaryDone& done) const;
  void Hash(const rpc::UnaryDone& done) const;
  // Answers without the log.
  void ListAlarms(etcdserverpb::AlarmType type, const rpc::UnaryDone& done) const;
  void HashKv(const rpc::Call& call, int64_t revision, const rpc::UnaryDone& done) const;
  void Downgrade(const etcdserverpb::DowngradeRequest& request, const rpc::UnaryDone& done) const;

  const Gate* const gate_;
  const State* const state_;
  Transfers* const transfers_;
  const RunLong run_long_;
  const uint64_t quota_bytes_;
};

}  // namespace server

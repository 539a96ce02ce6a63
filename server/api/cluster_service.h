// SPDX-License-Identifier: Apache-2.0
//
// cluster_service.h: the service etcdserverpb.Cluster, which lists and changes the members. Every
// member can serve it.
//
// The response headers of this service have revision 0, as in etcd.

#pragma once

#include <functional>

#include "rpc/handler.h"
#include "server/methods/method_registry.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

struct ClusterServiceOptions {
  // Refuses a change if it could leave the cluster without a quorum of started and connected
  // members (CheckAdd, CheckRemove).
  bool strict_reconfig_check = true;
  bool public_member_list = false;
  Connections connections;
  // Returns a random number. The id of an added member depends on it.
  std::function<uint64_t()> salt;
  size_t max_learners = 1;
  // See MemberKeeper::AwaitRemoval.
  std::function<void(base::TimePoint, std::function<void(bool removed)>)> await_removal =
      [](base::TimePoint, const auto& done) { done(false); };
};

class ClusterService {
 public:
  // All must outlive the registry's transport.
  ClusterService(const Gate* gate, const State* state, const ConfigurationChanger* changer,
                 ClusterServiceOptions options)
      : gate_(gate), state_(state), changer_(changer), options_(std::move(options)) {}

  void Register(MethodRegistry* registry) const;

 private:
  etcdserverpb::MemberListResponse List() const;
  void Change(const rpc::Call& call, Plan plan, rpc::UnaryDone done) const;
  void Add(const rpc::Call& call, const etcdserverpb::MemberAddRequest& request,
           rpc::UnaryDone done) const;
  rpc::UnaryDone AnswerOwnRemoval(base::TimePoint deadline, rpc::UnaryDone done) const;

  const Gate* const gate_;
  const State* const state_;
  const ConfigurationChanger* const changer_;
  const ClusterServiceOptions options_;
};

}  // namespace server

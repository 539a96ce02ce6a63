// SPDX-License-Identifier: Apache-2.0
//
// cluster_format.h: raises the format of the cluster (docs/adr/0011-formats.md). A new cluster does
// that by itself. An existing one waits for an administrator, because it cannot go back afterwards.
//
// Threads: RunOnce from one thread; the rest from any.

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/time.h"
#include "base/version.h"
#include "base/worker.h"
#include "proto/cluster_format.pb.h"
#include "raft/node/node.h"
#include "rpc/handler.h"
#include "server/members/peer_build.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/membership.h"

namespace server {

class ClusterFormat {
 public:
  struct Parts {
    const Gate* gate;
    // The format and the members in the applied state.
    std::function<base::Format()> format;
    std::function<Membership()> membership;
    // See DataDir::format.
    std::function<base::Format()> directory_format;
    // The build of another member. Empty if it is not connected.
    std::function<std::optional<PeerBuild>(uint64_t id)> build_of;
    // See raft::Node::PublishFormat.
    std::function<void(std::string command, base::TimePoint deadline, raft::PublishDone done)>
        publish;
  };

  // `began_cluster`: see PeerBuild.
  ClusterFormat(Parts parts, bool began_cluster)
      : parts_(std::move(parts)), own_(OwnBuild(began_cluster)), may_be_new_(began_cluster) {}

  // Adds the service datum.format.ClusterFormat.
  void Register(MethodRegistry* registry) const;

  // Starts a thread that calls RunOnce until the format is the newest. `clock` must outlive it.
  void Start(const base::Clock* clock);
  void Stop() { worker_.Stop(); }
  void Join() { worker_.Join(); }
  // Raises a new cluster when all members are connected.
  void RunOnce(base::TimePoint now);
  // True if a new cluster is about to be raised.
  bool raises_soon() const;

 private:
  using Status = datum::format::FormatStatusResponse;

  std::optional<PeerBuild> BuildOf(uint64_t id) const;
  Status CurrentStatus() const;
  bool IsNew(const Status& status) const;
  void Upgrade(const rpc::Call& call, const rpc::UnaryDone& done) const;
  void LogChange(const Status& status);

  const Parts parts_;
  const PeerBuild own_;
  // False once an older member was seen: its operator may want to go back.
  std::atomic<bool> may_be_new_;
  std::atomic<bool> raising_{false};
  // Used by RunOnce only.
  base::TimePoint raise_due_ = base::TimePoint::min();
  base::Format logged_format_ = 0;
  bool logged_hint_ = false;

  base::Worker worker_;
};

}  // namespace server

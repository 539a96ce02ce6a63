// SPDX-License-Identifier: Apache-2.0

#include "server/parts/announcer.h"

#include <string>

#include "absl/strings/str_join.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/replica/ancestry_change.h"

namespace server {
namespace {

constexpr base::Duration kPublishPause = std::chrono::milliseconds(200);
constexpr base::Duration kVotePause = std::chrono::milliseconds(20);

}  // namespace

void Announcer::Start() {
  if (member_->config.IsStandby()) {
    calls_->authenticator.LearnRights();
    return ReportReady();
  }
  worker_.Start("publisher", [this] {
    if (!PublishAttributes()) return;
    // The state now contains everything that was committed before this boot.
    member_->upkeep.StateIsCurrent();
    calls_->authenticator.LearnRights();
    if (WaitUntilVoting()) ReportReady();
  });
}

bool Announcer::PublishAttributes() {
  etcdserverpb::InternalRaftRequest request;
  auto* attributes = request.mutable_cluster_member_attr_set();
  attributes->set_member_id(member_->storage->identity().member_id());
  attributes->mutable_member_attributes()->set_name(member_->config.name);
  for (const std::string& url : member_->config.advertise_client_urls) {
    attributes->mutable_member_attributes()->add_client_urls(url);
  }
  // Applying this command twice does no harm, so it is proposed again after a timeout.
  do {
    // The command fails until the applied membership contains this member.
    if (PublishAsServer(calls_->gate, request).ok()) return true;
  } while (!worker_.StopsWithin(kPublishPause));
  return false;
}

// A rolling restart stops the next member after the report. If this member did not vote yet, the
// cluster could then lose its quorum.
bool Announcer::WaitUntilVoting() {
  while (!CheckVoting(member_->node.status(), member_->state.membership()).ok() ||
         member_->node.status().is_behind || services_->format_raises_soon() ||
         !member_->start_tasks.Check().ok()) {
    if (worker_.StopsWithin(kVotePause)) return false;
  }
  return true;
}

void Announcer::ReportReady() {
  services_->ReportServing();
  LOG(INFO) << "ready to serve client requests member=" << member_->config.name;
  // Scripts that were written for etcd wait for one of these two lines.
  LOG(INFO) << "serving client traffic urls="
            << absl::StrJoin(member_->config.listen_client_urls, ",");
  if (ready_) ready_();
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// introduce_service.h: answers members that start with an empty data directory (introduction.h).
// The leader decides; other members forward the request to it.
//
// Threads: any.

#pragma once

#include <functional>
#include <memory>
#include <string>

#include "proto/peer.pb.h"
#include "rpc/client/unary_client.h"
#include "rpc/handler.h"
#include "server/members/introduction.h"
#include "server/members/peer_transport.h"
#include "server/replica/configuration_changer.h"
#include "server/replica/replica.h"

namespace server {

struct IntroduceOptions {
  bool replace_wiped_members = true;
  // The first members, if this member was one of them. Empty if it joined later.
  std::vector<Member> founders;
  // The fields that all answers have: the hash of the token, and the restores.
  datum::peer::IntroduceResponse about_self;
  // --auto-members and --max-learners.
  std::vector<std::string> admitted;
  size_t learners_max = 1;
  // See Storage::began_cluster.
  bool began_cluster = false;
  UrlsByName listed;
};

class IntroduceService {
 public:
  // All must outlive the registry's transport.
  IntroduceService(Replica* replica, const State* state, const ConfigurationChanger* changer,
                   const PeerTransport* peers, const base::Clock* clock, rpc::Dialer* dialer,
                   IntroduceOptions options)
      : replica_(replica),
        state_(state),
        changer_(changer),
        peers_(peers),
        clock_(clock),
        options_(std::move(options)),
        clients_(dialer) {}

  // Both run on the peers' loop.
  struct Hooks {
    std::function<datum::peer::Card()> card;
    std::function<void(const datum::peer::IntroduceRequest&)> on_look;
  };
  // Requires: the peer port is not open yet. It must not open without the hooks.
  void set_hooks(Hooks hooks) { hooks_ = std::move(hooks); }

  void Register(rpc::Registry* registry) const;
  // Cancels the requests that were forwarded to the leader, and forwards no more. Otherwise the
  // server could not stop before the leader answers.
  void Disconnect() { clients_.Disconnect(); }

 private:
  using Request = datum::peer::IntroduceRequest;
  using Response = datum::peer::IntroduceResponse;

  void Introduce(const rpc::Call& call, Request request, rpc::UnaryDone done) const;
  void Forward(raft::NodeId leader, Request request, rpc::UnaryDone done) const;
  void Decide(std::shared_ptr<const Request> request, rpc::UnaryDone done) const;
  Response Base() const;
  Response Look(const Request& request) const;
  Response Found(const datum::peer::IntroduceRequest& request) const;
  Response Refused(const std::string& why) const;
  Response Undecided(const std::string& why) const;
  Response Bound(uint64_t member_id, Response::Outcome outcome) const;

  Replica* const replica_;
  const State* const state_;
  const ConfigurationChanger* const changer_;
  const PeerTransport* const peers_;
  const base::Clock* const clock_;
  const IntroduceOptions options_;

  Hooks hooks_;
  mutable rpc::UnaryClients clients_;
};

}  // namespace server

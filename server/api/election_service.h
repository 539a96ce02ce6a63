// SPDX-License-Identifier: Apache-2.0
//
// election_service.h: v3electionpb.Election. The leader of an election is the first session in a
// queue (session_queue.h), and its proclaimed value is the value of its key.

#pragma once

#include <memory>

#include "proto/etcd/v3election.pb.h"
#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/api/session_queue.h"
#include "server/methods/method_registry.h"

namespace server {

class ElectionService {
 public:
  // Both must outlive the registry's transport.
  ElectionService(const SessionQueue* queue, AnswerMemory* memory)
      : session_queue_(queue), memory_(memory) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Campaign(const rpc::Call& call, const v3electionpb::CampaignRequest& request,
                rpc::UnaryDone done) const;
  void AwaitLead(const rpc::Call& call, const std::string& name, const SessionQueue::Place& place,
                 rpc::UnaryDone done) const;
  void Proclaim(const rpc::Call& call, const v3electionpb::ProclaimRequest& request,
                rpc::UnaryDone done) const;
  void Leader(const rpc::Call& call, const v3electionpb::LeaderRequest& request,
              rpc::UnaryDone done) const;
  void Resign(const rpc::Call& call, const v3electionpb::ResignRequest& request,
              rpc::UnaryDone done) const;

  const SessionQueue* const session_queue_;
  AnswerMemory* const memory_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// lock_service.h: v3lockpb.Lock. The first session in a queue holds the lock (session_queue.h).

#pragma once

#include "proto/etcd/v3lock.pb.h"
#include "rpc/handler.h"
#include "server/api/session_queue.h"
#include "server/methods/method_registry.h"

namespace server {

class LockService {
 public:
  // `queue` must outlive the registry's transport.
  explicit LockService(const SessionQueue* queue) : session_queue_(queue) {}

  void Register(MethodRegistry* registry) const;

 private:
  void Lock(const rpc::Call& call, const v3lockpb::LockRequest& request, rpc::UnaryDone done) const;
  // Called when it is this session's turn. Answers if its key still exists.
  void Confirm(const rpc::Call& call, SessionQueue::Place place, rpc::UnaryDone done) const;
  void Unlock(const rpc::Call& call, const v3lockpb::UnlockRequest& request,
              rpc::UnaryDone done) const;

  const SessionQueue* const session_queue_;
};

}  // namespace server

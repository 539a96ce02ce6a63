// SPDX-License-Identifier: Apache-2.0
//
// range_stream.h: KV.RangeStream: sends a Range of any size in chunks, with one chunk in memory.
//
// The first chunk has ten keys. Later ones have twice or half as many, to approach
// --max-request-bytes. A chunk is read after the previous one was sent. A client that does not read
// is disconnected.
// Threads: Register before the transport starts.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "rpc/handler.h"
#include "server/api/answer_memory.h"
#include "server/methods/method_registry.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"

namespace server {

class RangeStreamService {
 public:
  // All must outlive the registry's transport.
  RangeStreamService(const Gate* gate, const State* state, AnswerMemory* memory,
                     uint64_t chunk_bytes_max)
      : gate_(gate), state_(state), memory_(memory), chunk_bytes_max_(chunk_bytes_max) {}

  void Register(MethodRegistry* registry);

 private:
  class Session;
  struct Progress;

  // Handles requests that have a sort target other than the key, but no sort order. etcd accepts
  // them, but its stream is not sorted and may lack keys. This sends the answer of Range in one
  // message.
  void SendSorted(const etcdserverpb::RangeRequest& request,
                  const std::shared_ptr<Progress>& progress) const;
  // Calls `go_on` on a read thread when there may be free memory. After a timeout, ends the stream.
  void WaitForMemory(const std::shared_ptr<Progress>& progress, std::function<void()> go_on) const;

  const Gate* const gate_;
  const State* const state_;
  AnswerMemory* const memory_;
  const uint64_t chunk_bytes_max_;
};

}  // namespace server

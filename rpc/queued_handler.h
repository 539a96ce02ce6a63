// SPDX-License-Identifier: Apache-2.0
//
// queued_handler.h: passes the messages of a stream to its handler. What takes little time is
// passed at once. The rest waits for another thread, so that the event loop stays free.
//
// Threads: as for any StreamHandler. The handler gets one call at a time, in order.

#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "rpc/handler.h"

namespace rpc {

class QueueableHandler : public StreamHandler {
 public:
  // True if OnMessage with a message of this size takes only a few milliseconds.
  virtual bool IsQuick(size_t message_bytes) const = 0;
  // There is no memory for more messages. May run at the same time as the other functions.
  virtual void Refuse(const absl::Status& status) = 0;
};

// Runs a job on another thread.
using RunElsewhere = std::function<void(std::function<void()>)>;

// Messages that wait are claimed on `account`.
std::unique_ptr<StreamHandler> Queued(std::unique_ptr<QueueableHandler> handler,
                                      std::shared_ptr<MemoryAccount> account, RunElsewhere run);

}  // namespace rpc

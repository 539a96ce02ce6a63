// SPDX-License-Identifier: Apache-2.0
//
// view_reads.h: turns a function that reads one view of the state into the handler of a
// linearizable read. It runs on the threads for long reads, within the limit of AnswerMemory.
//
// Threads: any.

#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/status.h"
#include "rpc/handler.h"
#include "rpc/typed.h"
#include "server/api/answer_memory.h"
#include "server/api/bounded_read.h"
#include "server/replica/errors.h"
#include "server/replica/gate.h"
#include "server/replica/replica.h"
#include "store/kv/view.h"

namespace server {

class ViewReads {
 public:
  // Runs a job on a thread that small reads do not wait for. Returns false if too many jobs wait.
  using RunLong = std::function<bool(std::function<void()> job)>;

  // All, and this object, must outlive the handlers.
  ViewReads(const Gate* gate, const State* state, AnswerMemory* memory, RunLong run_long)
      : gate_(gate), state_(state), memory_(memory), threads_(ThreadsOf(std::move(run_long))) {}

  // `check(Request*)` runs first, and may change the request. `read(view, caller, request,
  // Response*)` must check the caller's rights. Both return a status.
  template <typename Request, typename Response, typename Check, typename Read>
  rpc::UnaryHandler Handler(Check check, Read read) const;

  const Threads& threads() const { return threads_; }

 private:
  const Gate* const gate_;
  const State* const state_;
  AnswerMemory* const memory_;
  const Threads threads_;
};

template <typename Request, typename Response, typename Check, typename Read>
rpc::UnaryHandler ViewReads::Handler(Check check, Read read) const {
  const auto answer = [this, read](const rpc::Call& call, const Request& request,
                                   Response* response) -> absl::Status {
    // The sender must be valid in the state that is read.
    ASSIGN_OR_RETURN(const store::Caller caller, gate_->CallerOf(call));
    return FromStore(state_->WithView([&](const std::shared_ptr<const store::View>& view) {
      return read(*view, caller, request, response);
    }));
  };
  const auto handle = [this, check, answer](const rpc::Call& call, Request request,
                                            rpc::UnaryDone done) {
    const absl::Status checked = check(&request);
    if (!checked.ok()) return done(checked, "");
    // `call` is valid until `done` is called.
    const GoOn go_on = [&call, answer, request = std::make_shared<Request>(std::move(request)),
                        done = std::move(done)](const absl::Status& ready) {
      Response response;
      const absl::Status status = ready.ok() ? answer(call, *request, &response) : ready;
      rpc::Reply(done, status, response);
    };
    gate_->Read(call, /*serializable=*/false,
                [this, go_on, deadline = gate_->DeadlineOf(call)](const absl::Status& ready) {
                  if (!ready.ok()) return go_on(ready);
                  ContinueOn(threads_, gate_, deadline, go_on);
                });
  };
  return BoundedRead(memory_, gate_, rpc::TypedUnary<Request>(handle));
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/api/bounded_read.h"

#include <memory>
#include <string>
#include <utility>

#include "server/replica/errors.h"
#include "store/kv/range_encoder.h"

namespace server {
namespace {

// The data that all calls of a method share.
struct ReadMethod {
  AnswerMemory* memory;
  const Gate* gate;
  rpc::UnaryHandler read;
};

void Ask(const std::shared_ptr<const ReadMethod>& method, const rpc::Call& call,
         const std::string& request, base::TimePoint deadline, rpc::UnaryDone done) {
  auto answer = [method, &call, request, deadline, done = std::move(done)](absl::Status status,
                                                                           rpc::Answer made) {
    if (HoldMemory(method->memory->NewClaim(), &made)) {
      return done(std::move(status), std::move(made));
    }
    WhenMemoryIsFree(method->memory, method->gate, deadline,
                     [method, &call, request, deadline, done](const absl::Status& ready) {
                       if (!ready.ok()) return done(ready, "");
                       if (HasGone(call, method->memory)) {
                         return done(ErrorStatus(WireError::kTimeout), "");
                       }
                       Ask(method, call, request, deadline, done);
                     });
  };
  method->read(call, request, std::move(answer));
}

}  // namespace

bool HasGone(const rpc::Call& call, AnswerMemory* memory) {
  if (!call.cancelled()) return false;
  memory->PassOn();
  return true;
}

bool HoldMemory(const std::shared_ptr<AnswerMemory::Claim>& claim, rpc::Answer* answer) {
  const uint64_t bytes = answer->bytes();
  const bool is_small = bytes <= store::kSmallAnswerBytes;
  if (!is_small && !claim->Grow(bytes)) return false;
  *answer = rpc::Answer(answer->TakePieces(), is_small ? nullptr : claim);
  return true;
}

Threads ReadThreads(const Gate* gate) {
  return [gate](GoOn go_on) {
    gate->replica().LocalRead([go_on = std::move(go_on)](raft::ReadOutcome outcome) {
      go_on(outcome == raft::ReadOutcome::kReady ? absl::OkStatus() : FromRead(outcome));
    });
  };
}

Threads ThreadsOf(std::function<bool(std::function<void()> job)> run) {
  return [run = std::move(run)](const GoOn& go_on) {
    if (!run([go_on] { go_on(absl::OkStatus()); })) {
      go_on(ErrorStatus(WireError::kTooManyRequests));
    }
  };
}

void ContinueOn(const Threads& threads, const Gate* gate, base::TimePoint deadline, GoOn go_on) {
  threads([gate, deadline, go_on = std::move(go_on)](const absl::Status& runs) {
    if (gate->stopping()) return go_on(ErrorStatus(WireError::kStopped));
    // The client no longer waits.
    if (gate->Now() >= deadline) return go_on(ErrorStatus(WireError::kTimeout));
    go_on(runs);
  });
}

void WhenMemoryIsFree(AnswerMemory* memory, const Threads& threads, const Gate* gate,
                      base::TimePoint deadline, GoOn go_on) {
  memory->Wait(deadline, [threads, gate, deadline, go_on = std::move(go_on)](bool ready) {
    if (gate->stopping()) return go_on(ErrorStatus(WireError::kStopped));
    if (!ready) return go_on(ErrorStatus(WireError::kAnswerMemoryFull));
    ContinueOn(threads, gate, deadline, go_on);
  });
}

void WhenMemoryIsFree(AnswerMemory* memory, const Gate* gate, base::TimePoint deadline,
                      GoOn go_on) {
  WhenMemoryIsFree(memory, ReadThreads(gate), gate, deadline, std::move(go_on));
}

rpc::UnaryHandler BoundedRead(AnswerMemory* memory, const Gate* gate, rpc::UnaryHandler read) {
  auto method = std::make_shared<const ReadMethod>(ReadMethod{memory, gate, std::move(read)});
  return [method = std::move(method)](const rpc::Call& call, std::string request,
                                      rpc::UnaryDone done) {
    Ask(method, call, request, method->gate->DeadlineOf(call), std::move(done));
  };
}

}  // namespace server

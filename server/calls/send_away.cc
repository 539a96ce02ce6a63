// SPDX-License-Identifier: Apache-2.0

#include "server/calls/send_away.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "server/http/respond.h"

namespace server {
namespace {

// The least time to hold a client's next connection, because each return may cost a TLS handshake.
constexpr base::Duration kHoldMin = std::chrono::seconds(1);

bool IsWrongMember(const Gate& gate, const Callers& callers, const Method& method,
                   const rpc::Call& call, const std::string& request) {
  const raft::NodeStatus status = gate.replica().status();
  if (!status.is_behind) return false;
  // During the first election, the other members are no better.
  if (!gate.IsCutOff()) return status.leader != raft::kNobody;
  if (status.steps_back || method.needs_no_leader == nullptr || !method.needs_no_leader(request))
    return true;
  // The check of a token that is newer than the state would wait for a leader.
  return *method.right != MethodRight::kNone && callers.needs_names() &&
         (!callers.knows_rights() || !callers.CallerIfKnown(call));
}

}  // namespace

void SendAwayWhileBehind(const Gate* gate, const Callers* callers, MethodRegistry* registry) {
  using Handler = MethodRegistry::Handler;
  registry->Wrap([gate, callers](const Method& method, Handler handler) -> Handler {
    if (method.for_emergencies) return handler;
    if (auto* const unary = std::get_if<rpc::UnaryHandler>(&handler)) {
      return [gate, callers, method, serve = std::move(*unary)](
                 const rpc::Call& call, std::string request, rpc::UnaryDone done) {
        // A client with one endpoint waits for this member as long as its call would have waited.
        if (IsWrongMember(*gate, *callers, method, call, request) &&
            call.SendAway(std::max(gate->DeadlineOf(call), gate->Now() + kHoldMin)))
          return done(absl::UnavailableError("datum: this member is behind"), "");
        serve(call, std::move(request), std::move(done));
      };
    }
    // A short hold, because the client reopens the stream, and each hold delays its other calls.
    return [gate, callers, method, open = std::get<rpc::StreamOpener>(std::move(handler))](
               std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
      if (!IsWrongMember(*gate, *callers, method, *stream, "") ||
          !stream->SendAway(gate->Now() + kHoldMin))
        return open(std::move(stream));
      stream->Finish(absl::UnavailableError("datum: this member is behind"));
      return IgnoreBody();
    };
  });
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/server_check.h"

#include <utility>

#include "server/replica/errors.h"

namespace nacos {

void AddServerCheck(const server::Gate* gate, GrpcRoutes* routes) {
  routes->Add(
      "ServerCheckRequest", "ServerCheckResponse", [gate](const GrpcRoutes::Request& request) {
        gate->replica().ReadIndex(
            gate->Now() + 3 * gate->ElectionTimeout(), [request](raft::ReadOutcome outcome) {
              if (outcome != raft::ReadOutcome::kReady)
                return request->Answer(server::ErrorStatus(server::WireError::kNoLeader));
              JsonObject json;
              // With false, Java's client sleeps 100 ms at each connect. Its
              // calls use up their retries in that time, and it then pauses
              // for up to 500 ms more.
              json.Text("connectionId", request->client().peer())
                  .Flag("supportAbilityNegotiation", true);
              request->Answer(std::move(json));
            });
      });
}

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "server/nacos/server_check.h"

#include <utility>

#include "server/replica/errors.h"

namespace server::nacos {

void AddServerCheck(const Gate* gate, GrpcRoutes* routes) {
  routes->Add(
      "ServerCheckRequest", "ServerCheckResponse", [gate](const GrpcRoutes::Request& request) {
        gate->replica().ReadIndex(gate->Now() + 3 * gate->ElectionTimeout(),
                                  [request](raft::ReadOutcome outcome) {
                                    if (outcome != raft::ReadOutcome::kReady)
                                      return request->Answer(ErrorStatus(WireError::kNoLeader));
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

}  // namespace server::nacos

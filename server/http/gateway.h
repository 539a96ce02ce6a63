// SPDX-License-Identifier: Apache-2.0
//
// gateway.h: the JSON gateway. It serves the RPCs under "/v3/" to clients without gRPC.
//
// It calls the handlers of the registry directly, without a connection to itself. Each request is a
// POST with a JSON object. A stream may bring several objects, one after the other.
//
// Threads: any.
// Errors:  an RPC ends with its gRPC code and message in JSON, and with the HTTP status that etcd
//          gives to the code.

#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/time.h"
#include "rpc/handler.h"
#include "rpc/http_handler.h"
#include "server/http/gateway_call.h"
#include "server/methods/method_registry.h"

namespace server {

// JSON is longer than the encoded message: bytes become base64, and fields have names.
inline constexpr size_t kJsonGrowthMax = 4;

struct GatewayOptions {
  // A request that is larger, when encoded for gRPC, is refused with ResourceExhausted, unless its
  // method allows more.
  size_t request_bytes_max = 2 << 20;
  // Returns true while the common name of a client's certificate is a user. As in etcd, clients
  // with such a name must then use gRPC.
  std::function<bool()> names_are_users;
  // Runs the conversion of a large message on another thread. `connection` is Call::peer.
  std::function<void(const std::string& connection, std::function<void()> job)> run_long;
};

class Gateway {
 public:
  // `registry` and `clock` must outlive the gateway. The gateway must outlive the exchanges.
  Gateway(const GatewayOptions& options, const MethodRegistry* registry, const base::Clock* clock);

  // The handler of all paths that begin with "/v3".
  std::unique_ptr<rpc::StreamHandler> Open(std::shared_ptr<rpc::HttpExchange> exchange);

  // Ends the calls whose deadline has passed. Call it a few times each second.
  void EndOverdue();

 private:
  class Request;

  const GatewayOptions options_;
  const MethodRegistry& registry_;
  const base::Clock* const clock_;

  std::mutex mutex_;
  // Calls with a deadline.
  std::vector<std::weak_ptr<GatewayCall>> with_deadline_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// health.h: the standard health service of gRPC, grpc.health.v1.
//
// The service name "" means the whole server. Other names are unknown until SetServing.
//
// Threads: any.

#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "rpc/handler.h"

namespace rpc {

class HealthService {
 public:
  // The whole server starts as not serving.
  HealthService();

  // `this` must outlive the registry's transport.
  void Register(Registry* registry);

  // Sends the new status to the clients that watch this service.
  void SetServing(const std::string& service, bool serving);

  // Ends all Watch calls, so that the transport can stop.
  void Stop();

 private:
  void Check(std::string request, const UnaryDone& done);
  void Watch(std::shared_ptr<Stream> stream, std::string request);

  std::mutex mutex_;
  std::map<std::string, bool> serving_;
  // The streams of Watch, each with the service that it watches.
  std::map<std::shared_ptr<Stream>, std::string> watchers_;
  bool stopped_ = false;
};

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0
//
// feature.h: how a feature attaches to the key-value store. server/features/list.cc names them all.
//
// A feature adds its methods, routes and observers in its constructor.
//
// Threads: the one that starts and stops the server, unless a function says otherwise.

#pragma once

#include <memory>
#include <string>
#include <vector>

#include "rpc/server/server.h"
#include "server/http/router.h"
#include "server/metrics/page.h"
#include "server/parts/client_calls.h"
#include "server/parts/local_member.h"
#include "server/parts/services.h"

namespace server {

// The parts of the store that a feature may use. All of them outlive its threads.
struct FeatureHost {
  LocalMember* member = nullptr;
  ClientCalls* calls = nullptr;
  Services* services = nullptr;
  Router* router = nullptr;
  // Null if the member issues no tokens.
  const Tokens* tokens = nullptr;
};

class Feature {
 public:
  virtual ~Feature() = default;

  // Adds ports of the feature's own. They share the limits of the ports for clients.
  virtual void AddPorts(std::vector<rpc::ServerAddress>* addresses) const {}
  // Called when the ports are open.
  virtual void Start() {}
  // Called when the gate refuses new calls, while the node still runs. Start may not have run.
  virtual void BeginStop() {}
  // Called when the node has stopped, and no call comes any more.
  virtual void FinishStop() {}
  // Threads: any. It must not block.
  virtual void WriteMetrics(MetricsPage* page) const {}
  // Lines for the person who has started the server at a terminal. Threads: any.
  virtual std::string Greeting() const { return ""; }
};

// Features start in this order, and stop in the reverse order.
using Features = std::vector<std::unique_ptr<Feature>>;

// The program defines this function: the server in server/features/list.cc.
Features MakeFeatures(const FeatureHost& host);

}  // namespace server

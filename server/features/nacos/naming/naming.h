// SPDX-License-Identifier: Apache-2.0
//
// naming.h: owns and connects the parts of Nacos's service discovery (docs/design/nacos.md).
//
// Threads: any.

#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "server/features/nacos/grpc_routes.h"
#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/naming/grace.h"
#include "server/features/nacos/naming/janitor.h"
#include "server/features/nacos/naming/prober.h"
#include "server/features/nacos/naming/registrar.h"
#include "server/features/nacos/naming/service_cache.h"
#include "server/features/nacos/naming/subscriptions.h"
#include "store/engine/engine.h"

namespace nacos {

struct Naming {
  // `probe_networks` are those of Prober.
  Naming(const NamingParts& given, size_t cache_bytes,
         const std::vector<std::string>& probe_networks);

  void Drop(const std::shared_ptr<Session>& session);
  void Stop();

  // For the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch);
  void OnInstalled();

  const NamingParts parts;
  ServiceCache cache;
  Subscriptions subscriptions;
  Registrar registrar;
  Grace grace;
  Janitor janitor;
  Prober prober;
};

// `naming` must outlive the routes.
void AddNamingMessages(Naming* naming, GrpcRoutes* routes);
void AddInstanceRoutes(Naming* naming, HttpRoutes* routes);
void AddOverlayRoutes(Naming* naming, HttpRoutes* routes);
void AddServiceRoutes(Naming* naming, HttpRoutes* routes);
void AddCatalogRoutes(Naming* naming, HttpRoutes* routes);
void AddPrometheusRoutes(Naming* naming, HttpRoutes* routes);

}  // namespace nacos

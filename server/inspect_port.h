// SPDX-License-Identifier: Apache-2.0
//
// inspect_port.h: answers `datumctl inspect` at the client URLs of a member that waits.
//
// It speaks only HTTP/1.1. To gRPC's clients the member is still down, so they use the others.
//
// Threads: one, and one of its own.

#pragma once

#include <memory>
#include <mutex>
#include <optional>

#include "absl/status/statusor.h"
#include "proto/inspect.pb.h"
#include "rpc/server/server.h"
#include "server/start/host/local_host.h"

namespace server {

class InspectPort {
 public:
  // `around` must outlive this object.
  explicit InspectPort(const start::Surroundings* around) : around_(*around) {}

  // Opens the port, changes its answer, or closes it. With authentication in `users`, only root
  // gets an answer.
  void Follow(const start::Decision& decision, const start::Facts& facts,
              const std::shared_ptr<const store::AuthView>& users);

 private:
  void Answer(rpc::HttpExchange* exchange) const;

  const start::Surroundings& around_;
  std::optional<base::TimePoint> waits_since_;
  // Guards the next two.
  mutable std::mutex mutex_;
  absl::StatusOr<datum::inspect::InspectResponse> report_;
  // Null without authentication.
  std::shared_ptr<const store::AuthView> users_;
  rpc::Registry no_methods_;
  std::unique_ptr<rpc::Server> server_;
};

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// client_calls.h: assembles the one way in for the calls of clients: the methods, and the parts of
// the path to them (server/calls/call_path.h).
//
// Threads: its functions from the thread that starts and stops the server.

#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/thread_pool.h"
#include "base/time.h"
#include "base/worker.h"
#include "server/api/answer_memory.h"
#include "server/audit/audit_trail.h"
#include "server/auth/authenticator.h"
#include "server/auth/oidc/single_sign_on.h"
#include "server/auth/root_password/root_keeper.h"
#include "server/auth/token_reporter.h"
#include "server/calls/long_work.h"
#include "server/limits/request_limits.h"
#include "server/log/logger.h"
#include "server/members/clock_exchange.h"
#include "server/methods/method_registry.h"
#include "server/parts/local_member.h"
#include "server/replica/gate.h"
#include "server/replica/space_gate.h"

namespace server {

// The maximum number of large answers that wait for memory, and that wait to be read.
inline constexpr size_t kAnswersWaitingMax = 10'000;

class ClientCalls {
 public:
  // `member` must outlive this object. `audit_log` is null without --audit-log.
  ClientCalls(LocalMember* member, std::shared_ptr<const Tokens> tokens,
              const oidc::Settings& issuers, std::unique_ptr<Logger> audit_log);

  // `check` ends calls that have waited too long. It runs several times in each election timeout.
  // Requires: Start was not called yet.
  void AddCheck(std::function<void()> check) { checks_.push_back(std::move(check)); }
  // Guards all methods of `registry`. No method may be added afterwards.
  void Seal();
  // Unavailable while --root-password-file keeps all clients out. Threads: any.
  absl::Status CheckOpen() const;

  void Start();
  // Refuses new calls.
  void BeginStop();
  // Requires: the node has stopped.
  void FinishStop();
  void DrainAuditLog(base::Duration within);
  // For a plan that the leader has written, or given up. Threads: any.
  void AuditApply(const std::string& cause, const std::string& author,
                  const datum::config::ApplyRequest& plan,
                  const absl::StatusOr<int64_t>& revision) const;

  MethodRegistry registry;
  oidc::SingleSignOn sign_on;
  Authenticator authenticator;
  Gate gate;
  SpaceGate space_gate;
  AnswerMemory answer_memory;
  RequestLimits request_limits;
  LongWork long_work;

 private:
  void Audit(const RootChange& change, const absl::Status& status) const;

  LocalMember* const member_;
  base::ThreadPool password_thread_{"passwords", /*threads=*/1, /*jobs_max=*/1};
  TokenReporter token_reporter_;
  ClockExchange clocks_;
  const std::unique_ptr<Logger> audit_log_;
  const AuditTrail audit_;
  // Null without --root-password-file.
  std::unique_ptr<RootKeeper> root_keeper_;
  std::vector<std::function<void()>> checks_;
  base::Worker checker_;
};

}  // namespace server

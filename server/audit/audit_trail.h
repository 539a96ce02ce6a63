// SPDX-License-Identifier: Apache-2.0
//
// audit_trail.h: reports each call of a client: who did what to which keys, and how it ended
// (--audit-log). Refused calls are reported too.
//
// A unary call gives one line. A stream gives one for each watch that it creates, or one when it
// starts and one when it ends, both with its first request.
//
// A line waits in memory for the end of its call. If too many bytes wait, it is written at once
// with the code STARTED. The line of the end then has no request, and a watch gets none.
//
// Threads: any.

#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "rpc/handler.h"
#include "server/audit/audit_line.h"
#include "server/methods/method_registry.h"
#include "server/replica/callers.h"

namespace server {

struct AuditOptions {
  // Parts of method names, such as "KV/Put" or "Auth/". Empty: Method::audited_by_default.
  std::vector<std::string> methods;
  // Only requests that concern a key with one of these prefixes, or no key, are reported. Empty:
  // all.
  std::vector<std::string> prefixes;
  // Of all lines that wait for the end of their calls.
  size_t waiting_bytes_max = 16 << 20;
};

class AuditTrail {
 public:
  // Gets one line of text, without newline, and its time. Must not block.
  using WriteLine = std::function<void(absl::Time at, std::string line)>;

  // `callers` must outlive this object.
  AuditTrail(AuditOptions options, const Callers* callers, WriteLine write)
      : options_(std::move(options)), callers_(callers), write_(std::move(write)) {}

  // Wraps the handlers of the reported methods. This object must outlive the transport.
  void Follow(MethodRegistry* registry) const;
  // Reports a request that the server has made itself. `cause` stands for the client.
  void ReportOwn(const DeclaredMethod& method, const std::string& cause,
                 const google::protobuf::Message& request, const absl::Status& status,
                 int64_t revision = 0, const std::string& user = "") const;

 private:
  class Waiting;
  class Reported;
  class Session;

  bool IsWanted(const DeclaredMethod& method) const;
  bool IsWanted(const RequestKeys& keys) const;
  // Fills in who calls, and the request. Returns false if the request is not reported.
  bool Begin(const DeclaredMethod& method, const rpc::Call& call, const std::string& request,
             AuditLine* line) const;
  std::string UserOf(const rpc::Call& call) const;
  // Without a status, the line says that the call has started.
  void Write(const rpc::Call& call, AuditLine line, std::optional<absl::Status> status) const;
  bool IsFull() const { return *waiting_bytes_ > options_.waiting_bytes_max; }
  void FollowCall(const DeclaredMethod& method, const rpc::UnaryHandler& handler,
                  const rpc::Call& call, std::string request, rpc::UnaryDone done) const;

  const AuditOptions options_;
  const Callers* const callers_;
  const WriteLine write_;
  // Shared, because the callback of a call may be destroyed after this object.
  const std::shared_ptr<std::atomic<size_t>> waiting_bytes_ =
      std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace server

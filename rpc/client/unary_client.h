// SPDX-License-Identifier: Apache-2.0
//
// unary_client.h: unary calls to another server.
//
// The first call opens the connection, and later calls use it too.
//
// Threads: any but the dialer's loop, except that Call may also be used there.
// Errors:  what the other server returns; Unavailable if it cannot be reached or the connection is
//          lost, DeadlineExceeded, Cancelled.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "rpc/client/dialer.h"

namespace rpc {

class UnaryClient {
 public:
  using Done = std::function<void(absl::StatusOr<std::string>)>;

  // `address`: "host:port". `dialer` must outlive the client.
  UnaryClient(Dialer* dialer, const std::string& address);
  // Cancels all pending calls, and returns when each `done` has been called.
  ~UnaryClient();
  UnaryClient(const UnaryClient&) = delete;
  UnaryClient& operator=(const UnaryClient&) = delete;

  // `method`: "/package.Service/Method". `done` is called once, on the dialer's loop, and must not
  // block. The same holds for `sent`, which is called when later requests cannot overtake this one.
  void Call(const std::string& method, const std::map<std::string, std::string>& metadata,
            std::string request, base::Duration timeout, Done done,
            std::function<void()> sent = nullptr);

  // Returns when the call has ended.
  absl::StatusOr<std::string> CallAndWait(const std::string& method,
                                          const std::map<std::string, std::string>& metadata,
                                          std::string request, base::Duration timeout);

  // Cancels the pending calls. All later calls fail at once.
  void Cancel();
  // Ends the pending calls soon, with Unavailable. Later calls work.
  void Abandon();

 private:
  class Impl;
  const std::shared_ptr<Impl> impl_;
};

// A client for each address. A client is created for the first call to its address. It is kept even
// when calls fail, because the other member may restart.
class UnaryClients {
 public:
  // `dialer` must outlive this object.
  explicit UnaryClients(Dialer* dialer) : dialer_(dialer) {}

  // Like UnaryClient::Call. After Disconnect, `done` gets Cancelled at once.
  void Call(const std::string& address, const std::string& method,
            const std::map<std::string, std::string>& metadata, std::string request,
            base::Duration timeout, UnaryClient::Done done);
  void Abandon(const std::string& address);
  // Cancels all pending calls, and returns when each `done` has been called.
  void Disconnect();

 private:
  Dialer* const dialer_;
  std::mutex mutex_;
  // Both are guarded by mutex_.
  bool disconnected_ = false;
  std::map<std::string, std::unique_ptr<UnaryClient>> clients_;
};

}  // namespace rpc

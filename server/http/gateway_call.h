// SPDX-License-Identifier: Apache-2.0
//
// gateway_call.h: one call of the JSON gateway, as the handler of its RPC sees it.
//
// It writes the responses of the handler as JSON. Nothing is sent before the first response, not
// even the HTTP status. So an error that comes first has its own HTTP status.
//
//   one response     {...}                                no newline, with a length
//   a stream         {"result":{...}} or {"error":{...}}  one line and one chunk each
//   on a WebSocket   the same texts                       one message each, no newline
//
// Threads: any.

#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/time.h"
#include "rpc/client_memory.h"
#include "rpc/handler.h"
#include "rpc/http_handler.h"
#include "server/http/call_fields.h"
#include "server/methods/method_registry.h"

namespace server {

class GatewayCall final : public rpc::Stream {
 public:
  // `method` and `clock` must outlive the call.
  GatewayCall(std::shared_ptr<rpc::HttpExchange> exchange, const DeclaredMethod* method,
              CallFields fields, const base::Clock* clock);

  // For the handler of the RPC.
  std::string_view method() const override { return method_.path; }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    return fields_.Metadata(name);
  }
  base::TimePoint deadline() const override;
  std::string peer() const override { return exchange_->peer(); }
  std::shared_ptr<const rpc::Certificate> certificate() const override {
    return exchange_->certificate();
  }
  bool cancelled() const override;
  void WhenCancelled(std::function<void()> on_cancel) const override;
  std::shared_ptr<rpc::MemoryAccount> account() const override { return exchange_->account(); }
  size_t Write(std::string message) override;
  size_t WriteShared(rpc::SharedMessage message) override;
  void Finish(absl::Status status) override;
  void Abort(absl::Status status) override;
  void EndIfUnread() override { exchange_->EndIfUnread(); }

  // For the gateway.

  // Claims the memory that a handler needs for a request of this size, while the call exists.
  absl::Status ClaimRequest(size_t bytes) { return memory_.TrySet(memory_.BytesOfRequest(bytes)); }
  // Ends a call that has one response.
  void Reply(const absl::Status& status, rpc::Answer answer);
  // The client may have gone. Ends the wait of a handler, and lets others respond.
  void Cancel();
  // Ends the call with DeadlineExceeded, and cancels its handler.
  void Expire();
  // The client has received everything that was written.
  void OnDrained();
  // The exchange has ended.
  void OnDone();
  // True if the handler or the exchange has ended the call.
  bool ended() const;

 private:
  enum class Sent { kNothing, kMessages };

  // Ends the call and returns what has been sent before. Empty if it has ended already.
  std::optional<Sent> End();
  // Begins the response, and returns the message as a line of it. Empty if the call has ended.
  std::optional<std::string> NextLine(const std::vector<std::string_view>& pieces);
  void SendError(Sent before, const absl::Status& status);
  std::function<void()> TakeOnCancel();

  const std::shared_ptr<rpc::HttpExchange> exchange_;
  const DeclaredMethod& method_;
  const CallFields fields_;
  const base::Clock* const clock_;
  // The text after each message of a stream.
  const std::string_view line_end_;
  // Messages have been written that the client has not received yet.
  std::atomic<bool> unsent_ = false;
  rpc::MemoryClaim memory_;

  mutable std::mutex mutex_;
  bool begun_ = false;
  bool ended_ = false;
  // The exchange ended before the handler did, or the deadline has passed.
  bool cancelled_ = false;
  // Cancel has been called.
  bool must_not_wait_ = false;
  mutable std::function<void()> on_cancel_;
};

}  // namespace server

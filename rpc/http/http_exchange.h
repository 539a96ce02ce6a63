// SPDX-License-Identifier: Apache-2.0
//
// http_exchange.h: one plain HTTP request between its handler and the connection that sends the
// response.
//
// Threads: the loop's, except for the functions of HttpExchange, which services call from any
//          thread.

#pragma once

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/cancel_hook.h"
#include "rpc/client_memory.h"
#include "rpc/http_handler.h"
#include "rpc/net/loop.h"

namespace rpc {

// The text of the response to a request whose body is too large (413).
std::string BodyTooLarge(size_t bytes_max);

class ServedExchange final : public HttpExchange,
                             public Loop::Arrival,
                             public std::enable_shared_from_this<ServedExchange> {
 public:
  // Sends the response.
  class Output {
   public:
    virtual void SendHead(int status, const HttpFields& fields, std::optional<size_t> length) = 0;
    virtual void SendBody(std::string piece) = 0;
    // `complete`: the response has ended normally. If false, the client must be able to see that
    // the response is incomplete.
    virtual void EndResponse(bool complete) = 0;

   protected:
    ~Output() = default;
  };

  // Calls `handler`, or refuses the request if `account` has no memory for it. The exchange exists
  // until Close, and as long as a service keeps it.
  static std::shared_ptr<ServedExchange> Start(Loop* loop, HttpRequest request, std::string peer,
                                               std::shared_ptr<MemoryAccount> account,
                                               Output* output, const HttpHandler& handler);

  // True if the handler has called Finish or Abort.
  bool Ends() const;
  // Passes a part of the request's body to the handler.
  void OnBody(std::string piece);
  void OnBodyEnd();
  // Must be called when the socket has taken this many bytes of the body.
  void OnSent(size_t bytes);
  // The client may have gone. The handler can still respond.
  void Cancel() { cancel_hook_.Close(/*cancelled=*/true); }
  // Must be called when the response has been sent, or when the connection has ended. `output` is
  // not used any more.
  void Close();

  // The functions of HttpExchange.
  const HttpRequest& request() const override { return request_; }
  void Begin(int status, HttpFields fields, std::optional<size_t> length) override;
  std::optional<std::string_view> Metadata(std::string_view name) const override;
  base::TimePoint deadline() const override { return base::kForever; }
  std::string peer() const override { return peer_; }
  std::shared_ptr<const Certificate> certificate() const override { return request_.certificate; }
  bool cancelled() const override { return cancel_hook_.cancelled(); }
  void WhenCancelled(std::function<void()> on_cancel) const override {
    cancel_hook_.Set(std::move(on_cancel));
  }
  std::shared_ptr<MemoryAccount> account() const override { return memory_.account(); }
  void Hold(std::shared_ptr<const void> held) override;
  size_t Write(std::string message) override;
  void Finish(absl::Status status) override;
  void Abort(absl::Status status) override;
  // Does nothing, because the connection limits the time of every response.
  void EndIfUnread() override {}

 private:
  struct Head {
    int status = 200;
    HttpFields fields;
    std::optional<size_t> length;
  };
  // A Write that followed a Hold.
  struct HeldWrite {
    std::shared_ptr<const void> held;
    size_t bytes = 0;
    // The position in the body at which it ends.
    size_t end = 0;
  };

  ServedExchange(Loop* loop, HttpRequest request, std::string peer,
                 std::shared_ptr<MemoryAccount> account, Output* output);

  void Arrive() override;
  // Calls `change` with the lock. If it returns true, Arrive runs soon.
  template <typename Change>
  void HandOver(const Change& change);
  void ReleaseIfDone();
  // Requires: mutex_ is held.
  void CountMemory();

  Loop& loop_;
  const HttpRequest request_;
  const std::string peer_;
  const size_t request_bytes_;

  // These belong to the loop's thread.
  std::shared_ptr<ServedExchange> self_;
  Output* output_;  // null after Close
  std::unique_ptr<StreamHandler> handler_;
  bool head_sent_ = false;
  bool ended_ = false;

  mutable CancelHook cancel_hook_;
  mutable std::mutex mutex_;
  // The fields below are guarded by mutex_.
  std::optional<Head> head_;
  std::vector<std::string> written_;
  std::optional<absl::Status> status_;
  bool closed_ = false;
  bool arriving_ = false;
  size_t queued_bytes_ = 0;
  size_t sent_bytes_ = 0;
  std::shared_ptr<const void> next_held_;
  std::list<HeldWrite> held_;
  size_t held_bytes_ = 0;
  MemoryClaim memory_;
};

}  // namespace rpc

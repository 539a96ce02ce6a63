// SPDX-License-Identifier: Apache-2.0
//
// server_call.h: one call that a server handles. It connects an HTTP/2 stream to a handler of the
// registry.
//
// A call belongs to the loop of its connection. Services use it from any thread through handler.h.
// What they write waits until the loop takes it.

#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "rpc/cancel_hook.h"
#include "rpc/client_memory.h"
#include "rpc/grpc/message_queue.h"
#include "rpc/grpc/message_reader.h"
#include "rpc/grpc/request_headers.h"
#include "rpc/handler.h"
#include "rpc/http/http2_session.h"
#include "rpc/net/loop.h"
#include "rpc/server/server_stream.h"

namespace rpc {

class ServerCall final : public ServerStream,
                         public Stream,
                         public Loop::Arrival,
                         public std::enable_shared_from_this<ServerCall> {
 public:
  // The call exists until its stream has closed and its handler has ended.
  static ServerCall* New(ServerState* server, StreamConnection* connection, int32_t id);

  // The functions of Call and Stream.
  std::string_view method() const override { return headers_.path(); }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    return headers_.Metadata(name);
  }
  base::TimePoint deadline() const override { return headers_.deadline(); }
  std::string peer() const override { return peer_; }
  std::shared_ptr<const Certificate> certificate() const override { return certificate_; }
  bool cancelled() const override { return cancel_hook_.cancelled(); }
  void WhenCancelled(std::function<void()> on_cancel) const override;
  std::shared_ptr<MemoryAccount> account() const override { return memory_.account(); }
  void AfterOthers(const std::function<void()>& job) const override;
  bool SendAway(base::TimePoint hold_until) const override;
  size_t Write(std::string message) override;
  size_t WriteShared(SharedMessage message) override;
  void Finish(absl::Status status) override;
  void Abort(absl::Status status) override;
  void EndIfUnread() override;

 private:
  // The data that other threads hand over to the loop.
  struct Handover {
    std::vector<std::variant<Answer, SharedMessage>> messages;
    std::optional<absl::Status> status;
    std::optional<base::TimePoint> sent_away_until;
    bool end_if_unread = false;
    bool end_at_deadline = false;
    // The handler of a unary call has ended.
    bool answered = false;
  };

  ServerCall(ServerState* server, StreamConnection* connection, int32_t id);

  // The functions of ServerStream.
  void OnUnsent() override;
  bool IsAnswering() const override { return unary_runs_ && !waits_long_; }
  void OnServerStop() override { Abort(absl::UnavailableError("the server is stopping")); }
  void OnHeader(std::string_view name, std::string_view value) override;
  void OnHeadersEnd(bool ended) override;
  void OnData(std::string_view bytes) override;
  void OnEnd() override;
  void OnClose(uint32_t error_code) override;
  Body NextBody(size_t bytes_max) override;
  void TakeBody(size_t bytes, std::string* out) override;
  std::vector<Http2Field> Trailers() override;

  void Arrive() override;

  // The request. HandToHttp lets another object serve a request that is not a gRPC call.
  void HandToHttp(bool ended);
  void Open(const Registry::Method& method);
  void TakeMessage(std::string message);
  void RunUnary();
  // Everything that this call keeps.
  size_t MemoryBytes() const;
  // Must be called when the request is complete or no longer needed.
  void EndRequest();
  // Frees the part of the request that no handler has got.
  void DropRequest();

  // The response.
  void StartResponse();
  void SendStatusOnly(std::string_view http_status);
  void SetStatus(const absl::Status& status);
  // `aborted`: the status does not wait for the messages.
  void Respond(bool aborted);

  // Calls `change`, which changes the fields under the lock. If it returns true, Arrive runs soon.
  // Threads: any.
  template <typename Change>
  void HandOver(const Change& change);
  template <typename Message>
  size_t WriteMessage(Message message);
  // Requires: mutex_ is held.
  template <typename Message>
  void Add(Message message);
  bool Ends() const;
  // Destroys the call if nothing needs it any more.
  void ReleaseIfDone();

  ServerState& server_;
  Loop& loop_;
  const int32_t id_;
  const std::string peer_;
  const std::shared_ptr<const Certificate> certificate_;

  // The fields from here to cancel_hook_ belong to the loop's thread. But headers_ does not change
  // once the handler has started.
  std::shared_ptr<ServerCall> self_;
  StreamConnection* connection_;  // null after the stream has closed
  RequestHeaders headers_;
  bool has_headers_ = false;
  MessageReader reader_;
  // The size of the message that is being received.
  size_t expected_bytes_ = 0;
  // The memory for the request of a unary call. The handler of a stream claims what it keeps.
  size_t handled_bytes_ = 0;
  MemoryClaim memory_;
  bool request_ended_ = false;
  // Ends the call if the client does not send the rest of its request in time.
  Loop::Timer request_timer_;
  const UnaryHandler* unary_ = nullptr;
  std::optional<std::string> request_;
  bool unary_runs_ = false;
  std::unique_ptr<StreamHandler> handler_;

  MessageQueue queue_;
  bool response_started_ = false;
  // No more messages will be added to queue_.
  bool finished_ = false;
  // The status has been passed to the session.
  bool ended_ = false;
  std::string status_code_;
  std::string status_message_;
  // How long messages may still be unread. Empty: there is no limit.
  std::optional<base::Duration> allowance_;
  // Ends the call if the client does not read a message in time.
  Loop::Timer unread_timer_;
  // Only for streams and waiting calls. Other services report their own timeout.
  Loop::Timer deadline_timer_;

  mutable CancelHook cancel_hook_;
  mutable std::atomic<bool> waits_long_ = false;
  mutable std::mutex mutex_;
  // The fields below are guarded by mutex_.
  Handover handover_;
  bool arriving_ = false;
  bool closed_ = false;
  // Finish or Abort has been called.
  bool ends_ = false;
  bool aborted_ = false;
  // The size of all messages that have not been sent, with their prefixes.
  size_t queued_bytes_ = 0;
};

}  // namespace rpc

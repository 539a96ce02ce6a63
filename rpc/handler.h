// SPDX-License-Identifier: Apache-2.0
//
// handler.h: the interface between services and the transport that serves their RPCs.
//
// A service registers handlers by full method path ("/etcdserverpb.KV/Put"). A handler gets bytes
// and returns a status and bytes; typed.h adds protobuf messages.
//
// Threads: a transport calls handlers from its I/O threads, so a handler must not block. Answers
//          may be given from any thread, also before the handler returns.
// Errors:  a handler ends a call with an absl::Status. The client receives its code and message
//          unchanged, because the codes are those of gRPC.

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "base/time.h"

namespace rpc {

class Certificate;
class MemoryAccount;

// The properties of a call, without its messages.
class Call {
 public:
  virtual ~Call() = default;
  // The full name of the RPC: "/etcdserverpb.KV/Range". It exists as long as the call. Empty for a
  // plain HTTP request.
  virtual std::string_view method() const { return ""; }
  // The first metadata value with this name. Names are lower case. It exists as long as the call.
  virtual std::optional<std::string_view> Metadata(std::string_view name) const = 0;
  // kForever if the client has set no deadline.
  virtual base::TimePoint deadline() const = 0;
  // The address of the client, for logs.
  virtual std::string peer() const = 0;
  // The client's certificate (certificate.h), if a trusted CA has signed it. Otherwise null.
  virtual std::shared_ptr<const Certificate> certificate() const { return nullptr; }
  // True if the client has cancelled the call, or if its deadline has passed. The client does not
  // receive an answer any more.
  virtual bool cancelled() const = 0;
  // For unary calls that take long: calls `on_cancel` when the call is cancelled or its deadline
  // passes, or at once if it is cancelled already. `on_cancel` runs at most once, on any thread,
  // and may end the call.
  virtual void WhenCancelled(std::function<void()> on_cancel) const {}
  // The transport counts the responses, and the request of a unary call. A service that keeps more
  // for its client claims it on this account (client_memory.h). May be null.
  virtual std::shared_ptr<MemoryAccount> account() const { return nullptr; }
  // Runs `job` on this thread, after the handlers of the other requests that have just arrived.
  virtual void AfterOthers(const std::function<void()>& job) const { job(); }
  // See server/replica/quota.h. Only a call that the server makes for a client can say so.
  virtual bool may_use_margin() const { return false; }

  // Makes the client repeat the call at another of its endpoints (rpc/server/waiting_room.h). Its
  // next connection to this server waits until `hold_until` at most. Returns false, and does
  // nothing, for a client that would not do so. Otherwise the call must be ended without an effect.
  // Requires: nothing was sent. A stream must be in its opener.
  virtual bool SendAway(base::TimePoint hold_until) const { return false; }

  // The verified sender of a unary call, if the server has noted it here (server/auth/guard.h). The
  // sender of a stream is verified again for each message.
  struct Identity {
    std::string user;
    // store::Caller::token_revision.
    uint64_t token_revision = 0;
    // The version of users and rights by which the sender was verified. He must be verified again
    // after a change.
    uint64_t version = 0;
  };
  const std::optional<Identity>& identity() const { return identity_; }
  void set_identity(Identity identity) const { identity_ = std::move(identity); }

 private:
  mutable std::optional<Identity> identity_;
};

// Bytes to be sent in order, which other messages may have too.
using SharedPieces = std::vector<std::shared_ptr<const std::string>>;

// A message that counts towards another memory limit than client_memory.h.
struct SharedMessage {
  size_t bytes() const {
    size_t bytes = 0;
    for (const auto& piece : pieces) bytes += piece->size();
    return bytes;
  }

  SharedPieces pieces;
  // Released when the message has been sent. Not null.
  std::shared_ptr<const void> held;
  // A stream that must convert the message calls this with the size of its copy, before WriteShared
  // returns.
  std::function<void(size_t bytes)> on_copy;
};

// The pieces of an answer that wait outside the memory until they are sent.
class StoredPieces {
 public:
  virtual ~StoredPieces() = default;
  virtual size_t bytes() const = 0;
  // Puts the stored bytes of this piece, if it has any, before those in `piece`.
  virtual void Load(size_t number, std::string* piece) const = 0;
};

// The bytes of an answer: one string, or several pieces that are sent in order. `held` is released
// when the transport no longer needs the bytes. It stands for another memory limit, so such an
// answer does not count towards client_memory.h. The transport cancels a call if its client does
// not read the answer in time. An answer counts as read when all its bytes are in the connection's
// output.
class Answer {
 public:
  Answer() = default;
  Answer(std::string bytes) { pieces_.push_back(std::move(bytes)); }  // NOLINT: implicit
  Answer(const char* bytes) : Answer(std::string(bytes)) {}           // NOLINT
  Answer(std::vector<std::string> pieces, std::shared_ptr<const void> held,
         std::shared_ptr<const StoredPieces> stored = nullptr)
      : pieces_(std::move(pieces)), held_(std::move(held)), stored_(std::move(stored)) {}

  const std::vector<std::string>& pieces() const { return pieces_; }
  std::vector<std::string> TakePieces() { return std::move(pieces_); }
  const std::shared_ptr<const void>& held() const { return held_; }
  // Null if pieces() has all bytes. The first piece is never stored.
  const std::shared_ptr<const StoredPieces>& stored() const { return stored_; }
  size_t bytes() const {
    size_t bytes = stored_ == nullptr ? 0 : stored_->bytes();
    for (const std::string& piece : pieces_) bytes += piece.size();
    return bytes;
  }

  // The whole answer as one string.
  operator std::string() && {  // NOLINT: for callers that need one string
    if (pieces_.empty()) return "";
    std::string all = std::move(pieces_.front());
    for (size_t i = 1; i < pieces_.size(); ++i) {
      if (stored_ != nullptr) stored_->Load(i, &pieces_[i]);
      all += std::exchange(pieces_[i], {});
    }
    return all;
  }

 private:
  std::vector<std::string> pieces_;
  std::shared_ptr<const void> held_;
  std::shared_ptr<const StoredPieces> stored_;
};

// Ends a unary call. Must be called exactly once. `response` is used only if `status` is OK.
using UnaryDone = std::function<void(absl::Status status, Answer response)>;

// `call` is valid until `done` is called.
using UnaryHandler = std::function<void(const Call& call, std::string request, UnaryDone done)>;

// A service sends its messages through this side of a streaming call. A service may keep it after
// the call has ended; its functions then do nothing. Threads: any.
class Stream : public Call {
 public:
  // Queues one message and returns the number of bytes in the queue. If the queues use up the
  // memory for clients, connections are closed. So a service that may send faster than its client
  // reads must have its own limit. When the queue reaches it, the service must wait for OnDrained.
  virtual size_t Write(std::string message) = 0;
  // Like Write, for bytes that go to many clients. Transports override it to save the copy.
  virtual size_t WriteShared(SharedMessage message) {
    std::string whole;
    for (const auto& piece : message.pieces) whole += *piece;
    return Write(std::move(whole));
  }
  // Ends the call after all queued messages are sent. Only the first Finish has an effect.
  virtual void Finish(absl::Status status) = 0;
  // Ends the call at once, even if the client does not read. Queued messages are dropped. The
  // client gets this status, even if an earlier Finish with another status has not been sent yet.
  // If a message was sent in part, grpc-go reports Internal, "unexpected EOF", whatever the status
  // is.
  virtual void Abort(absl::Status status) = 0;
  // Limits the total time for which messages of this stream are unread. When that time is used up,
  // the call ends with DeadlineExceeded. The transport sets the limit. Another call of
  // this function restores the whole time. Streams that hold a resource while they are open should
  // call this function.
  virtual void EndIfUnread() = 0;
};

// A service receives the messages of a streaming call through this interface. The transport calls
// one function at a time, and OnDone last. Only OnDrained may run at the same time as another one.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;
  // The next message is read only after this returns, so a slow handler slows down its client.
  // After Finish or Abort, at most one more message is delivered.
  virtual void OnMessage(std::string message) = 0;
  // The client sends no more messages. The handler may still send messages, and must call Finish.
  virtual void OnHalfClose() = 0;
  // All queued messages have been passed to the network.
  virtual void OnDrained() {}
  // The call has ended, for whatever reason.
  virtual void OnDone() {}
};

// Called once for each call, before its first message.
using StreamOpener = std::function<std::unique_ptr<StreamHandler>(std::shared_ptr<Stream> stream)>;

// Handles a call with one request and any number of response messages. It must end with Finish.
using ServerStreamHandler =
    std::function<void(std::shared_ptr<Stream> stream, std::string request)>;
// Runs when such a call has ended, even if the call had no request.
using ServerStreamDone = std::function<void(const std::shared_ptr<Stream>& stream)>;

// The handlers of all methods. They must all be added before the transport starts.
class Registry {
 public:
  using Method = std::variant<UnaryHandler, StreamOpener>;

  // `path` is "/package.Service/Method". Requires: it has no handler yet.
  void AddUnary(std::string path, UnaryHandler handler);
  void AddServerStream(std::string path, ServerStreamHandler handler,
                       ServerStreamDone done = nullptr);
  void AddStream(std::string path, StreamOpener opener);

  // Replaces each handler by what `wrap` returns for it. Call it after the last Add.
  void Wrap(const std::function<Method(const std::string& path, Method method)>& wrap);

  // Null if the method has no handler.
  const Method* Find(std::string_view path) const;

  // Unimplemented, with the text of grpc-go for an unknown service or method.
  absl::Status UnknownMethod(std::string_view path) const;

  // The paths of all methods, sorted.
  std::vector<std::string> paths() const;
  // The names of all services ("package.Service"), sorted.
  std::vector<std::string> services() const;

 private:
  void Add(std::string path, Method method);

  std::map<std::string, Method, std::less<>> methods_;
};

}  // namespace rpc

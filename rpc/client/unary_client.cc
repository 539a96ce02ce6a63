// SPDX-License-Identifier: Apache-2.0

#include "rpc/client/unary_client.h"

#include <future>
#include <limits>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "rpc/client/client_connection.h"
#include "rpc/grpc/message_queue.h"
#include "rpc/grpc/message_reader.h"

namespace rpc {
namespace {

constexpr base::Duration kConnectTimeout = std::chrono::seconds(5);
// Responses of members may be large.
constexpr size_t kResponseBytesMax = std::numeric_limits<int32_t>::max();

class PendingCall final : public Http2Stream {
 public:
  struct Request {
    std::string method;
    std::map<std::string, std::string> metadata;
    std::string message;
    base::TimePoint deadline;
    UnaryClient::Done done;
    std::function<void()> sent;
  };

  // `ended` is called once, after `done`, and destroys the call.
  PendingCall(Loop* loop, Request request, std::function<void(PendingCall*)> ended)
      : request_(std::move(request)),
        ended_(std::move(ended)),
        reader_(kResponseBytesMax),
        deadline_(loop, [this] { End(absl::DeadlineExceededError("context deadline exceeded")); }) {
    queue_.Add(std::move(request_.message));
    deadline_.Set(request_.deadline);
  }

  // `address` is the authority of the request.
  void Begin(ClientConnection* connection, const std::string& address) {
    connection_ = connection;
    id_ = connection->Call(request_.method, address, request_.metadata, request_.deadline, this);
    if (id_ < 0) {
      connection_ = nullptr;
      End(absl::UnavailableError("the connection accepts no more calls"));
    }
  }

  void End(absl::StatusOr<std::string> result) {
    if (std::exchange(has_ended_, true)) return;
    deadline_.Clear();
    NoteSent();
    request_.done(std::move(result));
    // The stream still refers to this object until it has closed.
    if (connection_ != nullptr) return connection_->Cancel(id_);
    ended_(this);
  }

 private:
  void NoteSent() {
    if (request_.sent) std::exchange(request_.sent, nullptr)();
  }

  void OnHeader(std::string_view name, std::string_view value) override {
    status_.Add(name, value);
  }
  void OnHeadersEnd(bool) override {}
  void OnData(std::string_view bytes) override {
    if (has_ended_) return;
    absl::Status read =
        reader_.Add(bytes, [this](std::string message) { response_ = std::move(message); });
    if (!read.ok()) End(std::move(read));
  }
  void OnEnd() override {}
  void OnClose(uint32_t error_code) override {
    const ClientConnection* const connection = std::exchange(connection_, nullptr);
    if (has_ended_) return ended_(this);
    absl::Status status = status_.Get(error_code, connection->why_closed());
    if (!status.ok()) return End(std::move(status));
    if (!response_) return End(absl::InternalError("the response has no message"));
    End(*std::move(response_));
  }
  Body NextBody(size_t bytes_max) override {
    const size_t bytes = queue_.Promise(bytes_max);
    return {bytes, bytes == queue_.bytes()};
  }
  void TakeBody(size_t, std::string* out) override {
    if (queue_.Take(out) > 0) NoteSent();
  }
  std::vector<Http2Field> Trailers() override { return {}; }

  Request request_;
  const std::function<void(PendingCall*)> ended_;
  ClientConnection* connection_ = nullptr;
  int32_t id_ = -1;
  bool has_ended_ = false;
  MessageQueue queue_;
  MessageReader reader_;
  ResponseStatus status_;
  std::optional<std::string> response_;
  Loop::Timer deadline_;
};

}  // namespace

// All fields belong to the loop's thread.
class UnaryClient::Impl : public std::enable_shared_from_this<UnaryClient::Impl> {
 public:
  Impl(Dialer* dialer, const std::string& address)
      : dialer_(*dialer), address_(address), connections_(&dialer->loop()) {}

  Loop& loop() { return dialer_.loop(); }

  void Call(PendingCall::Request request) {
    if (cancelled_ && request.sent) request.sent();
    if (cancelled_) return request.done(absl::CancelledError("this member stops"));
    auto call = std::make_unique<PendingCall>(&loop(), std::move(request),
                                              [this](PendingCall* ended) { Remove(ended); });
    PendingCall* const raw = call.get();
    calls_.emplace(raw, std::move(call));
    if (current_ != nullptr && current_->usable()) return raw->Begin(current_, address_);
    waiting_.push_back(raw);
    Connect();
  }

  void EndCalls(const absl::Status& why) {
    // The calls are copied first, because ending a call changes calls_.
    std::vector<PendingCall*> calls;
    for (const auto& [call, owner] : calls_) calls.push_back(call);
    for (PendingCall* call : calls) call->End(why);
  }

  void Cancel() {
    cancelled_ = true;
    EndCalls(absl::CancelledError("this member stops"));
    current_ = nullptr;
    connections_.EndAll();
  }

 private:
  void Connect() {
    if (std::exchange(connecting_, true)) return;
    dialer_.Connect(address_, kConnectTimeout,
                    [self = shared_from_this()](absl::StatusOr<std::unique_ptr<Socket>> socket) {
                      self->OnConnected(std::move(socket));
                    });
  }

  void OnConnected(absl::StatusOr<std::unique_ptr<Socket>> socket) {
    connecting_ = false;
    if (cancelled_) return;
    if (socket.ok()) {
      current_ = connections_.Add(*std::move(socket), ClientConnection::Keepalive(),
                                  [this](ClientConnection* ended) {
                                    if (current_ == ended) current_ = nullptr;
                                  });
    }
    for (PendingCall* call : std::exchange(waiting_, {})) {
      if (socket.ok()) {
        call->Begin(current_, address_);
      } else {
        call->End(socket.status());
      }
    }
  }

  void Remove(PendingCall* call) {
    waiting_.remove(call);
    // The call is destroyed later, because the caller is one of its member functions.
    loop().Run([owner = std::shared_ptr<PendingCall>(std::move(calls_.extract(call).mapped()))] {});
  }

  Dialer& dialer_;
  const std::string address_;
  bool cancelled_ = false;
  bool connecting_ = false;
  // Calls that wait for the connection.
  std::list<PendingCall*> waiting_;
  std::map<PendingCall*, std::unique_ptr<PendingCall>> calls_;
  // The connection for new calls. Null if there is none. Older connections still serve their calls.
  ClientConnection* current_ = nullptr;
  ClientConnections connections_;
};

UnaryClient::UnaryClient(Dialer* dialer, const std::string& address)
    : impl_(std::make_shared<Impl>(dialer, address)) {}

UnaryClient::~UnaryClient() { Cancel(); }

void UnaryClient::Call(const std::string& method,
                       const std::map<std::string, std::string>& metadata, std::string request,
                       base::Duration timeout, Done done, std::function<void()> sent) {
  auto shared = std::make_shared<PendingCall::Request>(PendingCall::Request{
      method, metadata, std::move(request), base::TimePoint(), std::move(done), std::move(sent)});
  impl_->loop().Run([impl = impl_, shared, timeout] {
    shared->deadline = impl->loop().now() + timeout;
    impl->Call(std::move(*shared));
  });
}

absl::StatusOr<std::string> UnaryClient::CallAndWait(
    const std::string& method, const std::map<std::string, std::string>& metadata,
    std::string request, base::Duration timeout) {
  std::promise<absl::StatusOr<std::string>> result;
  Call(method, metadata, std::move(request), timeout,
       [&result](absl::StatusOr<std::string> got) { result.set_value(std::move(got)); });
  return result.get_future().get();
}

void UnaryClient::Cancel() {
  impl_->loop().RunAndWait([impl = impl_] { impl->Cancel(); });
}

void UnaryClient::Abandon() {
  impl_->loop().Run(
      [impl = impl_] { impl->EndCalls(absl::UnavailableError("the call was given up")); });
}

void UnaryClients::Abandon(const std::string& address) {
  std::lock_guard lock(mutex_);
  if (const auto found = clients_.find(address); found != clients_.end()) found->second->Abandon();
}

void UnaryClients::Call(const std::string& address, const std::string& method,
                        const std::map<std::string, std::string>& metadata, std::string request,
                        base::Duration timeout, UnaryClient::Done done) {
  std::unique_lock lock(mutex_);
  if (disconnected_) {
    lock.unlock();
    return done(absl::CancelledError("this member stops"));
  }
  std::unique_ptr<UnaryClient>& client = clients_[address];
  if (client == nullptr) client = std::make_unique<UnaryClient>(dialer_, address);
  client->Call(method, metadata, std::move(request), timeout, std::move(done));
}

void UnaryClients::Disconnect() {
  std::map<std::string, std::unique_ptr<UnaryClient>> clients;
  std::lock_guard lock(mutex_);
  disconnected_ = true;
  // `clients` is destroyed after the lock is released, because a `done` may call this object.
  clients.swap(clients_);
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "server/http/gateway.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "rpc/client_memory.h"
#include "rpc/grpc/message_reader.h"
#include "rpc/queued_handler.h"
#include "rpc/tls/certificate.h"
#include "server/http/json_messages.h"
#include "server/http/json_values.h"
#include "server/http/respond.h"
#include "server/methods/method_registry.h"

namespace server {
namespace {

// Protobuf needs a few milliseconds for the slowest requests and responses of these sizes.
constexpr size_t kQuickJsonBytes = 2 << 10;
constexpr size_t kQuickAnswerBytes = 64 << 10;

std::unique_ptr<rpc::StreamHandler> Refuse(rpc::HttpExchange* exchange,
                                           const absl::Status& status) {
  Respond(exchange, HttpStatusOf(status.code()), {{"content-type", kJsonType}},
          JsonOfError(status));
  return IgnoreBody();
}

// Null if no method has this route.
const DeclaredMethod* FindRoute(const MethodRegistry& registry, std::string path) {
  // etcd still serves the paths of its earlier versions.
  constexpr std::string_view kOldPrefix = "/v3beta/";
  if (path.starts_with(kOldPrefix)) path.replace(0, kOldPrefix.size(), kEtcdPrefix);
  const auto found = registry.routes().find(path);
  return found == registry.routes().end() ? nullptr : found->second;
}

}  // namespace

// Reads the body of one request, and passes its messages to the handler of the RPC.
class Gateway::Request final : public rpc::QueueableHandler {
 public:
  Request(Gateway* gateway, const DeclaredMethod* method, const rpc::Registry::Method* handler,
          std::shared_ptr<GatewayCall> call, bool websocket)
      : gateway_(*gateway),
        method_(*method),
        unary_(std::get_if<rpc::UnaryHandler>(handler)),
        opener_(std::get_if<rpc::StreamOpener>(handler)),
        call_(std::move(call)),
        websocket_(websocket),
        bytes_max_(std::max(gateway->options_.request_bytes_max, method->request_bytes_max)),
        memory_(call_->account()) {}

  bool IsQuick(size_t piece_bytes) const override {
    return values_.bytes() + piece_bytes <= kQuickJsonBytes;
  }
  void Refuse(const absl::Status& status) override { call_->Finish(status); }

  void OnMessage(std::string bytes) override {
    if (!Reads()) return;
    absl::Status status = values_.Add(bytes, [this](std::string json) {
      if (Reads()) Take(std::move(json));
    });
    const size_t json_bytes_max = kJsonGrowthMax * bytes_max_;
    if (status.ok() && values_.bytes() > json_bytes_max) {
      status = rpc::MessageTooLarge(values_.bytes(), json_bytes_max);
    }
    if (status.ok()) status = memory_.TrySet(values_.memory_bytes());
    if (Reads() && !status.ok()) call_->Finish(status);
    if (!Reads()) DropRest();
  }

  void OnHalfClose() override {
    if (call_->ended()) return;
    if (const absl::Status complete = values_.End(); Reads() && !complete.ok()) {
      return call_->Finish(complete);
    }
    // An empty body counts as an empty request. A WebSocket that closes without a message has sent
    // no request.
    if (!has_request_ && !method_.descriptor->client_streaming()) {
      if (websocket_) return call_->Finish(absl::OkStatus());
      Deliver("");
      if (call_->ended()) return;
    }
    if (unary_ == nullptr) {
      OpenOnce();
      stream_->OnHalfClose();
    } else if (!websocket_) {
      RunUnary();
    }
  }

  void OnDrained() override {
    call_->OnDrained();
    if (rpc::StreamHandler* const stream = drains_) stream->OnDrained();
  }

  void OnDone() override {
    DropRest();
    call_->OnDone();
    if (stream_ != nullptr) stream_->OnDone();
  }

 private:
  // As in etcd, what follows the only request of a call is ignored.
  bool Reads() const {
    return !call_->ended() && (method_.descriptor->client_streaming() || !has_request_);
  }

  void Take(std::string json) {
    absl::StatusOr<std::string> message =
        MessageOfJson(method_.descriptor->input_type()->full_name(), json);
    if (!message.ok()) return call_->Finish(message.status());
    if (message->size() > bytes_max_) {
      return call_->Finish(rpc::MessageTooLarge(message->size(), bytes_max_));
    }
    // The message takes the place of its text. A large request has no room for both claims.
    std::string().swap(json);
    memory_.Set(0);
    Deliver(*std::move(message));
  }

  void Deliver(std::string message) {
    has_request_ = true;
    if (unary_ == nullptr) {
      OpenOnce();
      return stream_->OnMessage(std::move(message));
    }
    const absl::Status claimed = call_->ClaimRequest(message.size());
    if (!claimed.ok()) return call_->Finish(claimed);
    request_ = std::move(message);
    // The body of a WebSocket has no end.
    if (websocket_) RunUnary();
  }

  void RunUnary() {
    (*unary_)(*call_, std::exchange(request_, std::string()),
              [&options = gateway_.options_, call = call_](const absl::Status& status,
                                                           rpc::Answer answer) {
                if (answer.bytes() <= kQuickAnswerBytes)
                  return call->Reply(status, std::move(answer));
                options.run_long(call->peer(),
                                 [call, status, answer = std::move(answer)]() mutable {
                                   call->Reply(status, std::move(answer));
                                 });
              });
  }

  // The handler of a stream gets the call with the first message, or at the end of the body.
  void OpenOnce() {
    if (stream_ != nullptr) return;
    stream_ = (*opener_)(call_);
    drains_ = stream_.get();
  }

  // Frees the part of the body that will never be read.
  void DropRest() {
    values_.Clear();
    memory_.Set(0);
  }

  Gateway& gateway_;
  const DeclaredMethod& method_;
  // One of them is null.
  const rpc::UnaryHandler* const unary_;
  const rpc::StreamOpener* const opener_;
  const std::shared_ptr<GatewayCall> call_;
  const bool websocket_;
  const size_t bytes_max_;
  JsonValues values_;
  // For values_.
  rpc::MemoryClaim memory_;
  bool has_request_ = false;
  // The request of a unary call, until the body ends.
  std::string request_;
  std::unique_ptr<rpc::StreamHandler> stream_;
  // The same as stream_. OnDrained reads it, because it may run on another thread at any time.
  std::atomic<rpc::StreamHandler*> drains_ = nullptr;
};

Gateway::Gateway(const GatewayOptions& options, const MethodRegistry* registry,
                 const base::Clock* clock)
    : options_(options), registry_(*registry), clock_(clock) {}

std::unique_ptr<rpc::StreamHandler> Gateway::Open(std::shared_ptr<rpc::HttpExchange> exchange) {
  const rpc::HttpRequest& request = exchange->request();
  const DeclaredMethod* const method = FindRoute(registry_, request.path);
  if (method == nullptr) return Refuse(exchange.get(), absl::NotFoundError("Not Found"));
  if (request.method != "POST" && !request.websocket) {
    return Refuse(exchange.get(), absl::UnimplementedError("Method Not Allowed"));
  }
  const auto certificate = exchange->certificate();
  if (certificate != nullptr && !certificate->common_name().empty() && options_.names_are_users &&
      options_.names_are_users()) {
    RespondText(
        exchange.get(), 400,
        "CommonName of client sending a request against gateway will be ignored and not used "
        "as expected\n");
    return IgnoreBody();
  }
  const rpc::Registry::Method* const handler = registry_.Find(method->path);
  absl::StatusOr<CallFields> fields = CallFields::Read(request, clock_->Now());
  if (!fields.ok()) return Refuse(exchange.get(), fields.status());
  const bool websocket = request.websocket;
  const auto call = std::make_shared<GatewayCall>(exchange, method, *std::move(fields), clock_);
  exchange->WhenCancelled([weak = std::weak_ptr(call)] {
    if (const auto cancelled = weak.lock()) cancelled->Cancel();
  });
  if (call->deadline() != base::kForever) {
    std::lock_guard lock(mutex_);
    with_deadline_.push_back(call);
  }
  return rpc::Queued(std::make_unique<Request>(this, method, handler, call, websocket),
                     call->account(), [this, peer = call->peer()](std::function<void()> job) {
                       options_.run_long(peer, std::move(job));
                     });
}

void Gateway::EndOverdue() {
  const base::TimePoint now = clock_->Now();
  std::vector<std::shared_ptr<GatewayCall>> overdue;
  {
    std::lock_guard lock(mutex_);
    std::erase_if(with_deadline_, [&](const std::weak_ptr<GatewayCall>& weak) {
      std::shared_ptr<GatewayCall> call = weak.lock();
      if (call == nullptr || call->ended()) return true;
      if (call->deadline() > now) return false;
      overdue.push_back(std::move(call));
      return true;
    });
  }
  for (const std::shared_ptr<GatewayCall>& call : overdue) call->Expire();
}

}  // namespace server

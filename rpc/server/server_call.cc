// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/server_call.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "rpc/grpc/grpc_text.h"

namespace rpc {
namespace {

// The call itself, and what a service keeps for a small request.
constexpr size_t kCallBytes = 1 << 10;
constexpr size_t kStreamBytes = 3 << 10;
// An error may repeat a text of the client, but gRPC's clients accept only 8 KiB of trailers.
constexpr size_t kStatusBytesMax = 2 << 10;
constexpr std::string_view kContentType = "application/grpc";

}  // namespace

ServerCall* ServerCall::New(ServerState* server, StreamConnection* connection, int32_t id) {
  std::shared_ptr<ServerCall> call(new ServerCall(server, connection, id));
  call->self_ = call;
  return call.get();
}

ServerCall::ServerCall(ServerState* server, StreamConnection* connection, int32_t id)
    : server_(*server),
      loop_(connection->loop()),
      id_(id),
      peer_(connection->peer()),
      certificate_(connection->certificate()),
      connection_(connection),
      reader_(server->options.receive_bytes_max),
      memory_(connection->account()),
      request_timer_(
          &loop_,
          [this] {
            Abort(absl::DeadlineExceededError("datum: the client does not send its request"));
          }),
      unread_timer_(
          &loop_,
          [this] {
            Abort(absl::DeadlineExceededError("datum: the client does not read its answer"));
          }),
      deadline_timer_(&loop_,
                      [this] { Abort(absl::DeadlineExceededError("context deadline exceeded")); }) {
  ++server_.calls;
}

// The functions that receive the request.

void ServerCall::OnHeader(std::string_view name, std::string_view value) {
  // Headers after the request have no meaning in gRPC.
  if (!has_headers_) headers_.Add(name, value, loop_.now());
}

void ServerCall::OnHeadersEnd(bool ended) {
  if (!std::exchange(has_headers_, true)) {
    const ServerAddress& address = connection_->address();
    const bool is_http = (!headers_.is_grpc() || !address.grpc) && address.http;
    if (is_http && !headers_.too_large()) return HandToHttp(ended);
    std::optional<RequestHeaders::Refusal> refusal = headers_.Check(loop_.now());
    const Registry& registry = address.registry != nullptr ? *address.registry : server_.registry;
    const Registry::Method* const method = registry.Find(headers_.path());
    if (!refusal && method == nullptr) {
      refusal = {"200", registry.UnknownMethod(headers_.path())};
    }
    if (!refusal && !headers_.encoding().empty()) {
      const absl::Status known = reader_.SetEncoding(headers_.encoding());
      if (!known.ok()) refusal = {"200", known};
    }
    if (!refusal) {
      unary_ = std::get_if<UnaryHandler>(method);
      reader_.set_bytes_max(SizeLimitOf(headers_.path(), server_.options.receive_bytes_max,
                                        &server_.options.larger_limits));
      const absl::Status claimed = memory_.TrySet(MemoryBytes());
      if (!claimed.ok()) refusal = {"200", claimed};
    }
    if (refusal) {
      memory_.Set(MemoryBytes());
      SetStatus(refusal->status);
      return SendStatusOnly(refusal->http_status);
    }
    Open(*method);
  }
  if (ended) return OnEnd();
  // If the request is not complete at the end of this turn, OnUnsent limits its time.
  if (unary_ != nullptr) connection_->SendSoon(id_);
}

void ServerCall::HandToHttp(bool ended) {
  const std::shared_ptr<ServerCall> self = shared_from_this();
  std::exchange(connection_, nullptr)->ServeHttp(id_, headers_.ToHttpRequest(), ended);
  ReleaseIfDone();
}

void ServerCall::Open(const Registry::Method& method) {
  if (unary_ != nullptr) {
    allowance_ = server_.options.unread_max;
    return;
  }
  deadline_timer_.Set(deadline());
  handler_ = std::get<StreamOpener>(method)(shared_from_this());
  // The client gets the headers as soon as the stream is accepted. If the stream is refused at
  // once, it gets only the status.
  if (!Ends()) StartResponse();
}

void ServerCall::OnData(std::string_view bytes) {
  if (finished_ || Ends()) return;
  const absl::Status status =
      reader_.Add(bytes, [this](std::string message) { TakeMessage(std::move(message)); });
  if (!status.ok()) return Abort(status);
  const size_t expected = reader_.expected_bytes();
  if (expected != std::exchange(expected_bytes_, expected)) {
    if (expected > 0) {
      request_timer_.Set(loop_.now() + server_.options.unread_max + TimeOf(expected));
      connection_->session().GrowWindow(id_, expected + kMessagePrefixBytes);
    } else if (unary_ == nullptr) {
      request_timer_.Clear();
    }
  }
  const absl::Status claimed = memory_.TrySet(MemoryBytes());
  if (!claimed.ok()) Abort(claimed);
}

size_t ServerCall::MemoryBytes() const {
  return (unary_ != nullptr ? kCallBytes : kStreamBytes) + headers_.memory_bytes() +
         reader_.memory_bytes() + handled_bytes_ + queue_.memory_bytes();
}

void ServerCall::EndRequest() {
  request_ended_ = true;
  request_timer_.Clear();
}

void ServerCall::DropRequest() {
  reader_.Drop();
  request_.reset();
  if (!unary_runs_) handled_bytes_ = 0;
}

void ServerCall::TakeMessage(std::string message) {
  if (Ends()) return;
  if (unary_ == nullptr) return handler_->OnMessage(std::move(message));
  if (request_) {
    return Abort(absl::InternalError(
        "cardinality violation: received multiple request messages for non-client-streaming RPC"));
  }
  handled_bytes_ = memory_.BytesOfRequest(message.size());
  request_ = std::move(message);
}

void ServerCall::OnEnd() {
  EndRequest();
  if (finished_ || Ends()) return;
  const absl::Status status = reader_.End();
  if (!status.ok()) return Abort(status);
  if (unary_ != nullptr) {
    RunUnary();
  } else {
    handler_->OnHalfClose();
  }
}

void ServerCall::RunUnary() {
  if (!request_) {
    return Abort(absl::InternalError(
        "cardinality violation: received no request message from non-client-streaming RPC"));
  }
  unary_runs_ = true;
  const auto done = [this](absl::Status status, Answer answer) {
    HandOver([&] {
      handover_.answered = true;
      if (closed_ || aborted_) return true;
      if (status.ok()) Add(std::move(answer));
      handover_.status = std::move(status);
      return true;
    });
  };
  (*unary_)(*this, *std::exchange(request_, std::nullopt), done);
}

// The functions that services call.

template <typename Change>
void ServerCall::HandOver(const Change& change) {
  {
    std::lock_guard lock(mutex_);
    if (!change() || std::exchange(arriving_, true)) return;
  }
  // arriving_ keeps the call alive until Arrive.
  loop_.Bring(this);
}

template <typename Message>
void ServerCall::Add(Message message) {
  queued_bytes_ += message.bytes() + kMessagePrefixBytes;
  handover_.messages.emplace_back(std::move(message));
}

template <typename Message>
size_t ServerCall::WriteMessage(Message message) {
  size_t waiting = 0;
  HandOver([&] {
    if (closed_ || ends_) return false;
    Add(std::move(message));
    waiting = queued_bytes_;
    return true;
  });
  return waiting;
}

size_t ServerCall::Write(std::string message) { return WriteMessage(Answer(std::move(message))); }

size_t ServerCall::WriteShared(SharedMessage message) { return WriteMessage(std::move(message)); }

void ServerCall::Finish(absl::Status status) {
  HandOver([&] {
    if (closed_ || ends_) return false;
    ends_ = true;
    handover_.status = std::move(status);
    return true;
  });
}

void ServerCall::Abort(absl::Status status) {
  HandOver([&] {
    if (closed_ || aborted_) return false;
    ends_ = aborted_ = true;
    handover_.messages.clear();
    handover_.status = std::move(status);
    return true;
  });
}

void ServerCall::WhenCancelled(std::function<void()> on_cancel) const {
  waits_long_ = true;
  // First, because the call may end as soon as the hook is set. Handlers see the call as const.
  auto* const self = const_cast<ServerCall*>(this);
  if (deadline() != base::kForever) {
    self->HandOver([self] { return self->handover_.end_at_deadline = !self->closed_; });
  }
  cancel_hook_.Set(std::move(on_cancel));
}

void ServerCall::AfterOthers(const std::function<void()>& job) const {
  loop_.IsCurrentThread() ? loop_.Run(job) : job();
}

bool ServerCall::SendAway(base::TimePoint hold_until) const {
  // etcd's clients for Go and Java use all endpoints in turn. Others stay with one, and are better
  // served by an answer.
  const std::string_view agent = Metadata("user-agent").value_or("");
  if (agent.find("grpc-go/") == agent.npos && agent.find("grpc-java") == agent.npos) return false;
  auto* const self = const_cast<ServerCall*>(this);
  self->HandOver([&] {
    self->ends_ = self->aborted_ = true;
    self->handover_.sent_away_until = hold_until;
    return !closed_;
  });
  return true;
}

void ServerCall::EndIfUnread() {
  HandOver([&] { return handover_.end_if_unread = !closed_; });
}

bool ServerCall::Ends() const {
  std::lock_guard lock(mutex_);
  return ends_;
}

// The functions that send the response.

void ServerCall::Arrive() {
  Handover taken;
  bool aborted;
  {
    std::lock_guard lock(mutex_);
    arriving_ = false;
    taken = std::exchange(handover_, Handover());
    aborted = aborted_;
  }
  if (taken.answered) unary_runs_ = false;
  if (connection_ == nullptr) return ReleaseIfDone();
  // An Abort that comes after the status has no effect.
  if (ended_) return;
  if (taken.sent_away_until) {
    ended_ = finished_ = true;
    return connection_->SendAway(id_, *taken.sent_away_until);
  }
  if (taken.end_if_unread) {
    allowance_ = server_.options.unread_max;
    unread_timer_.Clear();
  }
  if (taken.end_at_deadline) deadline_timer_.Set(deadline());
  // The response of a unary call begins only with its status.
  if (unary_ != nullptr && !taken.status) return;
  if (aborted) queue_.Clear();
  for (auto& message : taken.messages) {
    std::visit([this](auto& each) { queue_.Add(std::move(each)); }, message);
  }
  if (taken.status) SetStatus(*taken.status);
  if (finished_) DropRequest();
  memory_.Set(MemoryBytes());
  Respond(aborted);
}

void ServerCall::SetStatus(const absl::Status& status) {
  finished_ = true;
  status_code_ = std::to_string(status.raw_code());
  status_message_ = EncodeGrpcMessage(
      {status.message().data(), std::min(status.message().size(), kStatusBytesMax)});
}

void ServerCall::Respond(bool aborted) {
  Http2Session& session = connection_->session();
  // The status is not delayed by a message, or by missing credit of the client.
  const bool only_status = finished_ && (aborted || queue_.bytes() == 0);
  if (!response_started_) {
    if (only_status) return SendStatusOnly("200");
    StartResponse();
  } else if (only_status) {
    session.EndBody(id_, Trailers());
  } else {
    session.ResumeBody(id_);
  }
  connection_->SendSoon(id_);
}

void ServerCall::StartResponse() {
  response_started_ = true;
  connection_->session().SubmitResponse(id_, {{":status", "200"}, {"content-type", kContentType}},
                                        /*has_body=*/true);
  connection_->SendSoon(id_);
}

void ServerCall::SendStatusOnly(std::string_view http_status) {
  response_started_ = true;
  std::vector<Http2Field> fields = {{":status", http_status}, {"content-type", kContentType}};
  for (const Http2Field& field : Trailers()) fields.push_back(field);
  connection_->session().SubmitResponse(id_, fields, /*has_body=*/false);
  connection_->SendSoon(id_);
}

std::vector<Http2Field> ServerCall::Trailers() {
  ended_ = true;
  std::vector<Http2Field> fields = {{"grpc-status", status_code_}};
  if (!status_message_.empty()) fields.push_back({"grpc-message", status_message_});
  return fields;
}

Http2Stream::Body ServerCall::NextBody(size_t bytes_max) {
  const size_t bytes = queue_.Promise(bytes_max);
  return {bytes, finished_ && bytes == queue_.bytes()};
}

void ServerCall::TakeBody(size_t, std::string* out) {
  const size_t completed = queue_.Take(out);
  if (completed == 0) return;
  if (unary_ == nullptr) memory_.Set(MemoryBytes());
  bool drained;
  {
    std::lock_guard lock(mutex_);
    queued_bytes_ -= completed;
    drained = queued_bytes_ == 0;
  }
  if (unread_timer_.set()) {
    // A client cannot extend its time by reading a long stream slowly.
    allowance_ = std::min(unread_timer_.when() - loop_.now(), server_.options.unread_max);
    unread_timer_.Clear();
    OnUnsent();
  }
  if (drained && handler_ != nullptr) handler_->OnDrained();
}

void ServerCall::OnUnsent() {
  if (unary_ != nullptr && !request_ended_ && !request_timer_.set()) {
    request_timer_.Set(loop_.now() + server_.options.unread_max);
  }
  if (!allowance_ || queue_.bytes() == 0 || unread_timer_.set()) return;
  unread_timer_.Set(loop_.now() + *allowance_ + TimeOf(queue_.front_bytes()));
}

// The functions for the end of the call.

void ServerCall::OnClose(uint32_t) {
  connection_ = nullptr;
  EndRequest();
  unread_timer_.Clear();
  deadline_timer_.Clear();
  // A service may keep the call for a while.
  DropRequest();
  queue_ = MessageQueue();
  memory_.Set(MemoryBytes());
  {
    std::lock_guard lock(mutex_);
    closed_ = true;
  }
  // If the transport has aborted a unary call, its handler still runs. The callback tells it that
  // its answer is no longer needed.
  cancel_hook_.Close(/*cancelled=*/!ended_ || unary_runs_);
  if (handler_ != nullptr) handler_->OnDone();
  ReleaseIfDone();
}

void ServerCall::ReleaseIfDone() {
  {
    std::lock_guard lock(mutex_);
    if (unary_runs_ || arriving_) return;
  }
  if (--server_.calls == 0) server_.calls.notify_all();
  handler_.reset();
  self_.reset();
}

}  // namespace rpc

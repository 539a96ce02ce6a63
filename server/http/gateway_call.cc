// SPDX-License-Identifier: Apache-2.0

#include "server/http/gateway_call.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/http/json_messages.h"
#include "server/http/respond.h"

namespace server {
namespace {

const rpc::HttpFields& FieldsOfSuccess() {
  static const auto* const fields = new rpc::HttpFields{
      {"content-type", kJsonType}, {"grpc-metadata-content-type", "application/grpc"}};
  return *fields;
}

// Without this field, nginx holds the messages back until its buffer is full.
rpc::HttpFields FieldsOfStream() {
  rpc::HttpFields fields = FieldsOfSuccess();
  fields.emplace_back("x-accel-buffering", "no");
  return fields;
}

}  // namespace

GatewayCall::GatewayCall(std::shared_ptr<rpc::HttpExchange> exchange, const DeclaredMethod* method,
                         CallFields fields, const base::Clock* clock)
    : exchange_(std::move(exchange)),
      method_(*method),
      fields_(std::move(fields)),
      clock_(clock),
      line_end_(exchange_->request().websocket ? "" : "\n"),
      memory_(exchange_->account()) {}

base::TimePoint GatewayCall::deadline() const {
  return std::min(fields_.deadline(), exchange_->deadline());
}

bool GatewayCall::cancelled() const {
  if (deadline() <= clock_->Now()) return true;
  std::lock_guard lock(mutex_);
  return cancelled_;
}

bool GatewayCall::ended() const {
  std::lock_guard lock(mutex_);
  return ended_;
}

void GatewayCall::WhenCancelled(std::function<void()> on_cancel) const {
  {
    std::lock_guard lock(mutex_);
    if (!cancelled_ && !must_not_wait_) {
      // After the end of the call, the callback would never run. So it is dropped: it may own this
      // call, which would then never be destroyed.
      if (!ended_) on_cancel_ = std::move(on_cancel);
      return;
    }
  }
  on_cancel();
}

std::function<void()> GatewayCall::TakeOnCancel() {
  std::lock_guard lock(mutex_);
  return std::exchange(on_cancel_, nullptr);
}

std::optional<GatewayCall::Sent> GatewayCall::End() {
  std::lock_guard lock(mutex_);
  if (std::exchange(ended_, true)) return std::nullopt;
  return begun_ ? Sent::kMessages : Sent::kNothing;
}

std::optional<std::string> GatewayCall::NextLine(const std::vector<std::string_view>& pieces) {
  {
    std::lock_guard lock(mutex_);
    if (ended_) return std::nullopt;
    if (!std::exchange(begun_, true)) exchange_->Begin(200, FieldsOfStream(), std::nullopt);
  }
  absl::StatusOr<std::string> line =
      JsonOfMessage(method_.descriptor->output_type()->full_name(), pieces,
                    "{\"result\":", "}" + std::string(line_end_));
  if (!line.ok()) {
    Abort(line.status());
    return std::nullopt;
  }
  unsent_ = true;
  return *std::move(line);
}

size_t GatewayCall::Write(std::string message) {
  std::optional<std::string> line = NextLine({message});
  return line ? exchange_->Write(*std::move(line)) : 0;
}

size_t GatewayCall::WriteShared(rpc::SharedMessage message) {
  std::vector<std::string_view> pieces;
  pieces.reserve(message.pieces.size());
  for (const auto& piece : message.pieces) pieces.emplace_back(*piece);
  std::optional<std::string> line = NextLine(pieces);
  if (!line) return 0;
  message.on_copy(line->size());
  exchange_->Hold(std::move(message.held));
  return exchange_->Write(*std::move(line));
}

void GatewayCall::Finish(absl::Status status) {
  const std::optional<Sent> before = End();
  if (!before) return;
  if (!status.ok()) return SendError(*before, status);
  if (*before == Sent::kNothing) exchange_->Begin(200, FieldsOfSuccess(), std::nullopt);
  exchange_->Finish(absl::OkStatus());
}

void GatewayCall::Abort(absl::Status status) {
  const std::optional<Sent> before = End();
  // A client that does not read would not get the error either.
  if (unsent_) return exchange_->Abort(std::move(status));
  if (!before) return;
  SendError(*before, status);
}

void GatewayCall::SendError(Sent before, const absl::Status& status) {
  const int http_status = HttpStatusOf(status.code());
  if (!method_.descriptor->server_streaming()) {
    return Respond(exchange_.get(), http_status, {{"content-type", kJsonType}},
                   JsonOfError(status));
  }
  // Clients expect streams in chunks, so there is no length, also for an error.
  if (before == Sent::kNothing) {
    exchange_->Begin(http_status, {{"content-type", kJsonType}}, std::nullopt);
  }
  exchange_->EndIfUnread();
  exchange_->Write(absl::StrCat(JsonOfStreamError(status), std::string(line_end_)));
  exchange_->Finish(absl::OkStatus());
}

void GatewayCall::Reply(const absl::Status& status, rpc::Answer answer) {
  // The callback may own this call. So the callback is destroyed only when this function returns.
  const std::function<void()> dropped = TakeOnCancel();
  if (!status.ok()) return Finish(status);
  if (ended()) return;
  if (answer.stored() != nullptr) {
    return Finish(
        absl::ResourceExhaustedError("datum: the answer is too large for this member's memory as "
                                     "JSON; use gRPC, or ask for less at once, with a limit"));
  }
  absl::StatusOr<std::string> json =
      JsonOfMessage(method_.descriptor->output_type()->full_name(),
                    {answer.pieces().begin(), answer.pieces().end()});
  if (!json.ok()) return Finish(json.status());
  if (!End()) return;
  exchange_->Hold(answer.held());
  Respond(exchange_.get(), 200, FieldsOfSuccess(), *std::move(json));
}

void GatewayCall::Cancel() {
  std::function<void()> on_cancel;
  {
    std::lock_guard lock(mutex_);
    if (ended_) return;
    must_not_wait_ = true;
    on_cancel.swap(on_cancel_);
  }
  if (on_cancel) on_cancel();
}

void GatewayCall::Expire() {
  std::function<void()> on_cancel;
  {
    std::lock_guard lock(mutex_);
    if (ended_) return;
    cancelled_ = true;
    on_cancel = std::exchange(on_cancel_, nullptr);
  }
  Abort(absl::DeadlineExceededError("context deadline exceeded"));
  if (on_cancel) on_cancel();
}

void GatewayCall::OnDrained() { unsent_ = false; }

void GatewayCall::OnDone() {
  // It may own objects whose destructors need the lock, so it is destroyed after it.
  std::function<void()> on_cancel;
  bool cancelled;
  {
    std::lock_guard lock(mutex_);
    if (!std::exchange(ended_, true)) cancelled_ = true;
    cancelled = cancelled_;
    on_cancel.swap(on_cancel_);
  }
  if (cancelled && on_cancel) on_cancel();
}

}  // namespace server

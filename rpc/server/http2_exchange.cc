// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/http2_exchange.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"

namespace rpc {
namespace {

// These fields belong to HTTP/1.1. In HTTP/2 they are errors.
constexpr std::array<std::string_view, 5> kOfHttp1 = {
    "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"};

}  // namespace

void Http2Exchange::Start(const ServerState& server, StreamConnection* connection, int32_t id,
                          HttpRequest request, bool ended, const HttpHandler& handler) {
  auto* const stream = new Http2Exchange(server, connection, id);
  stream->body_bytes_max_ =
      SizeLimitOf(request.path, server.options.http_body_bytes_max, &server.options.larger_limits);
  connection->session().Replace(id, stream);
  stream->exchange_ =
      ServedExchange::Start(&connection->loop(), std::move(request), connection->peer(),
                            connection->account(), stream, handler);
  if (ended) stream->OnEnd();
}

Http2Exchange::Http2Exchange(const ServerState& server, StreamConnection* connection, int32_t id)
    : server_(server),
      connection_(*connection),
      id_(id),
      unread_timer_(&connection->loop(), [this] { Cancel(); }),
      request_timer_(&connection->loop(), [this] { Cancel(); }) {
  request_timer_.Set(connection->loop().now() + server.options.unread_max);
}

void Http2Exchange::Cancel() {
  connection_.session().Reset(id_, Http2Error::kCancel);
  connection_.SendSoon(id_);
}

void Http2Exchange::OnHeadersEnd(bool ended) {
  if (ended) OnEnd();
}

void Http2Exchange::OnData(std::string_view bytes) {
  if (exchange_ == nullptr) return;
  received_bytes_ += bytes.size();
  if (received_bytes_ > body_bytes_max_) return RefuseBody();
  exchange_->OnBody(std::string(bytes));
}

void Http2Exchange::OnEnd() {
  request_timer_.Clear();
  if (exchange_ != nullptr) exchange_->OnBodyEnd();
}

void Http2Exchange::RefuseBody() {
  std::exchange(exchange_, nullptr)->Close();
  if (head_sent_) return Cancel();
  std::string text = BodyTooLarge(body_bytes_max_);
  SendHead(413, {{"content-type", "text/plain; charset=utf-8"}}, text.size());
  SendBody(std::move(text));
  EndResponse(/*complete=*/true);
}

void Http2Exchange::OnClose(uint32_t) {
  if (exchange_ != nullptr) exchange_->Close();
  delete this;
}

void Http2Exchange::OnServerStop() {
  if (exchange_ != nullptr) exchange_->Abort(absl::UnavailableError("the server is stopping"));
}

void Http2Exchange::SendHead(int status, const HttpFields& fields, std::optional<size_t> length) {
  request_timer_.Clear();
  head_sent_ = true;
  const std::string status_text = std::to_string(status);
  const std::string length_text = std::to_string(length.value_or(0));
  HttpFields lower;
  for (const auto& [name, value] : fields) lower.emplace_back(absl::AsciiStrToLower(name), value);
  std::vector<Http2Field> all = {{":status", status_text}};
  if (length) all.push_back({"content-length", length_text});
  for (const auto& [name, value] : lower) {
    if (std::find(kOfHttp1.begin(), kOfHttp1.end(), name) == kOfHttp1.end()) {
      all.push_back({name, value});
    }
  }
  connection_.session().SubmitResponse(id_, all, /*has_body=*/true);
  connection_.SendSoon(id_);
}

void Http2Exchange::SendBody(std::string piece) {
  body_.Add(std::move(piece));
  connection_.session().ResumeBody(id_);
  connection_.SendSoon(id_);
}

void Http2Exchange::EndResponse(bool complete) {
  complete_ = complete;
  if (complete) {
    connection_.session().ResumeBody(id_);
  } else {
    connection_.session().Reset(id_, Http2Error::kInternal);
  }
  connection_.SendSoon(id_);
}

Http2Stream::Body Http2Exchange::NextBody(size_t bytes_max) {
  const size_t left = body_.bytes();
  const size_t bytes = std::min(left, bytes_max);
  return {bytes, complete_ && bytes == left};
}

void Http2Exchange::TakeBody(size_t bytes, std::string* out) {
  for (size_t left = bytes; left > 0;) {
    const std::string_view next = body_.front().substr(0, left);
    out->append(next);
    left -= next.size();
    body_.Remove(next.size());
  }
  unread_timer_.Clear();
  OnUnsent();
  if (exchange_ != nullptr) exchange_->OnSent(bytes);
}

void Http2Exchange::OnUnsent() {
  const size_t left = body_.bytes();
  if (left == 0 || unread_timer_.set()) return;
  unread_timer_.Set(connection_.loop().now() + server_.options.unread_max + TimeOf(left));
}

}  // namespace rpc

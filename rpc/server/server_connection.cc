// SPDX-License-Identifier: Apache-2.0

#include "rpc/server/server_connection.h"

#include <utility>

#include "glog/logging.h"
#include "rpc/server/http2_exchange.h"
#include "rpc/server/server_call.h"

namespace rpc {
namespace {

constexpr base::Duration kDrainMax = std::chrono::seconds(5);

Http2Connection::Options OptionsOf(const ServerOptions& server,
                                   std::shared_ptr<MemoryAccount> account, Newcomers* newcomers) {
  Http2Connection::Options options;
  options.settings.concurrent_streams_max = server.concurrent_streams_max;
  if (server.window_bytes != 0)
    options.settings.stream_window_bytes = options.settings.connection_window_bytes =
        server.window_bytes;
  options.keepalive_time = server.keepalive_time;
  options.keepalive_timeout = server.keepalive_timeout;
  options.handshake_timeout = server.handshake_timeout;
  options.settings.header_bytes_max = RequestHeaders::kBytesMax;
  options.newcomers = newcomers;
  options.unread_max = server.unread_max;
  options.account = std::move(account);
  return options;
}

}  // namespace

ServerConnection::ServerConnection(ServerState* server, const ServerAddress* address, Loop* loop,
                                   std::unique_ptr<Socket> socket,
                                   std::shared_ptr<MemoryAccount> account,
                                   std::function<void(ServerConnection*)> ended,
                                   Newcomers* newcomers)
    : Http2Connection(loop, std::move(socket),
                      OptionsOf(server->options, std::move(account), newcomers)),
      server_(*server),
      address_(*address),
      peer_(PeerOf(Http2Connection::socket().descriptor())),
      ended_(std::move(ended)),
      limits_(server->options.ping_interval_min, server->options.pings_without_calls),
      drained_(loop, [this] { RefuseCalls(); }) {}

Http2Stream* ServerConnection::NewStream(int32_t id) { return ServerCall::New(&server_, this, id); }

void ServerConnection::ServeHttp(int32_t stream, HttpRequest request, bool ended) {
  request.secure = socket().secure();
  request.certificate = socket().certificate();
  Http2Exchange::Start(server_, this, stream, std::move(request), ended, address_.http);
}

void ServerConnection::SendSoon(int32_t stream) {
  // A stream that sends often may be in this list several times, but not twice in a row.
  if (sending_.empty() || sending_.back() != stream) sending_.push_back(stream);
  Http2Connection::SendSoon();
}

void ServerConnection::OnSent() {
  for (const int32_t stream : std::exchange(sending_, {})) {
    Http2Stream* const call = session().Find(stream);
    if (call != nullptr) static_cast<ServerStream*>(call)->OnUnsent();
  }
}

void ServerConnection::OnReceived(size_t bytes) {
  const uint64_t content = session().content_bytes();
  Limit(limits_.AddBytes(loop().now(), bytes, content - std::exchange(content_bytes_, content)),
        "too many small frames");
}

void ServerConnection::OnMessageSent() {
  limits_.AnswerSent();
  JoinOthers();
}

void ServerConnection::OnPing() {
  // Clients of gRPC know this text, and then ping half as often.
  Limit(limits_.AddPing(loop().now(), session().open_streams() > 0), "too_many_pings");
}

void ServerConnection::OnSettings() {
  Http2Connection::OnSettings();
  Limit(limits_.AddSettings(loop().now()), "too many SETTINGS frames");
}

void ServerConnection::OnEmptyData() {
  Limit(limits_.AddEmptyData(loop().now()), "too many empty DATA frames");
}

void ServerConnection::OnResetSent(uint32_t error_code) {
  if (error_code == static_cast<uint32_t>(Http2Error::kNone) || draining_) return;
  Limit(limits_.AddReset(loop().now()), "too many streams were reset");
}

void ServerConnection::Limit(bool within, std::string_view why) {
  if (within) return;
  LOG_EVERY_N(WARNING, 100) << "client disconnected peer=" << peer_ << " cause=\"" << why << "\"";
  session().Terminate(Http2Error::kEnhanceYourCalm, why);
  Http2Connection::SendSoon();
}

void ServerConnection::Drain() {
  if (!open() || std::exchange(draining_, true)) return;
  // Requests that arrive before the answer to this ping were sent before the client knew about the
  // shutdown.
  session().SubmitShutdownNotice();
  session().SubmitPing();
  drained_.Set(loop().now() + kDrainMax);
  Http2Connection::SendSoon();
}

// The GOAWAY comes first, so that the client does not repeat the call on this connection.
void ServerConnection::SendAway(int32_t stream, base::TimePoint hold_until) {
  if (!draining_)
    server_.returns.Add(PeerAddressOf(socket().descriptor()), loop().now(), hold_until);
  Drain();
  session().Reset(stream, Http2Error::kRefusedStream);
  Http2Connection::SendSoon();
}

bool ServerConnection::IsQuiet() {
  if (!open()) return true;
  bool is_quiet = !drained_.set();
  session().ForEachStream(
      [&](Http2Stream* stream) { is_quiet &= !static_cast<ServerStream*>(stream)->IsAnswering(); });
  return is_quiet;
}

void ServerConnection::OnPingAck() {
  if (draining_ && drained_.set()) RefuseCalls();
}

void ServerConnection::RefuseCalls() {
  drained_.Clear();
  if (!open()) return;
  session().SubmitGoaway(Http2Error::kNone, "");
  Http2Connection::SendSoon();
}

void ServerConnection::EndCalls() {
  if (!open()) return;
  session().ForEachStream(
      [](Http2Stream* stream) { static_cast<ServerStream*>(stream)->OnServerStop(); });
}

}  // namespace rpc

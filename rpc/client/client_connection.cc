// SPDX-License-Identifier: Apache-2.0

#include "rpc/client/client_connection.h"

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "rpc/grpc/grpc_text.h"
#include "rpc/net/socket_file.h"

namespace rpc {
namespace {

// For answers. The window for requests is that of the server.
constexpr uint32_t kWindowBytes = 4 << 20;

Http2Connection::Options OptionsOf(const ClientConnection::Keepalive& keepalive) {
  Http2Connection::Options options;
  options.side = Http2Session::Side::kClient;
  options.settings.stream_window_bytes = kWindowBytes;
  options.settings.connection_window_bytes = 2 * kWindowBytes;
  options.keepalive_time = keepalive.time;
  options.keepalive_timeout = keepalive.timeout;
  return options;
}

// Without the scheme. The path of a socket file is not a valid authority.
std::string_view AuthorityOf(std::string_view address) {
  const size_t scheme_end = address.find("://");
  if (scheme_end != address.npos) address.remove_prefix(scheme_end + 3);
  return IsSocketFile(address) ? "localhost" : address;
}

}  // namespace

ClientConnection::ClientConnection(Loop* loop, std::unique_ptr<Socket> socket,
                                   const Keepalive& keepalive,
                                   std::function<void(ClientConnection*)> ended)
    : Http2Connection(loop, std::move(socket), OptionsOf(keepalive)), ended_(std::move(ended)) {}

int32_t ClientConnection::Call(const std::string& method, const std::string& authority,
                               const std::map<std::string, std::string>& metadata,
                               base::TimePoint deadline, Http2Stream* stream) {
  if (!usable()) return -1;
  const bool secure = authority.find("://") != authority.npos;
  std::vector<Http2Field> fields = {{":method", "POST"}, {":scheme", secure ? "https" : "http"},
                                    {":path", method},   {":authority", AuthorityOf(authority)},
                                    {"te", "trailers"},  {"content-type", "application/grpc"}};
  std::string timeout;
  if (deadline != base::kForever) {
    timeout = FormatGrpcTimeout(deadline - loop().now());
    fields.push_back({"grpc-timeout", timeout});
  }
  for (const auto& [name, value] : metadata) fields.push_back({name, value});
  const int32_t id = session().SubmitRequest(fields, stream);
  // The connection has used up its IDs.
  if (id < 0) goaway_ = true;
  SendSoon();
  return id;
}

void ClientConnection::Resume(int32_t id) {
  if (!open()) return;
  session().ResumeBody(id);
  SendSoon();
}

void ClientConnection::Cancel(int32_t id) {
  if (!open()) return;
  session().Reset(id, Http2Error::kCancel);
  SendSoon();
}

ClientConnection* ClientConnections::Add(std::unique_ptr<Socket> socket,
                                         const ClientConnection::Keepalive& keepalive,
                                         std::function<void(ClientConnection*)> ended) {
  auto connection = std::make_unique<ClientConnection>(
      &loop_, std::move(socket), keepalive,
      [this, ended = std::move(ended)](ClientConnection* connection) {
        ended(connection);
        loop_.DestroyLater(std::move(connections_.extract(connection).mapped()));
      });
  ClientConnection* const added = connection.get();
  connections_.emplace(added, std::move(connection));
  return added;
}

void ClientConnections::EndAll() {
  while (!connections_.empty()) connections_.begin()->first->End();
}

void ResponseStatus::Add(std::string_view name, std::string_view value) {
  if (name == ":status") http_status_ = value;
  if (name == "content-type") has_grpc_type_ = value.starts_with("application/grpc");
  if (name == "grpc-status") code_ = value;
  if (name == "grpc-message") message_ = value;
}

absl::Status ResponseStatus::Get(uint32_t error_code, const std::string& why_closed) const {
  if (code_) return StatusOfGrpc(*code_, message_);
  if (!why_closed.empty()) {
    return absl::UnavailableError(absl::StrCat("the connection was lost: TLS: ", why_closed));
  }
  if (http_status_.empty() || http_status_ == "200") {
    if (error_code != 0) return StatusOfReset(error_code);
  }
  return StatusOfHttp(http_status_);
}

}  // namespace rpc

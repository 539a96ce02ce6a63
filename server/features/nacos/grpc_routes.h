// SPDX-License-Identifier: Apache-2.0
//
// grpc_routes.h: decodes Nacos's gRPC calls, and routes them to their handlers. All calls use one
// method. The type of the message says what is wanted, and its body is JSON.
//
// Threads: Add before the ports open; the rest from any.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/nacos/json.h"
#include "rpc/client_memory.h"
#include "rpc/handler.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/missing_streams.h"
#include "server/features/nacos/session.h"
#include "server/replica/gate.h"

namespace nacos {

class GrpcRequest {
 public:
  // Nacos's errorCode for a call that needs the stream.
  static constexpr int kNoSession = 301;

  GrpcRequest(std::shared_ptr<const Client> client, Json json, std::string address,
              std::string response_type, rpc::UnaryDone done)
      : client_(std::move(client)),
        json_(std::move(json)),
        address_(std::move(address)),
        response_type_(std::move(response_type)),
        done_(std::move(done)),
        memory_(client_->account()) {}

  absl::Status ClaimMemory() { return memory_.TrySet(json_.Bytes()); }

  const Client& client() const { return *client_; }
  const Json& json() const { return json_; }
  const std::string& operator[](std::string_view field) const { return json_[field].text; }
  // The IP address that the client reports for itself.
  const std::string& address() const { return address_; }

  // Call one of these, once.
  void Answer(absl::StatusOr<JsonObject> fields) const;
  // For a request that is safe to repeat. Go's client repeats it only after an ErrorResponse.
  void AnswerRepeatable(absl::StatusOr<JsonObject> fields) const;
  void Fail(int code, const std::string& message, JsonObject fields = {}) const;

 private:
  void Send(const std::string& type, int code, const std::string& message,
            JsonObject* fields) const;

  const std::shared_ptr<const Client> client_;
  const Json json_;
  const std::string address_;
  const std::string response_type_;
  const rpc::UnaryDone done_;
  rpc::MemoryClaim memory_;
};

class GrpcRoutes {
 public:
  using Request = std::shared_ptr<const GrpcRequest>;
  // Must not block.
  using Handler = std::function<void(const Request& request)>;
  using SessionHandler =
      std::function<void(const Request& request, const std::shared_ptr<Session>& session)>;

  // Both must outlive this object.
  GrpcRoutes(const Backend* backend, Sessions* sessions);

  void Add(const std::string& request_type, std::string response_type, Handler handler);
  void AddWithSession(const std::string& request_type, std::string response_type,
                      SessionHandler handler);

  // Refuses the request if its connection opens no stream in time.
  void AwaitSession(const Request& request, SessionHandler handler) const;

  Sessions& sessions() const { return *sessions_; }
  const rpc::Registry& methods() const { return methods_; }

 private:
  void Dispatch(const rpc::Call& call, const std::string& bytes, rpc::UnaryDone done);
  void ServePythonWithoutStream(const std::string& type, const Request& request,
                                const Handler& handler);

  const Backend& backend_;
  Sessions* const sessions_;
  MissingStreams missing_streams_;
  // The type of the response and the handler, by the type of the request.
  std::map<std::string, std::pair<std::string, Handler>> routes_;
  rpc::Registry methods_;
};

// Adds the calls for configurations. `listening` must outlive the routes.
void AddConfigMessages(Listening* listening, GrpcRoutes* routes);

// Adds the first call on a connection, by which a client decides whether to use it. `gate` must
// outlive the routes.
//
// The call succeeds only if a quorum answers. Java's clients 2.3 and 2.4 use their lists of
// instances while they find no server. Once they have a new connection, they fail until they have
// subscribed on it.
void AddServerCheck(const server::Gate* gate, GrpcRoutes* routes);

}  // namespace nacos

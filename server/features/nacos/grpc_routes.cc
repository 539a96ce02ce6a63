// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/grpc_routes.h"

#include "proto/nacos.pb.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

constexpr int kUnknownType = 302;
constexpr int kBadJson = 502;

int CodeOf(const absl::Status& status) {
  if (IsRefusal(status)) return 403;
  if (absl::IsUnimplemented(status)) return kUnknownType;
  return absl::IsInvalidArgument(status) ? 400 : 500;
}

// The user agent is not enough: a script with the same gRPC library may call without a stream. Only
// the real client sends these two fields, and sends them empty.
bool IsOfPythonClient(const rpc::Call& call, const Json& body) {
  const auto is_blank = [&](const char* name) {
    return !body[name].name.empty() && body[name].text.empty();
  };
  return call.Metadata("user-agent").value_or("").starts_with("grpc-python-asyncio") &&
         is_blank("requestId") && is_blank("module");
}

// Fails a health check by an error of gRPC, because Python's client takes kNoSession for a pass.
absl::Status NoStream() { return absl::UnavailableError("datum: the connection has no stream"); }

void FailWithoutSession(const GrpcRequest& request) {
  request.Fail(GrpcRequest::kNoSession, "Connection is unregistered.");
}

}  // namespace

void GrpcRequest::Answer(absl::StatusOr<JsonObject> fields) const {
  if (fields.ok()) return Send(response_type_, 0, "", &*fields);
  // Only after an error of gRPC itself does a client try another member.
  if (absl::IsUnavailable(fields.status())) return done_(fields.status(), "");
  Fail(CodeOf(fields.status()), MessageFor(fields.status()));
}

void GrpcRequest::AnswerRepeatable(absl::StatusOr<JsonObject> fields) const {
  if (fields.ok() || absl::IsUnavailable(fields.status()) || CodeOf(fields.status()) != 500)
    return Answer(std::move(fields));
  JsonObject none;
  Send("ErrorResponse", 500, std::string(fields.status().message()), &none);
}

void GrpcRequest::Fail(int code, const std::string& message, JsonObject fields) const {
  Send(code == kNoSession ? "ErrorResponse" : response_type_, code, message, &fields);
}

void GrpcRequest::Send(const std::string& type, int code, const std::string& message,
                       JsonObject* fields) const {
  fields->Number("resultCode", code == 0 ? 200 : 500).Number("errorCode", code);
  fields->Flag("success", code == 0).Text("requestId", (*this)["requestId"]);
  if (code != 0) fields->Text("message", message);
  done_(absl::OkStatus(), PayloadOf(type, fields->Finish()));
}

GrpcRoutes::GrpcRoutes(const Backend* backend, Sessions* sessions)
    : backend_(*backend), sessions_(sessions) {
  methods_.AddStream("/BiRequestStream/requestBiStream",
                     [sessions](std::shared_ptr<rpc::Stream> stream) {
                       return sessions->Open(std::move(stream));
                     });
  methods_.AddUnary(
      "/Request/request", [this](const rpc::Call& call, std::string bytes, rpc::UnaryDone done) {
        if (bytes.size() <= kQuickRequestBytes) return Dispatch(call, bytes, std::move(done));
        // `call` is valid until `done` is called.
        backend_.run_long(call.peer(), [this, &call, bytes = std::move(bytes),
                                        done = std::move(done)] { Dispatch(call, bytes, done); });
      });
  Add("HealthCheckRequest", "HealthCheckResponse", [sessions](const Request& request) {
    sessions->Await(request->client(), [request](const std::shared_ptr<Session>& session) {
      if (session == nullptr) return request->Answer(NoStream());
      session->Hear();
      request->Answer(JsonObject());
    });
  });
}

void GrpcRoutes::Add(const std::string& request_type, std::string response_type, Handler handler) {
  routes_[request_type] = {std::move(response_type), std::move(handler)};
}

void GrpcRoutes::AddWithSession(const std::string& request_type, std::string response_type,
                                SessionHandler handler) {
  Add(request_type, std::move(response_type),
      [this, handler = std::move(handler)](const Request& request) {
        AwaitSession(request, handler);
      });
}

void GrpcRoutes::AwaitSession(const Request& request, SessionHandler handler) const {
  sessions_->Await(request->client(), [handler = std::move(handler),
                                       request](const std::shared_ptr<Session>& session) {
    if (session == nullptr) return FailWithoutSession(*request);
    handler(request, session);
  });
}

void GrpcRoutes::ServePythonWithoutStream(const std::string& type, const Request& request,
                                          const Handler& handler) {
  const auto& connection = request->client().account();
  if (type == "ServerCheckRequest") {
    missing_streams_.NoteOpening(connection, backend_.clock->Now());
    return handler(request);
  }
  const MissingStreams::State state = missing_streams_.NoteCall(connection, backend_.clock->Now());
  const bool is_check = type == "HealthCheckRequest";
  if (state == MissingStreams::State::kOpening) {
    if (is_check) return handler(request);
    return AwaitSession(request, [&handler](const Request& asked, const auto&) { handler(asked); });
  }
  // NoStream starts a reconnect only in a health check, and kNoSession only in another call. The
  // first call gets the error that starts one, and later calls get the other error.
  if (is_check == (state == MissingStreams::State::kMustReconnect))
    return request->Answer(NoStream());
  FailWithoutSession(*request);
}

void GrpcRoutes::Dispatch(const rpc::Call& call, const std::string& bytes, rpc::UnaryDone done) {
  const absl::Status serving = backend_.check_serving();
  if (!serving.ok()) return done(serving, "");
  const absl::StatusOr<datum::nacos::Payload> payload = rpc::Decode<datum::nacos::Payload>(bytes);
  if (!payload.ok()) return done(payload.status(), "");
  const datum::nacos::Payload::Metadata& metadata = payload->metadata();
  Credentials credentials;
  for (const auto& [name, value] : metadata.headers()) {
    if (name == "accessToken") credentials.token = value;
    if (name == "username") credentials.user = value;
    if (name == "password") credentials.password = value;
  }
  absl::StatusOr<Json> json = Json::Parse(payload->body().value());
  const absl::Status parsed = json.status();
  const auto route = routes_.find(metadata.type());
  const bool is_served = parsed.ok() && route != routes_.end();
  const auto request = std::make_shared<GrpcRequest>(
      std::make_shared<Client>(&backend_, call, std::move(credentials)),
      std::move(json).value_or(Json()), metadata.client_ip(),
      is_served ? route->second.first : "ErrorResponse", std::move(done));
  if (const absl::Status claimed = request->ClaimMemory(); !claimed.ok())
    return request->Answer(claimed);
  // Python's client ignores the end of its stream, and sends no health check while calls succeed.
  if (is_served && IsOfPythonClient(call, request->json()) &&
      sessions_->Find(request->client()) == nullptr)
    return ServePythonWithoutStream(metadata.type(), request, route->second.second);
  if (is_served) return route->second.second(request);
  if (!parsed.ok()) return request->Fail(kBadJson, std::string(parsed.message()));
  request->Fail(kUnknownType, "RequestHandler Not Found");
}

void AddServerCheck(const server::Gate* gate, GrpcRoutes* routes) {
  routes->Add(
      "ServerCheckRequest", "ServerCheckResponse", [gate](const GrpcRoutes::Request& request) {
        gate->replica().ReadIndex(
            gate->Now() + 3 * gate->ElectionTimeout(), [request](raft::ReadOutcome outcome) {
              if (outcome != raft::ReadOutcome::kReady)
                return request->Answer(server::ErrorStatus(server::WireError::kNoLeader));
              JsonObject json;
              // With false, Java's client sleeps 100 ms at each connect. Its
              // calls use up their retries in that time, and it then pauses
              // for up to 500 ms more.
              json.Text("connectionId", request->client().peer())
                  .Flag("supportAbilityNegotiation", true);
              request->Answer(std::move(json));
            });
      });
}

}  // namespace nacos

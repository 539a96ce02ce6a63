// SPDX-License-Identifier: Apache-2.0
//
// http_routes.h: parses Nacos's HTTP requests, and routes them to their handlers.
//
// Threads: Add before the ports open; the rest from any.

#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/nacos/layout.h"
#include "rpc/client_memory.h"
#include "rpc/http_handler.h"
#include "server/features/nacos/client.h"
#include "server/http/query.h"

namespace nacos {

struct HttpAnswer {
  static HttpAnswer Text(std::string text, int status = 200);
  static HttpAnswer OfJson(std::string json, int status = 200);
  // {"code":...,"message":...,"data":...}, which has its outcome inside. `data` is JSON.
  static HttpAnswer Coded(int code, std::string_view message, std::string_view data,
                          int status = 200);
  // The success of v2 and v3.
  static HttpAnswer Result(std::string_view data) { return Coded(0, "success", data); }

  int status = 200;
  rpc::HttpFields fields;
  std::string body;
};

// Gives an error the status and the code of v2 that Nacos has for it on one route.
absl::Status WithCodes(absl::Status error, int status, int code);

class HttpRequest {
 public:
  HttpRequest(const Backend* backend, std::shared_ptr<rpc::HttpExchange> exchange);

  // A parameter of the query, the form or a multipart body, such as a file. Empty if it is missing.
  const std::string& operator[](std::string_view parameter) const;
  bool Has(std::string_view parameter) const { return server::Has(parameters_, parameter); }
  // `name` is lower case. Empty if there is none.
  std::string Header(std::string_view name) const;
  // Empty for a form.
  const std::string& body() const { return body_; }
  // All values of a repeated parameter, with commas between them.
  std::string List(std::string_view parameter) const;
  // It begins with "/nacos", whatever context path the client has.
  const std::string& path() const { return path_; }
  // The version of Nacos's API: 1, 2 or 3. A path without a version counts as 1.
  int ApiVersion() const;
  bool IsOfMirror() const;
  // Returns the namespace, from the parameters of any version of the API.
  std::string Tenant() const;
  // Errors: those of ConfigId::Check.
  absl::StatusOr<ConfigId> Config() const;

  const Client& client() const { return *client_; }
  rpc::HttpExchange& exchange() const { return *exchange_; }

  // Call it once. An error gets the status and the form of this version of Nacos's API:
  // InvalidArgument 400, a refusal 403, NotFound 404, Aborted 500, Unavailable 503.
  void Answer(absl::StatusOr<HttpAnswer> answer) const;

  // For HttpRoutes.
  absl::Status Append(const std::string& bytes);
  absl::Status Parse();
  // Frees the parameters, for a request that will wait long.
  void Shrink();

 private:
  const Backend& backend_;
  const std::shared_ptr<rpc::HttpExchange> exchange_;
  const std::string path_;
  rpc::MemoryClaim memory_;
  std::string body_;
  server::Query parameters_;
  std::shared_ptr<const Client> client_;
};

class HttpRoutes {
 public:
  // Must not block, and must lead to one call of HttpRequest::Answer.
  using Handler = std::function<void(const std::shared_ptr<HttpRequest>& request)>;
  // Runs on a thread of its own, so it may call Client::Ask.
  using BlockingHandler = std::function<absl::StatusOr<HttpAnswer>(const HttpRequest& request)>;

  // `backend` must outlive this object.
  explicit HttpRoutes(const Backend* backend) : backend_(*backend) {}

  // `route` is "GET /nacos/v1/cs/configs". With "?search" at its end, it takes only requests that
  // have this parameter, and not as false (FlagOf). Those routes come first. A last "/*" stands
  // for up to three more parts of the path.
  void Add(const std::string& route, Handler handler);
  void AddBlocking(const std::string& route, BlockingHandler handler);

  // An rpc::HttpHandler.
  std::unique_ptr<rpc::StreamHandler> Open(
      const std::shared_ptr<rpc::HttpExchange>& exchange) const;

 private:
  class Reader;
  struct Route {
    std::string parameter;
    Handler handler;
  };

  void Dispatch(const std::shared_ptr<HttpRequest>& request) const;

  const Backend& backend_;
  // By method and path.
  std::map<std::string, std::vector<Route>> routes_;
};

}  // namespace nacos

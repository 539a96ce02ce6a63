// SPDX-License-Identifier: Apache-2.0
//
// client.h: a blocking client for HTTP and HTTPS, on libcurl. It keeps its connections, follows no
// redirect, and uses the proxy that the environment names.
//
// Threads: any, several at a time.
// Errors:  Unavailable if no whole response came; FailedPrecondition for a bad certificate or too
//          large a response; InvalidArgument; Cancelled. No text quotes a header or a body.

#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"

namespace http_client {

// AWS's Signature Version 4.
struct Signature {
  std::string region;
  std::string service;
  std::string key_id;
  std::string secret;
};

struct Request {
  std::string method = "GET";
  std::string url;
  // Each is "Name: value".
  std::vector<std::string> headers;
  // For PUT and POST.
  std::string_view body;
  std::optional<Signature> signature;
  // The client's certificate and its key, if the server asks for them.
  std::string certificate_file;
  std::string key_file;
  bool accepts_any_server = false;
  // If set, the request goes to this socket file.
  std::string unix_socket;
  bool may_use_proxy = true;
  // For gateways that compress without being asked.
  bool decompresses = false;
  // The request fails if it neither ends nor moves 64 KiB in this time. `take` is not counted.
  base::Duration patience = std::chrono::seconds(10);
  size_t response_bytes_max = 1 << 20;
  // If set, gets the body of a 2xx response, without a limit. Its first error ends the request.
  std::function<absl::Status(int status, std::string_view bytes)> take;
};

struct Response {
  bool ok() const { return status / 100 == 2; }

  int status = 0;
  std::string etag;
  std::string body;
};

class Client {
 public:
  // An empty `ca_file` means the system's authorities.
  explicit Client(std::string ca_file);
  ~Client();

  absl::StatusOr<Response> Send(const Request& request);
  // Waits between two attempts. Errors: Cancelled.
  absl::Status Pause(base::Duration pause);
  // Ends all calls within a moment, and refuses later ones.
  void Cancel();

 private:
  class Line;
  std::unique_ptr<Line> TakeLine();
  absl::Status CheckOpen();

  const std::string ca_file_;
  std::mutex mutex_;
  std::condition_variable cancelled_;
  bool is_cancelled_ = false;
  std::vector<std::unique_ptr<Line>> idle_;
};

}  // namespace http_client

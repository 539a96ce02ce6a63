// SPDX-License-Identifier: Apache-2.0
//
// issuer.h: keeps the keys and endpoints of one issuer current. While the issuer is down, the last
// ones stay in use, and a file brings the keys over a restart.
//
// Threads: any. Each issuer fetches on its own thread, so one that hangs delays no other.

#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/http_client/client.h"
#include "base/named_thread.h"
#include "server/auth/oidc/discovery.h"
#include "server/auth/oidc/settings.h"
#include "server/auth/oidc/web_keys.h"

namespace server::oidc {

class Issuer {
 public:
  struct Known {
    // The same object as long as the issuer's answer is the same.
    std::shared_ptr<const WebKeys> keys = std::make_shared<WebKeys>();
    // Null before the first success.
    std::shared_ptr<const Discovery> discovery;
    // The result of the last fetch: OK, or Unavailable with a text for clients.
    absl::Status failure;
    uint64_t failures = 0;
  };

  Issuer(IssuerSettings settings, std::string keys_path);
  ~Issuer() { Stop(); }

  void Start();
  // Cancels all requests, and runs the callbacks that wait for a fetch.
  void Stop();

  const IssuerSettings& settings() const { return settings_; }
  Known known() const;
  // Calls `done` after a fetch that begins later than this call. Calls it at once if too many wait.
  void FetchSoon(std::function<void()> done);

  // Blocks. Errors: those of http_client.
  absl::StatusOr<http_client::Response> Send(http_client::Request request);
  // The error for a client whose call fails because of the provider.
  absl::Status Unavailable(const absl::Status& cause) const;

 private:
  void Run();
  absl::Status Fetch();
  // The first line of the file. The keys count only for the same addresses.
  std::string Heading() const { return settings_.url + " " + settings_.keys_url + "\n"; }
  void SaveKeys(const std::string& text);
  absl::Status UseSavedKeys();
  absl::StatusOr<std::string> Get(const std::string& url);

  const IssuerSettings settings_;
  const std::string keys_path_;
  http_client::Client http_;
  // Only for thread_.
  std::string text_of_keys_;
  bool is_saved_ = false;

  mutable std::mutex mutex_;
  std::condition_variable wanted_;
  // The three fields below are guarded by mutex_.
  Known known_;
  std::vector<std::function<void()>> waiting_;
  bool stopping_ = false;

  base::NamedThread thread_;
};

}  // namespace server::oidc

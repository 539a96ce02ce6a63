// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/issuer.h"

#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/text_file.h"
#include "glog/logging.h"

namespace server::oidc {
namespace {

// Anybody can send tokens with unknown keys. The provider gets at most one fetch in this time.
constexpr base::Duration kFetchPause = std::chrono::seconds(2);
constexpr size_t kWaitingForKeysMax = 10'000;
// Below the 5 s that clients usually wait, so that they learn the cause.
constexpr base::Duration kProviderPatience = std::chrono::seconds(4);
constexpr size_t kProviderBytesMax = 256 << 10;

}  // namespace

Issuer::Issuer(IssuerSettings settings, std::string keys_path)
    : settings_(std::move(settings)), keys_path_(std::move(keys_path)), http_(settings_.ca_file) {}

void Issuer::Start() {
  thread_.Start("issuer", [this] { Run(); });
}

void Issuer::Stop() {
  std::vector<std::function<void()>> waiting;
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    known_.failure = Unavailable(absl::CancelledError("this member stops"));
    waiting.swap(waiting_);
  }
  wanted_.notify_one();
  http_.Cancel();
  thread_.Join();
  for (const auto& done : waiting) done();
}

Issuer::Known Issuer::known() const {
  std::lock_guard lock(mutex_);
  return known_;
}

void Issuer::FetchSoon(std::function<void()> done) {
  std::unique_lock lock(mutex_);
  if (stopping_ || waiting_.size() >= kWaitingForKeysMax) {
    lock.unlock();
    return done();
  }
  waiting_.push_back(std::move(done));
  wanted_.notify_one();
}

void Issuer::Run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    std::vector<std::function<void()>> served = std::exchange(waiting_, {});
    lock.unlock();
    const absl::Status fetched = Fetch();
    // Saved keys are only a fallback, because the provider may have withdrawn one of them.
    if (!fetched.ok() && text_of_keys_.empty()) UseSavedKeys().IgnoreError();
    lock.lock();
    if (!stopping_) {
      LOG_IF(WARNING, !fetched.ok() && known_.failure.ok())
          << "keys of issuer not fetched issuer=" << settings_.name
          << " error=" << base::Quoted(fetched.message());
      LOG_IF(INFO, fetched.ok() && !known_.failure.ok())
          << "issuer answers again issuer=" << settings_.name;
      known_.failure = fetched.ok() ? fetched : Unavailable(fetched);
      known_.failures += fetched.ok() ? 0 : 1;
    }
    lock.unlock();
    for (auto& done : served) std::exchange(done, nullptr)();
    lock.lock();
    wanted_.wait_for(lock, kFetchPause, [this] { return stopping_; });
    if (!fetched.ok()) continue;
    wanted_.wait_for(lock, settings_.keys_interval - kFetchPause,
                     [this] { return stopping_ || !waiting_.empty(); });
  }
}

absl::Status Issuer::Fetch() {
  Discovery discovery;
  if (settings_.keys_url.empty() || !settings_.client_id.empty()) {
    ASSIGN_OR_RETURN(const std::string document, Get(DiscoveryUrl(settings_.url)));
    ASSIGN_OR_RETURN(discovery, ParseDiscovery(document, settings_.url));
  }
  if (!settings_.keys_url.empty()) discovery.keys_url = settings_.keys_url;
  ASSIGN_OR_RETURN(std::string text, Get(discovery.keys_url));
  ASSIGN_OR_RETURN(WebKeys keys, WebKeys::Parse(text));
  if (text != text_of_keys_ || !is_saved_) SaveKeys(text);
  std::lock_guard lock(mutex_);
  known_.discovery = std::make_shared<Discovery>(std::move(discovery));
  if (text == text_of_keys_) return absl::OkStatus();
  LOG(INFO) << "keys of issuer fetched issuer=" << settings_.name << " keys=" << keys.size();
  known_.keys = std::make_shared<WebKeys>(std::move(keys));
  text_of_keys_ = std::move(text);
  return absl::OkStatus();
}

void Issuer::SaveKeys(const std::string& text) {
  base::PosixFileSystem files;
  const absl::Status saved = base::ReplaceFile(&files, keys_path_, Heading() + text).status();
  is_saved_ = saved.ok();
  if (is_saved_) return;
  // The old file may have a withdrawn key.
  std::remove(keys_path_.c_str());
  LOG(WARNING) << "keys of issuer not saved issuer=" << settings_.name
               << " error=" << base::Quoted(saved.message());
}

absl::Status Issuer::UseSavedKeys() {
  ASSIGN_OR_RETURN(std::string text, base::ReadSmallFile(keys_path_, 2 * kProviderBytesMax));
  if (!text.starts_with(Heading())) return absl::NotFoundError("the keys are another issuer's");
  text.erase(0, Heading().size());
  ASSIGN_OR_RETURN(WebKeys keys, WebKeys::Parse(text));
  LOG(INFO) << "saved keys of issuer in use issuer=" << settings_.name << " keys=" << keys.size();
  std::lock_guard lock(mutex_);
  known_.keys = std::make_shared<WebKeys>(std::move(keys));
  text_of_keys_ = std::move(text);
  return absl::OkStatus();
}

absl::StatusOr<std::string> Issuer::Get(const std::string& url) {
  http_client::Request request = {.url = url};
  if (!settings_.bearer_token_file.empty()) {
    ASSIGN_OR_RETURN(const std::string token, ReadSecret(settings_.bearer_token_file));
    request.headers.push_back("Authorization: Bearer " + token);
  }
  ASSIGN_OR_RETURN(http_client::Response response, Send(std::move(request)));
  if (response.ok()) return std::move(response.body);
  return absl::UnavailableError(absl::StrCat(url, " answers with HTTP ", response.status));
}

absl::StatusOr<http_client::Response> Issuer::Send(http_client::Request request) {
  request.patience = kProviderPatience;
  request.response_bytes_max = kProviderBytesMax;
  // Plain HTTP must stay on loopback.
  request.may_use_proxy = request.url.starts_with("https:");
  return http_.Send(request);
}

absl::Status Issuer::Unavailable(const absl::Status& cause) const {
  return absl::UnavailableError(absl::StrCat("datum: the identity provider ", settings_.name,
                                             " is not available: ", cause.message()));
}

}  // namespace server::oidc

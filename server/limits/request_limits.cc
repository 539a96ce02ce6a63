// SPDX-License-Identifier: Apache-2.0

#include "server/limits/request_limits.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/methods/request_keys.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"

namespace server {
namespace {

// With more users, those who were silent for a second are forgotten.
constexpr size_t kRemembered = 10'000;
constexpr base::Duration kBurst = std::chrono::seconds(1);

bool IsLimited(const Method& method) {
  if (method.rate_limit == RateLimit::kIfItHasKeys) return method.keys->find != nullptr;
  return method.rate_limit == RateLimit::kAlways;
}

}  // namespace

// Counts a stream with its first message.
class RequestLimits::LimitedStream final : public rpc::StreamHandler {
 public:
  LimitedStream(RequestLimits* limits, const KeyFinder& finder, std::shared_ptr<rpc::Stream> stream,
                std::unique_ptr<rpc::StreamHandler> handler)
      : limits_(limits),
        finder_(finder),
        stream_(std::move(stream)),
        handler_(std::move(handler)) {}

  void OnMessage(std::string message) override {
    if (!taken_.has_value()) {
      taken_ = limits_->Take(*stream_, finder_, message);
      if (!taken_->ok()) stream_->Finish(*taken_);
    }
    if (taken_->ok()) handler_->OnMessage(std::move(message));
  }
  void OnHalfClose() override { handler_->OnHalfClose(); }
  void OnDrained() override { handler_->OnDrained(); }
  void OnDone() override { handler_->OnDone(); }

 private:
  RequestLimits* const limits_;
  const KeyFinder finder_;
  const std::shared_ptr<rpc::Stream> stream_;
  const std::unique_ptr<rpc::StreamHandler> handler_;
  std::optional<absl::Status> taken_;
};

void RequestLimits::Guard(MethodRegistry* registry) {
  registry->Wrap([this](const Method& declared, rpc::Registry::Method method) {
    if (!IsLimited(declared)) return method;
    const KeyFinder finder = *declared.keys;
    if (auto* const opener = std::get_if<rpc::StreamOpener>(&method)) {
      return rpc::Registry::Method(
          [this, finder, opener = std::move(*opener)](
              std::shared_ptr<rpc::Stream> stream) -> std::unique_ptr<rpc::StreamHandler> {
            return std::make_unique<LimitedStream>(this, finder, stream, opener(stream));
          });
    }
    return rpc::Registry::Method(
        [this, finder, handler = std::get<rpc::UnaryHandler>(std::move(method))](
            const rpc::Call& call, std::string request, rpc::UnaryDone done) {
          const absl::Status taken = Take(call, finder, request);
          if (!taken.ok()) return done(taken, "");
          handler(call, std::move(request), std::move(done));
        });
  });
}

absl::Status RequestLimits::Take(const rpc::Call& call, const KeyFinder& finder,
                                 const std::string& request) {
  const std::shared_ptr<const std::vector<store::Limit>> limits = state_->request_limits();
  if (limits == nullptr || call.Metadata(kUncountedMetadata)) return absl::OkStatus();
  const auto caller = callers_->CallerOf(call);
  if (!caller.ok()) return caller.status();
  std::optional<RequestKeys> keys;
  std::vector<const store::Limit*> concerned;
  for (const store::Limit& limit : *limits) {
    if (!limit.user().empty() && limit.user() != caller->user) continue;
    if (!limit.prefix().empty()) {
      if (!keys) keys.emplace(finder, request);
      if (!keys->Touch(limit.prefix())) continue;
    }
    concerned.push_back(&limit);
  }
  return Take(concerned, caller->user);
}

absl::Status RequestLimits::Take(const std::vector<const store::Limit*>& limits,
                                 const std::string& user) {
  const base::TimePoint now = clock_->Now();
  std::vector<std::pair<std::string, base::TimePoint>> taken;
  std::lock_guard<std::mutex> lock(mutex_);
  for (const store::Limit* limit : limits) {
    std::string name = absl::StrCat(limit->name(), "\n", user);
    const auto used = used_until_.find(name);
    const base::TimePoint begin = used == used_until_.end() ? now : std::max(used->second, now);
    const base::TimePoint end = begin + kBurst / limit->requests_per_second();
    if (end > now + kBurst) {
      ++refusals_[limit->name()];
      const int64_t most = limit->requests_per_second();
      return FromStore(store::LimitReached(
          limit->name(), absl::StrCat(most, most == 1 ? " request" : " requests", " a second")));
    }
    taken.emplace_back(std::move(name), end);
  }
  // A request that one limit refuses does not count towards the others.
  for (auto& [name, end] : taken) used_until_[std::move(name)] = end;
  if (used_until_.size() > kRemembered && now >= forget_due_) {
    forget_due_ = now + kBurst;
    absl::erase_if(used_until_, [now](const auto& used) { return used.second <= now; });
  }
  return absl::OkStatus();
}

std::map<std::string, uint64_t> RequestLimits::refusals() const {
  std::lock_guard<std::mutex> lock(mutex_);
  return refusals_;
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "rpc/grpc/health.h"

#include <optional>
#include <utility>

#include "proto/grpc/health.pb.h"
#include "rpc/typed.h"

namespace rpc {
namespace {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

std::string Encoded(std::optional<bool> serving) {
  HealthCheckResponse response;
  if (!serving.has_value()) {
    response.set_status(HealthCheckResponse::SERVICE_UNKNOWN);
  } else {
    response.set_status(*serving ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING);
  }
  return response.SerializeAsString();
}

}  // namespace

HealthService::HealthService() { serving_[""] = false; }

void HealthService::Register(Registry* registry) {
  registry->AddUnary("/grpc.health.v1.Health/Check",
                     [this](const Call&, std::string request, const UnaryDone& done) {
                       Check(std::move(request), done);
                     });
  registry->AddServerStream(
      "/grpc.health.v1.Health/Watch",
      [this](std::shared_ptr<Stream> stream, std::string request) {
        Watch(std::move(stream), std::move(request));
      },
      [this](const std::shared_ptr<Stream>& stream) {
        std::lock_guard lock(mutex_);
        watchers_.erase(stream);
      });
}

void HealthService::Check(std::string request, const UnaryDone& done) {
  const auto decoded = Decode<HealthCheckRequest>(request);
  if (!decoded.ok()) return done(decoded.status(), "");
  std::optional<bool> serving;
  {
    std::lock_guard lock(mutex_);
    const auto found = serving_.find(decoded->service());
    if (found != serving_.end()) serving = found->second;
  }
  if (!serving.has_value()) return done(absl::NotFoundError("unknown service"), "");
  done(absl::OkStatus(), Encoded(serving));
}

void HealthService::Watch(std::shared_ptr<Stream> stream, std::string request) {
  const auto decoded = Decode<HealthCheckRequest>(request);
  if (!decoded.ok()) return stream->Finish(decoded.status());
  std::lock_guard lock(mutex_);
  if (stopped_) return stream->Finish(absl::UnavailableError("the server stops"));
  std::optional<bool> serving;
  const auto found = serving_.find(decoded->service());
  if (found != serving_.end()) serving = found->second;
  stream->Write(Encoded(serving));
  watchers_.emplace(std::move(stream), decoded->service());
}

void HealthService::SetServing(const std::string& service, bool serving) {
  std::lock_guard lock(mutex_);
  const auto [entry, added] = serving_.emplace(service, serving);
  if (!added && entry->second == serving) return;
  entry->second = serving;
  for (const auto& [stream, watched] : watchers_) {
    if (watched == service) stream->Write(Encoded(serving));
  }
}

void HealthService::Stop() {
  std::lock_guard lock(mutex_);
  stopped_ = true;
  for (const auto& [stream, watched] : watchers_) {
    stream->Finish(absl::UnavailableError("the server stops"));
  }
  watchers_.clear();
}

}  // namespace rpc

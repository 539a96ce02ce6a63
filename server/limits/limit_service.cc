// SPDX-License-Identifier: Apache-2.0

#include "server/limits/limit_service.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "rpc/typed.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using datum::limits::LimitListRequest;
using datum::limits::LimitRemoveRequest;
using datum::limits::LimitSetRequest;

constexpr size_t kNameBytesMax = 100;
constexpr int kTries = 3;

bool IsValid(const store::Limit& limit) {
  const auto [least, most] =
      std::minmax({limit.keys_max(), limit.bytes_max(), limit.requests_per_second()});
  return !limit.name().empty() && limit.name().size() <= kNameBytesMax && least >= 0 && most > 0;
}

void KeysOfSet(const datum::limits::LimitSetRequest& request, RequestKeys* keys) {
  keys->AddPrefix(request.limit().prefix());
}

constexpr Method kSet = {
    .path = "/datum.limits.Limits/Set",
    .routes = {"/datum/v1/limits/set"},
    .right = MethodRight::kAdmin,
    .keys = kKeysBy<datum::limits::LimitSetRequest, KeysOfSet>,
    .rate_limit = RateLimit::kNever,
    .audited_fields = "limit name user prefix keys_max bytes_max requests_per_second keys",
};

constexpr Method kRemove = {
    .path = "/datum.limits.Limits/Remove",
    .routes = {"/datum/v1/limits/remove"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
    .audited_fields = "name",
};

constexpr Method kList = {
    .path = "/datum.limits.Limits/List",
    .routes = {"/datum/v1/limits/list"},
    .right = MethodRight::kAdmin,
    .keys = kNoKeys,
};

}  // namespace

void LimitService::Register(MethodRegistry* registry) const {
  registry->AddUnary(
      kSet,
      rpc::TypedUnary<LimitSetRequest>(
          [this](const rpc::Call& call, const LimitSetRequest& request, rpc::UnaryDone done) {
            if (!IsValid(request.limit())) return done(ErrorStatus(WireError::kBadLimit), "");
            // A datum has only so much of its user's name, so such a limit would count nothing.
            if (store::HasCount(request.limit()) &&
                request.limit().user().size() > store::kUserBytesMax) {
              return done(
                  absl::InvalidArgumentError(
                      "datum: a limit counts only for users whose names have up to 65535 bytes"),
                  "");
            }
            Set(call, request.limit(), kTries, std::move(done));
          }));
  registry->AddUnary(
      kRemove, rpc::TypedUnary<LimitRemoveRequest>(
                   [this](const rpc::Call& call, LimitRemoveRequest request, rpc::UnaryDone done) {
                     etcdserverpb::InternalRaftRequest command;
                     command.mutable_limit_remove()->Swap(&request);
                     gate_->Publish(call, command, std::move(done));
                   }));
  registry->AddUnary(kList, rpc::TypedUnary<LimitListRequest>(
                                [this](const rpc::Call& call, const LimitListRequest&,
                                       rpc::UnaryDone done) { List(call, std::move(done)); }));
}

void LimitService::Set(const rpc::Call& call, const store::Limit& limit, int tries,
                       rpc::UnaryDone done) const {
  // `call` is valid until `done` is called.
  const rpc::UnaryDone end = [this, &call, limit, tries, done](absl::Status status,
                                                               rpc::Answer answer) {
    const bool is_outdated = absl::IsAborted(status);
    if (is_outdated && tries > 1) return Set(call, limit, tries - 1, done);
    done(std::move(status), std::move(answer));
  };
  const bool accepted = run_long_([this, &call, limit, end] {
    auto counted = state_->CountFor(limit);
    if (!counted.ok()) return end(FromStore(counted.status()), "");
    etcdserverpb::InternalRaftRequest command;
    command.mutable_limit_set()->Swap(&*counted);
    gate_->Publish(call, command, end);
  });
  if (!accepted) done(ErrorStatus(WireError::kTooManyRequests), "");
}

void LimitService::List(const rpc::Call& call, rpc::UnaryDone done) const {
  gate_->Read(call, /*serializable=*/false, [this, done = std::move(done)](absl::Status ready) {
    datum::limits::LimitListResponse response;
    for (store::LimitState& limit : state_->limits()) response.add_limits()->Swap(&limit);
    rpc::Reply(done, ready, response);
  });
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/sign_on_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/typed.h"

namespace server::oidc {
namespace {

// Anybody may call, so these bound what the provider gets from one member.
constexpr size_t kLoginThreads = 4;
constexpr size_t kLoginsWaitingMax = 256;
constexpr int kLoginsOfAddressMax = 32;
constexpr size_t kLoginBytesMax = 32 << 10;

constexpr Method kProvider = {
    .path = "/datum.signon.SignOn/Provider",
    .routes = {"/datum/v1/signon/provider"},
    .right = MethodRight::kNone,
    .keys = kNoKeys,
};

constexpr Method kBeginCode = {
    .path = "/datum.signon.SignOn/BeginCode",
    .routes = {"/datum/v1/signon/code"},
    .right = MethodRight::kNone,
    .keys = kNoKeys,
    .waits_for_others = true,
};

constexpr Method kBeginDevice = {
    .path = "/datum.signon.SignOn/BeginDevice",
    .routes = {"/datum/v1/signon/device"},
    .right = MethodRight::kNone,
    .keys = kNoKeys,
    .waits_for_others = true,
};

constexpr Method kToken = {
    .path = "/datum.signon.SignOn/Token",
    .routes = {"/datum/v1/signon/token"},
    .right = MethodRight::kNone,
    .keys = kNoKeys,
    .waits_for_others = true,
};

constexpr Method kRevoke = {
    .path = "/datum.signon.SignOn/Revoke",
    .routes = {"/datum/v1/signon/revoke"},
    .right = MethodRight::kNone,
    .keys = kNoKeys,
    .waits_for_others = true,
};

}  // namespace

SignOnService::SignOnService(const Verifier* verifier) {
  for (const auto& issuer : verifier->issuers()) {
    if (!issuer->settings().client_id.empty()) flows_.emplace(issuer.get(), verifier);
  }
  if (flows_) threads_.emplace("sign-on", kLoginThreads, kLoginsWaitingMax);
}

template <typename Request, typename Response>
rpc::UnaryHandler SignOnService::HandlerOf(
    absl::StatusOr<Response> (LoginFlows::*step)(const Request&) const) {
  return rpc::TypedUnary<Request>(
      [this, step](const rpc::Call& call, Request request, const rpc::UnaryDone& done) {
        if (!flows_) {
          return done(
              absl::FailedPreconditionError("datum: this member has no single sign-on: "
                                            "--oidc-config-file needs an issuer with a client-id"),
              "");
        }
        if (request.ByteSizeLong() > kLoginBytesMax) {
          return done(absl::InvalidArgumentError(absl::StrCat("datum: the request has more than ",
                                                              kLoginBytesMax, " bytes")),
                      "");
        }
        const bool posted = Post(call.peer(), [this, step, request = std::move(request), done] {
          const absl::StatusOr<Response> response = std::invoke(step, *flows_, request);
          rpc::Reply(done, response.status(), response.value_or(Response()));
        });
        if (!posted)
          done(absl::UnavailableError("datum: this member takes no more logins now"), "");
      });
}

void SignOnService::Register(MethodRegistry* registry) {
  registry->AddUnary(kProvider,
                     rpc::TypedUnary<datum::signon::ProviderRequest>(
                         [this](const rpc::Call&, const auto&, const rpc::UnaryDone& done) {
                           datum::signon::ProviderResponse response;
                           if (flows_) response.set_name(flows_->provider());
                           rpc::Reply(done, absl::OkStatus(), response);
                         }));
  registry->AddUnary(kBeginCode, HandlerOf(&LoginFlows::BeginCode));
  registry->AddUnary(kBeginDevice, HandlerOf(&LoginFlows::BeginDevice));
  registry->AddUnary(kToken, HandlerOf(&LoginFlows::Token));
  registry->AddUnary(kRevoke, HandlerOf(&LoginFlows::Revoke));
}

void SignOnService::Stop() {
  if (threads_) threads_->Stop();
}

bool SignOnService::Post(const std::string& peer, std::function<void()> job) {
  const std::string address = peer.substr(0, peer.rfind(':'));
  std::lock_guard lock(mutex_);
  const auto calls = calls_by_address_.find(address);
  if (calls != calls_by_address_.end() && calls->second >= kLoginsOfAddressMax) return false;
  const bool posted = threads_->Post([this, address, job = std::move(job)] {
    job();
    std::lock_guard ended(mutex_);
    if (--calls_by_address_[address] == 0) calls_by_address_.erase(address);
  });
  if (posted) ++calls_by_address_[address];
  return posted;
}

}  // namespace server::oidc

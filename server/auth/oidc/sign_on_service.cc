// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/sign_on_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "rpc/typed.h"
#include "server/auth/authenticator.h"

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

constexpr Method kWhoAmI = {
    .path = "/datum.signon.SignOn/WhoAmI",
    .routes = {"/datum/v1/signon/whoami"},
    .right = MethodRight::kAnyToken,
    .for_emergencies = true,
    .keys = kNoKeys,
};

absl::Status Describe(const rpc::Call& call, const Callers& callers, const store::AuthView& users,
                      const Verifier& verifier, datum::signon::WhoAmIResponse* response) {
  response->set_auth_enabled(users.enabled);
  absl::StatusOr<store::Caller> caller = callers.CallerOf(call);
  const std::string_view text = TokenIn(call).value_or("");
  const std::optional<WebToken> token = WebToken::Parse(text);
  // Also while authentication is off, so that an operator can try the mapping first.
  if (const auto result = verifier.Verify(text); result && token) {
    ASSIGN_OR_RETURN(const auto verified, *result);
    if (caller.ok()) caller = verified->caller;
    response->set_subject(token->subject());
    for (const std::string& group : token->GroupsFor(verified->issuer->settings()))
      response->add_groups(group);
  } else if (!caller.ok() && token && !token->issuer().empty()) {
    return TokenRefusal("--oidc-config-file has no issuer with the url " +
                        Excerpt(token->issuer()));
  }
  RETURN_IF_ERROR(caller.status());
  response->set_user(base::AsUtf8(caller->user));
  response->mutable_roles()->Assign(caller->outside_roles.begin(), caller->outside_roles.end());
  if (const auto* const local = users.Find(caller->user); local != nullptr && !caller->is_outside())
    *response->mutable_roles() = local->record.roles();
  return absl::OkStatus();
}

}  // namespace

SignOnService::SignOnService(const Verifier* verifier) : verifier_(verifier) {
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

void SignOnService::Register(const Callers* callers, const State* state, MethodRegistry* registry) {
  const auto who_am_i = [=, this](const rpc::Call& call, const auto&, const rpc::UnaryDone& done) {
    datum::signon::WhoAmIResponse response;
    rpc::Reply(done, Describe(call, *callers, *state->auth(), *verifier_, &response), response);
  };
  registry->AddUnary(kWhoAmI, rpc::TypedUnary<datum::signon::WhoAmIRequest>(who_am_i));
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

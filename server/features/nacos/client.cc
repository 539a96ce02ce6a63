// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/client.h"

#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/utf8.h"
#include "proto/etcd/rpc.pb.h"
#include "server/api/permit_only.h"
#include "server/limits/request_limits.h"
#include "server/replica/errors.h"

namespace nacos {
namespace {

std::string HashOf(const std::string& user, const std::string& password) {
  return base::HmacSha256(absl::StrCat(user.size(), ":", user), password);
}

}  // namespace

std::optional<std::string> KnownPasswords::TokenOf(const std::string& user,
                                                   const std::string& password) const {
  const std::string hash = HashOf(user, password);
  const std::lock_guard lock(mutex_);
  const auto found = tokens_.find(hash);
  return found == tokens_.end() ? std::nullopt : std::optional(found->second);
}

void KnownPasswords::Add(const std::string& user, const std::string& password, std::string token) {
  const std::string hash = HashOf(user, password);
  const std::lock_guard lock(mutex_);
  if (tokens_.size() >= kTokensMax) tokens_.clear();
  tokens_[hash] = std::move(token);
}

class Client::InnerCall final : public rpc::Call {
 public:
  InnerCall(std::shared_ptr<const Client> client, Method method, std::string token)
      : client_(std::move(client)), method_(method), token_(std::move(token)) {}

  std::string_view method() const override { return method_.path; }
  std::optional<std::string_view> Metadata(std::string_view name) const override {
    if (method_.only_permits && name == server::kPermitOnlyMetadata) return "1";
    if (!method_.is_counted && name == server::kUncountedMetadata) return "1";
    if (name != "token" || token_.empty()) return std::nullopt;
    return token_;
  }
  // The server's own timeout ends the call.
  base::TimePoint deadline() const override { return base::kForever; }
  bool cancelled() const override { return false; }
  std::string peer() const override { return client_->peer_; }
  std::shared_ptr<const rpc::Certificate> certificate() const override {
    return client_->certificate_;
  }
  std::shared_ptr<rpc::MemoryAccount> account() const override { return client_->account_; }
  bool may_use_margin() const override { return method_.room != Room::kQuota; }

 private:
  const std::shared_ptr<const Client> client_;
  const Method method_;
  const std::string token_;
};

Client::Client(const Backend* backend, const rpc::Call& origin, Credentials credentials,
               Counting counting)
    : backend_(*backend),
      peer_(origin.peer()),
      certificate_(origin.certificate()),
      account_(origin.account()),
      credentials_(backend->tickets.Open(std::move(credentials))),
      counting_(counting) {}

std::string Client::address() const { return AddressOfPeer(peer_); }

void Client::LogIn(Done<std::string> done) const {
  const absl::Status wrong = absl::UnauthenticatedError("user not found!");
  if (!base::IsUtf8(credentials_.user) || !base::IsUtf8(credentials_.password)) return done(wrong);
  etcdserverpb::AuthenticateRequest request;
  request.set_name(credentials_.user);
  request.set_password(credentials_.password);
  SendWith("", {"/etcdserverpb.Auth/Authenticate"}, request.SerializeAsString(),
           [wrong, done = std::move(done)](const absl::Status& status, rpc::Answer answer) {
             if (absl::StrContains(status.message(), "authentication failed")) return done(wrong);
             if (!status.ok()) return done(status);
             const auto response =
                 rpc::Decode<etcdserverpb::AuthenticateResponse>(std::move(answer));
             if (!response.ok()) return done(response.status());
             done(response->token());
           });
}

bool Client::CountsNextCall() const {
  if (counting_ == Counting::kFirstCall) return !has_counted_.exchange(true);
  return counting_ == Counting::kEachCall;
}

void Client::Send(Method method, std::string request, rpc::UnaryDone done) const {
  method.is_counted = method.room != Room::kUncounted && CountsNextCall();
  const std::string_view path = method.path;
  if (path != kTxnMethod && path != kPutMethod)
    return SendNow(method, std::move(request), std::move(done));
  backend_.await_room([self = shared_from_this(), method, request = std::move(request),
                       done = std::move(done)]() mutable {
    self->SendNow(method, std::move(request), std::move(done));
  });
}

void Client::SendNow(Method method, std::string request, rpc::UnaryDone done) const {
  if (!credentials_.token.empty() || credentials_.user.empty()) {
    return SendWith(credentials_.token, method, std::move(request), std::move(done));
  }
  const auto log_in_and_send = [self = shared_from_this(), method, request, done] {
    self->LogIn([=](const absl::StatusOr<std::string>& token) {
      if (!token.ok()) return done(token.status(), "");
      self->backend_.passwords->Add(self->credentials_.user, self->credentials_.password, *token);
      self->SendWith(*token, method, request, done);
    });
  };
  // Authentication may be turned on while the call is under way.
  const bool is_off = !backend_.auth_enabled();
  const std::optional<std::string> token =
      is_off ? "" : backend_.passwords->TokenOf(credentials_.user, credentials_.password);
  if (!token) return log_in_and_send();
  SendWith(*token, method, std::move(request),
           [log_in_and_send, done, is_off](const absl::Status& status, rpc::Answer answer) {
             if (is_off ? IsRefusal(status) : absl::IsUnauthenticated(status))
               return log_in_and_send();
             done(status, std::move(answer));
           });
}

void Client::SendWith(std::string token, Method method, std::string request,
                      rpc::UnaryDone done) const {
  const auto* const handler = std::get_if<rpc::UnaryHandler>(backend_.methods->Find(method.path));
  if (handler == nullptr) return done(backend_.methods->UnknownMethod(method.path), "");
  const auto call = std::make_shared<InnerCall>(shared_from_this(), method, std::move(token));
  (*handler)(*call, std::move(request),
             [call, done = std::move(done)](absl::Status status, rpc::Answer answer) {
               // After FailedPrecondition, Nacos's clients would try all other members.
               if (absl::IsFailedPrecondition(status) && server::IsReviewRefusal(status)) {
                 status = absl::InvalidArgumentError(status.message());
               }
               done(std::move(status), std::move(answer));
             });
}

std::string AddressOfPeer(const std::string& peer) {
  const std::string host = peer.substr(0, peer.rfind(':'));
  std::string address = host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  // A dual-stack socket reports an IPv4 client with this prefix.
  if (address.starts_with("::ffff:")) address.erase(0, address.rfind(':') + 1);
  return address;
}

bool IsRefusal(const absl::Status& status) {
  return absl::IsPermissionDenied(status) || IsRefusalOfToken(status);
}

bool IsRefusalOfToken(const absl::Status& status) {
  return absl::IsUnauthenticated(status) ||
         absl::EndsWith(status.message(), "user name is empty") ||
         absl::EndsWith(status.message(), "revision of auth store is old");
}

std::string MessageFor(const absl::Status& error) {
  if (!IsRefusal(error) || !absl::StartsWith(error.message(), "etcdserver:"))
    return std::string(error.message());
  if (absl::IsPermissionDenied(error)) return "authorization failed!";
  // Whatever is wrong with a token, a new log-in mends it.
  return absl::EndsWith(error.message(), "user name is empty") ? "user not found!"
                                                               : "token expired!";
}

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "server/inspect_port.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/log_values.h"
#include "glog/logging.h"
#include "server/auth/root_request.h"
#include "server/http/respond.h"
#include "server/start/report.h"

namespace server {
namespace {

// The port opens only after this wait. The members of a new cluster wait briefly for each other,
// and scripts would take an open port for a ready member.
constexpr base::Duration kShortWait = std::chrono::seconds(1);

}  // namespace

void InspectPort::Follow(const start::Decision& decision, const start::Facts& facts,
                         const std::shared_ptr<const store::AuthView>& users) {
  using start::Action;
  if (decision.opens_alone || decision.action == Action::kTakeOver ||
      decision.action == Action::kOpen || decision.action == Action::kFollow)
    server_ = nullptr;
  if (decision.action != Action::kWait) return;
  if (!waits_since_) waits_since_ = around_.clock->Now();
  if (around_.clock->Now() < *waits_since_ + kShortWait) return;
  {
    const std::lock_guard lock(mutex_);
    report_ = facts.directory.has_data && users == nullptr
                  ? absl::PermissionDeniedError(
                        "datum: this member cannot read its users; ask another one")
                  : start::ReportOf(facts);
    users_ = facts.contents && facts.contents->has_authentication() ? users : nullptr;
  }
  if (server_ != nullptr) return;
  rpc::ServerOptions options;
  options.name = "inspect";
  options.refuses_http2 = true;
  options.addresses = AddressesOf(around_.config.listen_client_urls, around_.tls.for_clients,
                                  [this](const std::shared_ptr<rpc::HttpExchange>& exchange) {
                                    Answer(exchange.get());
                                    return IgnoreBody();
                                  });
  auto started = rpc::Server::Start(options, &no_methods_, around_.clock);
  LOG_IF_EVERY_N(WARNING, !started.ok(), 100)
      << "client port not opened error=" << base::Quoted(started.status().message());
  if (started.ok()) server_ = *std::move(started);
}

void InspectPort::Answer(rpc::HttpExchange* exchange) const {
  if (exchange->request().path != "/datum/waiting")
    return RespondText(exchange, 503, "this member waits; `datumctl inspect` says why\n");
  std::unique_lock lock(mutex_);
  const auto report = report_;
  const auto users = users_;
  lock.unlock();
  if (users != nullptr &&
      !IsFromRoot(exchange->request(), *users, around_.config.client_tls.client_cert_auth))
    return RespondText(exchange, 401,
                       "datum: a member that waits needs the password or the certificate of root");
  if (!report.ok()) return RespondText(exchange, 403, std::string(report.status().message()));
  Respond(exchange, 200, {{"content-type", "application/protobuf"}}, report->SerializeAsString());
}

}  // namespace server

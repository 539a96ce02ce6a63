// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/feature.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "glog/logging.h"
#include "server/app_options.h"

namespace server {
namespace {

std::vector<std::string> TicketSecretsOf(const LocalMember& member) {
  // Older members seal and open without a secret.
  std::vector<std::string> secrets = {OwnBuild(false).secret, ""};
  if (member.storage->machine->format() < store::kFormatOfTicketSecrets)
    secrets[0].swap(secrets[1]);
  for (const auto& [id, traffic] : member.peers.traffic()) {
    if (const auto build = member.peers.BuildOf(id)) secrets.push_back(build->secret);
  }
  return secrets;
}

std::unique_ptr<nacos::Frontend> NacosFrontendOf(LocalMember* member, ClientCalls* calls,
                                                 const Tokens* tokens) {
  if (member->config.nacos_listen_urls.empty()) return nullptr;
  // Clients are told half of a token's lifetime, because they log in again late, and one refusal
  // silences them for a minute.
  const base::Duration ttl = tokens == nullptr ? std::chrono::minutes(1) : tokens->lifetime() / 2;
  auto frontend = std::make_unique<nacos::Frontend>(nacos::Frontend::Parts{
      .gate = &calls->gate,
      .state = &member->state,
      .clock = &member->clock,
      .methods = &calls->registry,
      .run_long = [calls](const std::string& peer,
                          auto job) { calls->long_work.Post(peer, std::move(job)); },
      .token_ttl = std::chrono::ceil<std::chrono::seconds>(ttl),
      .secrets = [member] { return TicketSecretsOf(*member); },
      .check_open = [calls] { return calls->CheckOpen(); },
      .leases = &member->leases,
      .members = member->SurveyParts(),
      .cache_bytes = member->config.queue_bytes,
      .probe_networks = member->config.nacos_probe_networks,
      .space = {static_cast<int64_t>(member->config.quota_backend_bytes),
                !member->config.auto_compaction_retention.empty()}});
  member->Observe({.on_commit = std::bind_front(&nacos::Frontend::OnCommit, frontend.get()),
                   .on_installed = std::bind_front(&nacos::Frontend::OnInstalled, frontend.get())});
  calls->AddCheck([checked = frontend.get()] { checked->Check(); });
  return frontend;
}

std::vector<std::string> NacosGrpcUrls(const Config& config) {
  std::vector<std::string> urls;
  for (const std::string& url : config.nacos_listen_urls) {
    const HostPort parsed = ParseUrl(url).value();
    urls.push_back(absl::StrCat(parsed.has_tls() ? "https://" : "http://", parsed.host, ":",
                                parsed.port + kNacosGrpcOffset));
  }
  return urls;
}

class NacosFeature final : public Feature {
 public:
  NacosFeature(const FeatureHost& host, FeatureLinks* links)
      : host_(host), frontend_(NacosFrontendOf(host.member, host.calls, host.tokens)) {
    if (frontend_ != nullptr)
      links->list_listeners = std::bind_front(&nacos::Frontend::ListListeners, frontend_.get());
  }

  void AddPorts(std::vector<rpc::ServerAddress>* addresses) const override {
    if (frontend_ == nullptr) return;
    const Config& config = host_.member->config;
    const auto& tls = host_.member->tls.for_clients;
    for (rpc::ServerAddress& address : AddressesOf(
             config.nacos_listen_urls, tls, host_.router->ForKnownHosts(frontend_->http()))) {
      address.grpc = false;
      addresses->push_back(std::move(address));
    }
    for (rpc::ServerAddress& address : AddressesOf(NacosGrpcUrls(config), tls, nullptr)) {
      address.registry = &frontend_->grpc();
      addresses->push_back(std::move(address));
    }
  }

  void Start() override {
    const Config& config = host_.member->config;
    LOG_IF(INFO, frontend_ != nullptr)
        << "serving nacos clients http_urls=" << absl::StrJoin(config.nacos_listen_urls, ",")
        << " grpc_urls=" << absl::StrJoin(NacosGrpcUrls(config), ",");
  }

  void BeginStop() override {
    if (frontend_ != nullptr) frontend_->BeginStop();
  }

  void FinishStop() override {
    if (frontend_ != nullptr) frontend_->FinishStop();
  }

  void WriteMetrics(MetricsPage* page) const override { WriteNacosMetrics(frontend_.get(), page); }

 private:
  const FeatureHost host_;
  // Null without --nacos-listen-urls.
  const std::unique_ptr<nacos::Frontend> frontend_;
};

}  // namespace

std::unique_ptr<Feature> MakeNacosFeature(const FeatureHost& host, FeatureLinks* links) {
  return std::make_unique<NacosFeature>(host, links);
}

void WriteNacosMetrics(const nacos::Frontend* frontend, MetricsPage* page) {
  const nacos::Frontend::Counts counts =
      frontend != nullptr ? frontend->counts() : nacos::Frontend::Counts();
  MetricsPage::Metric services = page->Gauge("datum_nacos_services", "Nacos's services.");
  if (frontend != nullptr) services.Add(static_cast<double>(counts.services));
  MetricsPage::Metric instances = page->Gauge(
      "datum_nacos_instances",
      "The instances of all services, by their `state`: healthy, unhealthy or offline.");
  for (const auto& [state, count] : counts.instances)
    instances.Add(static_cast<double>(count), {{"state", state}});
  MetricsPage::Metric probes =
      page->Counter("datum_nacos_probes_total",
                    "This member's probes of instances, by their `result`: passed or failed.");
  for (const auto& [result, count] : counts.probes)
    probes.Add(static_cast<double>(count), {{"result", result}});
}

}  // namespace server

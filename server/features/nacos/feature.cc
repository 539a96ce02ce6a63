// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/feature.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/free_pages.h"
#include "base/log_values.h"
#include "base/thread_pool.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/app_options.h"
#include "server/features/nacos/admin/admin.h"
#include "server/features/nacos/client.h"
#include "server/features/nacos/config_cache.h"
#include "server/features/nacos/config_routes.h"
#include "server/features/nacos/grpc_routes.h"
#include "server/features/nacos/http_routes.h"
#include "server/features/nacos/listening.h"
#include "server/features/nacos/needed_keys.h"
#include "server/features/nacos/session.h"
#include "server/features/nacos/trimmer.h"
#include "server/replica/errors.h"
#include "store/format/state_format.h"

namespace nacos {
namespace {

constexpr size_t kBlockingThreads = 8;
constexpr size_t kBlockingJobsMax = 10'000;

std::string StoredHash(const server::State* state, const std::string& name) {
  const auto users = state->auth();
  const auto* const user = users->Find(name);
  return user == nullptr ? "" : user->record.password();
}

std::vector<std::string> TicketSecretsOf(const server::LocalMember& member) {
  // Older members seal and open without a secret.
  std::vector<std::string> secrets = {server::OwnBuild(false).secret, ""};
  if (member.storage->machine->format() < store::kFormatOfTicketSecrets)
    secrets[0].swap(secrets[1]);
  for (const auto& [id, traffic] : member.peers.traffic()) {
    if (const auto build = member.peers.BuildOf(id)) secrets.push_back(build->secret);
  }
  return secrets;
}

// The server announces half of a token's lifetime. Nacos's clients log in again late, and they
// pause for a minute after one refusal.
std::chrono::seconds TokenTtlOf(const server::Tokens* tokens) {
  if (tokens == nullptr) return std::chrono::minutes(1);
  return std::chrono::ceil<std::chrono::seconds>(tokens->lifetime() / 2);
}

std::vector<std::string> GrpcUrlsOf(const server::Config& config) {
  std::vector<std::string> urls;
  for (const std::string& url : config.nacos_listen_urls) {
    const server::HostPort parsed = server::ParseUrl(url).value();
    urls.push_back(absl::StrCat(parsed.has_tls() ? "https://" : "http://", parsed.host, ":",
                                parsed.port + server::kNacosGrpcOffset));
  }
  return urls;
}

// Owns and connects all parts that serve Nacos's clients.
class Frontend final : public server::Feature {
 public:
  Frontend(const server::FeatureHost& host, server::FeatureLinks* links);

  void AddPorts(std::vector<rpc::ServerAddress>* addresses) const override;
  void Start() override;
  void BeginStop() override;
  void FinishStop() override;
  void WriteMetrics(server::MetricsPage* page) const override {
    server::WriteNacosMetrics(&naming_, page);
  }

 private:
  enum class Rule { kUnknown, kAsked, kExists };

  // Adds the listeners of a configuration's key, or of a service's prefix, to `list`.
  void ListListeners(std::string key, int entries_max, datum::console::MemberWatchers list,
                     const std::function<void(const datum::console::MemberWatchers&)>& done);

  // For the apply thread.
  void OnCommit(std::span<const store::WriteOperation> batch);
  void OnInstalled();

  // Runs several times in each election timeout, on one thread.
  void Check();
  absl::Status CheckServing() const;
  // Gives configurations Nacos's 30 days of history, unless a retention rule covers them.
  void AddRetentionRule();

  const server::FeatureHost host_;
  const server::Config& config_ = host_.member->config;
  const server::Gate* const gate_ = &host_.calls->gate;
  const server::State* const state_ = &host_.member->state;
  const std::chrono::seconds token_ttl_ = TokenTtlOf(host_.tokens);
  const int64_t quota_bytes_ = static_cast<int64_t>(config_.quota_backend_bytes);
  KnownPasswords passwords_;
  std::atomic<uint64_t> config_changes_ = 0;
  ConfigCache configs_;
  const Backend backend_;
  Listening listening_;
  Naming naming_;
  NeededKeys needed_keys_;
  Trimmer trimmer_;
  Sessions sessions_;
  HttpRoutes http_;
  GrpcRoutes grpc_;
  std::atomic<Rule> rule_ = Rule::kUnknown;
  // Declared last, because its jobs use the others.
  base::ThreadPool threads_;
};

Frontend::Frontend(const server::FeatureHost& host, server::FeatureLinks* links)
    : host_(host),
      // The cache of services has the full size. This cache gets half of it on top.
      configs_(config_.queue_bytes / 2),
      backend_{
          .methods = &host.calls->registry.handlers(),
          .clock = &host.member->clock,
          .passwords = &passwords_,
          .request_bytes_max = gate_->options().max_request_bytes,
          .auth_enabled = [this] { return state_->auth_enabled(); },
          .rights = [this] { return state_->auth(); },
          .check_serving = [this] { return CheckServing(); },
          .run_long = [this](const std::string& peer,
                             auto job) { host_.calls->long_work.Post(peer, std::move(job)); },
          .run_blocking =
              [this](auto job) {
                return threads_.Post(std::bind_front(base::RunAndReleasePages, std::move(job)));
              },
          .tickets = {std::bind_front(StoredHash, state_), [this] { return gate_->CalendarMs(); },
                      token_ttl_, [this] { return TicketSecretsOf(*host_.member); }},
          .config_changes = [this] { return config_changes_.load(); },
          .configs = &configs_,
          .await_room = [this](auto write) { trimmer_.AwaitRoom(std::move(write)); }},
      listening_(gate_, state_, &host.calls->registry),
      naming_({&backend_, gate_, state_, &host.member->leases, token_ttl_, quota_bytes_,
               std::bind_front(&NeededKeys::Gather, &needed_keys_)},
              config_.queue_bytes, config_.nacos_probe_networks),
      needed_keys_(host.member->SurveyParts(),
                   std::bind_front(&Registrar::ListNeeds, &naming_.registrar)),
      trimmer_(&backend_, gate_, state_,
               {quota_bytes_, !config_.auto_compaction_retention.empty()}),
      sessions_(&backend_,
                [this](const std::shared_ptr<Session>& closed) {
                  listening_.Drop(closed);
                  naming_.Drop(closed);
                }),
      http_(&backend_),
      grpc_(&backend_, &sessions_),
      threads_("nacos", kBlockingThreads, kBlockingJobsMax) {
  AddConfigRoutes(&listening_, token_ttl_, &http_);
  AddAdminRoutes(&http_);
  AddConfigMessages(&listening_, &grpc_);
  AddServerCheck(gate_, &grpc_);
  AddNamingMessages(&naming_, &grpc_);
  for (const auto add : {AddInstanceRoutes, AddOverlayRoutes, AddServiceRoutes, AddCatalogRoutes,
                         AddPrometheusRoutes})
    add(&naming_, &http_);
  host.member->Observe({.on_commit = std::bind_front(&Frontend::OnCommit, this),
                        .on_installed = std::bind_front(&Frontend::OnInstalled, this)});
  host.calls->AddCheck([this] { Check(); });
  links->list_listeners = std::bind_front(&Frontend::ListListeners, this);
}

void Frontend::AddPorts(std::vector<rpc::ServerAddress>* addresses) const {
  const auto& tls = host_.member->tls.for_clients;
  const auto open = [this](const std::shared_ptr<rpc::HttpExchange>& exchange) {
    return http_.Open(exchange);
  };
  for (rpc::ServerAddress& address :
       server::AddressesOf(config_.nacos_listen_urls, tls, host_.router->ForKnownHosts(open))) {
    address.grpc = false;
    addresses->push_back(std::move(address));
  }
  for (rpc::ServerAddress& address : server::AddressesOf(GrpcUrlsOf(config_), tls, nullptr)) {
    address.registry = &grpc_.methods();
    addresses->push_back(std::move(address));
  }
}

void Frontend::Start() {
  LOG(INFO) << "serving nacos clients http_urls=" << absl::StrJoin(config_.nacos_listen_urls, ",")
            << " grpc_urls=" << absl::StrJoin(GrpcUrlsOf(config_), ",");
}

void Frontend::ListListeners(
    std::string key, int entries_max, datum::console::MemberWatchers list,
    const std::function<void(const datum::console::MemberWatchers&)>& done) {
  if (!key.starts_with(kServicePrefix))
    return listening_.List(std::move(key), entries_max, std::move(list), done);
  naming_.subscriptions.List(std::move(key), entries_max, std::move(list), done);
}

void Frontend::OnCommit(std::span<const store::WriteOperation> batch) {
  for (const store::WriteOperation& write : batch) {
    if (write.family != store::Family::kDatum || !write.key.starts_with(kConfigPrefix)) continue;
    configs_.Outdate(write.key);
    ++config_changes_;
  }
  listening_.OnCommit(batch);
  naming_.OnCommit(batch);
  trimmer_.OnCommit(batch);
}

void Frontend::OnInstalled() {
  configs_.OutdateAll();
  ++config_changes_;
  listening_.OnInstalled();
  naming_.OnInstalled();
}

// Clients wait many seconds for a silent member, but leave at once if the member refuses them.
absl::Status Frontend::CheckServing() const {
  if (gate_->stopping()) return server::ErrorStatus(server::WireError::kStopped);
  if (gate_->LeaderIsGone()) return server::ErrorStatus(server::WireError::kNoLeader);
  const absl::Status served = gate_->CheckServed();
  return served.ok() ? host_.calls->CheckOpen() : absl::UnavailableError(served.message());
}

void Frontend::Check() {
  const absl::Status serving = CheckServing();
  sessions_.Check(serving);
  if (!serving.ok()) return listening_.EndAll(serving);
  if (rule_ == Rule::kUnknown) AddRetentionRule();
}

void Frontend::BeginStop() {
  sessions_.Check(server::ErrorStatus(server::WireError::kStopped));
  listening_.Stop();
  naming_.Stop();
  needed_keys_.survey().BeginStop();
  trimmer_.Stop();
}

void Frontend::FinishStop() {
  threads_.Stop();
  needed_keys_.survey().FinishStop();
  trimmer_.Join();
}

void Frontend::AddRetentionRule() {
  if (gate_->options().format() < store::kFormatOfHistory) return;
  rule_ = Rule::kAsked;
  const base::TimePoint deadline = gate_->Now() + gate_->options().request_timeout;
  // The rules must be current, or this could replace one that an administrator has set.
  gate_->replica().ReadIndex(deadline, [this, deadline](raft::ReadOutcome outcome) {
    bool is_covered = false;
    const absl::Status read = state_->WithView([&](const std::shared_ptr<const store::View>& view) {
      is_covered = std::ranges::any_of(view->retention->rules(), [](const auto& state) {
        return std::string_view(kConfigPrefix).starts_with(state.rule().prefix());
      });
      return absl::OkStatus();
    });
    if (outcome != raft::ReadOutcome::kReady || !read.ok() || is_covered) {
      rule_ = is_covered ? Rule::kExists : Rule::kUnknown;
      return;
    }
    etcdserverpb::InternalRaftRequest command;
    command.set_by_server(true);
    *command.mutable_retention()->mutable_set()->mutable_rule() = DefaultRule();
    gate_->replica().Publish(
        command.SerializeAsString(), deadline, [this](const raft::PublishOutcome& end) {
          const bool is_applied = end.kind == raft::PublishOutcome::Kind::kApplied;
          LOG_IF(WARNING, is_applied && !end.result.status.ok())
              << "no retention rule for nacos error=" << base::Quoted(end.result.status.message());
          rule_ = is_applied ? Rule::kExists : Rule::kUnknown;
        });
  });
}

// Stands in for the frontend without --nacos-listen-urls.
class NoFrontend final : public server::Feature {
 public:
  void WriteMetrics(server::MetricsPage* page) const override {
    server::WriteNacosMetrics(nullptr, page);
  }
};

}  // namespace
}  // namespace nacos

namespace server {

std::unique_ptr<Feature> MakeNacosFeature(const FeatureHost& host, FeatureLinks* links) {
  if (host.member->config.nacos_listen_urls.empty()) return std::make_unique<nacos::NoFrontend>();
  return std::make_unique<nacos::Frontend>(host, links);
}

void WriteNacosMetrics(const nacos::Naming* naming, MetricsPage* page) {
  const nacos::Census census = naming != nullptr ? naming->janitor.census() : nacos::Census();
  MetricsPage::Metric services = page->Gauge("datum_nacos_services", "Nacos's services.");
  if (naming != nullptr) services.Add(static_cast<double>(census.services));
  MetricsPage::Metric instances = page->Gauge(
      "datum_nacos_instances",
      "The instances of all services, by their `state`: healthy, unhealthy or offline.");
  if (naming != nullptr) {
    instances.Add(static_cast<double>(census.healthy), {{"state", "healthy"}});
    instances.Add(static_cast<double>(census.offline), {{"state", "offline"}});
    instances.Add(static_cast<double>(census.unhealthy), {{"state", "unhealthy"}});
  }
  MetricsPage::Metric probes =
      page->Counter("datum_nacos_probes_total",
                    "This member's probes of instances, by their `result`: passed or failed.");
  if (naming != nullptr) {
    probes.Add(static_cast<double>(naming->prober.failed()), {{"result", "failed"}});
    probes.Add(static_cast<double>(naming->prober.passed()), {{"result", "passed"}});
  }
}

}  // namespace server

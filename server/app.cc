// SPDX-License-Identifier: Apache-2.0

#include "server/app.h"

#include <cstdint>
#include <iostream>
#include <optional>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/pause.h"
#include "base/status.h"
#include "glog/logging.h"
#include "server/api/inspect_method.h"
#include "server/app_options.h"
#include "server/backups/offline_state.h"
#include "server/backups/plain_backup.h"
#include "server/config/flags.h"
#include "server/disk/newer_data.h"
#include "server/inspect_port.h"
#include "server/joining_port.h"
#include "server/member_health.h"
#include "server/metrics/debug_vars.h"
#include "server/parts/metrics_parts.h"
#include "server/start/host/dry_run.h"
#include "server/start/host/start.h"
#include "server/start/takeover/preparation.h"
#include "server/start/takeover/standings.h"

namespace server {
namespace {

// When the server stops, open calls may take this long to end.
constexpr base::Duration kStopGrace = std::chrono::seconds(1);
constexpr base::Duration kDrainPatience = std::chrono::milliseconds(250);
// The calls of a standby only read, and a promotion may be waiting.
constexpr base::Duration kStandbyStopGrace = std::chrono::milliseconds(200);

HealthSources ProbesOf(LocalMember* member, const RivalWatch* rivals) {
  HealthSources sources = HealthOf(&member->replica, &member->state, &member->clock,
                                   &member->start_tasks, member->config.learner_serves);
  sources.waits_for_restarts = [=] { return rivals->waits_for_restarts(); };
  return sources;
}

}  // namespace

App::App(const Config& config, std::unique_ptr<Storage> storage, TlsContexts tls,
         const std::shared_ptr<const Tokens>& tokens, const oidc::Settings& issuers,
         std::unique_ptr<Logger> audit_log, PreparedArchive archive, start::Notes notes,
         Signals signals)
    : free_pages_(config.memory_bytes),
      member_(config, std::move(storage), std::move(tls), [this, signals] { OnEnd(signals); }),
      calls_(&member_, tokens, issuers, std::move(audit_log)),
      services_(&member_, &calls_),
      archiving_(&member_, &calls_, std::move(archive),
                 std::bind_front(signals.restart, base::Duration::zero())),
      auto_membership_(AutoMembership::Of(&member_)),
      rivals_({&member_, &calls_.gate, [this] { return services_.format_raises_soon(); },
               std::bind_front(signals.restart, base::Duration::zero())},
              std::move(notes)),
      probes_(ProbesOf(&member_, &rivals_)),
      gateway_(GatewayOptionsOf(config, &member_.state, &calls_.long_work), &calls_.registry,
               &member_.clock),
      router_({config.cors, config.host_whitelist}, &probes_,
              config.enable_grpc_gateway ? &gateway_ : nullptr),
      announcer_(&member_, &calls_, &services_, &features_, std::move(signals.ready)) {
  features_ = MakeFeatures({&member_, &calls_, &services_, &router_, tokens.get()});
  // The parts have taken what they need of it, and the log's tail can be large.
  member_.storage->start = {};
  calls_.AddCheck([this] { gateway_.EndOverdue(); });
  calls_.registry.AddUnary(kInspectMethod,
                           [this](const rpc::Call&, const std::string&, rpc::UnaryDone done) {
                             rivals_.Inspect(std::move(done));
                           });
  calls_.Seal();
  RegisterStanding(&member_.peer_registry, [this] {
    const PeerIdentity& self = member_.peers.identity();
    return StandingOfServing(self.cluster_id, self.self, member_.state.membership(),
                             member_.storage->FirstState());
  });
  ServerMetrics::Parts measured =
      MetricsPartsOf(&member_, &calls_, &services_, &archiving_, &listeners_, &probes_);
  measured.history_conflict = [this] { return rivals_.hears_rival(); };
  measured.write_features = [this](MetricsPage* page) {
    for (const auto& feature : features_) feature->WriteMetrics(page);
  };
  member_.metrics.Serve(std::move(measured));
  router_.Add("/metrics", {Port::kClient, Port::kMetrics}, Router::Methods::kAny,
              calls_.long_work.TakePage(member_.metrics.Handler()));
  router_.Add("/debug/vars", {Port::kClient}, Router::Methods::kGet,
              DebugVarsHandler(&member_.replica));
}

absl::StatusOr<std::unique_ptr<App>> App::Start(Config config, Signals signals,
                                                base::Duration pause) {
  const base::SystemClock clock;
  const base::TimePoint began = clock.Now();
  RETURN_IF_ERROR(CheckNoNewerData(config.data_dir));
  ASSIGN_OR_RETURN(const TlsContexts tls, LoadTls(config));
  ASSIGN_OR_RETURN(const auto tokens,
                   OpenTokens(config.auth_token, std::chrono::seconds(config.auth_token_ttl_s)));
  ASSIGN_OR_RETURN(const oidc::Settings issuers, oidc::ReadSettings(config.oidc_config_file));
  ASSIGN_OR_RETURN(auto audit_log, OpenAuditLog(config));
  ASSIGN_OR_RETURN(auto joining_port, JoiningPort::Open(config, tls, &clock));
  for (; clock.Now() < began + pause; base::Pause(std::chrono::milliseconds(50))) {
    if (signals.stop_asked()) return absl::CancelledError("ended after its removal");
  }
  ASSIGN_OR_RETURN(ArchiveStores stores, ArchiveStores::Open(config));
  Listeners::Reserved reserved;
  const start::Surroundings around = {
      config, tls, &clock, stores.of_member().get(), signals.stop_asked, signals.takes_over};
  InspectPort inspect_port(&around);
  const auto show = [&](const start::Decision& decision, const start::Facts& facts,
                        const auto& users) {
    if (decision.action == start::Action::kWait) reserved = nullptr;
    inspect_port.Follow(decision, facts, users);
    // A refused gRPC client pauses for a second or more. But one that waits tries no other member.
    if (decision.opens_alone && reserved == nullptr) reserved = Listeners::Reserve(config, tls);
    if (!decision.opens_alone && decision.action != start::Action::kOpen) reserved = nullptr;
    if (joining_port != nullptr)
      joining_port->Show(decision.waits_for_restarts, decision.notes.has_rival());
  };
  ASSIGN_OR_RETURN(start::Started started, start::RunStart(around, show));
  ASSIGN_OR_RETURN(auto archive, PrepareArchive(std::move(stores), started.is_standby, &config,
                                                signals.stop_asked));
  auto opened = Storage::Open(config);
  if (!opened.ok())
    return started.is_standby ? opened.status()
                              : start::WithAdvice(around, started.facts, opened.status());
  std::unique_ptr<Storage> storage = *std::move(opened);
  // A restored cluster gets the newest format also if its first member restarts before others join.
  const store::Ancestry& ancestry = started.facts.roster().ancestry();
  storage->began_cluster |= ancestry.voters_awaited() > 0 && ancestry.id() == 0;
  KeepEtcdOut(config.data_dir);
  // All entries in the log of a standby are committed.
  if (config.IsStandby()) ApplyEntries(storage->start.tail, storage->machine.get());
  const auto took =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock.Now() - began).count();
  LOG(INFO) << "data loaded member=" << config.name
            << " id=" << base::Hex(storage->identity().member_id())
            << " cluster=" << base::Hex(storage->identity().cluster_id())
            << " data_dir=" << config.data_dir << " duration_ms=" << took << " " << storage->found;
  for (const std::string& flag : storage->ignored_flags) LOG(WARNING) << flag;
  const std::function<bool()> stop_asked = signals.stop_asked;
  std::unique_ptr<App> app(new App(config, std::move(storage), tls, tokens, issuers,
                                   std::move(audit_log), std::move(archive),
                                   std::move(started.facts.directory.notes), std::move(signals)));
  app->etcd_lock_ = std::move(started.etcd_lock);
  RETURN_IF_ERROR(app->StartArchiving(stop_asked));
  if (app->archiving_.restarts()) return app;
  joining_port = nullptr;  // frees its addresses for the next server
  RETURN_IF_ERROR(app->StartParts(std::move(reserved)));
  return app;
}

absl::Status App::DryRun(const Config& config, const std::function<bool()>& stop_asked) {
  const base::SystemClock clock;
  RETURN_IF_ERROR(CheckNoNewerData(config.data_dir));
  // Automatic certificates would go into the data directory.
  Config elsewhere = config;
  std::shared_ptr<const std::string> scratch;
  if (config.client_tls.auto_tls || config.peer_tls.auto_tls) {
    ASSIGN_OR_RETURN(scratch, MakeScratchDirectory());
    elsewhere.data_dir = *scratch;
  }
  ASSIGN_OR_RETURN(const TlsContexts tls, LoadTls(elsewhere));
  RETURN_IF_ERROR(
      OpenTokens(config.auth_token, std::chrono::seconds(config.auth_token_ttl_s)).status());
  RETURN_IF_ERROR(oidc::ReadSettings(config.oidc_config_file).status());
  ASSIGN_OR_RETURN(ArchiveStores stores, ArchiveStores::Open(config));
  return start::DescribeStart({config, tls, &clock, stores.of_member().get(), stop_asked},
                              &std::cout);
}

absl::Status App::StartArchiving(const std::function<bool()>& stop_asked) {
  // It needs the background work while it catches up.
  if (member_.config.IsStandby()) member_.Start();
  archiving_.Start();
  while (!archiving_.role().MayServe() && !archiving_.restarts()) {
    if (stop_asked()) return absl::CancelledError("ended before the standby has caught up");
    base::Pause(std::chrono::milliseconds(10));
  }
  return absl::OkStatus();
}

absl::Status App::StartParts(Listeners::Reserved reserved) {
  // The ports open first, because a member that cannot be reached must not start elections.
  RETURN_IF_ERROR(
      listeners_.Open(&member_, &calls_.registry, router_, features_, std::move(reserved)));
  if (!member_.config.IsStandby()) member_.Start();
  const Config& config = member_.config;
  LOG(INFO) << "listening member=" << config.name
            << " client_urls=" << absl::StrJoin(config.listen_client_urls, ",")
            << " peer_urls=" << absl::StrJoin(config.listen_peer_urls, ",");
  calls_.Start();
  services_.Start();
  for (const auto& feature : features_) feature->Start();
  announcer_.Start();
  rivals_.Start();
  if (auto_membership_ != nullptr) auto_membership_->Start();
  return absl::OkStatus();
}

void App::OnEnd(const Signals& signals) const {
  const bool was_removed = auto_membership_ != nullptr && why_ended() == kRemovedText;
  if (const auto pause = was_removed ? auto_membership_->PauseAfterRemoval() : std::nullopt) {
    LOG(WARNING) << "member joins again unless it is stopped in_s="
                 << *pause / std::chrono::seconds(1);
    signals.restart(*pause);
  } else if (signals.end) {
    signals.end();
  }
}

void App::Stop() {
  if (std::exchange(stopped_, true)) return;
  const bool is_standby = member_.config.IsStandby();
  // First, so that a promotion has responded before the grace begins.
  if (is_standby) archiving_.Stop();
  member_.HandOver();
  // Before any part refuses calls or ends streams, so that clients open those elsewhere.
  if (!is_standby) listeners_.Drain(kDrainPatience);

  announcer_.Stop();
  rivals_.Stop();
  if (auto_membership_ != nullptr) auto_membership_->Stop();
  services_.BeginStop();
  calls_.BeginStop();
  for (size_t i = features_.size(); i-- > 0;) features_[i]->BeginStop();
  member_.BeginStop();

  listeners_.Close(&member_, is_standby ? kStandbyStopGrace : kStopGrace, [&] {
    if (!is_standby) archiving_.Stop();
  });

  announcer_.Join();
  rivals_.Join();
  if (auto_membership_ != nullptr) auto_membership_->Join();
  for (size_t i = features_.size(); i-- > 0;) features_[i]->FinishStop();
  calls_.FinishStop();
  services_.FinishStop();
  member_.FinishStop();
  calls_.DrainAuditLog(kStopGrace);
  const store::KvMachine& machine = *member_.storage->machine;
  LOG(INFO) << "stopped member=" << member_.config.name
            << " applied_index=" << machine.applied().index << " revision=" << machine.revision();
}

std::string App::Leave() {
  const bool says_goodbye = auto_membership_ != nullptr && why_ended().empty();
  if (says_goodbye) auto_membership_->SayGoodbye();
  Stop();
  return says_goodbye && why_ended() == kRemovedText ? "" : why_ended();
}

App::~App() { Stop(); }

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/frontend.h"

#include <algorithm>
#include <utility>

#include "base/free_pages.h"
#include "base/log_values.h"
#include "glog/logging.h"
#include "proto/etcd/raft_internal.pb.h"
#include "server/features/nacos/admin/admin.h"
#include "server/features/nacos/config_routes.h"
#include "server/features/nacos/naming/naming.h"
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

}  // namespace

Frontend::Frontend(const Parts& parts)
    : gate_(parts.gate),
      state_(parts.state),
      check_open_(parts.check_open),
      configs_(parts.cache_bytes / 2),
      backend_{
          .methods = &parts.methods->handlers(),
          .clock = parts.clock,
          .passwords = &passwords_,
          .request_bytes_max = gate_->options().max_request_bytes,
          .auth_enabled = [this] { return state_->auth_enabled(); },
          .rights = [this] { return state_->auth(); },
          .check_serving = [this] { return CheckServing(); },
          .run_long = parts.run_long,
          .run_blocking =
              [this](auto job) {
                return threads_.Post(std::bind_front(base::RunAndReleasePages, std::move(job)));
              },
          .tickets = {std::bind_front(StoredHash, state_), [this] { return gate_->CalendarMs(); },
                      parts.token_ttl, parts.secrets},
          .config_changes = [this] { return config_changes_.load(); },
          .configs = &configs_,
          .await_room = [this](auto write) { trimmer_.AwaitRoom(std::move(write)); }},
      listening_(gate_, state_, parts.methods),
      naming_(std::make_unique<Naming>(
          NamingParts{&backend_, gate_, state_, parts.leases, parts.token_ttl,
                      parts.space.quota_bytes, std::bind_front(&NeededKeys::Gather, &needed_keys_)},
          parts.cache_bytes, parts.probe_networks)),
      needed_keys_(parts.members, std::bind_front(&Registrar::ListNeeds, &naming_->registrar)),
      trimmer_(&backend_, gate_, state_, parts.space),
      sessions_(&backend_,
                [this](const std::shared_ptr<Session>& closed) {
                  listening_.Drop(closed);
                  naming_->Drop(closed);
                }),
      http_(&backend_),
      grpc_(&backend_, &sessions_),
      threads_("nacos", kBlockingThreads, kBlockingJobsMax) {
  AddConfigRoutes(&listening_, parts.token_ttl, &http_);
  AddAdminRoutes(&http_);
  AddConfigMessages(&listening_, &grpc_);
  AddServerCheck(gate_, &grpc_);
  AddNamingMessages(naming_.get(), &grpc_);
  for (const auto add : {AddInstanceRoutes, AddOverlayRoutes, AddServiceRoutes, AddCatalogRoutes,
                         AddPrometheusRoutes})
    add(naming_.get(), &http_);
}

Frontend::~Frontend() = default;

void Frontend::ListListeners(
    std::string key, int entries_max, datum::console::MemberWatchers list,
    const std::function<void(const datum::console::MemberWatchers&)>& done) {
  if (!key.starts_with(kServicePrefix))
    return listening_.List(std::move(key), entries_max, std::move(list), done);
  naming_->subscriptions.List(std::move(key), entries_max, std::move(list), done);
}

void Frontend::OnCommit(std::span<const store::WriteOperation> batch) {
  for (const store::WriteOperation& write : batch) {
    if (write.family != store::Family::kDatum || !write.key.starts_with(kConfigPrefix)) continue;
    configs_.Outdate(write.key);
    ++config_changes_;
  }
  listening_.OnCommit(batch);
  naming_->OnCommit(batch);
  trimmer_.OnCommit(batch);
}

void Frontend::OnInstalled() {
  configs_.OutdateAll();
  ++config_changes_;
  listening_.OnInstalled();
  naming_->OnInstalled();
}

// Clients wait many seconds for a silent member, but leave at once if the member refuses them.
absl::Status Frontend::CheckServing() const {
  if (gate_->stopping()) return server::ErrorStatus(server::WireError::kStopped);
  if (gate_->LeaderIsGone()) return server::ErrorStatus(server::WireError::kNoLeader);
  const absl::Status served = gate_->CheckServed();
  return served.ok() ? check_open_() : absl::UnavailableError(served.message());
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
  naming_->Stop();
  needed_keys_.survey().BeginStop();
  trimmer_.Stop();
}

void Frontend::FinishStop() {
  threads_.Stop();
  needed_keys_.survey().FinishStop();
  trimmer_.Join();
}

Frontend::Counts Frontend::counts() const {
  const Census census = naming_->janitor.census();
  return {
      census.services,
      {{"healthy", census.healthy}, {"unhealthy", census.unhealthy}, {"offline", census.offline}},
      {{"passed", naming_->prober.passed()}, {"failed", naming_->prober.failed()}}};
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

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0

#include "server/app.h"

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/random.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/grpc/reflection.h"
#include "server/app_options.h"
#include "server/auth/guard.h"
#include "server/auth/token_reporter.h"
#include "server/config/flags.h"
#include "server/disk/forced_cluster.h"
#include "server/disk/newer_data.h"
#include "server/joining_port.h"
#include "server/member_health.h"
#include "server/members/discovery.h"
#include "server/metrics/debug_vars.h"
#include "server/replica/errors.h"

namespace server {
namespace {

// The maximum size of a message between members. Most messages contain frames of up to 1 MiB in
// total. A single frame can be larger, if it contains a large entry or many forwarded publishes.
// NodeOptions::inbox_bytes_max limits these.
constexpr size_t kPeerMessageBytesMax = size_t{72} << 20;
// The maximum number of open calls on one connection between members. Further calls wait at the
// member that makes them.
constexpr uint32_t kPeerStreamsMax = 256;
// The same for a connection of a client, if --max-concurrent-streams allows more.
constexpr uint32_t kClientStreamsMax = 10'000;
// When the server stops, open calls may take this long to end.
constexpr base::Duration kStopGrace = std::chrono::seconds(1);
// For hashes of the whole store: how many run at a time, and how many may wait.
constexpr size_t kBackgroundThreads = 2;
constexpr size_t kBackgroundJobsMax = 64;
// The same two numbers for backups.
constexpr size_t kBackupsMax = 2;
// The maximum number of large answers that wait for memory, and that wait to be read.
constexpr size_t kAnswersWaitingMax = 10'000;
constexpr size_t kLargeReadThreads = 2;
constexpr char kOlderCopy[] =
    "the data directory is an older copy: this member has acknowledged entries that are not in it. "
    "Start the member again. It abstains from voting until it has these entries";
constexpr base::Duration kPublishPause = std::chrono::milliseconds(200);
constexpr base::Duration kVotePause = std::chrono::milliseconds(20);
constexpr base::Duration kPrefixesInterval = std::chrono::minutes(1);
constexpr base::Duration kMembersPause = std::chrono::milliseconds(20);
// --strict-reconfig-check counts a member as connected after this time, as in etcd.
constexpr base::Duration kSteadyAfter = std::chrono::seconds(5);

// Called after each change of role, term or leader.
void LogStatus(const std::string& name, const raft::NodeStatus& status) {
  LOG(INFO) << "role changed member=" << name << " role=" << raft::RoleName(status.role)
            << " term=" << status.term << " leader="
            << (status.leader == raft::kNobody ? std::string("none")
                                               : base::Hex(status.leader.value()));
}

}  // namespace

App::App(const Config& config, std::unique_ptr<Storage> storage, TlsContexts tls,
         std::shared_ptr<const Tokens> tokens, std::unique_ptr<Logger> audit_log, Signals signals)
    : config_(config),
      signals_(std::move(signals)),
      storage_(std::move(storage)),
      tls_(std::move(tls)),
      metrics_({.member_id = storage_->identity().member_id(),
                .extensive = config.metrics == "extensive",
                .slow_request = config.warning_unary_request_duration},
               &clock_),
      state_(storage_->machine.get()),
      book_(storage_->identity().member_id(), storage_->known),
      log_(storage_->log.get(), [this](auto entries) { BookEntries(entries); }),
      dialer_("raft", &clock_, tls_.to_peers),
      peers_(IdentityOf(*storage_), &clock_, &dialer_, TransportHooks()),
      snapshots_in_(
          storage_->directory->path() + "/incoming", &clock_,
          [this](const rpc::Call& call) { return peers_.CheckSender(call); },
          [this](base::Format format) { return AcceptSnapshot(format); },
          [this](const std::string& directory) { return storage_->Inspect(directory); },
          [this](raft::SnapshotArrived arrived) { node_.Report(arrived); }),
      snapshots_out_(
          {storage_->directory->path(), config.snapshot_rate_bytes}, &dialer_,
          [this](const std::string& directory) { return storage_->Checkpoint(directory); },
          [this](raft::NodeId peer) { return FindPeer(peer); },
          [this](uint64_t staged) { snapshots_in_.Discard(staged); }),
      watch_hub_(WatchHubOptionsOf(config, *storage_), storage_->machine.get(),
                 [this] { return node_.status().term.value(); }),
      lease_file_(&storage_->files, storage_->directory->path()),
      leases_(
          {&replica_, &state_, &peers_, &clock_, config.election_timeout, &lease_file_, &dialer_}),
      node_(NodeOptionsOf(config, *storage_), storage_->start,
            metrics_.node().Measure({&clock_, &log_, storage_->promises.get(),
                                     storage_->machine.get(), &peers_, &snapshots_out_,
                                     &raft_runner_}),
            [this](const raft::NodeStatus& status) {
              LogStatus(config_.name, status);
              metrics_.node().OnStatus(status);
              if (status.has_later_boot) EndBecause(kOlderCopy);
              transfers_.EndFinished(status, clock_.Now());
              leases_.Wake();
            }),
      replica_(&node_, &state_),
      changer_(&replica_, &state_, &clock_),
      keeper_(config.name, KeeperParts()),
      quota_(&state_, config.quota_backend_bytes),
      alarm_({storage_->identity().member_id(), config.RequestTimeout()},
             WatchedSpace(config, *storage_), &replica_, &state_, &quota_),
      upkeep_(config, storage_.get(), &node_, &alarm_, &compactions_),
      authenticator_(
          {std::move(tokens), config.client_tls.client_cert_auth, KnowsRights(storage_->start),
           BcryptCostOf(config), config.min_password_length},
          &state_, &clock_,
          [this](std::function<void()> job) { return password_thread_.Post(std::move(job)); }),
      gate_(GateOptionsOf(config, *storage_), metrics_.node().Measure(&replica_), &clock_,
            &authenticator_),
      space_gate_(&gate_, &state_, &quota_),
      answer_memory_(config.answer_memory_bytes, kAnswersWaitingMax),
      background_("hashes", kBackgroundThreads, kBackgroundJobsMax),
      large_reads_("large reads", kLargeReadThreads, kAnswersWaitingMax),
      backup_threads_("backups", kBackupsMax, kBackupsMax),
      password_thread_("passwords", 1, /*jobs_max=*/1),
      kv_(&gate_, &space_gate_, &state_, &answer_memory_, &compactions_,
          static_cast<int>(config.max_txn_ops),
          [this](std::function<void()> job) { return large_reads_.Post(std::move(job)); }),
      range_streams_(&gate_, &state_, &answer_memory_, config.max_request_bytes),
      watches_(&gate_, &state_, &watch_hub_),
      auth_(&gate_, &state_, &authenticator_),
      maintenance_(
          &gate_, &state_, &transfers_,
          [this](std::function<void()> job) { return background_.Post(std::move(job)); },
          config.quota_backend_bytes),
      backups_(
          &gate_, &state_,
          [this](std::function<void()> job) { return backup_threads_.Post(std::move(job)); },
          storage_->directory->path()),
      lease_service_(&gate_, &space_gate_, &state_, &answer_memory_, &leases_, base::EntropySeed),
      session_queue_(&gate_, &space_gate_, &state_, &lease_service_, &waiters_,
                     static_cast<int>(config.max_txn_ops)),
      locks_(&session_queue_),
      elections_(&session_queue_, &answer_memory_),
      members_(&gate_, &state_, &changer_, ClusterOptions()),
      limits_(&gate_, &state_,
              [this](std::function<void()> job) { return background_.Post(std::move(job)); }),
      request_limits_(&state_, &authenticator_, &clock_),
      introductions_(&replica_, &state_, &changer_, &peers_, &clock_, &dialer_,
                     {config.replace_wiped_members, storage_->founders}),
      formats_(FormatParts(), storage_->began_cluster),
      probes_(HealthOf(&replica_, &state_, &clock_)),
      gateway_(GatewayOptionsOf(config, &state_), &client_registry_, &clock_),
      router_({config.cors, config.host_whitelist}, &probes_,
              config.enable_grpc_gateway ? &gateway_ : nullptr),
      audit_log_(std::move(audit_log)),
      audit_({config.audit_log_methods, config.audit_log_prefixes}, &authenticator_,
             [this](absl::Time at, std::string line) {
               audit_log_->WriteLine({LogLevel::kInfo, at, std::move(line)});
             }) {
  book_.Append(storage_->start.tail);
  storage_->start = {};
  storage_->machine->set_on_damage([this](const absl::Status& damage) {
    LOG(ERROR) << "state damaged member=" << config_.name
               << " error=" << base::Quoted(damage.message());
    node_.Report(raft::StateLost{});
    watch_hub_.EndAll(ErrorStatus(WireError::kStateLost));
  });
  storage_->machine->set_observer(&watch_hub_);
  storage_->machine->set_take_staged(
      [this](uint64_t staged) -> absl::StatusOr<std::unique_ptr<store::Engine>> {
        ASSIGN_OR_RETURN(const std::string directory, snapshots_in_.Take(staged));
        return storage_->TakeStaged(directory);
      });
  storage_->machine->set_keep_staged(
      [this](raft::LogPosition position) { storage_->KeepTaken(position); });
  FollowState();
  range_streams_.Register(&client_registry_);
  watches_.Register(&client_registry_);
  kv_.Register(&client_registry_);
  lease_service_.Register(&client_registry_);
  locks_.Register(&client_registry_);
  elections_.Register(&client_registry_);
  maintenance_.Register(&client_registry_);
  backups_.Register(&client_registry_);
  members_.Register(&client_registry_);
  auth_.Register(&client_registry_);
  limits_.Register(&client_registry_);
  formats_.Register(&client_registry_);
  health_.Register(&client_registry_);
  rpc::RegisterReflection(&client_registry_);
  request_limits_.Guard(&client_registry_);
  GuardMethods(&gate_, &authenticator_, &state_, &client_registry_);
  if (audit_log_ != nullptr) audit_.Follow(&client_registry_);
  metrics_.calls().Measure(&client_registry_);
  metrics_.Measure(storage_->machine.get());
  metrics_.Serve(MetricsParts());
  router_.Add("/metrics", {Port::kClient, Port::kMetrics}, Router::Methods::kAny,
              metrics_.Handler());
  router_.Add("/debug/vars", {Port::kClient}, Router::Methods::kGet, DebugVarsHandler(&replica_));
  peers_.Register(&peer_registry_, [this](std::string bytes) { node_.Receive(std::move(bytes)); });
  introductions_.Register(&peer_registry_);
  leases_.Register(&peer_registry_);
  snapshots_in_.Register(&peer_registry_);
  metrics_.received_snapshots().Measure(&peer_registry_);
}

void App::FollowState() {
  const auto load = [this] {
    const absl::StatusOr<store::LeaseTtls> ttls = storage_->machine->Leases();
    // A lost state has no leases. The state that replaces it is loaded when it is installed.
    leases_.Load(ttls.ok() ? *ttls : store::LeaseTtls(), storage_->machine->applied().index);
  };
  storage_->machine->set_on_commit(
      [this](std::span<const store::WriteOperation> batch, const store::AppliedRecord& numbers) {
        metrics_.OnCommit(batch, numbers);
        leases_.OnCommit(batch, numbers);
        waiters_.OnCommit(batch);
      });
  storage_->machine->set_on_installed([this, load] {
    storage_->RemoveOtherStates();
    load();
    waiters_.WakeAll();
  });
  // The lease file of an abstaining member is removed, because acknowledged renewals may be missing
  // in it.
  if (storage_->promises->hard_state().abstaining) {
    const absl::Status removed = lease_file_.Remove();
    if (!removed.ok())
      LOG(FATAL) << "outdated lease renewals not removed error=" << base::Quoted(removed.message());
  }
  load();
}

absl::StatusOr<PeerAddress> App::FindPeer(raft::NodeId peer) const {
  const std::string address = peers_.AddressOf(peer.value());
  if (address.empty()) return absl::NotFoundError("that member's address is not known");
  // A checkpoint reads the whole state, so it is not made for a member that is down.
  if (!peers_.Reaches(peer)) return absl::UnavailableError("that member is not connected");
  return PeerAddress{address, peers_.MetadataFor(peer.value())};
}

PeerTransport::Hooks App::TransportHooks() {
  return {.check =
              [this](uint64_t from, const std::string& uuid) {
                return CheckPeer(state_.membership(), from, uuid);
              },
          .uuid_of =
              [this](uint64_t peer) {
                const Membership membership = state_.membership();
                const Member* member = membership.Find(peer);
                return member == nullptr ? std::string() : member->data_dir_uuid;
              },
          .learn =
              [this](uint64_t from, const PeerPlace& place) {
                if (book_.Learn(from, place)) keeper_.OnNews();
              },
          .lost = [this](uint64_t peer) { node_.Report(raft::PeerLost{raft::NodeId(peer)}); },
          .refused = [this](uint64_t, const std::string& why) { keeper_.OnRefused(why); },
          .any_certificate = config_.peer_tls.skip_client_san_verification,
          .format = [this] { return storage_->directory->format(); },
          .first_state = [this] { return storage_->FirstState(); }};
}

MemberKeeper::Parts App::KeeperParts() {
  return {.replica = &replica_,
          .state = &state_,
          .changer = &changer_,
          .book = &book_,
          .transfers = &transfers_,
          .clock = &clock_,
          .identity = peers_.identity(),
          .set_peers = [this](const auto& peers) { peers_.SetPeers(peers); },
          .connected = [this](uint64_t id) { return peers_.ConnectedSince(id).has_value(); },
          .connected_uuid = [this](uint64_t id) { return peers_.IncomingUuid(id); },
          .on_configuration =
              [this](const Membership& now) {
                storage_->promises->SaveConfiguration(now.index, now.configuration());
              },
          .on_removed = [this](const std::string& why) { EndBecause(why); }};
}

ClusterServiceOptions App::ClusterOptions() const {
  const uint64_t self = storage_->identity().member_id();
  ClusterServiceOptions options;
  options.strict_reconfig_check = config_.strict_reconfig_check;
  options.connections.self = self;
  options.connections.steady = [this, self](uint64_t id) {
    const auto since = peers_.ConnectedSince(id);
    return id == self || (since && *since + kSteadyAfter <= clock_.Now());
  };
  options.connections.connected = [this, self](uint64_t id) {
    return id == self || peers_.ConnectedSince(id).has_value();
  };
  options.salt = base::EntropySeed;
  return options;
}

absl::StatusOr<std::unique_ptr<App>> App::Start(const Config& config, Signals signals) {
  const base::SystemClock clock;
  const base::TimePoint began = clock.Now();
  RETURN_IF_ERROR(CheckNoNewerData(config.data_dir));
  ASSIGN_OR_RETURN(const TlsContexts tls, LoadTls(config));
  ASSIGN_OR_RETURN(const auto tokens,
                   OpenTokens(config.auth_token, std::chrono::seconds(config.auth_token_ttl_s)));
  ASSIGN_OR_RETURN(auto audit_log, OpenAuditLog(config));
  const Introduce introduce =
      [&](const datum::disk::Identity& directory,
          const std::function<void()>& heard_living) -> absl::StatusOr<Introduced> {
    Config first_start = ConfigOfFirstStart(config, directory);
    if (first_start.initial_cluster.empty() && !config.discovery.endpoints.empty()) {
      ASSIGN_OR_RETURN(first_start.initial_cluster,
                       DiscoverMembers(config, &clock, signals.stop_asked));
      first_start.initial_cluster_token = config.discovery.token;
    }
    ASSIGN_OR_RETURN(const InitialCluster initial, ComputeInitialCluster(first_start));
    Introducer introducer(first_start, initial, directory.data_dir_uuid(), tls, &clock);
    const bool may_found =
        first_start.initial_cluster_state == "new" && !directory.heard_living_cluster();
    return introducer.Run(may_found, heard_living, signals.stop_asked);
  };
  ASSIGN_OR_RETURN(auto joining_port, JoiningPort::Open(config, tls, &clock));
  ASSIGN_OR_RETURN(auto storage, OpenStorage(config, introduce));
  const auto took =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock.Now() - began).count();
  LOG(INFO) << "data loaded member=" << config.name
            << " id=" << base::Hex(storage->identity().member_id())
            << " cluster=" << base::Hex(storage->identity().cluster_id())
            << " data_dir=" << config.data_dir << " duration_ms=" << took << " " << storage->found;
  for (const std::string& flag : storage->ignored_flags) LOG(WARNING) << flag;
  std::unique_ptr<App> app(
      new App(config, std::move(storage), tls, tokens, std::move(audit_log), std::move(signals)));
  joining_port = nullptr;  // frees its addresses for the next server
  RETURN_IF_ERROR(app->Listen());
  app->publisher_.Start("publisher", [raw = app.get()] { raw->PublishAttributes(); });
  app->upkeep_thread_.Start("upkeep", [raw = app.get()] { raw->KeepUp(); });
  app->space_thread_.Start("space", [raw = app.get()] {
    while (!raw->StopsWithin(raw->upkeep_.CheckSpace(raw->clock_.Now()))) continue;
  });
  app->receiving_thread_.Start("state in", [raw = app.get()] { raw->snapshots_in_.Run(); });
  app->sending_thread_.Start("state out", [raw = app.get()] { raw->snapshots_out_.Run(); });
  app->leases_thread_.Start("leases", [raw = app.get()] { raw->leases_.Run(); });
  app->lease_file_thread_.Start("lease file", [raw = app.get()] { raw->leases_.KeepFile(); });
  app->members_thread_.Start("members", [raw = app.get()] { raw->KeepMembers(); });
  app->watch_thread_.Start("watch", [raw = app.get()] { raw->SendWatchEvents(); });
  return app;
}

std::vector<rpc::ServerAddress> App::ClientAddresses() const {
  const rpc::HttpHandler http = router_.HandlerOf(Port::kClient);
  const bool separate = !config_.listen_client_http_urls.empty();
  std::vector<rpc::ServerAddress> all = AddressesOf(config_.listen_client_urls, tls_.for_clients,
                                                    separate ? rpc::HttpHandler() : http);
  const auto add = [&](const std::vector<std::string>& urls, const rpc::HttpHandler& handler) {
    for (rpc::ServerAddress& address : AddressesOf(urls, tls_.for_clients, handler)) {
      address.grpc = false;
      all.push_back(std::move(address));
    }
  };
  add(config_.listen_client_http_urls, http);
  add(config_.listen_metrics_urls, router_.HandlerOf(Port::kMetrics));
  return all;
}

absl::Status App::Listen() {
  rpc::ServerOptions options;
  options.endpoint = "peer";
  options.shared_loop = &dialer_.loop();
  options.addresses =
      AddressesOf(config_.listen_peer_urls, tls_.for_peers, router_.HandlerOf(Port::kPeer));
  options.receive_bytes_max = kPeerMessageBytesMax;
  options.concurrent_streams_max = kPeerStreamsMax;
  options.request_bytes_max = config_.rpc_memory_bytes;
  // Members ping each other on silent connections, to notice when the network is interrupted.
  options.ping_interval_min = std::chrono::milliseconds(100);
  options.pings_without_calls = true;
  // The limit for clients is lower, so they cannot use up all connections.
  options.descriptors_percent = 75;
  options.keepalive_time = std::chrono::seconds(2);
  options.keepalive_timeout = std::chrono::seconds(3);
  ASSIGN_OR_RETURN(peer_server_, rpc::Server::Start(options, &peer_registry_, &clock_));

  options = rpc::ServerOptions();
  options.name = "clients";
  options.descriptors_percent = 60;
  options.addresses = ClientAddresses();
  options.receive_bytes_max = config_.max_request_bytes + kRequestOverheadBytes;
  options.concurrent_streams_max =
      static_cast<uint32_t>(std::min<uint64_t>(config_.max_concurrent_streams, kClientStreamsMax));
  options.ping_interval_min = config_.grpc_keepalive_min_time;
  options.keepalive_time = config_.grpc_keepalive_interval;
  options.keepalive_timeout = config_.grpc_keepalive_timeout;
  options.request_bytes_max = config_.rpc_memory_bytes;
  options.unread_max = config_.unread_timeout;
  ASSIGN_OR_RETURN(client_server_, rpc::Server::Start(options, &client_registry_, &clock_));
  listening_ = true;
  // The node starts last. A member that cannot be reached must not start elections.
  peers_.SetPeers(book_.Peers());
  node_.Start();
  LOG(INFO) << "listening member=" << config_.name
            << " client_urls=" << absl::StrJoin(config_.listen_client_urls, ",")
            << " peer_urls=" << absl::StrJoin(config_.listen_peer_urls, ",");
  return absl::OkStatus();
}

void App::PublishAttributes() {
  etcdserverpb::InternalRaftRequest request;
  auto* attributes = request.mutable_cluster_member_attr_set();
  attributes->set_member_id(storage_->identity().member_id());
  attributes->mutable_member_attributes()->set_name(config_.name);
  for (const std::string& url : config_.advertise_client_urls) {
    attributes->mutable_member_attributes()->add_client_urls(url);
  }
  const std::string command = request.SerializeAsString();
  // Applying this command twice does no harm, so it is proposed again after a timeout.
  do {
    std::promise<raft::PublishOutcome> promise;
    node_.Publish(command, clock_.Now() + config_.RequestTimeout(),
                  [&](raft::PublishOutcome outcome) { promise.set_value(std::move(outcome)); });
    const raft::PublishOutcome outcome = promise.get_future().get();
    // The command fails until the applied membership contains this member.
    if (outcome.kind == raft::PublishOutcome::Kind::kApplied && outcome.result.status.ok()) {
      upkeep_.StateIsCurrent();
      authenticator_.LearnRights();
      return ReportReady();
    }
  } while (!StopsWithin(kPublishPause));
}

// Waits until this member votes. A rolling restart stops the next member after this report. If this
// member did not vote yet, the cluster could then lose its quorum.
void App::ReportReady() {
  while (!CheckVoting(node_.status(), state_.membership()).ok() || formats_.raises_soon()) {
    if (StopsWithin(kVotePause)) return;
  }
  health_.SetServing("", true);
  LOG(INFO) << "ready to serve client requests member=" << config_.name;
  // Scripts that were written for etcd wait for one of these two lines.
  LOG(INFO) << "serving client traffic urls=" << absl::StrJoin(config_.listen_client_urls, ",");
  if (signals_.ready) signals_.ready();
}

void App::KeepUp() {
  base::Duration pause;
  base::TimePoint prefixes_due = clock_.Now();
  do {
    const base::TimePoint now = clock_.Now();
    if (now >= prefixes_due) {
      prefixes_due = now + kPrefixesInterval;
      // On another thread, because this one must prepare log segments in time.
      background_.Post([this] { upkeep_.MeasurePrefixes(); });
    }
    pause = upkeep_.Once(now);
  } while (!StopsWithin(pause));
}

void App::SendWatchEvents() {
  const base::Duration check_interval = config_.election_timeout / 4;
  base::TimePoint check_due = clock_.Now() + check_interval;
  while (!watch_hub_.stopped()) {
    const bool more = watch_hub_.Turn(clock_.Now());
    if (!more) watch_hub_.Wait(check_due);
    const base::TimePoint now = clock_.Now();
    if (now < check_due) continue;
    check_due = now + check_interval;
    watches_.EndStreamsWithoutLeader();
    answer_memory_.EndOverdue(now);
    gateway_.EndOverdue();
  }
}

void App::KeepMembers() {
  TokenReporter tokens(&authenticator_, &replica_);
  do {
    keeper_.RunOnce(clock_.Now());
    formats_.RunOnce(clock_.Now());
    tokens.ReportIfDue(clock_.Now());
  } while (!StopsWithin(kMembersPause));
}

void App::EndBecause(const std::string& why) {
  LOG(ERROR) << "member ends member=" << config_.name << " cause=" << base::Quoted(why);
  {
    std::lock_guard lock(mutex_);
    why_ended_ = why;
  }
  if (signals_.end) signals_.end();
}

std::string App::why_ended() const {
  std::lock_guard lock(mutex_);
  return why_ended_;
}

// Transfers leadership before the server stops. Otherwise the other members would have no leader
// for an election timeout.
void App::HandOver() {
  const raft::NodeStatus status = node_.status();
  if (status.leader != status.self || state_.membership().configuration().voters().size() < 2) {
    return;
  }
  auto handed_over = std::make_shared<std::promise<void>>();
  auto done = handed_over->get_future();
  const base::TimePoint deadline = clock_.Now() + config_.election_timeout;
  transfers_.Add(raft::kNobody, status, deadline,
                 [handed_over](const absl::Status&) { handed_over->set_value(); });
  node_.TransferLeadership(raft::kNobody);
  done.wait_for(config_.election_timeout);
}

bool App::StopsWithin(base::Duration pause) {
  std::unique_lock lock(mutex_);
  return stop_asked_.wait_for(lock, pause, [this] { return stopping_; });
}

void App::Stop() {
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
  }
  HandOver();
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
    stopping_ = true;
  }
  stop_asked_.notify_all();
  health_.SetServing("", false);
  health_.Stop();
  gate_.BeginStop();
  watch_hub_.EndAll(ErrorStatus(WireError::kStopped));
  compactions_.Stop();
  transfers_.Stop();
  leases_.Stop();
  // The transport waits for all calls, and a call may wait for a quorum that does not exist. So
  // node_.Stop ends the remaining calls after the grace period.
  auto drained = std::async(std::launch::async, [this] {
    if (client_server_ != nullptr) client_server_->Stop(kStopGrace);
  });
  drained.wait_for(kStopGrace);
  // The receiver must answer its calls first, because peer_server_->Stop waits for them.
  snapshots_in_.Stop();
  snapshots_out_.Stop();
  receiving_thread_.Join();
  introductions_.Disconnect();
  if (peer_server_ != nullptr) peer_server_->Stop(base::Duration::zero());
  sending_thread_.Join();
  node_.Stop();
  drained.wait();
  watch_hub_.Stop();
  watch_thread_.Join();
  background_.Stop();
  large_reads_.Stop();
  backup_threads_.Stop();
  password_thread_.Stop();
  publisher_.Join();
  upkeep_thread_.Join();
  space_thread_.Join();
  members_thread_.Join();
  leases_thread_.Join();
  lease_file_thread_.Join();
  // Callbacks of pending calls use services, which are destroyed before leases_.
  leases_.Disconnect();
  peers_.Disconnect();
  leases_.FileLast();
  // After this, the next boot need not apply any entry again.
  storage_->machine->Flush();
  if (audit_log_ != nullptr) audit_log_->Drain(kStopGrace);
  LOG(INFO) << "stopped member=" << config_.name
            << " applied_index=" << storage_->machine->applied().index
            << " revision=" << storage_->machine->revision();
}

App::~App() { Stop(); }

}  // namespace server

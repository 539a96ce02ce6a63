// SPDX-License-Identifier: Apache-2.0

#include "server/parts/services.h"

#include <string>
#include <utility>

#include "base/random.h"
#include "server/disk/space_watch.h"
#include "server/member_health.h"

namespace server {
namespace {

// For hashes of the whole store: how many run at a time, and how many may wait.
constexpr size_t kHashThreads = 2;
constexpr size_t kHashJobsMax = 64;
// The same two numbers for backups.
constexpr size_t kBackupsMax = 2;
// --strict-reconfig-check counts a member as connected after this time, as in etcd.
constexpr base::Duration kSteadyAfter = std::chrono::seconds(5);

constexpr Method kHealthCheck = {
    .path = "/grpc.health.v1.Health/Check",
    .right = MethodRight::kNone,
    .for_emergencies = true,
    .keys = kNoKeys,
};

constexpr Method kHealthWatch = {
    .path = "/grpc.health.v1.Health/Watch",
    .right = MethodRight::kNone,
    .for_emergencies = true,
    .keys = kNoKeys,
};

ClusterServiceOptions ClusterOptionsOf(LocalMember* member) {
  const uint64_t self = member->storage->identity().member_id();
  ClusterServiceOptions options;
  options.strict_reconfig_check = member->config.strict_reconfig_check;
  options.public_member_list = member->config.public_member_list;
  options.max_learners = member->config.max_learners;
  options.connections.self = self;
  options.connections.steady = [member, self](uint64_t id) {
    const auto since = member->peers.ConnectedSince(id);
    return id == self || (since && *since + kSteadyAfter <= member->clock.Now());
  };
  options.connections.connected = [member, self](uint64_t id) {
    return id == self || member->peers.ConnectedSince(id).has_value();
  };
  options.await_removal = std::bind_front(&MemberKeeper::AwaitRemoval, &member->keeper);
  options.salt = base::EntropySeed;
  return options;
}

ClusterFormat::Parts FormatPartsOf(LocalMember* member, const Gate* gate) {
  return {.gate = gate,
          .format = [member] { return member->storage->machine->format(); },
          .membership = [member] { return member->state.membership(); },
          .directory_format =
              [member] {
                // A standby raises its directory only to keep older releases out.
                const Storage& storage = *member->storage;
                return member->config.IsStandby() ? storage.machine->format()
                                                  : storage.directory->format();
              },
          .build_of = [member](uint64_t id) { return member->peers.BuildOf(id); },
          .publish =
              [member](std::string command, base::TimePoint deadline, raft::PublishDone done) {
                member->node.PublishFormat(std::move(command), deadline, std::move(done));
              }};
}

std::unique_ptr<ScheduledBackups> ScheduledBackupsOf(LocalMember* member) {
  const Config& config = member->config;
  if (config.backup.directory.empty()) return nullptr;
  ScheduledBackupsOptions options = {
      .folder = {.directory = config.backup.directory,
                 .member_name = config.name,
                 .data_dir_uuid = member->storage->identity().data_dir_uuid(),
                 .keep = config.backup.keep,
                 .min_free_bytes = config.min_free_bytes,
                 .recipients_file = config.backup.recipients_file,
                 .number_file = config.data_dir + "/log/last-backup"},
      .interval = config.backup.interval,
      .pace = member->metrics.node().pace()};
  return std::make_unique<ScheduledBackups>(std::move(options), &member->replica, &member->state,
                                            &member->clock);
}

AnswerFileOptions AnswerFilesOf(const LocalMember& member) {
  if (member.config.answer_bytes_max == Config().answer_bytes_max) return {};
  const std::string& directory = member.storage->directory->path();
  // A read must not cause the NOSPACE alarm.
  const auto has_room = [directory, reserve = 2 * member.config.min_free_bytes] {
    const absl::StatusOr<DiskSpace> space = ReadDiskSpace(directory);
    return space.ok() && space->free_bytes > reserve + (64 << 20);
  };
  return {member.config.answer_bytes_max, directory, has_room};
}

}  // namespace

Services::Services(LocalMember* member, ClientCalls* calls)
    : member_(member),
      gate_(&calls->gate),
      hashes_("hashes", kHashThreads, kHashJobsMax),
      large_reads_("large reads", member->config.read_threads, kAnswersWaitingMax),
      backup_threads_("backups", kBackupsMax, kBackupsMax),
      kv_(&calls->gate, &calls->space_gate, &member->state, &calls->answer_memory,
          &member->compactions, static_cast<int>(member->config.max_txn_ops), large_reads_.Poster(),
          AnswerFilesOf(*member)),
      range_streams_(&calls->gate, &member->state, &calls->answer_memory,
                     member->config.max_request_bytes),
      watches_(&calls->gate, &member->state, &member->watch_hub),
      auth_(&calls->gate, &member->state, &calls->authenticator),
      maintenance_(&calls->gate, &member->state, &member->transfers, hashes_.Poster(),
                   member->config.quota_backend_bytes),
      backups_(&calls->gate, &member->state, backup_threads_.Poster(),
               member->metrics.node().pace()),
      leases_(&calls->gate, &calls->space_gate, &member->state, &calls->answer_memory,
              &member->leases, base::EntropySeed),
      session_queue_(&calls->gate, &calls->space_gate, &member->state, &leases_, &waiters_,
                     static_cast<int>(member->config.max_txn_ops)),
      locks_(&session_queue_),
      elections_(&session_queue_, &calls->answer_memory),
      members_(&calls->gate, &member->state, &member->changer, ClusterOptionsOf(member)),
      limits_(&calls->gate, &member->state, hashes_.Poster()),
      formats_(FormatPartsOf(member, &calls->gate), member->storage->began_cluster),
      scheduled_backups_(ScheduledBackupsOf(member)) {
  MethodRegistry* const registry = &calls->registry;
  range_streams_.Register(registry);
  watches_.Register(registry);
  kv_.Register(registry);
  leases_.Register(registry);
  locks_.Register(registry);
  elections_.Register(registry);
  maintenance_.Register(registry);
  backups_.Register(registry);
  members_.Register(registry);
  auth_.Register(registry);
  limits_.Register(registry);
  formats_.Register(registry);
  registry->AddService({kHealthCheck, kHealthWatch},
                       [this](rpc::Registry* handlers) { health_.Register(handlers); });
  member->Observe({.on_commit = [this](auto batch) { waiters_.OnCommit(batch); },
                   .on_installed = [this] { waiters_.WakeAll(); }});
  calls->AddCheck([this] { watches_.EndStreamsWithoutLeader(); });
  calls->AddCheck([this] {
    // A fenced or stepped-back member applies no changes, so calls that wait for a lock would wait
    // for ever.
    if (gate_->replica().mode() == ReplicaMode::kFenced || gate_->replica().status().steps_back)
      waiters_.WakeAll();
    UpdateHealth();
  });
}

void Services::ReportServing() {
  has_served_ = true;
  UpdateHealth();
}

void Services::UpdateHealth() {
  if (has_served_) health_.SetServing("", IsServing(*gate_, member_->state, member_->start_tasks));
}

void Services::Start() {
  if (!member_->config.IsStandby()) formats_.Start(&member_->clock);
  if (scheduled_backups_ != nullptr) scheduled_backups_->Start();
}

void Services::BeginStop() {
  formats_.Stop();
  // This task never ends, so all probes of readiness fail from now on.
  member_->start_tasks.Begin("this member stops");
  health_.SetServing("", false);
  health_.Stop();
  if (scheduled_backups_ != nullptr) scheduled_backups_->Stop();
}

void Services::FinishStop() {
  hashes_.Stop();
  large_reads_.Stop();
  backup_threads_.Stop();
  formats_.Join();
  if (scheduled_backups_ != nullptr) scheduled_backups_->Join();
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/parts/console_reports.h"

#include <functional>
#include <vector>

#include "server/disk/space_watch.h"
#include "server/metrics/process_metrics.h"

namespace server {
namespace {

constexpr size_t kPrefixesMax = 10;

ClusterReport::Sources ClusterSourcesOf(const LocalMember* member) {
  return {.node =
              [member] {
                raft::NodeDetails details = member->node.details();
                if (member->config.IsStandby()) details.status = member->replica.status();
                return details;
              },
          .disk_free_bytes =
              [member] {
                const std::string& path = member->storage->directory->path();
                return ReadDiskSpace(path).value_or(DiskSpace()).free_bytes;
              },
          .memory_bytes = ResidentBytes,
          .memory_bytes_max = member->config.memory_bytes,
          .quota_bytes = member->quota.bytes_max(),
          .election_timeout = member->config.election_timeout,
          .heartbeat_interval = member->config.heartbeat_interval};
}

HealthReport::Sources HealthSourcesOf(const LocalMember* member, const Services* services,
                                      const LoadHistory* load) {
  return {.load = load,
          .backups = services->scheduled_backups(),
          .certificates = [member] { return member->tls.Expiries(member->config); },
          .prefixes =
              [member] {
                const store::KvMachine& machine = *member->storage->machine;
                return machine.lost() ? std::vector<store::PrefixSize>()
                                      : machine.LargestPrefixes(kPrefixesMax);
              },
          .lease_count = [member] { return member->leases.count(); },
          .quota_bytes = member->quota.bytes_max()};
}

WatchersReport::AddOthers ListenersOf(nacos::Face* nacos) {
  if (nacos == nullptr) return nullptr;
  return std::bind_front(&nacos::Face::ListListeners, nacos);
}

}  // namespace

Survey::Parts SurveyPartsOf(LocalMember* member) {
  const PeerIdentity& identity = member->peers.identity();
  return {.state = &member->state,
          .book = &member->book,
          .peers = &member->peers,
          .dialer = &member->dialer,
          .peer_registry = &member->peer_registry,
          .clock = &member->clock,
          .self = {.id = identity.self,
                   .name = member->config.name,
                   .peer_urls = identity.peer_urls,
                   .client_urls = member->config.advertise_client_urls}};
}

ConsoleReports::ConsoleReports(LocalMember* member, ClientCalls* calls, Services* services,
                               nacos::Face* nacos)
    : clock_(&member->clock),
      load_(&member->metrics.calls().reads(), &member->metrics.calls().writes(), clock_->Now()),
      cluster_(SurveyPartsOf(member), ClusterSourcesOf(member), &calls->registry),
      health_(SurveyPartsOf(member), HealthSourcesOf(member, services, &load_), &calls->registry),
      watchers_(SurveyPartsOf(member), &calls->gate, &member->watch_hub, ListenersOf(nacos),
                &calls->registry),
      applications_(SurveyPartsOf(member), &calls->gate, &calls->registry),
      conductor_(SurveyPartsOf(member), &calls->gate, &applications_,
                 &services->policies().checks(), std::bind_front(&ClientCalls::AuditApply, calls)),
      rollouts_(SurveyPartsOf(member), &calls->gate, &services->policies().reads(), &conductor_,
                &calls->registry) {
  const auto wake = [this] {
    applications_.trials().Wake();
    conductor_.Wake();
  };
  const auto on_commit = [this, wake](std::span<const store::WriteOperation> batch) {
    applications_.OnCommit(batch);
    const auto is_of_policy = [](const store::WriteOperation& write) {
      return write.family == store::Family::kApplied &&
             write.key.starts_with(store::kPolicyRecords);
    };
    if (std::ranges::any_of(batch, is_of_policy)) wake();
  };
  const auto on_installed = [this, wake] {
    applications_.OnInstalled();
    wake();
  };
  member->Observe({.on_commit = on_commit, .on_installed = on_installed});
}

std::array<Survey*, 6> ConsoleReports::Surveys() {
  return {&cluster_.survey(),      &health_.survey(),    &watchers_.survey(),
          &applications_.survey(), &conductor_.survey(), &rollouts_.survey()};
}

void ConsoleReports::Start() {
  sampler_.Repeat("load", [this] { return load_.Sample(clock_->Now()); });
  counter_.Repeat("reports", [this] { return applications_.Recount(); });
  applications_.trials().Start();
  conductor_.Start();
}

void ConsoleReports::BeginStop() {
  sampler_.Stop();
  counter_.Stop();
  conductor_.Stop();
  applications_.trials().Stop();
  applications_.EndReports();
  for (Survey* survey : Surveys()) survey->BeginStop();
}

void ConsoleReports::FinishStop() {
  sampler_.Join();
  counter_.Join();
  for (Survey* survey : Surveys()) survey->FinishStop();
}

}  // namespace server

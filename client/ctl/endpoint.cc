// SPDX-License-Identifier: Apache-2.0

#include <chrono>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/time.h"
#include "client/ctl/command.h"
#include "client/ctl/text.h"
#include "client/request.h"
#include "server/disk/etcd_directory.h"

namespace client {
namespace {

// This is not among the status's errors, because tools take those for ill health.
void WarnOfQuota(const std::vector<EndpointStatus>& statuses) {
  for (const auto& [endpoint, status] : statuses) {
    const int64_t percent =
        status.dbsizequota() > 0 ? status.dbsize() * 100 / status.dbsizequota() : 0;
    if (percent < 80) continue;
    std::cerr << "Warning: " << percent
              << "% of the quota is in use, and puts fail when it is full. "
              << "To drop the history, run: datumctl compaction " << status.header().revision()
              << "\n";
    return;
  }
}

int Status(Command* command) {
  int code = kDone;
  std::vector<EndpointStatus> statuses;
  for (const std::string& endpoint : command->client->endpoints()) {
    auto response = command->client->Status(endpoint);
    if (response.ok()) {
      statuses.push_back({endpoint, *std::move(response)});
      continue;
    }
    std::cerr << "Failed to get the status of endpoint " << endpoint << " ("
              << response.status().message() << ")\n";
    code = kFailed;
  }
  command->printer->Status(statuses);
  WarnOfQuota(statuses);
  return code;
}

// Checks this endpoint with a linearizable read, and looks for active alarms.
EndpointHealth HealthOf(const Options& all, const std::string& endpoint) {
  EndpointHealth health{.endpoint = endpoint};
  Options options = all;
  options.endpoints = {endpoint};
  const auto single = Client::Create(options);
  if (!single.ok()) {
    health.error = std::string(single.status().message());
    return health;
  }
  const base::SystemClock clock;
  const base::TimePoint start = clock.Now();
  const auto read = (*single)->Range(RangeOf("health"));
  health.took = GoDuration(absl::FromChrono(clock.Now() - start));
  // PermissionDenied also proves that the cluster serves reads.
  if (!read.ok() && !absl::IsPermissionDenied(read.status())) {
    health.error = std::string(read.status().message());
    return health;
  }
  const auto alarms = (*single)->Alarms();
  if (!alarms.ok()) {
    health.error = "Unable to fetch the alarm list";
  } else if (!alarms->alarms().empty()) {
    health.error = "Active Alarm(s): ";
    for (const etcdserverpb::AlarmMember& alarm : alarms->alarms()) {
      absl::StrAppend(&health.error, etcdserverpb::AlarmType_Name(alarm.alarm()), " ");
    }
  }
  health.healthy = health.error.empty();
  return health;
}

int Health(Command* command) {
  std::vector<EndpointHealth> healths;
  bool all_healthy = true;
  for (const std::string& endpoint : command->client->endpoints()) {
    healths.push_back(HealthOf(command->arguments.options, endpoint));
    all_healthy = all_healthy && healths.back().healthy;
  }
  command->printer->Health(healths);
  if (all_healthy) return kDone;
  return Fail(absl::UnavailableError("unhealthy cluster"), kFailed);
}

int HashKv(Command* command) {
  int code = kDone;
  std::vector<EndpointHash> hashes;
  for (const std::string& endpoint : command->client->endpoints()) {
    auto response = command->client->HashKV(endpoint, command->arguments.hash_revision);
    if (response.ok()) {
      hashes.push_back({endpoint, *std::move(response)});
      continue;
    }
    std::cerr << "Failed to get the hash of endpoint " << endpoint << " ("
              << response.status().message() << ")\n";
    code = kFailed;
  }
  command->printer->Hashes(hashes);
  return code;
}

}  // namespace

Exit RunEndpoint(Command* command) {
  RETURN_IF_ERROR(FindEndpoints(command));
  switch (command->arguments.verb) {
    case Verb::kEndpointStatus:
      return Status(command);
    case Verb::kEndpointHealth:
      return Health(command);
    default:
      return HashKv(command);
  }
}

Exit RunAlarm(Command* command) {
  ASSIGN_OR_RETURN(const auto alarms, command->client->Alarms());
  if (command->arguments.verb == Verb::kAlarmList) {
    command->printer->Alarms(alarms);
    return kDone;
  }
  // Like clientv3, clears one alarm per request. The output lists the alarms that were active.
  etcdserverpb::AlarmResponse disarmed;
  for (const etcdserverpb::AlarmMember& alarm : alarms.alarms()) {
    ASSIGN_OR_RETURN(const auto response,
                     command->client->AlarmDisarm(alarm.memberid(), alarm.alarm()));
    disarmed.mutable_alarms()->MergeFrom(response.alarms());
  }
  command->printer->Alarms(disarmed);
  return kDone;
}

Exit RunDefrag(Command* command) {
  if (const std::string& path = command->arguments.snapshot.data_dir; !path.empty()) {
    if (!server::HasLogOrState(server::DataFolderOf(path)))
      return absl::FailedPreconditionError(path + " is not the data directory of a Datum member");
    std::cout << "Datum frees its space by itself. Nothing was changed\n";
    return kDone;
  }
  RETURN_IF_ERROR(FindEndpoints(command));
  const base::SystemClock clock;
  int code = kDone;
  for (const std::string& endpoint : command->client->endpoints()) {
    const base::TimePoint start = clock.Now();
    const absl::Status done = command->client->Defragment(endpoint);
    const std::string took = GoDuration(absl::FromChrono(clock.Now() - start));
    if (done.ok()) {
      std::cout << "Finished defragmenting etcd member[" << endpoint << "]. took " << took
                << std::endl;
    } else {
      std::cerr << "Failed to defragment etcd member[" << endpoint << "]. took " << took << ". ("
                << done.message() << ")\n";
      code = kFailed;
    }
  }
  return code;
}

}  // namespace client

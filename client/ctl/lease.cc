// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/lease.h"

namespace client {
namespace {

Exit KeepAlive(Command* command, int64_t id) {
  if (command->arguments.lease.once) {
    ASSIGN_OR_RETURN(const auto response, command->client->LeaseKeepAlive(id));
    if (response.ttl() <= 0) {
      return Fail(absl::NotFoundError("etcdserver: requested lease not found"), kFailed);
    }
    command->printer->LeaseKept(response);
    return kDone;
  }
  Printer* printer = command->printer.get();
  const LeaseKeeper keeper(*command->client, id,
                           {.on_kept = [printer](const etcdserverpb::LeaseKeepAliveResponse& kept) {
                             printer->LeaseKept(kept);
                             std::cout.flush();
                           }});
  keeper.WaitUntilLost(absl::InfiniteDuration());
  // etcdctl prints this line in every case. Here it is an error if no server responds.
  if (!absl::IsNotFound(keeper.status())) return Fail(keeper.status(), kFailed);
  if (command->arguments.format == OutputFormat::kSimple) {
    std::cout << absl::StrFormat("lease %016x expired or revoked.\n", id);
  }
  return kDone;
}

absl::Status FailedTo(const char* verb, const absl::Status& cause) {
  return {cause.code(), absl::StrCat("failed to ", verb, " lease (", cause.message(), ")")};
}

Exit OfOneLease(Command* command) {
  const auto id = ParseLeaseId(command->arguments.lease.id);
  if (!id.ok()) return Fail(id.status(), kBadUsage);
  if (command->arguments.verb == Verb::kLeaseKeepAlive) return KeepAlive(command, *id);
  if (command->arguments.verb == Verb::kLeaseRevoke) {
    const auto response = command->client->LeaseRevoke(*id);
    if (!response.ok()) return FailedTo("revoke", response.status());
    command->printer->LeaseRevoked(*id, *response);
    return kDone;
  }
  const bool with_keys = command->arguments.lease.keys;
  ASSIGN_OR_RETURN(const auto response, command->client->LeaseTimeToLive(*id, with_keys));
  command->printer->LeaseTime(response, with_keys);
  return kDone;
}

}  // namespace

Exit RunLease(Command* command) {
  switch (command->arguments.verb) {
    case Verb::kLeaseGrant: {
      const auto response = command->client->LeaseGrant(command->arguments.lease.ttl_seconds);
      if (!response.ok()) return FailedTo("grant", response.status());
      command->printer->LeaseGranted(*response);
      return kDone;
    }
    case Verb::kLeaseList: {
      ASSIGN_OR_RETURN(const auto response, command->client->Leases());
      command->printer->Leases(response);
      return kDone;
    }
    default:
      return OfOneLease(command);
  }
}

}  // namespace client

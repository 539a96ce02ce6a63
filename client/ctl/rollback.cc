// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/ctl/plan.h"

namespace client {
namespace {

// Says for each lease of the keys whether it still exists.
absl::StatusOr<std::map<int64_t, bool>> LeasesOf(const Client& client, const KeysAtMoment& keys) {
  std::map<int64_t, bool> exists = {{0, true}};
  for (const auto& [key, datum] : keys.datums) {
    if (exists.contains(datum.lease())) continue;
    ASSIGN_OR_RETURN(const auto lease, client.LeaseTimeToLive(datum.lease()));
    exists[datum.lease()] = lease.ttl() >= 0;
  }
  return exists;
}

void Restore(const datum::config::Change& old, bool has_its_lease, bool without_lease, Plan* plan) {
  const std::string lease = absl::StrCat("lease ", absl::Hex(old.lease()));
  if (has_its_lease) {
    plan->Put(old.key(), old.value(), old.lease(), old.lease() == 0 ? "" : "with its " + lease);
  } else if (without_lease) {
    plan->Put(old.key(), old.value(), 0, "without its " + lease + ", which has ended");
  } else {
    // Its owner is gone, so nobody would ever delete it again.
    plan->Skip(old.key(), "its " + lease + " has ended; --without-lease restores it");
  }
}

}  // namespace

int RunRollback(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const Client& client = *command->client;
  const std::string prefix = wanted.prefix.value_or("");
  if (prefix.empty()) return RefuseEmptyPrefix();
  const auto old = ReadPrefix(client, prefix, wanted.to);
  if (!old.ok()) return Fail(old.status(), kFailed);
  if (const absl::Status complete = old->CheckComplete(); !complete.ok() && !wanted.partial) {
    return Fail(
        absl::OutOfRangeError(absl::StrCat(
            complete.message(), ". Nothing was written. --partial restores the other keys")),
        kFailed);
  }
  const auto leases = LeasesOf(client, *old);
  if (!leases.ok()) return Fail(leases.status(), kFailed);
  const auto present = ReadPrefix(client, prefix, std::nullopt);
  if (!present.ok()) return Fail(present.status(), kFailed);
  Plan plan(prefix, &*present, /*owns_prefix=*/true);
  for (const std::string& key : old->unknown_keys) plan.Skip(key, "its old state is not retained");
  for (const auto& [key, datum] : old->datums) {
    Restore(datum, leases->at(datum.lease()), wanted.without_lease, &plan);
  }
  for (const auto& [key, datum] : present->datums) {
    if (!old->datums.contains(key) && !old->unknown_keys.contains(key)) plan.Delete(key);
  }
  const std::string title = absl::StrCat("Rollback to revision ", old->revision);
  if (command->arguments.format != OutputFormat::kJson) std::cout << title << "\n";
  return plan.Run(*command, wanted.message.empty() ? title : wanted.message,
                  /*asks=*/!wanted.yes);
}

}  // namespace client

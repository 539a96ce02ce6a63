// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/planned_write.h"

#include "absl/status/statusor.h"
#include "base/status.h"
#include "client/ctl/applications/waiting.h"
#include "client/ctl/configuration/plan.h"

namespace client {
namespace {

int RefuseEtcdFlags() {
  return Fail(absl::InvalidArgumentError("--prev-kv, --ignore-value and --ignore-lease do not go "
                                         "with --message, --propose or --bypass"),
              kBadUsage);
}

}  // namespace

absl::StatusOr<KeysAtMoment> ReadTargets(const Client& client,
                                         const etcdserverpb::RangeRequest& range) {
  ASSIGN_OR_RETURN(const etcdserverpb::RangeResponse found, client.Range(range));
  KeysAtMoment present{found.header().revision()};
  for (const mvccpb::KeyValue& datum : found.kvs()) {
    datum::config::Change& change = present.datums[datum.key()];
    change.set_key(datum.key());
    change.set_value(datum.value());
    change.set_mod_revision(datum.mod_revision());
    change.set_lease(datum.lease());
  }
  return present;
}

bool NeedsPlan(const Arguments& arguments) {
  const PrefixArguments& wanted = arguments.keys;
  return wanted.makes_proposal() || !wanted.bypass_reason.empty() || !wanted.message.empty();
}

Exit PutByPlan(const Command& command, const etcdserverpb::PutRequest& put) {
  if (put.prev_kv() || put.ignore_value() || put.ignore_lease()) return RefuseEtcdFlags();
  ASSIGN_OR_RETURN(const auto present, ReadTargets(*command.client, RangeOf(put.key())));
  Plan plan("", &present, /*owns_prefix=*/false);
  plan.Put(put.key(), put.value(), put.lease());
  return WriteAndWait(command, &plan, command.arguments.keys.message, Asks::kNever);
}

Exit DeleteByPlan(const Command& command, const etcdserverpb::DeleteRangeRequest& request) {
  if (request.prev_kv()) return RefuseEtcdFlags();
  etcdserverpb::RangeRequest range = RangeOf(request.key());
  range.set_range_end(request.range_end());
  range.set_keys_only(true);
  // Read one key too many, so that the plan refuses a range that is too large.
  range.set_limit(datum::config::ApplyRequest::EDITS_MAX + 1);
  ASSIGN_OR_RETURN(const auto present, ReadTargets(*command.client, range));
  Plan plan("", &present, /*owns_prefix=*/false);
  for (const auto& [key, datum] : present.datums) plan.Delete(key);
  return WriteAndWait(command, &plan, command.arguments.keys.message, Asks::kNever);
}

}  // namespace client

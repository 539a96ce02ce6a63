// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/ctl/applications/rollout.h"
#include "client/ctl/command.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/text.h"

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

absl::StatusOr<KeysAtMoment> ReadOld(const Client& client, const PrefixArguments& wanted,
                                     const Moment& at) {
  ASSIGN_OR_RETURN(KeysAtMoment old, ReadPrefix(client, wanted.prefix.value_or(""), at));
  const absl::Status complete = old.CheckComplete();
  if (complete.ok() || wanted.partial) return old;
  return absl::OutOfRangeError(
      absl::StrCat(complete.message(), ". Nothing was written. --partial restores the other keys"));
}

Moment AtRevision(int64_t revision) {
  Moment moment;
  moment.set_revision(revision);
  return moment;
}

bool IsSameIn(const KeysAtMoment& one, const KeysAtMoment& other, const std::string& key) {
  const auto [left, right] = std::pair(one.Find(key), other.Find(key));
  if (left == nullptr || right == nullptr) return left == right;
  return left->value() == right->value() && left->lease() == right->lease();
}

// Leaves only the keys that the revision of --undo has changed. Returns those of them that have
// changed again.
absl::StatusOr<std::vector<std::string>> NarrowToUndo(const Client& client,
                                                      const PrefixArguments& wanted,
                                                      KeysAtMoment* old, KeysAtMoment* present) {
  ASSIGN_OR_RETURN(KeysAtMoment then, ReadOld(client, wanted, AtRevision(wanted.undo)));
  std::set<std::string> changed;
  for (const KeysAtMoment* side : {old, &then}) {
    for (const auto& [key, datum] : side->datums) {
      if (!IsSameIn(*old, then, key)) changed.insert(key);
    }
  }
  if (changed.empty()) {
    return absl::NotFoundError(absl::StrCat("revision ", wanted.undo, " has changed no key in ",
                                            GoQuoted(wanted.prefix.value_or(""))));
  }
  for (KeysAtMoment* side : {old, present}) {
    std::erase_if(side->datums, [&](const auto& each) { return !changed.contains(each.first); });
  }
  std::erase_if(changed, [&](const std::string& key) {
    return IsSameIn(*present, then, key) || IsSameIn(*present, *old, key);
  });
  return std::vector(changed.begin(), changed.end());
}

// In apply, "/shop" means "/shop/". Here it includes "/shop-eu/".
void WarnOfScope(Plan* plan) {
  const std::string& prefix = plan->prefix();
  std::vector<std::string> keys = plan->Keys(Plan::kChanged);
  if (prefix == "/" && !keys.empty()) plan->Warn("the prefix \"/\" is the top of the store");
  std::erase_if(keys, [&](const auto& key) { return (key + "/").starts_with(prefix + "/"); });
  if (keys.empty() || absl::ascii_ispunct(prefix.back())) return;
  plan->Warn(absl::StrCat("this changes ", Examples(keys), " outside of ", GoQuoted(prefix + "/"),
                          ", because the prefix has no slash at its end"));
}

}  // namespace

int RunRollback(Command* command) {
  const PrefixArguments& wanted = command->arguments.keys;
  const Client& client = *command->client;
  const std::string prefix = wanted.prefix.value_or("");
  const bool undoes = wanted.undo > 0;
  if (!undoes && !wanted.to.has_value()) {
    return Fail(absl::InvalidArgumentError("--to is required, or --undo"), kBadUsage);
  }
  if (prefix.empty() && !undoes) return RefuseEmptyPrefix();
  const absl::Status in_charge = FindClusterInCharge(client, prefix);
  if (!in_charge.ok()) return Fail(in_charge, kFailed);
  // Revision 0 would mean now.
  auto old = ReadOld(client, wanted,
                     wanted.to.value_or(AtRevision(std::max<int64_t>(wanted.undo - 1, 1))));
  if (!old.ok()) return Fail(old.status(), kFailed);
  auto present = ReadPrefix(client, prefix, std::nullopt);
  if (!present.ok()) return Fail(present.status(), kFailed);
  if (old->datums.empty() && present->datums.empty()) {
    const Surprises unused = IfUnused(client, prefix);
    if (!unused.empty()) return Fail(absl::NotFoundError(unused.front()), kFailed);
  }
  Plan plan(prefix, &*present, /*owns_prefix=*/!undoes);
  if (undoes) {
    const auto later = NarrowToUndo(client, wanted, &*old, &*present);
    if (!later.ok()) return Fail(later.status(), kFailed);
    if (!later->empty()) plan.Warn("this also takes back later changes of " + Examples(*later));
  }
  const auto leases = LeasesOf(client, *old);
  if (!leases.ok()) return Fail(leases.status(), kFailed);
  for (const std::string& key : old->unknown_keys) plan.Skip(key, "its old state is not retained");
  for (const auto& [key, datum] : old->datums) {
    Restore(datum, leases->at(datum.lease()), wanted.without_lease, &plan);
  }
  for (const auto& [key, datum] : present->datums) {
    if (!old->datums.contains(key) && !old->unknown_keys.contains(key)) plan.Delete(key);
  }
  if (!undoes) {
    plan.WarnOfDeletions();
    WarnOfScope(&plan);
  }
  const std::string title = undoes ? absl::StrCat("Undo revision ", wanted.undo)
                                   : absl::StrCat("Rollback to revision ", old->revision);
  if (command->arguments.format != OutputFormat::kJson) std::cout << title << "\n";
  return RollOut(*command, &plan, wanted.message.empty() ? title : wanted.message, Asks::kAlways);
}

}  // namespace client

// SPDX-License-Identifier: Apache-2.0

#include "store/policy/undo.h"

#include <algorithm>
#include <map>

#include "base/sha256.h"
#include "base/status.h"
#include "store/policy/plans.h"

namespace store {
namespace {

std::string HashOfText(std::string_view text) {
  base::Sha256 hash;
  hash.Add(text);
  return hash.Finish();
}

// Covers the values of each key before and after `txn`, or with `reverses` after and before.
absl::StatusOr<std::string> DigestOfChange(const etcdserverpb::TxnRequest& txn,
                                           const KeySpace& keys, bool reverses) {
  std::multimap<std::string_view, std::string> all;
  for (const etcdserverpb::RequestOp& edit : txn.success()) {
    std::string from(base::kSha256Bytes, '\0');
    std::string to = edit.has_request_put() ? HashOfText(edit.request_put().value()) : from;
    const auto take = [&](const Datum& now) { from = HashOfText(now.value); };
    RETURN_IF_ERROR(keys.Get(KeyOfEdit(edit), kNewest, take).status());
    all.emplace(KeyOfEdit(edit), reverses ? to + from : from + to);
  }
  base::Sha256 digest;
  for (const auto& [key, values] : all) digest.Add(HashOfText(key) + values);
  return digest.Finish();
}

}  // namespace

absl::StatusOr<std::string> DigestOfUndo(const etcdserverpb::TxnRequest& plan,
                                         const KeySpace& keys) {
  return DigestOfChange(plan, keys, /*reverses=*/true);
}

absl::StatusOr<int64_t> FindUndone(const etcdserverpb::TxnRequest& txn, const KeySpace& keys,
                                   const PolicyState& state) {
  if (!txn.failure().empty() || !state.HasRollouts()) return 0;
  for (const etcdserverpb::RequestOp& edit : txn.success()) {
    const bool deletes_one =
        edit.has_request_delete_range() && edit.request_delete_range().range_end().empty();
    if (edit.has_request_put() ? edit.request_put().ignore_value() : !deletes_one) return 0;
  }
  ASSIGN_OR_RETURN(const std::string digest, DigestOfChange(txn, keys, /*reverses=*/false));
  const auto found =
      std::ranges::find_if(state.proposals.rbegin(), state.proposals.rend(),
                           [&](const auto& each) { return each.second->undo_digest() == digest; });
  return found == state.proposals.rend() ? 0 : found->first;
}

}  // namespace store

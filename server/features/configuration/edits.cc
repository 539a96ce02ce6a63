// SPDX-License-Identifier: Apache-2.0

#include "server/features/configuration/edits.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"
#include "store/policy/stages.h"

namespace server {
namespace {

using datum::config::ApplyRequest;
using datum::config::Edit;
using etcdserverpb::Compare;

constexpr int kEditsMax = ApplyRequest::EDITS_MAX;
constexpr size_t kEditBytesMax = ApplyRequest::BYTES_MAX;
// An error travels in a header, and gRPC's clients accept 8 KiB of those.
constexpr size_t kNamedKeysMax = 5;

template <typename... Parts>
absl::Status Refusal(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat("datum: nothing was written: ", parts...));
}

absl::Status Check(const ApplyRequest& request, size_t put_bytes_max) {
  if (request.edits_size() > kEditsMax) {
    return Refusal("the change has ", request.edits_size(), " keys, and the limit is ", kEditsMax);
  }
  if (request.message().size() > store::kMessageBytesMax) {
    return Refusal("the message is longer than ", store::kMessageBytesMax, " bytes");
  }
  if (request.bypass_reason().size() > store::kMessageBytesMax) {
    return Refusal("the reason is longer than ", store::kMessageBytesMax, " bytes");
  }
  if (!request.bypass_reason().empty() &&
      absl::StripAsciiWhitespace(request.bypass_reason()).empty()) {
    return Refusal("the reason for the bypass is blank");
  }
  RETURN_IF_ERROR(CheckWait(request.wait()));
  size_t bytes = request.prefix().size();
  std::vector<std::string_view> keys;
  for (const Edit& edit : request.edits()) {
    if (edit.key().empty()) return ErrorStatus(WireError::kEmptyKey);
    if (!Edit::Action_IsValid(edit.action()))
      return Refusal(store::KeyInError(edit.key()), " has no action");
    if (edit.action() != Edit::PUT && (!edit.value().empty() || edit.lease() != 0)) {
      return Refusal(store::KeyInError(edit.key()), " has a value or a lease, but is no put");
    }
    const size_t edit_bytes = edit.key().size() + edit.value().size();
    if (edit_bytes > put_bytes_max) {
      return Refusal(store::KeyInError(edit.key()), " has ", edit_bytes,
                     " bytes, and --max-request-bytes is ", put_bytes_max);
    }
    bytes += edit_bytes;
    keys.push_back(edit.key());
  }
  if (bytes > kEditBytesMax) {
    return Refusal("the change has ", bytes, " bytes, and the limit is ", kEditBytesMax);
  }
  std::ranges::sort(keys);
  const auto twice = std::ranges::adjacent_find(keys);
  return twice == keys.end() ? absl::OkStatus()
                             : Refusal(store::KeyInError(*twice), " is given twice");
}

void AddCompare(const std::string& key, Compare::CompareResult result, int64_t mod_revision,
                Compare* compare) {
  compare->set_key(key);
  compare->set_target(Compare::MOD);
  compare->set_result(result);
  compare->set_mod_revision(mod_revision);
}

}  // namespace

absl::Status CheckWait(const datum::config::Wait& wait) {
  const bool fits = wait.timeout_ms() >= 0 && wait.timeout_ms() <= store::kRolloutTimeMaxMs;
  return fits ? absl::OkStatus() : Refusal("the timeout of a wait can be up to a day");
}

absl::StatusOr<etcdserverpb::InternalRaftRequest> CommandOf(ApplyRequest* request,
                                                            size_t put_bytes_max) {
  RETURN_IF_ERROR(Check(*request, put_bytes_max));
  etcdserverpb::InternalRaftRequest command;
  command.set_apply_message(request->message());
  command.set_bypass_reason(request->bypass_reason());
  if (request->has_wait()) {
    *command.mutable_wait() = request->wait();
    command.DiscardUnknownFields();
  }
  etcdserverpb::TxnRequest& txn = *command.mutable_txn();
  for (Edit& edit : *request->mutable_edits()) {
    AddCompare(edit.key(), Compare::EQUAL, edit.mod_revision(), txn.add_compare());
    if (edit.action() == Edit::DELETE) {
      txn.add_success()->mutable_request_delete_range()->set_key(edit.key());
    } else if (edit.action() == Edit::PUT) {
      etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
      put.set_key(edit.key());
      put.mutable_value()->swap(*edit.mutable_value());
      put.set_lease(edit.lease());
    }
  }
  if (request->unchanged_since() > 0 && request->unchanged_since() < INT64_MAX) {
    const std::string zero(1, '\0');
    const std::string end = store::EndOfPrefix(request->prefix());
    Compare* const compare = txn.add_compare();
    AddCompare(std::max(request->prefix(), zero), Compare::LESS, request->unchanged_since() + 1,
               compare);
    compare->set_range_end(end.empty() ? zero : end);
  }
  return command;
}

ApplyRequest RequestOfPlan(etcdserverpb::TxnRequest plan) {
  ApplyRequest request;
  auto next = plan.mutable_success()->begin();
  for (const Compare& compare : plan.compare()) {
    if (!compare.range_end().empty()) {
      const bool has_all_keys = compare.key() == compare.range_end();
      request.set_prefix(has_all_keys ? "" : compare.key());
      request.set_unchanged_since(compare.mod_revision() - 1);
      continue;
    }
    Edit& edit = *request.add_edits();
    edit.set_key(compare.key());
    edit.set_mod_revision(compare.mod_revision());
    edit.set_action(Edit::CHECK);
    if (next == plan.mutable_success()->end()) continue;
    if (next->request_put().key() == edit.key()) {
      edit.set_action(Edit::PUT);
      edit.mutable_value()->swap(*next++->mutable_request_put()->mutable_value());
    } else if (next->request_delete_range().key() == edit.key()) {
      edit.set_action(Edit::DELETE);
      ++next;
    }
  }
  return request;
}

void KeysOfApply(const ApplyRequest& request, RequestKeys* keys) {
  for (const Edit& edit : request.edits()) keys->AddKey(edit.key());
  if (request.unchanged_since() > 0) keys->AddPrefix(request.prefix());
}

absl::StatusOr<std::string> ChangedKeysIn(const store::View& view, const ApplyRequest& request) {
  const store::KeySpace keys = view.keys().WithoutValues();
  // The revision of each key that has changed. 0 if it was deleted.
  std::map<std::string, int64_t> changed;
  for (const Edit& edit : request.edits()) {
    if (changed.size() > kNamedKeysMax) break;
    int64_t revision = 0;
    const auto take = [&](const store::Datum& datum) { revision = datum.mod_revision.main; };
    RETURN_IF_ERROR(keys.Get(edit.key(), store::kNewest, take).status());
    if (revision != edit.mod_revision()) changed[edit.key()] = revision;
  }
  if (request.unchanged_since() > 0) {
    const std::string end = store::EndOfPrefix(request.prefix());
    const auto compare = [&](std::string_view key, const store::Datum& datum) {
      const int64_t revision = datum.mod_revision.main;
      if (revision > request.unchanged_since()) changed[std::string(key)] = revision;
      return changed.size() <= kNamedKeysMax;
    };
    RETURN_IF_ERROR(keys.Scan({request.prefix(), end}, store::kNewest, compare));
  }
  std::vector<std::string> names;
  for (const auto& [key, revision] : changed) {
    if (names.size() == kNamedKeysMax) {
      names.emplace_back("and more");
      break;
    }
    names.push_back(
        store::KeyInError(key) +
        (revision == 0 ? " does not exist" : absl::StrCat(" was written at revision ", revision)));
  }
  if (names.empty()) names.emplace_back("a key was created, and is deleted again");
  return absl::StrJoin(names, ", ");
}

absl::Status ConflictIn(const store::View& view, const ApplyRequest& request) {
  ASSIGN_OR_RETURN(const std::string keys, ChangedKeysIn(view, request));
  return absl::AbortedError(
      "datum: nothing was written, because keys have changed since they were read: " + keys);
}

}  // namespace server

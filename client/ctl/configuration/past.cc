// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/past.h"

#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "client/ctl/connection/busy.h"
#include "client/ctl/progress.h"
#include "client/ctl/text.h"

namespace client {
namespace {

namespace config = datum::config;

constexpr size_t kBytesMax = size_t{1} << 30;
// What a datum needs in memory beside its key and value.
constexpr size_t kDatumBytes = 256;

absl::StatusOr<KeysAtMoment> ReadPages(const Client& client, config::ReadRequest request,
                                       absl::FunctionRef<bool(const config::Change&)> keeps) {
  KeysAtMoment keys;
  size_t bytes = 0;
  LateProgress progress("Read", 0, "keys");
  do {
    // Readers that share a limit of requests would never finish if each began anew.
    const auto read = [&] { return client.Read(request); };
    ASSIGN_OR_RETURN(config::ReadResponse page,
                     request.page().empty() ? read() : WhileBusy(absl::Seconds(1), read));
    keys.revision = page.revision();
    keys.lacks_deleted_keys = keys.lacks_deleted_keys || page.lacks_deleted_keys();
    keys.unknown_keys.insert(page.unknown_keys().begin(), page.unknown_keys().end());
    for (config::Change& datum : *page.mutable_datums()) {
      if (!keeps(datum)) continue;
      bytes += kDatumBytes + 2 * datum.key().size() + datum.value().size();
      config::Change& kept = keys.datums[datum.key()];
      kept = std::move(datum);
    }
    if (bytes > kBytesMax) {
      return absl::ResourceExhaustedError("the keys need more than 1 GiB; give a longer prefix");
    }
    progress.Add(static_cast<uint64_t>(page.datums_size()));
    request.mutable_at()->set_revision(page.revision());
    request.set_page(page.next());
  } while (!request.page().empty());
  return keys;
}

}  // namespace

const config::Change* KeysAtMoment::Find(const std::string& key) const {
  const auto found = datums.find(key);
  return found == datums.end() ? nullptr : &found->second;
}

absl::Status KeysAtMoment::CheckComplete() const {
  if (!unknown_keys.empty()) {
    const size_t others = unknown_keys.size() - 1;
    return absl::OutOfRangeError(
        absl::StrCat("the state at revision ", revision, " is not retained for ",
                     GoQuoted(*unknown_keys.begin()),
                     others == 0 ? "" : absl::StrCat(" and ", others, " more")));
  }
  if (!lacks_deleted_keys) return absl::OkStatus();
  return absl::OutOfRangeError(
      absl::StrCat("keys that were deleted after revision ", revision, " may not be retained"));
}

absl::Status FindClusterInCharge(const Client& client, const std::string& prefix) {
  etcdserverpb::RangeRequest probe = RangeOf(PrefixOf(prefix).key());
  probe.set_count_only(true);
  const absl::Status read = client.Range(probe).status();
  const bool is_final = IsReadOnlyRefusal(read) || IsInDoubt(read);
  return is_final ? read : absl::OkStatus();
}

absl::Status PreferClusterInCharge(const Client& client, const std::string& prefix) {
  absl::Status found = FindClusterInCharge(client, prefix);
  if (!IsReadOnlyRefusal(found)) return found;
  std::cerr << "Warning: only a standby or a fenced cluster answers, so the keys may be stale\n";
  return absl::OkStatus();
}

absl::StatusOr<KeysAtMoment> ReadPrefix(const Client& client, const std::string& prefix,
                                        const std::optional<config::Moment>& at,
                                        absl::FunctionRef<bool(const config::Change&)> keeps) {
  const etcdserverpb::RangeRequest range = PrefixOf(prefix);
  config::ReadRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  if (at.has_value()) *request.mutable_at() = *at;
  ASSIGN_OR_RETURN(KeysAtMoment keys, ReadPages(client, std::move(request), keeps));
  // A compaction between two pages can make even a read of the present incomplete.
  if (!at.has_value()) RETURN_IF_ERROR(keys.CheckComplete());
  return keys;
}

absl::StatusOr<etcdserverpb::RangeResponse> RangeAt(const Client& client,
                                                    etcdserverpb::RangeRequest request,
                                                    const config::Moment& at) {
  config::ReadRequest read;
  read.set_key(request.key());
  read.set_range_end(request.range_end());
  *read.mutable_at() = at;
  read.set_keys_only(true);
  read.set_limit(1);
  ASSIGN_OR_RETURN(const config::ReadResponse first, client.Read(read));
  request.set_revision(first.revision());
  if (auto response = client.Range(request); !absl::IsOutOfRange(response.status()))
    return response;
  if (request.sort_order() != etcdserverpb::RangeRequest::NONE ||
      request.sort_target() != etcdserverpb::RangeRequest::KEY ||
      (request.min_mod_revision() | request.max_mod_revision() | request.min_create_revision() |
       request.max_create_revision()) != 0) {
    return absl::OutOfRangeError(
        "this moment is compacted. Retained history has no sort or filter");
  }
  read.mutable_at()->set_revision(first.revision());
  read.set_keys_only(request.keys_only() || request.count_only());
  read.clear_limit();
  etcdserverpb::RangeResponse response;
  *response.mutable_header() = HeaderOf(first.header());
  const auto keeps = [&](const config::Change& /*datum*/) {
    response.set_count(response.count() + 1);
    if (request.count_only()) return false;
    response.set_more(request.limit() > 0 && response.count() > request.limit());
    return !response.more();
  };
  ASSIGN_OR_RETURN(const KeysAtMoment keys, ReadPages(client, read, keeps));
  const bool has_the_key = request.range_end().empty() && response.count() == 1;
  if (!has_the_key) RETURN_IF_ERROR(keys.CheckComplete());
  for (const auto& [key, datum] : keys.datums) {
    mvccpb::KeyValue& added = *response.add_kvs() = KeyValueOf(datum);
    if (!request.with_writer()) continue;
    added.set_written_at_ms(datum.written_at_ms());
    added.set_written_by(datum.written_by());
  }
  return response;
}

mvccpb::KeyValue KeyValueOf(const config::Change& change) {
  mvccpb::KeyValue datum;
  datum.set_key(change.key());
  datum.set_create_revision(change.create_revision());
  datum.set_mod_revision(change.mod_revision());
  datum.set_version(change.version());
  datum.set_value(change.value());
  datum.set_lease(change.lease());
  return datum;
}

etcdserverpb::ResponseHeader HeaderOf(const config::Header& header) {
  etcdserverpb::ResponseHeader converted;
  converted.set_cluster_id(header.cluster_id());
  converted.set_member_id(header.member_id());
  converted.set_revision(header.revision());
  converted.set_raft_term(header.raft_term());
  return converted;
}

}  // namespace client

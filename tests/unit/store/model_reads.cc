// SPDX-License-Identifier: Apache-2.0

#include "tests/unit/store/model_reads.h"

#include <algorithm>
#include <fstream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/file.h"
#include "base/status.h"
#include "store/bolt/bolt_reader.h"
#include "store/format/errors.h"
#include "store/format/key_value.h"
#include "tests/unit/store/guard_model.h"

namespace store {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

const std::string kZero(1, '\0');

std::string Line(const mvccpb::KeyValue& kv) {
  return absl::StrCat(kv.key(), " ", kv.create_revision(), " ", kv.mod_revision(), " ",
                      kv.version(), " ", kv.lease(), " ", kv.value(), "\n");
}

std::string Line(std::string_view key, const Datum& datum) {
  mvccpb::KeyValue kv;
  FillKeyValue(key, datum, &kv);
  return Line(kv);
}

template <typename KeyValues>
std::string Lines(const KeyValues& kvs) {
  std::string lines;
  for (const mvccpb::KeyValue& kv : kvs) lines += Line(kv);
  return lines;
}

// The lines of a backup's bucket `key`: those below the compact revision sorted, then the others.
absl::StatusOr<std::string> ReadBackup(const std::string& path, int64_t compact_revision) {
  ASSIGN_OR_RETURN(const auto file, bolt::FileReader::Open(path, 0));
  std::vector<std::string> live;
  std::string changes;
  RETURN_IF_ERROR(file->ForEach("key", [&](std::string_view key, std::string_view value) {
    mvccpb::KeyValue kv;
    if (!kv.ParseFromString(std::string(value))) return absl::InternalError("invalid change");
    if (key.ends_with('t') && key.size() == 18) {
      kv.set_mod_revision(static_cast<int64_t>(DecodeFixed64(key.data())));
    }
    (kv.mod_revision() < compact_revision ? live.emplace_back() : changes) += Line(kv);
    return absl::OkStatus();
  }));
  std::sort(live.begin(), live.end());
  return absl::StrJoin(live, "") + changes;
}

}  // namespace

absl::Status SameAnswer(const std::string& what, const std::string& got,
                        const std::string& expected) {
  if (got == expected) return absl::OkStatus();
  const auto differs = std::mismatch(got.begin(), got.end(), expected.begin(), expected.end());
  const size_t from = std::max<ptrdiff_t>(differs.first - got.begin() - 20, 0);
  return absl::InternalError(absl::StrCat("wrong answer to ", what, ": from byte ", from, " \"",
                                          absl::CEscape(got.substr(from, 100)), "\" instead of \"",
                                          absl::CEscape(expected.substr(from, 100)), "\""));
}

absl::Status ModelReads::CheckNumbers() const {
  for (const LimitState& state : machine.limits().all()) {
    const Use use = UseOf(model, state.limit());
    RETURN_IF_ERROR(SameAnswer("the use of a limit", absl::StrCat(state.keys(), " ", state.bytes()),
                               absl::StrCat(use.keys, " ", use.bytes)));
  }
  return SameAnswer(
      "revision, compact revision and size",
      absl::StrCat(machine.revision(), " ", machine.compact_revision(), " ",
                   machine.logical_bytes()),
      absl::StrCat(model.revision(), " ", model.compact_revision(), " ", model.live_bytes()));
}

int64_t ModelReads::ReadableRevision() const {
  const int64_t oldest = std::max<int64_t>(model.compact_revision(), 1);
  if (random.Chance(0.3)) return oldest;
  return static_cast<int64_t>(random.Between(oldest, model.revision()));
}

RangeRequest ModelReads::RandomRange() const {
  RangeRequest request;
  request.set_key(random.Chance(0.5) ? "a" : requests.Key());
  if (random.Chance(0.8)) request.set_range_end(random.Chance(0.7) ? kZero : requests.Key());
  if (random.Chance(0.5)) request.set_revision(ReadableRevision());
  if (random.Chance(0.3)) request.set_limit(static_cast<int64_t>(random.Between(1, 6)));
  request.set_count_only(random.Chance(0.15));
  return request;
}

absl::Status ModelReads::Read(const RangeRequest& request, RangeResponse* response) const {
  const uint64_t way = random.Below(3);
  if (way == 0) return machine.Range(request, 0, response);
  if (way == 1) {
    Pieces pieces;
    const auto grows = [](uint64_t) { return true; };
    RETURN_IF_ERROR(machine.EncodeRange(request, 0, grows, &pieces).status());
    if (response->ParseFromString(absl::StrJoin(pieces, ""))) return absl::OkStatus();
    return absl::InternalError("an encoded range is invalid");
  }
  etcdserverpb::TxnRequest txn;
  *txn.add_success()->mutable_request_range() = request;
  etcdserverpb::TxnResponse answer;
  Pieces pieces;
  RETURN_IF_ERROR(machine.EncodeTxn(txn, 0, [](uint64_t) { return true; }, &pieces).status());
  if (!answer.ParseFromString(absl::StrJoin(pieces, ""))) {
    return absl::InternalError("an encoded Txn is invalid");
  }
  *response = answer.responses(0).response_range();
  return absl::OkStatus();
}

absl::Status ModelReads::Compare(const RangeRequest& request, int64_t revision,
                                 const RangeResponse& response) const {
  std::vector<mvccpb::KeyValue> kvs = model.Range(
      request.key(), request.range_end(), request.revision() > 0 ? request.revision() : revision);
  const size_t count = kvs.size();
  if (request.limit() > 0) kvs.resize(std::min<size_t>(count, request.limit()));
  const bool more = kvs.size() < count && !request.count_only();
  if (request.count_only()) kvs.clear();
  return SameAnswer(request.ShortDebugString(),
                    absl::StrCat(Lines(response.kvs()), response.count(), " ", response.more()),
                    absl::StrCat(Lines(kvs), count, " ", more));
}

absl::Status ModelReads::CheckRange() const {
  const RangeRequest request = RandomRange();
  const int64_t revision = model.revision();
  RangeResponse response;
  RETURN_IF_ERROR(Read(request, &response));
  return Compare(request, revision, response);
}

absl::Status ModelReads::CheckPages() const {
  const RangeRequest request = RandomRange();
  const int64_t revision = model.revision();
  ASSIGN_OR_RETURN(const std::unique_ptr<RangePages> pages, machine.OpenPages(request));
  RangeResponse all;
  for (bool more = true; more;) {
    meanwhile();
    RangeResponse page;
    const auto keys_max = static_cast<int64_t>(random.Between(5, 60));
    ASSIGN_OR_RETURN(more, machine.NextPage(pages.get(), keys_max, 1 << 20, &page));
    all.MergeFrom(page);
  }
  return Compare(request, revision, all);
}

std::string ModelReads::Changes(int64_t from, int64_t through) const {
  std::string lines;
  for (const mvccpb::KeyValue& kv : model.changes()) {
    if (kv.mod_revision() >= from && kv.mod_revision() <= through) lines += Line(kv);
  }
  return lines;
}

absl::Status ModelReads::ComparePrevious(Revision revision, const Change& change) const {
  std::string got;
  const auto on_datum = [&](const Datum& datum) { got = Line(change.key, datum); };
  ASSIGN_OR_RETURN(const bool found, machine.ReadPrevious(revision, change, on_datum));
  // A put after a delete in the same Txn replaces nothing.
  if (!found && (revision.main <= model.compact_revision() || change.creates())) {
    return absl::OkStatus();
  }
  return SameAnswer(absl::StrCat("the datum before revision ", revision.main), got,
                    Lines(model.Range(std::string(change.key), "", revision.main - 1)));
}

absl::Status ModelReads::CheckWholeStore() const {
  for (const bool count_only : {false, true}) {
    RangeRequest request;
    request.set_key(kZero);
    request.set_range_end(kZero);
    request.set_count_only(count_only);
    const int64_t revision = model.revision();
    RangeResponse response;
    RETURN_IF_ERROR(Read(request, &response));
    RETURN_IF_ERROR(Compare(request, revision, response));
  }
  return CompareChanges(std::max<int64_t>(model.compact_revision(), 1), SIZE_MAX,
                        /*with_previous=*/false);
}

absl::Status ModelReads::CheckChanges() const {
  const size_t bytes_max = random.Chance(0.3) ? 1000 : SIZE_MAX;
  return CompareChanges(ReadableRevision(), bytes_max, /*with_previous=*/true);
}

absl::Status ModelReads::CompareChanges(int64_t from, size_t bytes_max, bool with_previous) const {
  const absl::StatusOr<ChangeBatch> batch = machine.ReadChanges(from, model.revision(), bytes_max);
  if (from < model.compact_revision() && ErrorOf(batch.status()) == Error::kCompacted) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(batch.status());
  std::string got;
  for (size_t i = 0; i < batch->size(); ++i) {
    ASSIGN_OR_RETURN(Change change, batch->Decode(i));
    if (with_previous && random.Below(batch->size()) < 3) {
      RETURN_IF_ERROR(ComparePrevious(batch->revision(i), change));
    }
    change.datum.mod_revision = batch->revision(i);
    got += Line(change.key, change.datum);
  }
  return SameAnswer(absl::StrCat("the changes from ", from), got, Changes(from, batch->through()));
}

absl::Status ModelReads::CheckLeases() const {
  const std::string expected = absl::StrJoin(model.leases(), " ");
  ASSIGN_OR_RETURN(const LeaseTtls ttls, machine.Leases());
  std::set<int64_t> leases;
  for (const auto& [lease, ttl] : ttls) leases.insert(lease);
  RETURN_IF_ERROR(SameAnswer("the leases", absl::StrJoin(leases, " "), expected));
  if (leases.empty()) return absl::OkStatus();
  const int64_t lease = *std::next(leases.begin(), static_cast<int>(random.Below(leases.size())));
  std::vector<std::string> attached;
  for (const mvccpb::KeyValue& kv : model.Range(kZero, kZero, 0)) {
    if (kv.lease() == lease) attached.push_back(kv.key());
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> keys, machine.KeysOfLease(lease));
  return SameAnswer("the keys of a lease", absl::StrJoin(keys, " "), absl::StrJoin(attached, " "));
}

absl::Status ModelReads::CheckBackup(const std::string& path) const {
  const int64_t compacted = model.compact_revision();
  std::vector<mvccpb::KeyValue> live = model.Range(kZero, kZero, compacted);
  std::erase_if(live, [&](const auto& kv) { return kv.mod_revision() >= compacted; });
  const std::string expected = Lines(live) + Changes(compacted, model.revision());
  ASSIGN_OR_RETURN(const auto backup, machine.PlanEtcdSnapshot("3.7.0"));
  meanwhile();
  std::ofstream file(path, std::ios::binary);
  RETURN_IF_ERROR(backup->Write([&](std::string_view bytes) { return (file << bytes).good(); }));
  file.close();
  const absl::StatusOr<std::string> got = ReadBackup(path, compacted);
  return SameAnswer("a backup", got.ok() ? *got : got.status().ToString(), expected);
}

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// Three machines get the same random requests. The twin gets no trim, and is the oracle. The busy
// one erases, crashes and is restored. The lazy one does no background work.

#include "store/history/trim_plan.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/random.h"
#include "gtest/gtest.h"
#include "store/format/errors.h"
#include "store/history/reads.h"
#include "tests/unit/store/machine_driver.h"
#include "tests/unit/store/random_requests.h"
#include "tests/unit/store/restored_state.h"
#include "tests/unit/store/retention_model.h"

namespace store {
namespace {

std::shared_ptr<const View> ViewOfMachine(const KvMachine& machine) {
  std::shared_ptr<const View> found;
  const auto take = [&](const auto& view) {
    found = view;
    return absl::OkStatus();
  };
  EXPECT_EQ(machine.WithView(take), absl::OkStatus());
  return found;
}

struct TrimmedMachine {
  TrimmedMachine() { Open(); }

  void Open() {
    machine = KvMachine::Open(std::make_unique<MemoryEngine>(disk), Options()).value();
  }
  static KvMachineOptions Options() {
    KvMachineOptions options;
    options.apart_bytes_min = 100;
    options.index.recent_bytes = 20 << 10;
    options.index.cache_bytes = 0;
    options.index.counted_block_keys = 2;
    return options;
  }
  void Append(std::string command, raft::EntryKind kind = raft::EntryKind::kCommand) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = raft::Index(log.size() + 1);
    entry->term = raft::Term(1);
    entry->kind = kind;
    entry->command = std::move(command);
    log.push_back({entry, true});
  }
  raft::ApplyResult CatchUp() const {
    std::vector<raft::ApplyResult> results;
    machine->Apply(std::span(log).subspan(machine->applied().index.value()), &results);
    return results.empty() ? raft::ApplyResult() : results.back();
  }
  void Restore(const std::shared_ptr<MemoryDisk>& from) {
    machine.reset();
    disk = MemoryDisk::Import(from->Export()).value();
    Open();
  }

  std::shared_ptr<MemoryDisk> disk = std::make_shared<MemoryDisk>();
  std::unique_ptr<KvMachine> machine;
  std::vector<raft::ApplyItem> log;
};

class TrimTest : public testing::TestWithParam<int> {
 protected:
  using Request = etcdserverpb::InternalRaftRequest;

  int64_t AnyRevision() { return static_cast<int64_t>(random_.Between(1, model_.revision())); }
  static int64_t TimeOf(int64_t revision) { return 1'700'000'000'000 + 10 * revision; }

  std::pair<std::string, std::string> AnyRange() {
    const std::string key = requests_.Key();
    if (random_.Chance(0.3)) return {key, ""};
    return {key.substr(0, 1), std::string(1, static_cast<char>(key[0] + random_.Between(1, 3)))};
  }
  // The oldest revision that the trims have left to these keys.
  int64_t FloorOf(const std::string& key, const std::string& end) const {
    int64_t floor = 0;
    for (const TrimmedRange& trim : trims_) {
      if (key < trim.end() && trim.key() < (end.empty() ? key + '\0' : end))
        floor = std::max(floor, trim.revision());
    }
    return floor;
  }

  raft::ApplyResult ApplyToTrimmed(const Request& request) {
    for (TrimmedMachine* one : {&busy_, &lazy_}) one->Append(request.SerializeAsString());
    lazy_.CatchUp();
    return busy_.CatchUp();
  }

  void Write(Request request) {
    request.set_time_ms(TimeOf(model_.revision() + 1));
    if (request.has_txn() && random_.Chance(0.5)) request.set_apply_message(requests_.Key());
    const raft::ApplyResult got = ApplyToTrimmed(request);
    if (request.has_txn() && ErrorOf(got.status) == Error::kCompacted) return;
    std::string refusal;
    model_.Apply(request, &refusal);
    twin_.Append(request.SerializeAsString());
    const raft::ApplyResult expected = twin_.CatchUp();
    ASSERT_EQ(got.status, expected.status);
    ASSERT_EQ(got.response, expected.response);
  }

  void WritePacks() {
    for (int i = 0; i < 40; ++i) {
      Request request;
      request.set_time_ms(TimeOf(model_.revision() + 1));
      request.mutable_put()->set_key(requests_.Key());
      std::string refusal;
      model_.Apply(request, &refusal);
      for (TrimmedMachine* one : {&busy_, &lazy_, &twin_}) one->Append(request.SerializeAsString());
    }
    for (TrimmedMachine* one : {&busy_, &lazy_, &twin_}) one->CatchUp();
  }

  void Trim(const std::string& key, const std::string& end, int64_t revision) {
    TrimmedRange& range = trims_.emplace_back();
    range.set_key(key);
    range.set_end(end);
    range.set_revision(revision);
    const auto plan = [&](const TrimmedMachine& on) {
      Request request;
      *request.mutable_retention()->mutable_trim() =
          PlanTrim(*ViewOfMachine(*on.machine), {&range, 1}, {}, absl::OkStatus).value();
      return request;
    };
    const Request request = plan(busy_);
    ASSERT_EQ(request.DebugString(), plan(lazy_).DebugString());
    ASSERT_EQ(ApplyToTrimmed(request).status, absl::OkStatus());
    ASSERT_EQ(ErrorOf(ApplyToTrimmed(request).status), Error::kStepOutdated);
  }

  void Retain() {
    Request request;
    auto* const rule = request.mutable_retention()->mutable_set()->mutable_rule();
    rule->set_prefix(random_.Chance(0.5) ? "a" : "c");
    rule->set_versions(8);
    ApplyToTrimmed(request);
    RunRetentionPass(*busy_.machine, [&](const Request& step) { ApplyToTrimmed(step); });
  }

  void Restore() {
    const auto disk = std::make_shared<MemoryDisk>();
    MemoryEngine engine(disk);
    ASSERT_EQ(RestoreInto(*(random_.Chance(0.5) ? busy_ : lazy_).machine,
                          testing::TempDir() + "/trimmed", {.apart_bytes_min = 100}, &engine),
              absl::OkStatus());
    pinned_.reset();
    for (TrimmedMachine* one : {&busy_, &lazy_}) one->Restore(disk);
  }

  void Crash() {
    pinned_.reset();
    busy_.machine.reset();
    busy_.disk->Crash();
    busy_.Open();
    busy_.CatchUp();
  }

  void Upkeep(uint64_t steps) {
    for (uint64_t i = 0; i < steps && busy_.machine->CompactStep(20).value();) ++i;
    for (uint64_t i = 0; i < steps && busy_.machine->ReclaimStep({.dead_share = 1e-9}).value();)
      ++i;
    for (int i = 0; i < 10; ++i) busy_.machine->CountStep();
    busy_.machine->SettleIfDue();
  }

  // A reader that has begun before a trim still gets its versions.
  void CheckPinned() {
    if (pinned_ == nullptr) {
      pinned_ = ViewOfMachine(*busy_.machine);
      return;
    }
    const int64_t at = std::max<int64_t>(pinned_->CompactRevisionOf({}), 1);
    size_t keys = 0;
    ASSERT_EQ(
        pinned_->keys().Scan({}, at, [&](std::string_view, const Datum&) { return ++keys > 0; }),
        absl::OkStatus());
    ASSERT_EQ(keys, model_.Range("a", "z", at).size());
    pinned_.reset();
  }

  void CheckRange(const KvMachine& machine, const std::string& key, const std::string& end) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_revision(random_.Chance(0.3) ? std::max<int64_t>(FloorOf(key, end), 1)
                                             : AnyRevision());
    request.set_count_only(random_.Chance(0.3));
    etcdserverpb::RangeResponse got;
    etcdserverpb::RangeResponse expected;
    ASSERT_EQ(machine.Range(request, 1, &got), request.revision() < FloorOf(key, end)
                                                   ? ErrorStatus(Error::kCompacted)
                                                   : twin_.machine->Range(request, 1, &expected));
    ASSERT_EQ(got.SerializeAsString(), expected.SerializeAsString());
  }

  std::string EventsOf(const KvMachine& machine, int64_t from, bool is_twin) const {
    const ChangeBatch batch =
        machine.ReadChanges(from, std::min(from + 30, model_.revision()), SIZE_MAX).value();
    std::string events;
    for (size_t i = 0; i < batch.size(); ++i) {
      const Change change = batch.Decode(i).value();
      const std::string key(change.key);
      const int64_t revision = batch.revision(i).main;
      if (is_twin && revision < FloorOf(key, "")) continue;
      absl::StrAppend(&events, "\n", revision, key, std::string(change.datum.value));
      if (is_twin && revision == FloorOf(key, "")) continue;
      const auto add = [&](const Datum& datum) { events += datum.value; };
      EXPECT_EQ(machine.ReadPrevious(batch.revision(i), change, add).status(), absl::OkStatus());
    }
    return events;
  }

  // Those that neither a compaction nor a trim may take.
  std::string HistoryOf(const KvMachine& machine, const std::string& key, const std::string& end) {
    datum::config::HistoryRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_with_values(true);
    request.set_limit(static_cast<int32_t>(random_.Between(5, 90)));
    std::string changes;
    do {
      datum::config::HistoryResponse page;
      EXPECT_EQ(ReadHistory(*ViewOfMachine(machine), Caller::Server(), request, &page),
                absl::OkStatus());
      EXPECT_TRUE(end.empty() || page.compact_revision() == model_.compact_revision());
      for (const datum::config::Change& change : page.changes()) {
        if (change.mod_revision() > std::max(model_.compact_revision(), FloorOf(change.key(), "")))
          changes += change.SerializeAsString();
      }
      request.set_page(page.next());
    } while (!request.page().empty());
    return changes;
  }

  void CheckMoment(const KvMachine& machine, const std::string& key, const std::string& end) {
    const int64_t at = AnyRevision();
    datum::config::ReadRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.mutable_at()->set_time_ms(TimeOf(at));
    datum::config::ReadResponse response;
    const absl::Status read =
        ReadMoment(*ViewOfMachine(machine), Caller::Server(), request, &response);
    const int64_t floor = std::max(model_.compact_revision(), FloorOf(key, end));
    // The time of the oldest revision may have gone with another key's history.
    if (absl::IsOutOfRange(read) && (at < floor || (floor > 1 && at < FloorOf("a", "z")))) return;
    ASSERT_EQ(read, absl::OkStatus());
    std::set<std::pair<std::string, int64_t>> expected;
    for (const auto& kv : model_.Range(key, end, at)) expected.emplace(kv.key(), kv.mod_revision());
    for (const auto& datum : response.datums())
      ASSERT_EQ(expected.erase({datum.key(), datum.mod_revision()}), 1U)
          << datum.key() << " at " << at;
    for (const auto& [lacking, revision] : expected) {
      ASSERT_LT(response.revision(), floor);
      ASSERT_TRUE(response.lacks_deleted_keys() ||
                  std::ranges::contains(response.unknown_keys(), lacking));
    }
  }

  void CheckReads() {
    const KvMachine& machine = *(random_.Chance(0.7) ? busy_ : lazy_).machine;
    const auto [key, end] = AnyRange();
    CheckRange(machine, key, end);
    CheckMoment(machine, key, end);
    if (!random_.Chance(0.1)) return;
    const int64_t from = std::max(AnyRevision(), model_.compact_revision());
    ASSERT_EQ(EventsOf(machine, from, false), EventsOf(*twin_.machine, from, true));
    ASSERT_EQ(HistoryOf(machine, key, end), HistoryOf(*twin_.machine, key, end));
  }

  void Step() {
    const uint64_t what = random_.Below(200);
    const std::string letter = requests_.Key().substr(0, 1);
    if (what < 10 && letter < "g")
      return Trim(letter, EndOfPrefix(letter), std::max(AnyRevision(), AnyRevision()));
    if (what < 30) return Upkeep(random_.Between(1, 40));
    if (what < 33) return WritePacks();
    if (what < 35) return Crash();
    if (what < 39) return CheckPinned();
    if (what == 39) return Restore();
    if (what == 40) return Retain();
    const Request request = requests_.Next();
    if (!request.has_compaction() || (GetParam() % 2 == 0 && random_.Chance(0.3))) Write(request);
  }

  size_t RecordsIn(Family family) const {
    const auto view = ViewOfMachine(*busy_.machine);
    const auto records = view->backing->engine->NewCursor(family, {});
    size_t count = 0;
    for (records->Seek({}); records->Valid(); records->Next()) ++count;
    return count;
  }

  base::Random random_{static_cast<uint64_t>(GetParam())};
  VersionModel model_;
  RandomRequests requests_{
      &random_,
      &model_,
      {.keys_per_letter = 2, .value_bytes = 200, .compaction_lag = 600, .read_lag = 100}};
  TrimmedMachine twin_;
  TrimmedMachine busy_;
  TrimmedMachine lazy_;
  std::vector<TrimmedRange> trims_;
  std::shared_ptr<const View> pinned_;
};

TEST_P(TrimTest, EndsOnlyItsOwnHistoryAndFreesIt) {
  for (TrimmedMachine* one : {&busy_, &lazy_, &twin_}) {
    one->Append(EncodeFormat(kFormatOfTrims), raft::EntryKind::kFormat);
    one->CatchUp();
  }
  for (int step = 0; step < 800 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    Step();
    CheckReads();
    const AppliedRecord numbers = ViewOfMachine(*busy_.machine)->numbers;
    ASSERT_TRUE(numbers == ViewOfMachine(*lazy_.machine)->numbers);
    ASSERT_GE(numbers.size_bytes(), numbers.live_bytes);
  }
  pinned_.reset();
  WritePacks();
  Trim("a", "z", model_.revision());
  // The first one may only end a pass that was under way.
  for (int i = 0; i < 2; ++i) Upkeep(100'000);
  // The newest revision keeps the version that it has replaced.
  const size_t versions = model_.Range("a", "z", 0).size() + 1;
  EXPECT_LE(RecordsIn(Family::kValue), versions);
  EXPECT_LT(busy_.machine->size_bytes() - busy_.machine->retained_bytes(), 16'000U);
  if (model_.compact_revision() > 0) return;
  EXPECT_LE(RecordsIn(Family::kRevision), versions);
  EXPECT_EQ(RecordsIn(Family::kDeleted), 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, TrimTest, testing::Range(1, 21));

}  // namespace
}  // namespace store

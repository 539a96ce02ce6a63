// SPDX-License-Identifier: Apache-2.0
//
// state_model_test compares history and retention with a model. These are the cases that it lacks.

#include "store/history/reads.h"

#include <fstream>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/file.h"
#include "base/random.h"
#include "base/status.h"
#include "common/rollback_planner.h"
#include "gtest/gtest.h"
#include "store/backup/snapshot_import.h"
#include "store/bolt/bolt_reader.h"
#include "store/clock/ages.h"
#include "store/clock/steps.h"
#include "store/format/state_format.h"
#include "store/history/retention_pass.h"
#include "tests/unit/store/forwarding_engine.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

namespace config = datum::config;
using etcdserverpb::InternalRaftRequest;

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kStartMs = 1'700'000'000'000;

class OlderFormatTest : public testing::Test {
 protected:
  void Raise(base::Format format) {
    const raft::ApplyItem item = driver_.Item(EncodeFormat(format), raft::EntryKind::kFormat);
    std::vector<raft::ApplyResult> results;
    driver_->Apply({&item, 1}, &results);
  }

  // Without a value, deletes the key.
  void Write(const std::string& key, const std::optional<std::string>& value,
             int64_t time_ms = kStartMs, const std::string& message = "") {
    InternalRaftRequest request;
    etcdserverpb::RequestOp* const operation = request.mutable_txn()->add_success();
    if (value.has_value()) {
      operation->mutable_request_put()->set_key(key);
      operation->mutable_request_put()->set_value(*value);
    } else {
      operation->mutable_request_delete_range()->set_key(key);
    }
    request.set_time_ms(static_cast<uint64_t>(time_ms));
    now_ms_ = time_ms;
    request.mutable_header()->set_username("ann");
    request.set_apply_message(message);
    ASSERT_TRUE(driver_.Apply(request).status.ok());
  }

  void Retain(const std::string& prefix, int64_t versions) {
    InternalRaftRequest request;
    request.mutable_retention()->mutable_set()->mutable_rule()->set_prefix(prefix);
    request.mutable_retention()->mutable_set()->mutable_rule()->set_versions(versions);
    request.set_time_ms(static_cast<uint64_t>(now_ms_));
    ASSERT_TRUE(driver_.Apply(request).status.ok());
    for (RetentionPass pass(CurrentView(), kStartMs); !pass.done();) {
      const auto step = pass.Next().value();
      if (!step.has_value()) continue;
      *request.mutable_retention()->mutable_step() = *step;
      ASSERT_TRUE(driver_.Apply(request).status.ok());
    }
  }

  std::shared_ptr<const View> CurrentView() {
    std::shared_ptr<const View> current;
    const auto take = [&](const auto& view) {
      current = view;
      return absl::OkStatus();
    };
    EXPECT_TRUE(driver_->WithView(take).ok());
    return current;
  }

  config::HistoryResponse Page(const std::string& key, const std::string& end = "",
                               const std::string& page = "", int limit = 0,
                               const HistoryWork& work = {}) {
    config::HistoryRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_with_values(true);
    request.set_page(page);
    request.set_limit(limit);
    config::HistoryResponse response;
    const absl::Status read =
        ReadHistory(*CurrentView(), Caller::Server(), request, &response, work);
    EXPECT_TRUE(read.ok()) << read;
    return response;
  }

  std::string Story(const std::string& key) {
    std::string story;
    const config::HistoryResponse page = Page(key);
    for (const config::Change& change : page.changes()) {
      absl::StrAppend(&story, change.deleted() ? "deleted" : change.value(), " ",
                      change.written_by(), " ", change.message(), ";");
    }
    return story;
  }

  absl::StatusOr<int64_t> RevisionAt(int64_t time_ms) {
    config::ReadRequest request;
    request.set_key("a");
    request.mutable_at()->set_time_ms(time_ms);
    config::ReadResponse response;
    const absl::Status read = ReadMoment(*CurrentView(), Caller::Server(), request, &response);
    return read.ok() ? absl::StatusOr<int64_t>(response.revision()) : read;
  }

  void MoveToBackup(int64_t bump_revision) {
    const std::string path = testing::TempDir() + "/history.db";
    std::ofstream file(path, std::ios::binary);
    const auto sink = [&](std::string_view bytes) { return (file << bytes).good(); };
    ASSERT_TRUE(driver_->PlanEtcdSnapshot("3.7.0").value()->Write(sink).ok());
    file.close();
    auto engine = std::make_unique<MemoryEngine>(std::make_shared<MemoryDisk>());
    const ImportOptions options = {.position = driver_->applied(), .bump_revision = bump_revision};
    const auto imported =
        ImportSnapshot(*bolt::FileReader::Open(path, 0).value(), options, engine.get());
    ASSERT_TRUE(imported.ok()) << imported.status();
    ASSERT_TRUE(driver_->Install(std::move(engine)).ok());
  }

  MachineDriver driver_;
  int64_t now_ms_ = kStartMs;
};

class HistoryReadsTest : public OlderFormatTest {
 protected:
  HistoryReadsTest() { Raise(kFormatOfHistory); }
};

TEST_F(HistoryReadsTest, DeletesAndEarlierLivesHaveUserAndMessage) {
  Write("a", "1", kStartMs, "first");
  Write("a", std::nullopt, kStartMs, "gone");
  Write("a", "2");
  EXPECT_EQ(Story("a"), "2 ann ;deleted ann gone;1 ann first;");
}

TEST_F(HistoryReadsTest, TimesDoNotGoBackAlsoAfterARestart) {
  Write("a", "1", kStartMs);
  Write("a", "2", kStartMs + 10 * kMinuteMs);
  driver_->Flush();
  driver_.Crash();
  Write("a", std::nullopt, kStartMs + kMinuteMs);
  Write("a", "4", kStartMs + 11 * kMinuteMs);
  EXPECT_EQ(Page("a").changes(1).written_at_ms(), kStartMs + 10 * kMinuteMs);
  EXPECT_EQ(RevisionAt(kStartMs - 1).value(), 1);
  EXPECT_EQ(RevisionAt(kStartMs + 5 * kMinuteMs).value(), 2);
  EXPECT_EQ(RevisionAt(kStartMs + 10 * kMinuteMs).value(), 4);
}

TEST_F(HistoryReadsTest, ALaterTimeNeverGivesAnEarlierRevisionWhateverTheClocksDo) {
  base::Random random(1);
  for (int i = 0; i < 200; ++i) {
    Write("a", "v", kStartMs + static_cast<int64_t>(random.Below(1000)) * kMinuteMs);
  }
  int64_t last = 0;
  for (int64_t minute = -1; minute <= 1000; ++minute) {
    const int64_t revision = RevisionAt(kStartMs + minute * kMinuteMs).value();
    ASSERT_GE(revision, std::exchange(last, revision)) << minute;
  }
  EXPECT_EQ(last, driver_->revision());
}

// The clock is sometimes wrong by more than the whole run lasts.
class WrongClockTest : public OlderFormatTest, public testing::WithParamInterface<uint64_t> {
 protected:
  void SetClock(int64_t true_ms) {
    constexpr int64_t kMinutes[] = {-43'200, -30, 30, 525'600};
    InternalRaftRequest tick;
    *tick.mutable_retention()->mutable_tick()->mutable_step_from() =
        StampOf(driver_->revision(), true_ms + error_ms_);
    error_ms_ = error_ms_ != 0 ? 0 : kMinutes[random_.Below(4)] * kMinuteMs;
    tick.set_time_ms(static_cast<uint64_t>(true_ms + error_ms_));
    if (!measures_all_ && random_.Below(2) == 0) return;
    ASSERT_TRUE(driver_.Apply(tick).status.ok());
  }

  base::Random random_{GetParam()};
  const bool measures_all_ = GetParam() % 3 == 0;
  int64_t error_ms_ = 0;
};

TEST_P(WrongClockTest, ATimeGivesItsMomentOrIsRefused) {
  Raise(kFormatOfClock);
  Retain("a", 1000);
  std::vector<bool> was_right;
  for (int64_t second = 0; second < 100; ++second) {
    if (second > 0 && random_.Below(error_ms_ != 0 ? 3 : 25) == 0)
      SetClock(kStartMs + second * 1000);
    // A wrong clock that no write gets.
    for (int i = second > 0 && error_ms_ == 0 && random_.Below(40) == 0 ? 2 : 0; i > 0; --i)
      SetClock(kStartMs + second * 1000);
    Write("a", "v", kStartMs + second * 1000 + error_ms_);
    was_right.push_back(error_ms_ == 0);
  }
  ASSERT_TRUE(driver_.Compact(1 + static_cast<int64_t>(random_.Below(100))).ok());
  if (random_.Below(2) == 0) MoveToBackup(0);
  for (int64_t second = 0; second < 100; ++second) {
    const absl::StatusOr<int64_t> found = RevisionAt(kStartMs + second * 1000 + 500);
    // Nothing shows that the last clock is ahead, if nobody has seen it step.
    if (!was_right[second] && error_ms_ > 0 && !measures_all_) continue;
    // A clock that is still behind will show the time again.
    const bool is_clear = measures_all_ && was_right[second] && error_ms_ >= 0;
    if (absl::IsOutOfRange(found.status()) && !is_clear) continue;
    ASSERT_EQ(found.value_or(0), second + 2) << found.status();
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, WrongClockTest, testing::Range<uint64_t>(1, 60));

TEST_F(OlderFormatTest, AStepFromALaggingFollowerHidesNoWrite) {
  Raise(kFormatOfClock);
  for (int64_t minute = 0; minute < 3; ++minute) Write("a", "v", kStartMs + minute * kMinuteMs);
  InternalRaftRequest tick;
  *tick.mutable_retention()->mutable_tick()->mutable_step_from() =
      StampOf(2, kStartMs + 5 * kMinuteMs);
  tick.set_time_ms(kStartMs + 4 * kMinuteMs);
  ASSERT_TRUE(driver_.Apply(tick).status.ok());
  EXPECT_TRUE(absl::IsOutOfRange(RevisionAt(kStartMs + kMinuteMs + 1).status()));
}

TEST_F(HistoryReadsTest, APageOfNewKeysDoesNotReadTheChangesOfOtherPages) {
  constexpr int kKeysOfPage = 1000;
  Write("first", "");
  InternalRaftRequest request;
  for (int i = 0; i < 5 * kKeysOfPage; ++i)
    request.mutable_txn()->add_success()->mutable_request_put()->set_key(absl::StrCat(10'000 + i));
  ASSERT_TRUE(driver_.Apply(request).status.ok());
  int moves = 0;
  const auto count = [&] { return ++moves < 0; };
  ASSERT_TRUE(
      driver_->Install(std::make_unique<InterruptedEngine>(
                           driver_.CopyOfState(), [] {}, count))
          .ok());
  config::ReadRequest wanted;
  wanted.set_key("10000");
  wanted.set_range_end(absl::StrCat(10'000 + kKeysOfPage));
  wanted.mutable_at()->set_revision(2);
  config::ReadResponse page;
  moves = 0;
  ASSERT_TRUE(ReadMoment(*CurrentView(), Caller::Server(), wanted, &page).ok());
  EXPECT_EQ(page.datums_size(), 0);
  EXPECT_LT(moves, 2 * kKeysOfPage);
}

TEST_F(HistoryReadsTest, APlannedRollbackLeadsToTheOldStateWithPagesOfAnySize) {
  using Keys = std::map<std::string, std::string>;
  base::Random random(1);
  // By revision.
  std::vector<Keys> states(2);
  for (int i = 0; i < 60; ++i) {
    Keys keys = states.back();
    const std::string key = absl::StrCat("k", random.Below(12));
    const bool deletes = random.Below(2) == 0 && keys.erase(key) == 1;
    Write(key, deletes ? std::nullopt : std::optional(keys[key] = absl::StrCat(random.Below(3))));
    states.push_back(keys);
  }
  std::string page_end;
  const auto read = [&](config::ReadRequest wanted) -> absl::StatusOr<config::ReadResponse> {
    wanted.set_limit(1 + static_cast<int>(random.Below(4)));
    // A read beyond the end of the plan's page would make the plan quadratic.
    EXPECT_LE(wanted.range_end(), page_end);
    config::ReadResponse page;
    RETURN_IF_ERROR(ReadMoment(*CurrentView(), Caller::Server(), wanted, &page));
    if (!page.next().empty()) page_end = page.next();
    return page;
  };
  for (int revision = 1; revision < 61; ++revision) {
    config::RollbackRequest request;
    request.set_key("k");
    request.set_range_end("l");
    const bool undoes = revision % 3 == 0;
    undoes ? request.set_undo(revision + 1) : request.mutable_at()->set_revision(revision);
    request.set_planned_at(undoes ? revision + 1 : 61);
    Keys keys = states[request.planned_at()];
    std::string last;
    do {
      config::RollbackResponse page;
      page_end = request.range_end();
      ASSERT_TRUE(common::PlanRollback(request, read, [](int64_t) { return true; }, &page).ok());
      for (const config::RollbackStep& step : page.steps()) {
        ASSERT_LT(std::exchange(last, step.edit().key()), step.edit().key());
        if (step.edit().action() == config::Edit::PUT) keys[last] = step.edit().value();
        if (step.edit().action() == config::Edit::DELETE) keys.erase(last);
      }
      request.set_page(page.next());
    } while (!request.page().empty());
    EXPECT_EQ(keys, states[revision]) << revision;
  }
}

TEST(AgesTest, AnAgeIsNeverTooHighAndAtMostALittleTooLow) {
  ClockRecord record;
  constexpr int64_t kLast = 5000;
  for (int64_t revision = 0; revision <= kLast; ++revision) {
    datum::clock::Sample sample;
    sample.set_revision(revision);
    sample.set_elapsed_ms(revision * kMinuteMs);
    AddSample(sample, kStartMs, &record);
  }
  EXPECT_LT(record.samples_size(), 400);
  for (int64_t revision = 1; revision <= kLast; ++revision) {
    const int64_t truth = (kLast - revision) * kMinuteMs;
    const int64_t age = AgeOfRevision(record, revision, /*written_ms=*/1, /*now_ms=*/2 * kStartMs);
    ASSERT_LE(age, truth);
    ASSERT_GE(age, truth - truth / kSamplesPerAge);
  }
}

TEST_F(HistoryReadsTest, AClockThatWasFarAheadDoesNotStopTheTime) {
  Write("a", "1", kStartMs + 1'000'000 * kMinuteMs);
  Write("a", "2", kStartMs);
  EXPECT_EQ(Page("a").changes(0).written_at_ms(), kStartMs);
}

TEST_F(HistoryReadsTest, OtherChangesDoNotCountTowardsThePageOfAQuietRange) {
  for (const char* key : {"a/1", "a/2", "a/1"}) {
    Write(key, "v");
    for (int i = 0; i < 100; ++i) Write("b", "v");
  }
  const config::HistoryResponse page = Page("a/", "a0", "", 10, {.by_key = 50, .by_revision = 1});
  EXPECT_EQ(page.changes_size(), 3);
  EXPECT_EQ(page.next(), "");
}

TEST_F(HistoryReadsTest, ThePageOfAnotherKeyShowsNothingOfThatKey) {
  Write("a", "mine");
  for (int i = 0; i < 5; ++i) Write("secret", "theirs");
  const config::HistoryResponse page = Page("a", "", Page("secret", "", "", 3).next());
  ASSERT_EQ(page.changes_size(), 1);
  EXPECT_EQ(page.changes(0).value(), "mine");
}

TEST_F(HistoryReadsTest, KeysWithZeroBytesKeepTheirOwnRetainedHistory) {
  const std::vector<std::string> keys = {"a", {"a\0", 2}, {"a\0\1", 3}, {"a\0\xff", 3}, "a\xff"};
  Retain("a", 5);
  for (const std::string& key : keys) Write(key, key);
  for (const std::string& key : keys) Write(key, std::nullopt);
  ASSERT_TRUE(driver_.Compact(driver_->revision()).ok());
  for (const std::string& key : keys) EXPECT_EQ(Story(key), "deleted ann ;" + key + " ann ;");
}

TEST_F(HistoryReadsTest, RetainedHistoryCountsTowardsTheSizeAndIsInBackups) {
  Retain("a", 5);
  Write("a", std::string(10'000, 'v'), kStartMs, "large");
  Write("a", "2", kStartMs + kMinuteMs);
  ASSERT_TRUE(driver_.Compact(driver_->revision()).ok());
  Write("a", std::nullopt, kStartMs + 2 * kMinuteMs, "gone");
  EXPECT_GT(driver_->size_bytes(), 10'000U);
  const std::string story = Story("a");
  const uint64_t retained_bytes = driver_->retained_bytes();
  MoveToBackup(/*bump_revision=*/1'000'000'000);
  EXPECT_EQ(driver_->format(), kFormatOfHistory);
  EXPECT_EQ(driver_->retained_bytes(), retained_bytes);
  EXPECT_EQ(Story("a"), story);
  EXPECT_EQ(RevisionAt(kStartMs + 1).value(), 2);
  Write("a", "3");
  EXPECT_EQ(Page("a", "b", "", 0, {.by_key = 1, .by_revision = 10}).changes_size(), 4);
}

TEST_F(HistoryReadsTest, ARestoredStoreHasTimesUsersAndMessagesWithoutARule) {
  // More than are read from the file at once.
  for (int i = 0; i < 5000; ++i) Write("b", "", kStartMs + i);
  Write("a", "1", kStartMs + kMinuteMs, "first");
  Write("a", std::nullopt, kStartMs + 2 * kMinuteMs, "gone");
  MoveToBackup(0);
  EXPECT_EQ(Story("a"), "deleted ann gone;1 ann first;");
  for (int i = 0; i < 5000; ++i) ASSERT_EQ(RevisionAt(kStartMs + i).value(), i + 2);
}

TEST_F(OlderFormatTest, ADeleteMakesTheMomentsAroundItUncertain) {
  Write("a", "1", kStartMs);
  Write("a", std::nullopt, kStartMs + kMinuteMs);
  Write("a", "2", kStartMs + 3 * kMinuteMs);
  Raise(kFormatOfHistory);
  Retain("a", 9);
  Write("b", "3", kStartMs + 4 * kMinuteMs);
  for (const bool is_compacted : {false, true}) {
    ASSERT_TRUE(!is_compacted || driver_.Compact(driver_->revision()).ok());
    EXPECT_TRUE(absl::IsOutOfRange(RevisionAt(kStartMs + 2 * kMinuteMs).status()));
    EXPECT_EQ(RevisionAt(kStartMs + 3 * kMinuteMs).value(), 4);
  }
}

TEST_F(HistoryReadsTest, ASearchPagesAndShowsTheLine) {
  Write("a/1", "first\r\nthe Needle is here\r\nlast");
  Write("a/2", std::string(2000, 'x') + "needle" + std::string(2000, 'y'));
  Write("a/needle", "");
  Write("b", "needle");
  config::SearchRequest request;
  request.set_prefix("a/");
  request.set_text("NEEDLE");
  request.set_ignore_case(true);
  request.set_limit(1);
  std::string found;
  do {
    config::SearchResponse page;
    ASSERT_TRUE(Search(*CurrentView(), Caller::Server(), request, &page).ok());
    for (const auto& hit : page.hits())
      absl::StrAppend(&found, hit.key(), ":", hit.line(), ":", hit.excerpt(), ";");
    request.set_page(page.next());
  } while (!request.page().empty());
  EXPECT_EQ(found, "a/1:2:the Needle is here;a/2:1:" + std::string(60, 'x') + "needle" +
                       std::string(60, 'y') + ";a/needle:0:;");
}

}  // namespace
}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// A wrong clock, a missing flag or an unreadable object costs no moment.

#include <chrono>
#include <cstdint>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/archive/layout/catalog.h"
#include "tests/unit/server/archive/archived.h"

namespace server::archive {
namespace {

constexpr int64_t kDayMs = int64_t{24} * 3600 * 1000;

class MishapTest : public Archived {
 protected:
  absl::StatusOr<int64_t> RevisionAt(int64_t time_ms) {
    ASSIGN_OR_RETURN(
        const Recovered recovered,
        Recover({.store = &world_.store, .target = {.time_ms = time_ms}}, world_.NewPath()));
    return recovered.point.revision();
  }

  // Revision 3 is the newest one at the result. Revisions 5 and 6 get wrong times.
  int64_t WriteAcross(int64_t error_ms, bool is_measured) {
    Put(2);
    const int64_t good_ms = world_.CalendarMs();
    Put(1);
    cluster_.SetClock(error_ms, is_measured);
    Put(2);
    cluster_.SetClock(0, is_measured);
    Put(2);
    return good_ms;
  }

  void RewriteAsReleased() {
    std::string hash;
    for (uint64_t number = 1; objects_.contains(LinkName(number)); ++number) {
      std::string& object = objects_[LinkName(number)];
      std::string_view body = object;
      Link link = TakeLink(number, &body).value().link;
      link.clear_steps();
      link.clear_steps_from();
      link.clear_steps_to();
      link.clear_window_ms();
      link.set_previous_hash(hash);
      object = Seal(link) + std::string(body);
      hash = ReadLink(&world_.store, number).value().hash;
    }
  }
};

TEST_F(MishapTest, MeasuredStepsLeaveTheOtherTimesExact) {
  EXPECT_EQ(RevisionAt(WriteAcross(-30 * kDayMs, /*is_measured=*/true)).value(), 3);
  EXPECT_EQ(RevisionAt(world_.CalendarMs()).value(), 8);
}

TEST_F(MishapTest, AnObjectBetweenAStepAndItsTickLeavesTheOtherTimesExact) {
  Put(2);
  const int64_t good_ms = world_.CalendarMs();
  Put(1);
  cluster_.SetClock(-kDayMs, /*is_measured=*/true);
  Put(1);
  cluster_.Commit("put { key: 'key' }");
  world_.clock_error_ms = 0;
  ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus());
  world_.clock_error_ms = -kDayMs;
  cluster_.SetClock(0, /*is_measured=*/true);
  Put(1);
  EXPECT_EQ(RevisionAt(good_ms).value_or(0), 3);
}

TEST_F(MishapTest, ABackupWithALaterWriteDoesNotReplaceALostOne) {
  Put(1);
  const int64_t good_ms = world_.CalendarMs();
  objects_.lower_bound(kBackupFolder)->second.back() ^= 1;
  world_.now += std::chrono::seconds(1);
  cluster_.Commit("put { key: 'late' }");
  cluster_.SetClock(-8000, /*is_measured=*/false);
  cluster_[0].Apply();
  cluster_[0].backups->Request();
  ASSERT_EQ(cluster_[0].backups->Step(), absl::OkStatus());
  EXPECT_THAT(RevisionAt(good_ms).status(), Says("No moment"));
}

TEST_F(MishapTest, ADurationAcrossAStepIsRefused) {
  Put(2);
  const int64_t good_ms = world_.CalendarMs();
  Put(1);
  cluster_.SetClock(15'000, /*is_measured=*/true);
  Put(1);
  const int64_t ago_ms = world_.CalendarMs() - 15'000 - good_ms;
  const Target target = {.time_ms = world_.CalendarMs() - ago_ms, .ago_ms = ago_ms};
  EXPECT_THAT(world_.Restore(target).status(), Says("was set by 15 s"));
}

TEST_F(MishapTest, ATimeWithTwoMomentsNamesBothAlsoInAReleasedArchive) {
  const int64_t good_ms = WriteAcross(-30 * kDayMs, /*is_measured=*/false);
  EXPECT_THAT(RevisionAt(good_ms).status(), Says("revision 3, or revision 6."));
  RewriteAsReleased();
  EXPECT_THAT(RevisionAt(good_ms).status(), Says("revision 3, or revision 6."));
}

TEST_F(MishapTest, AClockThatWasAYearAheadNeitherDeletesNorKeeps) {
  EXPECT_EQ(RevisionAt(WriteAcross(365 * kDayMs, /*is_measured=*/false)).value(), 3);
  EXPECT_EQ(RevisionAt(world_.CalendarMs()).value(), 8);
  for (int i = 0; i < 7; ++i) BackUp();
  EXPECT_FALSE(objects_.contains(LinkName(8)));
}

TEST_F(MishapTest, AMemberWithoutTheFlagKeepsTheWindow) {
  cluster_.window = {};
  cluster_[0].Reboot();
  for (int i = 0; i < 7; ++i) BackUp();
  EXPECT_EQ(std::chrono::milliseconds(Head().window_ms()), kTestWindow);
  EXPECT_FALSE(objects_.contains(LinkName(1)));
}

TEST_F(MishapTest, AReleasedArchiveShowsItsWindowByItsBackups) {
  for (const int64_t days : {1, 61}) {
    cluster_.SetClock(days * kDayMs, /*is_measured=*/false);
    Put(1);
  }
  RewriteAsReleased();
  cluster_.window = {};
  cluster_[0].Reboot();
  Put(1);
  EXPECT_EQ(Head().window_ms() / kDayMs, 60);
}

TEST_F(MishapTest, APinEndsWhateverTheClockOfItsReaderShows) {
  objects_["pins/000000000000-9999999999999-0"];
  for (int i = 0; i < 7; ++i) BackUp();
  EXPECT_TRUE(objects_.contains(LinkName(1)));
  world_.now += std::chrono::minutes(30);
  Put(1);
  EXPECT_FALSE(objects_.contains(LinkName(1)));
}

TEST_F(MishapTest, AnUnreadableOldObjectBlocksNothing) {
  const auto old = objects_;
  BackUp();
  for (const absl::Status& error :
       {absl::PermissionDeniedError("cold"), absl::UnavailableError("EIO")}) {
    for (const auto& [name, bytes] : old) world_.store.unreadable[name] = error;
    cluster_[0].Reboot();
    BackUp();
    const Recovered recovered = Recover({.store = &world_.store}, world_.NewPath()).value();
    EXPECT_EQ(recovered.backup.point().revision(), cluster_[0].machine->revision());
    EXPECT_THAT(recovered.faults, testing::ElementsAre(error));
  }
}

}  // namespace
}  // namespace server::archive

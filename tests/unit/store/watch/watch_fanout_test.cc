// SPDX-License-Identifier: Apache-2.0

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/store/watch/watch_fixture.h"

namespace store {
namespace {

using Stream = std::shared_ptr<WatchStream>;

// A revision is large from 3 values on, takes all room from 5, and is too large from 20.
class LargeRevisionTest : public testing::Test {
 protected:
  static constexpr size_t kValueBytes = 20'000;

  Stream Watch(const std::string& key, const std::string& end, bool previous = false) {
    etcdserverpb::WatchCreateRequest request = WatchFixture::Key(key);
    request.set_range_end(end);
    request.set_prev_kv(previous);
    Stream stream = fixture_.Open();
    fixture_.Ask(stream, request);
    fixture_.ReadAll(stream);
    return stream;
  }

  void PutAtOnce(const std::string& prefix, int keys) {
    etcdserverpb::InternalRaftRequest request;
    for (int i = 0; i < keys; ++i) {
      auto* const put = request.mutable_txn()->add_success()->mutable_request_put();
      put->set_key(prefix + std::to_string(i));
      put->set_value(std::string(kValueBytes, 'v'));
    }
    ASSERT_TRUE(fixture_.driver.Apply(request).status.ok());
    fixture_.Settle();
  }

  // Returns the number of events in each response.
  std::vector<int> Read(const Stream& stream) {
    std::vector<int> events;
    for (const auto& response : fixture_.ReadAll(stream)) events.push_back(response.events_size());
    return events;
  }

  size_t UnreadValues() const { return fixture_.hub->usage().unread_bytes / kValueBytes; }

  WatchFixture fixture_{{.change_bytes_max = 12 * kValueBytes,
                         .stream_bytes_max = 2 * kValueBytes,
                         .sent_bytes_max = 5 * kValueBytes,
                         .part_bytes = 200,
                         .round_bytes = 3 * kValueBytes,
                         .revision_bytes_max = 20 * kValueBytes}};
};

TEST_F(LargeRevisionTest, WatchersShareItWhetherItIsLiveOrFromDisk) {
  const std::vector<Stream> streams = {Watch("a", "b"), Watch("a", "b"), Watch("", "z")};
  for (const int keys : {10, 15}) {
    PutAtOnce("a", keys);
    EXPECT_EQ(UnreadValues(), static_cast<size_t>(keys));
    for (const Stream& stream : streams) EXPECT_EQ(Read(stream), std::vector{keys});
    EXPECT_EQ(fixture_.hub->usage().unread_bytes, 0u);
  }
}

TEST_F(LargeRevisionTest, TheNextWaitsItsTurnAndUsualEventsDoNot) {
  const Stream first = Watch("a", "b");
  const Stream second = Watch("b", "c");
  const Stream usual = Watch("b9", "");
  PutAtOnce("a", 10);
  PutAtOnce("b", 10);
  EXPECT_EQ(Read(usual), std::vector{1});
  EXPECT_TRUE(Read(second).empty());
  EXPECT_EQ(UnreadValues(), 10u);
  EXPECT_EQ(Read(first), std::vector{10});
  EXPECT_EQ(Read(second), std::vector{10});
}

TEST_F(LargeRevisionTest, AClientThatDoesNotReadIsEndedOnlyWhenOthersWait) {
  const Stream stalled = Watch("a", "b");
  const Stream waiting = Watch("b", "c");
  PutAtOnce("a", 10);
  fixture_.now += std::chrono::hours(1);
  fixture_.AskProgress(stalled);
  fixture_.Settle();
  ASSERT_FALSE(fixture_.sink(stalled).ended().has_value());
  PutAtOnce("b", 10);
  EXPECT_LT(fixture_.hub->next_due(), fixture_.now + std::chrono::seconds(1));
  EXPECT_EQ(Read(waiting), std::vector{10});
  EXPECT_TRUE(absl::IsUnavailable(fixture_.sink(stalled).ended().value()));
}

TEST_F(LargeRevisionTest, OnlyTheWatcherForWhichItIsTooLargeIsCancelled) {
  PutAtOnce("a", 15);
  PutAtOnce("b", 15);
  const Stream all = Watch("a", "c", /*previous=*/true);
  const Stream first_half = Watch("a", "b", /*previous=*/true);
  const Stream second_half = Watch("b", "c", /*previous=*/true);
  const Stream keys = Watch("a", "c");
  fixture_.driver.Delete("a", "c");
  EXPECT_EQ(Read(keys), std::vector{30});
  EXPECT_EQ(Read(first_half), std::vector{15});
  EXPECT_EQ(Read(second_half), std::vector{15});
  const auto responses = fixture_.ReadAll(all);
  ASSERT_EQ(responses.size(), 1u);
  EXPECT_TRUE(responses[0].canceled());
  EXPECT_EQ(responses[0].compact_revision(), 5);
  EXPECT_EQ(responses[0].cancel_reason(),
            "datum: the events of revision 4 are larger than max (400000 bytes); watch fewer keys "
            "or without prev_kv, or raise --memory-bytes");
}

TEST_F(LargeRevisionTest, ItIsReadFromDiskInParts) {
  PutAtOnce("a", 10);
  PutAtOnce("b", 1);
  std::vector<size_t> parts;
  const auto rest = fixture_.driver->ReadChanges(2, 3, 4 * kValueBytes, [&](const auto& part) {
    parts.push_back(part.size());
    return absl::OkStatus();
  });
  EXPECT_EQ(parts, (std::vector<size_t>{4, 4}));
  EXPECT_EQ(rest.value().size(), 2u);
  EXPECT_EQ(rest.value().through(), 2);
}

}  // namespace
}  // namespace store

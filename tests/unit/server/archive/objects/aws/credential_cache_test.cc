// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/aws/credential_cache.h"

#include "base/calendar.h"
#include "gtest/gtest.h"

namespace server::aws {
namespace {

using std::chrono::minutes;

class CredentialCacheTest : public ::testing::Test, public base::Clock {
 protected:
  base::TimePoint Now() const override { return now_; }

  std::string KeyAfter(base::Duration time) {
    now_ += time;
    return cache_.Get().value().key_id;
  }

  base::TimePoint now_;
  absl::StatusOr<Credentials> source_ = Credentials{"old"};
  CredentialCache cache_{[this] { return source_; }, this};
};

TEST_F(CredentialCacheTest, RenewsAtHalfTheLifetimeAndSoonWithoutOne) {
  source_->expiry = base::CalendarMs() + 3'600'000;
  EXPECT_EQ(KeyAfter({}), "old");
  source_ = Credentials{"new"};
  EXPECT_EQ(KeyAfter(minutes(25)), "old");
  EXPECT_EQ(KeyAfter(minutes(6)), "new");
  source_ = Credentials{"edited"};
  EXPECT_EQ(KeyAfter(std::chrono::seconds(10)), "edited");
}

TEST_F(CredentialCacheTest, OutlastsAFailingSourceUntilTheServerRefuses) {
  EXPECT_EQ(KeyAfter({}), "old");
  source_ = absl::UnavailableError("down");
  cache_.Refused({"older"});
  EXPECT_EQ(KeyAfter(minutes(5)), "old");
  cache_.Refused({"old"});
  EXPECT_TRUE(absl::IsUnavailable(cache_.Get().status()));
}

}  // namespace
}  // namespace server::aws

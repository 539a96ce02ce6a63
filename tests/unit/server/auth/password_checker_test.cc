// SPDX-License-Identifier: Apache-2.0

#include "server/auth/password_checker.h"

#include <deque>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "server/auth/password.h"
#include "server/replica/errors.h"

namespace server {
namespace {

using testing::ElementsAre;

class PasswordCheckerTest : public testing::Test {
 protected:
  void Check(const std::string& client, const std::string& password,
             const std::string& user = "ann") {
    checker_.Check(client, user, password, hash_,
                   [this](const absl::Status& status) { outcomes_.push_back(status.code()); });
  }
  void RunJob() {
    const std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    job();
  }
  void RunJobs() {
    while (!jobs_.empty()) RunJob();
  }

  const std::string hash_ = HashPassword("secret", 4).value();
  std::deque<std::function<void()>> jobs_;
  bool stopping_ = false;
  std::vector<absl::StatusCode> outcomes_;
  PasswordChecker checker_{[this](std::function<void()> job) {
    if (stopping_) return false;
    jobs_.push_back(std::move(job));
    return true;
  }};
};

constexpr auto kRight = absl::StatusCode::kOk;
const auto kWrong = ErrorStatus(WireError::kAuthFailed).code();
const auto kTooMany = ErrorStatus(WireError::kTooManyRequests).code();

TEST_F(PasswordCheckerTest, EqualChecksAreOneJob) {
  for (int i = 0; i < 1000; ++i) Check("10.0.0.1:1", "secret");
  EXPECT_EQ(jobs_.size(), 1u);
  RunJobs();
  EXPECT_EQ(outcomes_, std::vector(1000, kRight));
  Check("10.0.0.2:1", "secret");
  EXPECT_TRUE(jobs_.empty()) << "the right password is remembered";
  EXPECT_EQ(outcomes_.size(), 1001u);
}

TEST_F(PasswordCheckerTest, TheBytesThatWaitHaveALimit) {
  const std::string large(1 << 20, 'x');
  for (int i = 0; i < 4; ++i) Check("10.0.0.1:1", large);
  EXPECT_THAT(outcomes_, ElementsAre(kTooMany)) << "equal checks count too";
  Check("10.0.0.1:1", "secret");
  for (int host = 2; host <= 13; ++host) Check(absl::StrCat("10.0.0.", host, ":1"), "wrong", large);
  EXPECT_EQ(outcomes_.size(), 1u);
  checker_.Hash("10.0.0.14:1", "new", 4, large.size(),
                [this](const absl::StatusOr<std::string>& hash) {
                  outcomes_.push_back(hash.status().code());
                });
  EXPECT_THAT(outcomes_, ElementsAre(kTooMany, kTooMany)) << "all addresses together";
  RunJobs();
  outcomes_.clear();
  Check("10.0.0.1:1", large);
  RunJobs();
  EXPECT_THAT(outcomes_, ElementsAre(kWrong)) << "the bytes are free again";
}

TEST_F(PasswordCheckerTest, AnUnknownUserCostsAsMuchAsAKnownOne) {
  Check("10.0.0.1:1", "wrong", "ann");
  Check("10.0.0.1:1", "wrong", "nobody");
  RunJob();
  EXPECT_THAT(outcomes_, ElementsAre(kWrong));
  RunJob();
  EXPECT_THAT(outcomes_, ElementsAre(kWrong, kWrong));
}

TEST_F(PasswordCheckerTest, AnAddressThatGuessesDoesNotLockOutOthers) {
  for (int port = 1; port <= 1001; ++port) {
    Check(absl::StrCat("10.0.0.1:", port), absl::StrCat("wrong", port));
  }
  EXPECT_THAT(outcomes_, ElementsAre(kTooMany)) << "1,000 may wait";
  outcomes_.clear();
  Check("10.0.0.2:1", "secret");
  RunJob();
  RunJob();
  EXPECT_THAT(outcomes_, ElementsAre(kWrong, kRight));
  stopping_ = true;
  RunJob();
  EXPECT_EQ(outcomes_.size(), 1001u) << "everybody gets an answer when the server stops";
}

}  // namespace
}  // namespace server

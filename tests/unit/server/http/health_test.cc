// SPDX-License-Identifier: Apache-2.0

#include "server/http/health.h"

#include <utility>

#include "gtest/gtest.h"
#include "tests/unit/server/http/fake_exchange.h"

namespace server {
namespace {

class HealthTest : public testing::Test {
 protected:
  std::shared_ptr<FakeExchange> Get(const std::string& path, const std::string& query = "") {
    return Send(
        [&](std::shared_ptr<rpc::HttpExchange> exchange) {
          if (path == "/health") return handlers_.Health(std::move(exchange));
          if (path == "/version") return handlers_.Version(std::move(exchange));
          return handlers_.Checks(std::move(exchange));
        },
        {.method = "GET", .path = path, .query = query});
  }
  void Expect(const std::string& path, const std::string& query, int status,
              const std::string& body) {
    const auto exchange = Get(path, query);
    EXPECT_EQ(exchange->status, status) << path << "?" << query;
    EXPECT_EQ(exchange->body(), body) << path << "?" << query;
    EXPECT_EQ(exchange->Field("content-type"), "text/plain; charset=utf-8");
    EXPECT_EQ(exchange->Field("x-content-type-options"), status == 200 ? "none" : "nosniff");
  }

  bool no_space_ = false;
  bool corrupt_ = false;
  bool has_leader_ = true;
  bool is_learner_ = false;
  absl::Status voting_;
  absl::Status local_;
  absl::Status linearizable_;
  int linearizable_reads_ = 0;
  // If set, linearizable reads wait.
  bool waits_ = false;
  std::vector<HealthSources::ReadDone> waiting_;
  HealthHandlers handlers_{
      {.no_space_alarm = [this] { return no_space_; },
       .corrupt_alarm = [this] { return corrupt_; },
       .has_leader = [this] { return has_leader_; },
       .is_learner = [this] { return is_learner_; },
       .voting = [this] { return voting_; },
       .serializable_read = [this](base::Duration, const auto& done) { done(local_); },
       .linearizable_read =
           [this](base::Duration timeout, const auto& done) {
             EXPECT_EQ(timeout, std::chrono::seconds(7));
             ++linearizable_reads_;
             if (waits_) return waiting_.push_back(done);
             done(linearizable_);
           },
       .versions =
           [] {
             return Versions{"3.7.1", "3.7.0", "3.7.0"};
           }}};
};

constexpr char kGood[] = R"({"health":"true","reason":""})";
const absl::Status kTimeout = absl::UnavailableError("etcdserver: request timed out");

std::string Bad(const std::string& reason) {
  return R"({"health":"false","reason":")" + reason + "\"}\n";
}

TEST_F(HealthTest, Health) {
  Expect("/health", "", 200, kGood);
  linearizable_ = kTimeout;
  Expect("/health", "", 503, Bad("RANGE ERROR:etcdserver: request timed out"));
  Expect("/health", "serializable=true", 200, kGood);
  Expect("/health", "serializable=1", 503, Bad("RANGE ERROR:etcdserver: request timed out"));
  has_leader_ = false;
  linearizable_reads_ = 0;
  Expect("/health", "", 503, Bad("RAFT NO LEADER"));
  EXPECT_EQ(linearizable_reads_, 0);
  Expect("/health", "serializable=true", 200, kGood);
  local_ = absl::InternalError("a \"disk\"");
  Expect("/health", "serializable=true", 503, Bad("RANGE ERROR:a \\\"disk\\\""));
}

TEST_F(HealthTest, HealthNamesAlarms) {
  no_space_ = true;
  Expect("/health", "", 503, Bad("ALARM NOSPACE"));
  Expect("/health", "serializable=true", 503, Bad("ALARM NOSPACE"));
  Expect("/health", "exclude=NOSPACE", 200, kGood);
  corrupt_ = true;
  Expect("/health", "exclude=NOSPACE", 503, Bad("ALARM CORRUPT"));
  Expect("/health", "exclude=NOSPACE&exclude=CORRUPT", 200, kGood);
  // These values of `exclude` exclude nothing, as in etcd.
  Expect("/health", "exclude=NOSPACE,CORRUPT", 503, Bad("ALARM NOSPACE"));
  Expect("/health", "exclude=nospace", 503, Bad("ALARM NOSPACE"));
}

TEST_F(HealthTest, Livez) {
  no_space_ = corrupt_ = is_learner_ = true;
  has_leader_ = false;
  linearizable_ = kTimeout;
  Expect("/livez", "", 200, "ok\n");
  Expect("/livez", "verbose", 200, "[+]serializable_read ok\nok\n");
  Expect("/livez/serializable_read", "", 200, "ok\n");
  local_ = absl::UnavailableError("the state is lost");
  Expect("/livez", "", 503, "[-]serializable_read failed: the state is lost\n\n");
  Expect("/livez", "exclude=serializable_read", 200, "ok\n");
  EXPECT_EQ(linearizable_reads_, 0);
}

TEST_F(HealthTest, Readyz) {
  no_space_ = true;
  Expect("/readyz", "", 200, "ok\n");
  Expect("/readyz", "verbose=false&exclude=linearizable_read&exclude=zzz", 200,
         "[+]data_corruption ok\n[+]serializable_read ok\n[+]non_learner ok\n[+]voting ok\nok\n");
  corrupt_ = is_learner_ = true;
  linearizable_ = kTimeout;
  Expect("/readyz", "", 503,
         "[-]data_corruption failed: alarm activated: CORRUPT\n"
         "[+]serializable_read ok\n"
         "[-]linearizable_read failed: etcdserver: request timed out\n"
         "[-]non_learner failed: not supported for learner\n"
         "[+]voting ok\n\n");
  Expect("/readyz/serializable_read", "", 200, "ok\n");
  Expect("/readyz/non_learner", "", 503, "[-]non_learner failed: not supported for learner\n\n");
}

TEST_F(HealthTest, AMemberThatDoesNotVoteIsNotReady) {
  voting_ = absl::UnavailableError("entries from the leader are missing");
  Expect("/readyz/voting", "", 503, "[-]voting failed: entries from the leader are missing\n\n");
  Expect("/health", "", 503, "{\"health\":\"false\",\"reason\":\"NOT VOTING YET\"}\n");
  Expect("/health", "serializable=true", 200, R"({"health":"true","reason":""})");
  Expect("/livez", "", 200, "ok\n");
}

TEST_F(HealthTest, RespondsWhenTheLastCheckHasEnded) {
  waits_ = true;
  const auto exchange = Get("/readyz");
  EXPECT_EQ(exchange->status, 0);
  ASSERT_EQ(waiting_.size(), 1u);
  waiting_[0](absl::OkStatus());
  EXPECT_EQ(exchange->body(), "ok\n");
}

TEST_F(HealthTest, Version) {
  const auto exchange = Get("/version");
  EXPECT_EQ(exchange->status, 200);
  EXPECT_EQ(exchange->Field("content-type"), "application/json");
  EXPECT_EQ(exchange->body(), R"({"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"})");
}

TEST_F(HealthTest, NamesThePathsOfAllChecks) {
  EXPECT_EQ(handlers_.CheckPaths(),
            (std::vector<std::string>{"/livez", "/readyz", "/livez/serializable_read",
                                      "/readyz/data_corruption", "/readyz/serializable_read",
                                      "/readyz/linearizable_read", "/readyz/non_learner",
                                      "/readyz/voting"}));
}

TEST_F(HealthTest, RecordsWhatTheChecksHaveFound) {
  Expect("/livez", "", 200, "ok\n");
  local_ = kTimeout;
  Get("/livez");
  Get("/readyz/non_learner");
  const auto find = [this](const std::string& type, const std::string& name) {
    for (const auto& check : handlers_.check_results()) {
      if (check.type == type && check.name == name) return check;
    }
    return HealthHandlers::CheckResults();
  };
  const auto live = find("livez", "serializable_read");
  EXPECT_EQ(live.successes, 1u);
  EXPECT_EQ(live.failures, 1u);
  EXPECT_EQ(live.passed, false);
  EXPECT_EQ(find("readyz", "non_learner").passed, true);
  EXPECT_EQ(find("readyz", "serializable_read").passed, std::nullopt);
}

}  // namespace
}  // namespace server

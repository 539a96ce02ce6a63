// SPDX-License-Identifier: Apache-2.0

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/config/member_list.h"

namespace server {
namespace {

TEST(MemberListTest, AStarStaysWithinOneLabel) {
  const std::vector<std::string> patterns = {"https://*.db.svc:2380", "http://10.0.0.*:2380"};
  EXPECT_TRUE(MatchesPatterns(patterns, {"https://db-12.db.svc:2380", "http://10.0.0.7:2380"}));
  EXPECT_FALSE(MatchesPatterns(patterns, {}));
  for (const char* url : {"https://.db.svc:2380", "https://a.b.db.svc:2380", "http://a.db.svc:2380",
                          "https://other:1/.db.svc:2380", "http://10.0.0.7.example.org:2380", ""}) {
    EXPECT_FALSE(MatchesPatterns(patterns, {"https://a.db.svc:2380", url})) << url;
  }
}

TEST(MemberListTest, ARestoreOfSeveralMembersNeedsNoPatterns) {
  Config config;
  config.restore = {.id = "a", .from = "members"};
  EXPECT_TRUE(config.Validate().ok());
  config.initial_cluster = "a=http://a:1,b=http://b:1";
  EXPECT_TRUE(config.Validate().ok());
  config.restore.id = "../a";
  EXPECT_FALSE(config.Validate().ok());
}

}  // namespace
}  // namespace server

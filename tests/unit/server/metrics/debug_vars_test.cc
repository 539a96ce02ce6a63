// SPDX-License-Identifier: Apache-2.0

#include "server/metrics/debug_vars.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/http/fake_exchange.h"
#include "tests/unit/server/lone_member.h"

namespace server {
namespace {

using testing::HasSubstr;

TEST(DebugVarsTest, HasEtcdsNames) {
  LoneReplica replica;
  replica.node.commit_index = replica.node.applied_index = raft::Index(7);
  const auto exchange = Send(DebugVarsHandler(&replica), {.method = "GET", .path = "/debug/vars"});
  EXPECT_EQ(exchange->status, 200);
  EXPECT_EQ(exchange->Field("content-type"), "application/json");
  EXPECT_THAT(exchange->body(), HasSubstr(R"("raft.status":{"id":"16","term":4,"commit":7,)"
                                          R"("lead":"16","raftState":"StateLeader","applied":7})"));
  EXPECT_THAT(exchange->body(), HasSubstr(R"("file_descriptor_limit":)"));
  EXPECT_THAT(exchange->body(), HasSubstr("metrics_test\"")) << "the command line";
}

}  // namespace
}  // namespace server

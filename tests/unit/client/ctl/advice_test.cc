// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/advice.h"

#include "absl/strings/match.h"
#include "gtest/gtest.h"

namespace client {
namespace {

TEST(DatumctlAdvice, TellsWhatToDo) {
  EXPECT_EQ(AdviceFor("failed to grant lease (etcdserver: user name is empty)"),
            "The cluster has authentication. Name a user with --user, or in ETCDCTL_USER.");
  EXPECT_TRUE(absl::StartsWith(AdviceFor("etcdserver: no leader"), "More than half"));
  EXPECT_EQ(AdviceFor("no leader endpoint given at [a:1]"), "");
}

}  // namespace
}  // namespace client

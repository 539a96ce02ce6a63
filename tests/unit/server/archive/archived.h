// SPDX-License-Identifier: Apache-2.0
//
// archived.h: a fixture with a cluster of three, whose archive has a first full backup.

#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/archive/test_cluster.h"
#include "tests/unit/store/restored_state.h"

namespace server::archive {

MATCHER_P(Says, text, "") { return !arg.ok() && arg.ToString().contains(text); }

class Archived : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus()); }

  // Each put gets a log object, whose number is its revision if nothing else has happened.
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      cluster_.Commit(
          absl::StrCat("put { key: 'key' value: 'value ", cluster_.entries.size(), "' }"));
      ASSERT_EQ(cluster_[0].Tick(), absl::OkStatus());
    }
  }

  void BackUp() {
    world_.now += kTestBackupInterval;
    Put(1);
  }

  void UseNewKey() {
    age::Identity& identity = world_.identities.emplace_back();
    identity.key.fill(static_cast<uint8_t>(world_.identities.size()));
    cluster_.recipients = {age::RecipientOf(identity)};
  }

  Link Head() {
    Chain chain(&world_.store, &world_);
    EXPECT_EQ(chain.Refresh(), absl::OkStatus());
    return chain.head();
  }

  void ExpectWhole(const TestMember& member) {
    EXPECT_EQ(world_.Restore({}).value(), store::RecordsToRestore(*member.machine).value());
  }

  World world_;
  std::map<std::string, std::string>& objects_ = world_.store.objects;
  TestCluster cluster_{&world_, "a", 3};
};

}  // namespace server::archive

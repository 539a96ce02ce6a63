// SPDX-License-Identifier: Apache-2.0

#include "server/members/cluster_format.h"

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "store/format/state_format.h"
#include "tests/unit/server/api/services_fixture.h"

namespace server {
namespace {

const PeerBuild kNew{"9.9.9", base::kNewestFormat, /*began_cluster=*/true};

// This is member 22. The others are 33 and 44.
class ClusterFormatTest : public ServicesTest {
 protected:
  ClusterFormat::Parts Parts() {
    return {.gate = &gate_,
            .format = [this] { return format_; },
            .membership = [this] { return state_.membership(); },
            .directory_format = [this] { return format_; },
            .build_of = [this](uint64_t id) { return builds_[id]; },
            .publish =
                [this](const std::string& command, base::TimePoint, const raft::PublishDone& done) {
                  published_.push_back(command);
                  format_ = base::kNewestFormat;
                  done({raft::PublishOutcome::Kind::kApplied});
                }};
  }

  absl::Status Upgrade() {
    const ClusterFormat formats(Parts(), /*began_cluster=*/false);
    MethodRegistry registry;
    formats.Register(&registry);
    absl::Status result = absl::UnknownError("no answer");
    std::get<rpc::UnaryHandler> (*registry.Find("/datum.format.ClusterFormat/Upgrade"))(
        call_, "", [&](const absl::Status& status, const std::string&) { result = status; });
    return result;
  }

  base::Format format_ = 1;
  std::map<uint64_t, std::optional<PeerBuild>> builds_;
  std::vector<std::string> published_;
};

TEST_F(ClusterFormatTest, ANewClusterIsRaisedWhenAllMembersAreKnown) {
  ClusterFormat formats(Parts(), /*began_cluster=*/true);
  builds_[33] = kNew;
  formats.RunOnce(clock_.now);
  EXPECT_FALSE(formats.raises_soon());
  EXPECT_TRUE(published_.empty());
  builds_[44] = kNew;
  EXPECT_TRUE(formats.raises_soon());
  formats.RunOnce(clock_.now);
  EXPECT_EQ(published_, std::vector{store::EncodeFormat(base::kNewestFormat)});
  EXPECT_FALSE(formats.raises_soon());
}

TEST_F(ClusterFormatTest, AClusterThatExistedOrHadAnOldMemberIsNotRaised) {
  ClusterFormat mixed(Parts(), /*began_cluster=*/true);
  ClusterFormat existing(Parts(), /*began_cluster=*/false);
  builds_ = {{33, kNew}, {44, PeerBuild()}};
  mixed.RunOnce(clock_.now);
  builds_[44] = kNew;
  mixed.RunOnce(clock_.now);
  existing.RunOnce(clock_.now);
  EXPECT_TRUE(published_.empty());
}

TEST_F(ClusterFormatTest, ALateFirstStartOfOneMemberDoesNotRaiseTheCluster) {
  ClusterFormat formats(Parts(), /*began_cluster=*/true);
  builds_[33] = builds_[44] = OwnBuild(/*began_cluster=*/false);
  formats.RunOnce(clock_.now);
  EXPECT_FALSE(formats.raises_soon());
  EXPECT_TRUE(published_.empty());
}

TEST_F(ClusterFormatTest, UpgradeNamesEachMemberThatPreventsIt) {
  builds_[33] = PeerBuild();
  const absl::Status refused = Upgrade();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused));
  EXPECT_NE(
      refused.message().find("b(21) runs Datum 0.1.0 or older; member c(2c) is not connected"),
      std::string::npos)
      << refused;
  // This member is the old one.
  builds_[33] = builds_[44] = PeerBuild{"9.9.9", base::kNewestFormat + 1};
  EXPECT_NE(Upgrade().message().find("member a(16) runs"), std::string::npos);
  EXPECT_TRUE(published_.empty());

  builds_ = {{33, kNew}, {44, kNew}};
  EXPECT_TRUE(Upgrade().ok());
  EXPECT_TRUE(Upgrade().ok());
  EXPECT_EQ(published_.size(), 1u);
}

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/features/console/browse_service.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/console.pb.h"
#include "server/replica/errors.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using authpb::Permission;
using datum::console::FolderRequest;
using datum::console::FolderResponse;
using datum::console::SessionRequest;
using datum::console::SessionResponse;

constexpr char kAllKeys[] = R"(readable { key: "\000" range_end: "\000" } )"
                            R"(writable { key: "\000" range_end: "\000" } )";
constexpr char kLimits[] = "edit_bytes_max: 1572864 apply_bytes_max: 20971520";
constexpr char kNobody[] = "auth_enabled: true";
// It claims to come from a later entry of the log than the member has.
constexpr char kTokenFromLater[] = "unknown.1000000";

class BrowseServiceTest : public testing::Test {
 protected:
  // The response as text, or the message of the error.
  std::string Session(const std::string& token) {
    const auto session =
        member_.Ask<SessionResponse>(token, "/datum.console.Console/Session", SessionRequest());
    return session.ok() ? session->ShortDebugString() : std::string(session.status().message());
  }
  absl::StatusOr<FolderResponse> Folder(const std::string& token, const std::string& separator) {
    FolderRequest request;
    request.set_separator(separator);
    return member_.Ask<FolderResponse>(token, "/datum.console.Console/Folder", request);
  }
  void LoseQuorum() {
    member_.replica.has_quorum = false;
    member_.replica.node.leader = raft::kNobody;
  }
  static std::string OfRoot() {
    return absl::StrCat(R"(auth_enabled: true user: "root" is_admin: true )", kAllKeys, kLimits);
  }

  GuardedMember member_;
};

TEST_F(BrowseServiceTest, WithoutAuthenticationEverybodyHasAllRights) {
  for (const char* token : {"", "invented"}) {
    EXPECT_EQ(Session(token), absl::StrCat("is_admin: true ", kAllKeys, kLimits));
  }
}

TEST_F(BrowseServiceTest, ASessionHasTheMergedRightsOfItsUser) {
  const std::string root = member_.Enable();
  member_.AddAnn(root, "team", Permission::READWRITE, "b", "d");
  ASSERT_TRUE(member_.Grant(root, "team", Permission::READ, "c", "e").ok());
  ASSERT_TRUE(member_.Grant(root, "team", Permission::READ, "a").ok());
  ASSERT_TRUE(member_.Grant(root, "team", Permission::WRITE, "x", std::string(1, '\0')).ok());
  EXPECT_EQ(Session(member_.LogIn("ann", "a").value()),
            absl::StrCat(
                R"(auth_enabled: true user: "ann" )"
                R"(readable { key: "a" } readable { key: "b" range_end: "e" } )"
                R"(writable { key: "b" range_end: "d" } writable { key: "x" range_end: "\000" } )",
                kLimits));
  EXPECT_EQ(Session(root), OfRoot());
}

TEST_F(BrowseServiceTest, ATokenThatIsNotValidIsNoError) {
  const std::string expired = member_.Enable();
  member_.unix_seconds += 1000;
  for (const bool has_quorum : {true, false}) {
    if (!has_quorum) LoseQuorum();
    for (const char* token : {"", "invented", "~invented.1", kTokenFromLater, expired.c_str()}) {
      EXPECT_EQ(Session(token), kNobody) << token << " " << has_quorum;
    }
  }
}

TEST_F(BrowseServiceTest, AMemberThatLagsDoesNotCallANewTokenInvalid) {
  member_.Enable();
  member_.replica.has_quorum = false;
  EXPECT_EQ(Session(kTokenFromLater), ErrorStatus(WireError::kNoLeader).message());
  EXPECT_EQ(Session("invented"), kNobody);
}

TEST_F(BrowseServiceTest, OnlyTheFolderNeedsAQuorum) {
  const std::string root = member_.Enable();
  LoseQuorum();
  for (const std::string& token : {root, member_.LogIn("root", "secret").value()}) {
    EXPECT_EQ(Session(token), OfRoot());
    for (const char* path : {"/datum.console.Console/Cluster", "/datum.console.Console/Health"}) {
      EXPECT_EQ(member_.Ask<SessionRequest>(token, path, SessionRequest()).status(),
                absl::OkStatus());
    }
    EXPECT_EQ(Folder(token, "/").status(), ErrorStatus(WireError::kNoLeader));
  }
}

TEST_F(BrowseServiceTest, WithoutALeaderASessionDoesNotWaitLong) {
  const std::string root = member_.Enable();
  LoseQuorum();
  // A simple token ends with the index of its log-in, which is not signed.
  EXPECT_EQ(Session(root.substr(0, root.rfind('.')) + ".1000000"), OfRoot());
  EXPECT_TRUE(member_.replica.failed_read_deadlines.empty());
  EXPECT_EQ(Session(kTokenFromLater), kNobody);
  EXPECT_EQ(member_.replica.failed_read_deadlines,
            std::vector{member_.clock.now + 2 * member_.gate.options().election_timeout});
}

TEST_F(BrowseServiceTest, AFolderHasOnlyWhatItsCallerMayRead) {
  const std::string root = member_.Enable();
  member_.AddAnn(root, "team", Permission::READ, "b/1");
  for (const char* key : {"a/1", "b/1", "c"}) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    ASSERT_TRUE(member_.Ask<etcdserverpb::PutResponse>(root, "/etcdserverpb.KV/Put", put).ok());
  }
  EXPECT_EQ(Folder(root, "/").value().entries_size(), 3);
  EXPECT_EQ(Folder(member_.LogIn("ann", "a").value(), "/").value().ShortDebugString(),
            R"(revision: 4 entries { key: "b/" is_folder: true })");
}

TEST_F(BrowseServiceTest, ASeparatorHasUpTo16Bytes) {
  EXPECT_TRUE(Folder("", std::string(16, '/')).ok());
  EXPECT_EQ(Folder("", std::string(17, '/')).status(),
            absl::InvalidArgumentError("datum: a separator has at most 16 bytes"));
}

}  // namespace
}  // namespace server

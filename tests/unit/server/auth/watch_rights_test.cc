// SPDX-License-Identifier: Apache-2.0
//
// Watches end when their client loses the right to the keys.

#include "gtest/gtest.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using authpb::Permission;

class WatchRightsTest : public testing::Test {
 protected:
  WatchRightsTest() {
    root_ = member_.Enable();
    member_.AddAnn(root_, "reader", Permission::READ, "k", "m");
    stream_->metadata = GuardedMember::MetadataOf(member_.LogIn("ann", "a").value());
    handler_ =
        std::get<rpc::StreamOpener>(*member_.registry.Find("/etcdserverpb.Watch/Watch"))(stream_);
  }
  ~WatchRightsTest() override {
    handler_->OnDone();
    member_.Settle();
  }

  void Watch(const std::string& key, const std::string& range_end) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(range_end);
    handler_->OnMessage(request.SerializeAsString());
    member_.Settle();
  }
  void Put(const std::string& key) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    EXPECT_TRUE(member_.Ask<etcdserverpb::PutResponse>(root_, "/etcdserverpb.KV/Put", put).ok());
    member_.Settle();
  }
  etcdserverpb::WatchResponse Last() {
    etcdserverpb::WatchResponse response;
    EXPECT_TRUE(!stream_->written.empty() && response.ParseFromString(stream_->written.back()));
    return response;
  }

  const std::string denied_ =
      "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  GuardedMember member_;
  std::string root_;
  const std::shared_ptr<LoneStream> stream_ = std::make_shared<LoneStream>();
  std::unique_ptr<rpc::StreamHandler> handler_;
};

TEST_F(WatchRightsTest, AWatchOfForeignKeysIsRefusedAndTheStreamLivesOn) {
  Watch("k", "n");
  EXPECT_TRUE(Last().created() && Last().canceled());
  EXPECT_EQ(Last().watch_id(), -1);
  EXPECT_EQ(Last().cancel_reason(), denied_);
  // A right to one key is not one to all keys from there on.
  Watch("k", std::string(1, '\0'));
  EXPECT_EQ(Last().cancel_reason(), denied_);
  Watch("k", "m");
  EXPECT_FALSE(Last().canceled());
  EXPECT_FALSE(stream_->finished.has_value());
}

TEST_F(WatchRightsTest, AWatchEndsWithItsRightAndGetsNothingFromThenOn) {
  Watch("k", "m");
  Put("k");
  EXPECT_EQ(Last().events_size(), 1);
  etcdserverpb::AuthRoleRevokePermissionRequest revoke;
  revoke.set_role("reader");
  revoke.set_key("k");
  revoke.set_range_end("m");
  EXPECT_TRUE(member_
                  .Ask<etcdserverpb::AuthRoleRevokePermissionResponse>(
                      root_, "/etcdserverpb.Auth/RoleRevokePermission", revoke)
                  .ok());
  Put("k");
  EXPECT_TRUE(Last().canceled());
  EXPECT_EQ(Last().cancel_reason(), denied_);
}

TEST_F(WatchRightsTest, AWatchEndsWhenThePasswordChanges) {
  Watch("k", "m");
  etcdserverpb::AuthUserChangePasswordRequest change;
  change.set_name("ann");
  change.set_password("new");
  ASSERT_TRUE(member_
                  .Ask<etcdserverpb::AuthUserChangePasswordResponse>(
                      root_, "/etcdserverpb.Auth/UserChangePassword", change)
                  .ok());
  Put("k");
  EXPECT_EQ(stream_->written.size(), 2u) << "created and canceled, and no event";
  EXPECT_EQ(Last().cancel_reason(),
            "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
}

TEST_F(WatchRightsTest, AWatchOutlivesItsToken) {
  Watch("k", "m");
  member_.clock.now += std::chrono::hours(1);
  member_.unix_seconds += 3600;
  // A change that does not concern the watch.
  const std::string root = member_.LogIn("root", "secret").value();
  EXPECT_TRUE(member_.AddUser(root, "bob", "b").ok());
  root_ = root;
  Put("k");
  EXPECT_EQ(Last().events_size(), 1);
  // So does its stream, with the user's rights.
  Watch("k", "m");
  EXPECT_TRUE(Last().created() && !Last().canceled());
  Watch("a", "z");
  EXPECT_EQ(Last().cancel_reason(), denied_);
}

}  // namespace
}  // namespace server

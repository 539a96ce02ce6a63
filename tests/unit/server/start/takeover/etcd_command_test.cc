// SPDX-License-Identifier: Apache-2.0

#include "server/start/takeover/etcd_command.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "google/protobuf/text_format.h"
#include "gtest/gtest.h"
#include "proto/etcd_log.pb.h"
#include "server/auth/password.h"
#include "store/auth/auth_change.h"

namespace server {
namespace {

using Request = etcdserverpb::InternalRaftRequest;

class EtcdCommandTest : public testing::Test {
 protected:
  absl::StatusOr<std::optional<Request>> FromBytes(const std::string& bytes) const {
    const auto keys = [](int64_t lease) {
      return std::vector<std::string>(lease == 1 ? 1 : 0, "a");
    };
    return TranslateEtcdCommand(bytes, {auth_, keys, logs_passwords_, kBcryptCostMin, 2});
  }

  std::optional<Request> FromText(const std::string& text) const {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request));
    return FromBytes(request.SerializeAsString()).value();
  }

  store::AuthView auth_;
  bool logs_passwords_ = false;
};

TEST_F(EtcdCommandTest, ReadsAndCommandsOfV2HaveNoEffect) {
  EXPECT_FALSE(FromText("range { key: 'a' }"));
  EXPECT_FALSE(FromText("authenticate { name: 'a' simple_token: 't' }"));
  // The health check of etcd 3.4. As a v3 command it has an empty put.
  EXPECT_FALSE(FromBytes(std::string("\x12\x04QGET\x1a\x00\x22\x00", 10)).value());
}

TEST_F(EtcdCommandTest, AnUnknownCommandIsNotSkipped) {
  EXPECT_TRUE(absl::IsFailedPrecondition(FromBytes(std::string("\x62\x00", 2)).status()));
  EXPECT_TRUE(absl::IsDataLoss(FromBytes("\x22\x7f").status()));
  Request own;
  own.set_by_server(true);
  EXPECT_FALSE(FromBytes(own.SerializeAsString()).ok());
}

TEST_F(EtcdCommandTest, PasswordsBecomeHashes) {
  const auto hash = [&](const char* fields) {
    const auto added = FromText(absl::StrCat("auth_user_add { ", fields, " }"))->auth_user_add();
    EXPECT_EQ(added.password(), "");
    return added.hashedpassword();
  };
  EXPECT_EQ(hash("hashedPassword: 'aGFzaA=='"), "hash");
  EXPECT_EQ(hash(""), "");
  EXPECT_TRUE(IsPassword("clear", hash("password: 'clear'")));
  logs_passwords_ = true;
  EXPECT_TRUE(IsPassword("", hash("")));
}

TEST_F(EtcdCommandTest, AShortTtlIsRaised) {
  EXPECT_EQ(FromText("lease_grant { ID: 1 TTL: 1 }")->lease_grant().ttl(), 2);
}

TEST_F(EtcdCommandTest, AWriteFromBeforeAChangeOfUsersHasNoEffect) {
  auth_.enabled = true;
  auth_.revision = 5;
  store::AuthView::User root;
  root.record.add_roles("root");
  store::PutUser("root", root, &auth_);
  store::PutUser("ann", {}, &auth_);
  const auto sent = [&](const char* user, int revision, const char* command) {
    return FromText(
        absl::StrCat("header { username: '", user, "' auth_revision: ", revision, " } ", command));
  };
  EXPECT_TRUE(sent("root", 5, "put { key: 'a' }"));
  EXPECT_FALSE(sent("root", 4, "put { key: 'a' }"));
  EXPECT_EQ(sent("root", 4, "auth_role_add { name: 'r' }")->header().auth_revision(), 0U);
  EXPECT_TRUE(sent("root", 4, "lease_revoke { ID: 1 }"));
  EXPECT_FALSE(sent("ann", 4, "lease_revoke { ID: 1 }"));
  EXPECT_TRUE(sent("ann", 4, "lease_revoke { ID: 2 }"));
}

}  // namespace
}  // namespace server

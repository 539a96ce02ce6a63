// SPDX-License-Identifier: Apache-2.0

#include "server/auth/method_rights.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/unit/server/auth/all_methods.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

// Each method has a row, so none is forgotten when a service gets a new method.
TEST(MethodRightsTest, EachMethodHasARow) {
  const Methods methods = ListMethods();
  for (const auto& [path, method] : methods) EXPECT_TRUE(RightOf(path).has_value()) << path;
  EXPECT_GT(methods.size(), 40u);
}

TEST(MethodRightsTest, AMethodWithoutARowIsForNobody) {
  GuardedMember member;
  rpc::Registry registry;
  registry.AddUnary("/datum.New/Method", [](const rpc::Call&, std::string, rpc::UnaryDone done) {
    done(absl::OkStatus(), "");
  });
  GuardMethods(&member.gate, &member.authenticator, &member.state, &registry);
  const auto ask = [&](const std::string& token) {
    return Asked<etcdserverpb::StatusResponse>(registry, "/datum.New/Method",
                                               etcdserverpb::StatusRequest(),
                                               GuardedMember::MetadataOf(token))
        .result;
  };
  EXPECT_TRUE(ask("").ok());
  const std::string root = member.Enable();
  EXPECT_EQ(ask(root), absl::PermissionDeniedError("etcdserver: permission denied"));
}

}  // namespace
}  // namespace server

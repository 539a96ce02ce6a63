// SPDX-License-Identifier: Apache-2.0

#include "gtest/gtest.h"
#include "store/auth/auth_change.h"
#include "store/auth/sender.h"

namespace store {
namespace {

TEST(OutsideUsersTest, ACopyOfAViewForgetsMergedRoles) {
  auto role = std::make_shared<authpb::Role>();
  role->add_keypermission()->set_key("k");
  const AuthView view = {.enabled = true, .roles = {{"reader", role}}};
  const Caller caller =
      CallerOfHeader(HeaderOfCaller({.user = "sso:a:b", .outside_roles = {"absent", "reader"}}));
  EXPECT_TRUE(view.CheckRead(caller, "k", "").ok());
  EXPECT_FALSE(view.CheckWrite(caller, "k", "").ok());
  EXPECT_FALSE(view.CheckAdmin(caller).ok());
  AuthView next = view;
  next.roles.clear();
  EXPECT_FALSE(next.CheckRead(caller, "k", "").ok());
}

TEST(OutsideUsersTest, NeverStandForALocalUser) {
  AuthView view = {.enabled = true};
  const Caller caller = {.user = "root", .outside_roles = {"root"}};
  EXPECT_TRUE(view.CheckAdmin(caller).ok());
  AuthView::User root;
  root.record.add_roles("root");
  PutUser("root", root, &view);
  EXPECT_FALSE(view.CheckUser(caller).ok());
  EXPECT_FALSE(view.CheckRead(caller, "k", "").ok());
  EXPECT_FALSE(view.CheckPasswordChange(caller, "root").ok());
  EXPECT_FALSE(IsHeaderOfCaller(HeaderOfCaller(caller), {.user = "root"}));
}

}  // namespace
}  // namespace store

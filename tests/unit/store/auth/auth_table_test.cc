// SPDX-License-Identifier: Apache-2.0
//
// Users, roles and rights as the log builds them.

#include "store/auth/auth_table.h"

#include <functional>

#include "gtest/gtest.h"
#include "store/auth/rights.h"
#include "store/format/errors.h"
#include "tests/unit/store/machine_driver.h"

namespace store {
namespace {

using authpb::Permission;
using etcdserverpb::InternalRaftRequest;

class AuthTableTest : public testing::Test {
 protected:
  // Applies a command of `caller`.
  absl::Status Do(const std::string& caller,
                  const std::function<void(InternalRaftRequest*)>& fill) {
    InternalRaftRequest request;
    fill(&request);
    if (!caller.empty()) request.mutable_header()->set_username(caller);
    return machine_.Apply(request).status;
  }
  absl::Status AddUser(const std::string& caller, const std::string& name) {
    return Do(caller, [&](auto* request) {
      request->mutable_auth_user_add()->set_name(name);
      request->mutable_auth_user_add()->set_hashedpassword("hash");
    });
  }
  absl::Status GrantRole(const std::string& caller, const std::string& user,
                         const std::string& role) {
    return Do(caller, [&](auto* request) {
      request->mutable_auth_user_grant_role()->set_user(user);
      request->mutable_auth_user_grant_role()->set_role(role);
    });
  }
  absl::Status RevokeRole(const std::string& caller, const std::string& user,
                          const std::string& role) {
    return Do(caller, [&](auto* request) {
      request->mutable_auth_user_revoke_role()->set_name(user);
      request->mutable_auth_user_revoke_role()->set_role(role);
    });
  }
  absl::Status AddRole(const std::string& caller, const std::string& name) {
    return Do(caller, [&](auto* request) { request->mutable_auth_role_add()->set_name(name); });
  }
  absl::Status Grant(const std::string& role, const std::string& key, const std::string& end,
                     Permission::Type type = Permission::READWRITE) {
    return Do("root", [&](auto* request) {
      auto* grant = request->mutable_auth_role_grant_permission();
      grant->set_name(role);
      grant->mutable_perm()->set_permtype(type);
      grant->mutable_perm()->set_key(key);
      grant->mutable_perm()->set_range_end(end);
    });
  }
  absl::Status Enable(const std::string& caller = "") {
    return Do(caller, [](auto* request) { request->mutable_auth_enable(); });
  }
  absl::Status Put(const std::string& caller, const std::string& key) {
    return Do(caller, [&](auto* request) { request->mutable_put()->set_key(key); });
  }
  void EnableWithRoot() {
    ASSERT_TRUE(AddUser("", "root").ok());
    ASSERT_TRUE(GrantRole("", "root", "root").ok());
    ASSERT_TRUE(Enable().ok());
  }
  uint64_t revision() { return machine_->auth()->revision; }
  // Like Put, with a token that was issued at this revision.
  absl::Status PutWithToken(const std::string& caller, const std::string& key, uint64_t issued_at) {
    return Do(caller, [&](auto* request) {
      request->mutable_put()->set_key(key);
      request->mutable_header()->set_auth_revision(issued_at);
    });
  }

  MachineDriver machine_;
};

TEST_F(AuthTableTest, AChangeOfARoleTouchesOnlyItsUsers) {
  EnableWithRoot();
  for (const char* name : {"ann", "bob"}) {
    ASSERT_TRUE(AddUser("root", name).ok());
    ASSERT_TRUE(AddRole("root", name).ok());
    ASSERT_TRUE(GrantRole("root", name, name).ok());
  }
  EXPECT_FALSE(Put("ann", "k").ok());
  const std::shared_ptr<const AuthView> before = machine_->auth();
  ASSERT_TRUE(Grant("ann", "k", "").ok());
  EXPECT_EQ(machine_->auth()->Find("bob"), before->Find("bob"));
  EXPECT_EQ(machine_->auth()->roles.at("bob"), before->roles.at("bob"));
  EXPECT_TRUE(Put("ann", "k").ok());
  EXPECT_FALSE(before->CheckWrite({.user = "ann"}, "k", "").ok()) << "a view does not change";
}

TEST_F(AuthTableTest, AChangeOfRightsAppliesToTheNextCommandOfItsOwnSender) {
  EnableWithRoot();
  ASSERT_TRUE(AddUser("root", "ann").ok());
  ASSERT_TRUE(GrantRole("root", "ann", "root").ok());
  EXPECT_TRUE(Put("ann", "k").ok());
  EXPECT_TRUE(RevokeRole("ann", "ann", "root").ok());
  EXPECT_EQ(ErrorOf(Put("ann", "k")), Error::kPermissionDenied);
}

TEST_F(AuthTableTest, UsesOfTokensAreBoundedAndForgotten) {
  EnableWithRoot();
  const uint64_t before = revision();
  const auto report = [&](size_t tokens, int64_t used_at, int64_t forget_before) {
    InternalRaftRequest request;
    request.mutable_token_uses()->set_forget_before(forget_before);
    for (size_t i = 0; i < tokens; ++i) {
      auto* use = request.mutable_token_uses()->add_uses();
      use->set_token_id(std::to_string(i));
      use->set_used_at(used_at);
    }
    EXPECT_TRUE(machine_.Apply(request).status.ok());
    return machine_->auth()->token_uses;
  };
  EXPECT_EQ(report(kTokenUsesMax + 1, 100, 0).size(), kTokenUsesMax);
  EXPECT_EQ(report(1, 200, 0).at("0"), 200) << "a known token needs no room";
  EXPECT_EQ(report(1, 150, 0).at("0"), 200) << "a late report changes nothing";
  EXPECT_EQ(report(0, 0, 101).size(), 1u);
  EXPECT_EQ(revision(), before);
  EXPECT_TRUE(Do("root", [](auto* request) { request->mutable_auth_disable(); }).ok());
  EXPECT_TRUE(machine_->auth()->token_uses.empty());
}

TEST_F(AuthTableTest, ATxnReadsTheKeysOfEachLeaseOnce) {
  EnableWithRoot();
  ASSERT_TRUE(AddUser("root", "ann").ok() && AddRole("root", "writer").ok());
  ASSERT_TRUE(Grant("writer", "k", "").ok() && GrantRole("root", "ann", "writer").ok());
  etcdserverpb::TxnRequest txn;
  for (const int64_t lease : {1, 2, 1, 2, 3}) {
    auto* put = txn.add_failure()->mutable_request_put();
    put->set_key("k");
    put->set_lease(lease);
  }
  int reads = 0;
  const auto keys_of = [&](int64_t lease) -> absl::StatusOr<std::vector<std::string>> {
    ++reads;
    return std::vector<std::string>{lease == 3 ? "foreign" : "k"};
  };
  const Access access(*machine_->auth(), {"ann"});
  EXPECT_EQ(ErrorOf(Rights(access, keys_of).Check(txn)), Error::kPermissionDenied);
  EXPECT_EQ(reads, 3);
}

TEST_F(AuthTableTest, ATokenThatBecameInvalidBeforeItsCommandIsAppliedWritesNothing) {
  EnableWithRoot();
  const auto add_ann = [&] {
    EXPECT_TRUE(AddUser("root", "ann").ok());
    EXPECT_TRUE(GrantRole("root", "ann", "writer").ok());
  };
  EXPECT_TRUE(AddRole("root", "writer").ok());
  EXPECT_TRUE(Grant("writer", "k", "").ok());
  add_ann();
  uint64_t issued_at = revision();
  EXPECT_TRUE(PutWithToken("ann", "k", issued_at).ok());
  EXPECT_TRUE(AddRole("root", "other").ok());
  EXPECT_TRUE(PutWithToken("ann", "k", issued_at).ok()) << "other changes do not end a token";
  EXPECT_TRUE(Do("root", [](auto* request) {
                request->mutable_auth_user_change_password()->set_name("ann");
                request->mutable_auth_user_change_password()->set_hashedpassword("new");
              }).ok());
  EXPECT_EQ(ErrorOf(PutWithToken("ann", "k", issued_at)), Error::kTokenInvalid);
  issued_at = revision();
  EXPECT_TRUE(PutWithToken("ann", "k", issued_at).ok());
  EXPECT_TRUE(
      Do("root", [](auto* request) { request->mutable_auth_user_delete()->set_name("ann"); }).ok());
  EXPECT_EQ(ErrorOf(PutWithToken("ann", "k", issued_at)), Error::kTokenInvalid);
  add_ann();
  EXPECT_EQ(ErrorOf(PutWithToken("ann", "k", issued_at)), Error::kTokenInvalid);
}

TEST_F(AuthTableTest, EnablingNeedsRootWithItsRole) {
  EXPECT_EQ(ErrorOf(Enable()), Error::kRootUserNotExist);
  EXPECT_TRUE(AddUser("", "root").ok());
  EXPECT_EQ(ErrorOf(Enable()), Error::kRootRoleNotExist);
  EXPECT_TRUE(GrantRole("", "root", "root").ok());
  const uint64_t before = revision();
  EXPECT_TRUE(Enable().ok());
  EXPECT_EQ(revision(), before) << "as in etcd";
  EXPECT_EQ(ErrorOf(Enable()), Error::kUserEmpty);
  EXPECT_TRUE(Enable("root").ok());
}

TEST_F(AuthTableTest, ARefusedWriteChangesNothing) {
  EnableWithRoot();
  EXPECT_TRUE(AddUser("root", "ann").ok());
  const int64_t before = machine_->revision();
  EXPECT_EQ(ErrorOf(Put("", "k")), Error::kUserEmpty);
  EXPECT_EQ(ErrorOf(Put("ann", "k")), Error::kPermissionDenied);
  EXPECT_EQ(ErrorOf(Put("gone", "k")), Error::kPermissionDenied);
  EXPECT_EQ(ErrorOf(AddUser("ann", "bob")), Error::kPermissionDenied);
  EXPECT_EQ(machine_->revision(), before);
  EXPECT_TRUE(Put("root", "k").ok());
}

TEST_F(AuthTableTest, RootStaysAnAdministrator) {
  EnableWithRoot();
  EXPECT_TRUE(AddRole("root", "root").ok());
  EXPECT_EQ(ErrorOf(RevokeRole("root", "root", "root")), Error::kInvalidAuthManagement);
  EXPECT_EQ(
      ErrorOf(
          Do("root", [](auto* request) { request->mutable_auth_user_delete()->set_name("root"); })),
      Error::kInvalidAuthManagement);
  EXPECT_EQ(
      ErrorOf(
          Do("root", [](auto* request) { request->mutable_auth_role_delete()->set_role("root"); })),
      Error::kInvalidAuthManagement);
}

TEST_F(AuthTableTest, AGrantReplacesTheSameRange) {
  EnableWithRoot();
  ASSERT_TRUE(AddUser("root", "ann").ok() && AddRole("root", "r").ok());
  ASSERT_TRUE(GrantRole("root", "ann", "r").ok());
  EXPECT_TRUE(Grant("r", "a", "b").ok());
  EXPECT_TRUE(Grant("r", "a", "c").ok());
  EXPECT_TRUE(Put("ann", "a").ok());
  EXPECT_TRUE(Grant("r", "a", "c", Permission::READ).ok());
  EXPECT_TRUE(Grant("r", "a", "b", Permission::READ).ok());
  EXPECT_EQ(ErrorOf(Put("ann", "a")), Error::kPermissionDenied);
  EXPECT_EQ(machine_->auth()->roles.at("r")->keypermission_size(), 2);
  for (const auto& [key, end] : std::vector<std::pair<std::string, std::string>>{
           {"", "b"}, {"b", "a"}, {"b", "b"}, {"a", std::string(2, '\0')}}) {
    EXPECT_EQ(ErrorOf(Grant("r", key, end)), Error::kInvalidAuthManagement);
  }
}

TEST_F(AuthTableTest, EachChangeCountsOnce) {
  EnableWithRoot();
  const uint64_t before = revision();
  ASSERT_TRUE(AddUser("root", "ann").ok() && AddRole("root", "r").ok());
  ASSERT_TRUE(GrantRole("root", "ann", "r").ok());
  EXPECT_EQ(revision(), before + 3);
  EXPECT_TRUE(GrantRole("root", "ann", "r").ok()) << "he has it already";
  EXPECT_EQ(ErrorOf(AddUser("root", "ann")), Error::kUserExists);
  EXPECT_EQ(revision(), before + 3);
}

TEST_F(AuthTableTest, ARestartAndASnapshotKeepEverything) {
  EnableWithRoot();
  ASSERT_TRUE(AddUser("root", "ann").ok() && AddRole("root", "r").ok());
  ASSERT_TRUE(GrantRole("root", "ann", "r").ok() && Grant("r", "a", "b").ok());
  const uint64_t before = revision();
  const uint64_t since = machine_->auth()->Find("ann")->since;
  const auto check = [&] {
    EXPECT_TRUE(machine_->auth_enabled());
    EXPECT_EQ(revision(), before);
    EXPECT_EQ(machine_->auth()->Find("ann")->since, since);
    EXPECT_TRUE(Put("ann", "a").ok());
    EXPECT_EQ(ErrorOf(Put("ann", "b")), Error::kPermissionDenied);
  };
  check();
  machine_->Flush();
  machine_.Crash();
  check();
  ASSERT_TRUE(machine_.MoveToCopy().ok());
  check();
}

// A lease ends although nobody has a right to its keys.
TEST_F(AuthTableTest, TheServersOwnWorkNeedsNoRight) {
  EXPECT_TRUE(Do("", [](auto* request) {
                request->mutable_lease_grant()->set_id(5);
                request->mutable_lease_grant()->set_ttl(60);
              }).ok());
  ASSERT_TRUE(machine_.Put("k", "v", 5).ok());
  EnableWithRoot();
  InternalRaftRequest expiry;
  expiry.mutable_lease_revoke()->set_id(5);
  EXPECT_EQ(ErrorOf(machine_.Apply(expiry).status), Error::kUserEmpty);
  expiry.set_in_term(MachineDriver::kTerm);
  EXPECT_TRUE(machine_.Apply(expiry).status.ok());
  EXPECT_EQ(machine_.Get("k").count(), 0);
}

}  // namespace
}  // namespace store

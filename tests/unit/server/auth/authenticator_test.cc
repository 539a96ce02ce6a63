// SPDX-License-Identifier: Apache-2.0

#include "server/auth/authenticator.h"

#include "gtest/gtest.h"
#include "server/auth/password.h"
#include "server/auth/token_reporter.h"
#include "server/replica/errors.h"
#include "tests/unit/server/auth/guarded_member.h"

namespace server {
namespace {

using authpb::Permission;

class AuthenticatorTest : public testing::Test {
 protected:
  AuthenticatorTest() {
    root_ = member_.Enable();
    member_.AddAnn(root_, "reader", Permission::READ, "k");
  }

  absl::Status Read(const std::string& token, const std::string& key = "k") {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    return member_.Ask<etcdserverpb::RangeResponse>(token, "/etcdserverpb.KV/Range", request)
        .status();
  }
  void ChangePassword(const std::string& user, const std::string& password) {
    etcdserverpb::AuthUserChangePasswordRequest request;
    request.set_name(user);
    request.set_password(password);
    EXPECT_TRUE(member_
                    .Ask<etcdserverpb::AuthUserChangePasswordResponse>(
                        root_, "/etcdserverpb.Auth/UserChangePassword", request)
                    .ok());
  }

  const absl::Status invalid_ = ErrorStatus(WireError::kInvalidAuthToken);
  GuardedMember member_;
  std::string root_;
};

TEST_F(AuthenticatorTest, ATokenIsKnownByItsForm) {
  const std::string token = member_.LogIn("ann", "a").value();
  const size_t dot = token.find('.');
  ASSERT_NE(dot, std::string::npos);
  EXPECT_EQ(token.substr(dot + 1), std::to_string(member_.state.applied_index().value()));
  EXPECT_TRUE(Read(token).ok());
  EXPECT_EQ(Read("x" + token), invalid_);
  EXPECT_EQ(Read(" " + token), invalid_) << "a token has only one text";
  EXPECT_EQ(Read("Bearer " + token), absl::OkStatus());
}

TEST_F(AuthenticatorTest, AWrongPasswordAndAnUnknownUserGetTheSameAnswerAfterTheSameWork) {
  member_.passwords_checked = 0;
  EXPECT_EQ(member_.LogIn("ann", "b").status(), ErrorStatus(WireError::kAuthFailed));
  EXPECT_EQ(member_.LogIn("nobody", "b").status(), ErrorStatus(WireError::kAuthFailed));
  EXPECT_EQ(member_.passwords_checked, 2);
}

TEST_F(AuthenticatorTest, AVerifiedPasswordIsNotHashedAgain) {
  EXPECT_TRUE(member_.LogIn("ann", "a").ok());
  member_.passwords_checked = 0;
  EXPECT_TRUE(member_.LogIn("ann", "a").ok());
  EXPECT_EQ(member_.passwords_checked, 0);
  ChangePassword("ann", "b");
  EXPECT_FALSE(member_.LogIn("ann", "a").ok());
}

TEST_F(AuthenticatorTest, ALoginAtTheEndOfASecondGetsTheWholeTtl) {
  const std::string token = member_.LogIn("ann", "a").value();
  const std::string unused = member_.LogIn("root", "secret").value();
  member_.clock.now += std::chrono::milliseconds(299'002);
  member_.unix_seconds += 300;
  EXPECT_TRUE(Read(token).ok());
  member_.clock.now += std::chrono::seconds(1);
  ++member_.unix_seconds;
  EXPECT_EQ(Read(unused), invalid_);
}

TEST_F(AuthenticatorTest, UsePostponesTheEndOfAToken) {
  const std::string token = member_.LogIn("ann", "a").value();
  for (int i = 0; i < 3; ++i) {
    member_.clock.now += std::chrono::seconds(299);
    member_.unix_seconds += 299;
    EXPECT_TRUE(Read(token).ok());
  }
  member_.clock.now += std::chrono::seconds(300);
  member_.unix_seconds += 300;
  EXPECT_EQ(Read(token), invalid_);
}

TEST_F(AuthenticatorTest, ANewPasswordEndsTheUsersTokensAndNoOthers) {
  const std::string token = member_.LogIn("ann", "a").value();
  EXPECT_TRUE(Read(token).ok());
  ChangePassword("ann", "b");
  EXPECT_EQ(Read(token), invalid_);
  EXPECT_TRUE(Read(root_).ok());
}

TEST_F(AuthenticatorTest, AUserWithTheNameOfADeletedOneDoesNotInheritHisTokens) {
  const std::string token = member_.LogIn("ann", "a").value();
  etcdserverpb::AuthUserDeleteRequest remove;
  remove.set_name("ann");
  EXPECT_TRUE(
      member_
          .Ask<etcdserverpb::AuthUserDeleteResponse>(root_, "/etcdserverpb.Auth/UserDelete", remove)
          .ok());
  EXPECT_EQ(Read(token), invalid_);
  EXPECT_TRUE(member_.AddUser(root_, "ann", "a").ok());
  EXPECT_EQ(Read(token), invalid_);
}

TEST_F(AuthenticatorTest, TheSenderOfACallIsVerifiedAgainAfterAChangeOfUsers) {
  LoneCall call;
  call.metadata = GuardedMember::MetadataOf("no valid token");
  call.set_identity({.user = "ann", .version = member_.state.auth_version()});
  EXPECT_EQ(member_.authenticator.CallerOf(call)->user, "ann");
  EXPECT_TRUE(member_.AddRole(root_, "other").ok());
  EXPECT_EQ(member_.authenticator.CallerOf(call).status(), invalid_);
}

TEST_F(AuthenticatorTest, ARightsChangeNeedsNoNewToken) {
  const std::string token = member_.LogIn("ann", "a").value();
  EXPECT_EQ(Read(token, "l"), absl::PermissionDeniedError("etcdserver: permission denied"));
  EXPECT_TRUE(member_.Grant(root_, "reader", Permission::READ, "l").ok());
  EXPECT_TRUE(Read(token, "l").ok());
}

TEST_F(AuthenticatorTest, DisablingEndsAllTokens) {
  EXPECT_TRUE(member_
                  .Ask<etcdserverpb::AuthDisableResponse>(root_, "/etcdserverpb.Auth/AuthDisable",
                                                          etcdserverpb::AuthDisableRequest())
                  .ok());
  EXPECT_TRUE(Read("garbage").ok()) << "without authentication, tokens are ignored";
  EXPECT_EQ(member_.LogIn("root", "secret").status(), ErrorStatus(WireError::kAuthNotEnabled));
  EXPECT_TRUE(member_
                  .Ask<etcdserverpb::AuthEnableResponse>("", "/etcdserverpb.Auth/AuthEnable",
                                                         etcdserverpb::AuthEnableRequest())
                  .ok());
  EXPECT_EQ(Read(root_), invalid_);
  EXPECT_TRUE(Read(member_.LogIn("root", "secret").value()).ok());
}

TEST_F(AuthenticatorTest, AUserWithoutAPasswordCannotLogIn) {
  etcdserverpb::AuthUserAddRequest request;
  request.set_name("certified");
  request.mutable_options()->set_no_password(true);
  EXPECT_TRUE(
      member_.Ask<etcdserverpb::AuthUserAddResponse>(root_, "/etcdserverpb.Auth/UserAdd", request)
          .ok());
  EXPECT_EQ(member_.LogIn("certified", "").status(), ErrorStatus(WireError::kNoPasswordUser));
  EXPECT_EQ(member_.LogIn("certified", "x").status(), ErrorStatus(WireError::kNoPasswordUser));
}

TEST_F(AuthenticatorTest, AUserMayChangeHisOwnPasswordOnly) {
  const std::string token = member_.LogIn("ann", "a").value();
  member_.passwords_checked = 0;
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name("root");
  request.set_password("mine");
  const auto change = [&] {
    return member_
        .Ask<etcdserverpb::AuthUserChangePasswordResponse>(
            token, "/etcdserverpb.Auth/UserChangePassword", request)
        .status();
  };
  EXPECT_EQ(change(), absl::PermissionDeniedError("etcdserver: permission denied"));
  EXPECT_EQ(member_.passwords_checked, 0) << "refused before the password is hashed";
  request.set_name("ann");
  request.clear_password();
  request.set_hashedpassword("a hash that takes long to check");
  EXPECT_EQ(change(), absl::PermissionDeniedError("etcdserver: permission denied"));
  request.set_password("mine");
  EXPECT_TRUE(change().ok());
  EXPECT_TRUE(member_.LogIn("ann", "mine").ok());
}

// `other_` is another member with the same state.
class TokenReportsTest : public AuthenticatorTest {
 protected:
  TokenReportsTest() { call_.metadata = GuardedMember::MetadataOf(token_); }

  void Wait(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      member_.clock.now += std::chrono::seconds(1);
      ++member_.unix_seconds;
      reporter_.ReportIfDue(member_.clock.now);
    }
  }
  void UseFor(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      Wait(1);
      ASSERT_TRUE(Read(token_).ok());
    }
  }
  uint64_t entries() const { return member_.state.applied_index().value(); }

  const std::string token_ = member_.LogIn("ann", "a").value();
  LoneCall call_;
  TokenReporter reporter_{&member_.authenticator, &member_.replica};
  const Authenticator other_{{.tokens = std::make_shared<SimpleTokens>(std::chrono::seconds(300)),
                              .unix_seconds = [this] { return member_.unix_seconds; }},
                             &member_.state,
                             &member_.clock,
                             GuardedMember::RunNow};
};

TEST_F(TokenReportsTest, ATokenInUseIsValidOnOtherMembers) {
  for (const char* when : {"it is new there", "it was unused there for too long"}) {
    UseFor(1000);
    Wait(220);
    EXPECT_TRUE(other_.CallerOf(call_).ok()) << when;
  }
  root_ = member_.LogIn("root", "secret").value();
  ChangePassword("ann", "b");
  EXPECT_EQ(other_.CallerOf(call_).status(), invalid_);
}

TEST_F(TokenReportsTest, AnUnusedTokenEndsOnAllMembers) {
  UseFor(1000);
  Wait(300);
  EXPECT_EQ(Read(token_), invalid_);
  EXPECT_FALSE(other_.CallerIfKnown(call_).has_value()) << "a later state may have a report";
  EXPECT_EQ(other_.CallerOf(call_).status(), invalid_);
}

TEST_F(TokenReportsTest, ReportsAreRare) {
  const uint64_t before = entries();
  UseFor(60);
  Wait(200);
  EXPECT_EQ(entries(), before) << "a short session needs none";
  UseFor(3000);
  EXPECT_LE(entries() - before, 40u);
}

// A token is the name of its user.
class NameTokens final : public Tokens {
 public:
  absl::StatusOr<std::string> Issue(const std::string& user, const TokenScope&) const override {
    return user;
  }
  std::optional<Token> Read(std::string_view text, const TokenScope& scope) const override {
    if (!valid) return std::nullopt;
    return Token{std::string(text), scope.users.revision, scope.unix_seconds + 1000};
  }
  bool IsAhead(std::string_view, const TokenScope&) const override { return false; }
  base::Duration renewal() const override { return base::Duration::zero(); }
  uint64_t KeyGeneration(int64_t) const override { return generation; }
  bool needs_key() const override { return false; }

  bool valid = true;
  uint64_t generation = 1;
};

TEST_F(AuthenticatorTest, ReplacedKeysEndRememberedTokens) {
  const auto tokens = std::make_shared<NameTokens>();
  const Authenticator authenticator({.tokens = tokens}, &member_.state, &member_.clock,
                                    GuardedMember::RunNow);
  LoneCall call;
  call.metadata = GuardedMember::MetadataOf("ann");
  EXPECT_EQ(authenticator.CallerOf(call)->user, "ann");
  tokens->valid = false;
  EXPECT_TRUE(authenticator.CallerOf(call).ok()) << "it is remembered";
  ++tokens->generation;
  EXPECT_EQ(authenticator.CallerOf(call).status(), invalid_);
}

TEST(TokensTest, ATtlOfZeroIsTheUsualOneAndALargeOneDoesNotOverflow) {
  using std::chrono::seconds;
  EXPECT_EQ(OpenTokens("simple", seconds(0)).value()->renewal(), seconds(300));
  EXPECT_EQ(OpenTokens("simple", seconds::max()).value()->renewal(), std::chrono::years(100));
}

TEST(PasswordTest, HashesHaveTheFormThatEtcdStores) {
  const auto hash = HashPassword("secret", 10);
  ASSERT_TRUE(hash.ok());
  EXPECT_EQ(hash->size(), 60u);
  EXPECT_EQ(hash->substr(0, 7), "$2a$10$");
  EXPECT_TRUE(IsPassword("secret", *hash));
  EXPECT_FALSE(IsPassword("Secret", *hash));
  EXPECT_FALSE(IsPassword("secret", ""));
  // A test vector of OpenBSD's bcrypt.
  EXPECT_TRUE(IsPassword("U*U", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"));
  EXPECT_EQ(HashPassword(std::string(73, 'x'), 4).status().message(),
            "bcrypt: password length exceeds 72 bytes");
}

}  // namespace
}  // namespace server

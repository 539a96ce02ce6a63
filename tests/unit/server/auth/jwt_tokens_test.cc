// SPDX-License-Identifier: Apache-2.0

#include "server/auth/jwt_tokens.h"

#include <openssl/evp.h>
#include <openssl/pem.h>

#include <cstdio>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace server {
namespace {

// Writes a new key pair to two files. `parameter`: bits for RSA, a curve for EC.
void MakeKeys(const std::string& path, const char* type, const char* curve = nullptr) {
  EVP_PKEY* const key =
      curve == nullptr
          ? (std::string(type) == "RSA" ? EVP_PKEY_Q_keygen(nullptr, nullptr, type, size_t{2048})
                                        : EVP_PKEY_Q_keygen(nullptr, nullptr, type))
          : EVP_PKEY_Q_keygen(nullptr, nullptr, type, curve);
  ASSERT_NE(key, nullptr);
  FILE* file = std::fopen((path + ".key").c_str(), "w");
  ASSERT_EQ(PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  std::fclose(file);
  file = std::fopen((path + ".pem").c_str(), "w");
  ASSERT_EQ(PEM_write_PUBKEY(file, key), 1);
  std::fclose(file);
  EVP_PKEY_free(key);
}

class JwtTokensTest : public testing::Test {
 protected:
  std::string Path(const std::string& name) const { return testing::TempDir() + "/jwt-" + name; }
  std::unique_ptr<Tokens> Open(const std::string& method, const std::string& keys) {
    auto opened = JwtTokens::Open(absl::StrCat("sign-method=", method, ",", keys));
    EXPECT_TRUE(opened.ok()) << opened.status();
    return *std::move(opened);
  }
  std::string Both(const std::string& name) const {
    return absl::StrCat("pub-key=", Path(name), ".pem,priv-key=", Path(name), ".key");
  }

  store::AuthView view_ = [] {
    store::AuthView view;
    view.revision = 7;
    return view;
  }();
  TokenScope scope_{view_, 1, 1'800'000'000};
};

TEST_F(JwtTokensTest, TheMarkOfAProvisionalTokenCannotBeRemovedOrAdded) {
  MakeKeys(Path("mark"), "ED25519");
  const auto tokens = Open("EdDSA", Both("mark"));
  EXPECT_FALSE(tokens->Read(kProvisionalMark + tokens->Issue("ann", scope_).value(), scope_));
  scope_.provisional = true;
  const std::string text = tokens->Issue("ann", scope_).value();
  EXPECT_TRUE(IsProvisional(text));
  EXPECT_TRUE(tokens->Read(text, scope_));
  EXPECT_FALSE(tokens->Read(text.substr(1), scope_));
}

TEST_F(JwtTokensTest, EachMethodSignsAndChecks) {
  std::string last_type;
  struct Row {
    const char* method;
    const char* type;
    const char* curve;
  };
  for (const Row& row :
       {Row{"RS256", "RSA", nullptr}, Row{"RS512", "RSA", nullptr}, Row{"PS384", "RSA", nullptr},
        Row{"ES256", "EC", "P-256"}, Row{"ES384", "EC", "P-384"}, Row{"ES512", "EC", "P-521"},
        Row{"EdDSA", "ED25519", nullptr}}) {
    // Making a key for RSA takes long, so one is used for all its methods.
    const bool is_made = last_type == "RSA" && row.type == last_type;
    last_type = row.type;
    const std::string keys = last_type == "RSA" ? "rsa" : row.method;
    if (!is_made) MakeKeys(Path(keys), row.type, row.curve);
    const auto tokens = Open(row.method, Both(keys));
    const std::string text = tokens->Issue("ann", scope_).value();
    const auto token = tokens->Read(text, scope_);
    ASSERT_TRUE(token.has_value()) << row.method;
    EXPECT_EQ(token->user, "ann");
    EXPECT_EQ(token->revision, 7u);
    EXPECT_EQ(token->expires_at, scope_.unix_seconds + 300);
    std::string changed = text;
    changed[changed.size() - 10] ^= 1;
    EXPECT_FALSE(tokens->Read(changed, scope_).has_value()) << row.method;
    scope_.unix_seconds += 300;
    EXPECT_FALSE(tokens->Read(text, scope_).has_value()) << "expired";
    scope_.unix_seconds -= 300;
  }
}

// A well-known attack: the public key as the secret of another method.
TEST_F(JwtTokensTest, ATokenDoesNotChooseItsMethod) {
  MakeKeys(Path("a"), "RSA");
  const auto tokens = Open("RS256", Both("a"));
  const auto forged = Open("HS256", absl::StrCat("priv-key=", Path("a"), ".pem"));
  const std::string text = forged->Issue("root", scope_).value();
  EXPECT_TRUE(forged->Read(text, scope_).has_value());
  EXPECT_FALSE(tokens->Read(text, scope_).has_value());
  const std::string none = absl::StrCat(absl::WebSafeBase64Escape(R"({"alg":"none"})"),
                                        text.substr(text.find('.'), text.rfind('.') + 1));
  EXPECT_FALSE(tokens->Read(none, scope_).has_value());
}

TEST_F(JwtTokensTest, ClaimsAreChecked) {
  std::FILE* file = std::fopen(Path("secret").c_str(), "w");
  std::fputs("0123456789", file);
  std::fclose(file);
  JwtKeyFiles files;
  files.method = "HS256";
  files.private_key = Path("secret");
  const auto keys = JwtKeys::Open(files).value();
  const auto tokens = Open("HS256", "priv-key=" + Path("secret"));
  const auto accepts = [&](const std::string& claims) {
    const std::string content = absl::StrCat(absl::WebSafeBase64Escape(R"({"alg":"HS256"})"), ".",
                                             absl::WebSafeBase64Escape(claims));
    const std::string signature = keys->Sign(content, 0).value();
    return tokens->Read(absl::StrCat(content, ".", absl::WebSafeBase64Escape(signature)), scope_)
        .has_value();
  };
  EXPECT_TRUE(accepts(R"({"username":"a","revision":7,"exp":1800000001})"));
  EXPECT_TRUE(accepts(R"({"username":"a","revision":1.0,"exp":1800000001,"nbf":1800000000})"));
  for (const char* claims :
       {R"({"username":"a","revision":7})", R"({"username":"a","exp":1800000001})",
        R"({"revision":7,"exp":1800000001})", R"({"username":"","revision":7,"exp":1800000001})",
        R"({"username":7,"revision":7,"exp":1800000001})",
        R"({"username":"a","revision":"7","exp":1800000001})",
        R"({"username":"a","revision":0,"exp":1800000001})",
        R"({"username":"a","revision":-1,"exp":1800000001})",
        R"({"username":"a","revision":8,"exp":1800000001})",
        R"({"username":"a","revision":7,"exp":1800000000})",
        R"({"username":"a","revision":7,"exp":1800000001,"nbf":1800000001})", "[]", "null", ""}) {
    EXPECT_FALSE(accepts(claims)) << claims;
  }
}

TEST_F(JwtTokensTest, KeysAreReplacedWithoutARestart) {
  MakeKeys(Path("old"), "ED25519");
  MakeKeys(Path("new"), "ED25519");
  const std::string both = Path("both.pem");
  const auto old_tokens = Open("EdDSA", Both("old"));
  const auto new_tokens = Open("EdDSA", Both("new"));
  std::ignore = std::rename((Path("old") + ".pem").c_str(), both.c_str());
  const auto checker = Open("EdDSA", "pub-key=" + both);
  const std::string text = new_tokens->Issue("ann", scope_).value();
  EXPECT_TRUE(checker->Read(old_tokens->Issue("ann", scope_).value(), scope_).has_value());
  EXPECT_FALSE(checker->Read(text, scope_).has_value());
  EXPECT_EQ(checker->Issue("ann", scope_).status().message(),
            "auth: token signing attempted with verify-only key");
  // The new key is added to the file.
  std::FILE* file = std::fopen(both.c_str(), "a");
  std::FILE* added = std::fopen((Path("new") + ".pem").c_str(), "r");
  char bytes[1000];
  std::fwrite(bytes, 1, std::fread(bytes, 1, sizeof(bytes), added), file);
  std::fclose(added);
  std::fclose(file);
  ++scope_.unix_seconds;
  EXPECT_TRUE(checker->Read(text, scope_).has_value());
  EXPECT_TRUE(checker->Read(old_tokens->Issue("ann", scope_).value(), scope_).has_value());
}

TEST_F(JwtTokensTest, WrongOptionsAreExplained) {
  MakeKeys(Path("rsa"), "RSA");
  const auto error = [](const std::string& options) {
    return std::string(JwtTokens::Open(options).status().message());
  };
  EXPECT_NE(error("pub-key=x").find("sign-method is \"\""), std::string::npos);
  EXPECT_NE(error("sign-method=RS256").find("pub-key or priv-key is missing"), std::string::npos);
  EXPECT_NE(error("sign-method=RS256,pub-key=/no").find("/no: No such file or directory"),
            std::string::npos);
  EXPECT_NE(error("sign-method=ES256," + Both("rsa")).find("not of the kind"), std::string::npos);
  EXPECT_NE(error("sign-method=RS256,ttl=x," + Both("rsa")).find("ttl"), std::string::npos);
}

}  // namespace
}  // namespace server

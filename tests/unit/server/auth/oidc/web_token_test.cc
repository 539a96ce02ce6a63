// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/web_token.h"

#include <openssl/evp.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/tls/pem_file.h"

namespace server::oidc {
namespace {

using absl::WebSafeBase64Escape;
using testing::HasSubstr;

class WebTokenTest : public testing::Test {
 protected:
  static unsigned char* Raw(std::string& bytes) {
    return reinterpret_cast<unsigned char*>(bytes.data());
  }
  static Json Patched(const char* base, const std::string& patch) {
    Json json = Json::parse(base);
    json.merge_patch(Json::parse(patch));
    return json;
  }

  std::string Sign(const std::string& header, const std::string& claims) const {
    std::string text = WebSafeBase64Escape(header) + "." + WebSafeBase64Escape(claims);
    std::string signature(64, '\0');
    size_t size = signature.size();
    const rpc::OpensslPointer<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
    EXPECT_EQ(EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()), 1);
    EXPECT_EQ(EVP_DigestSign(context.get(), Raw(signature), &size, Raw(text), text.size()), 1);
    return text + "." + WebSafeBase64Escape(signature);
  }
  // The arguments change a valid token. Null removes a field.
  std::string TokenWith(const std::string& claims, const std::string& header = "{}") const {
    constexpr char kClaims[] =
        R"({"iss":"https://id","aud":"datum","sub":"root","exp":1001,"groups":["dev"]})";
    return Sign(Patched(R"({"alg":"EdDSA","kid":"k"})", header).dump(),
                Patched(kClaims, claims).dump());
  }
  // The user with the roles, or the error.
  std::string Judge(const std::string& token,
                    const std::vector<std::string>& key_patches = {"{}"}) const {
    std::string point(32, '\0');
    size_t size = point.size();
    EXPECT_EQ(EVP_PKEY_get_raw_public_key(key_.get(), Raw(point), &size), 1);
    Json set;
    for (const std::string& patch : key_patches) {
      set["keys"].push_back(Patched(R"({"kty":"OKP","crv":"Ed25519","kid":"k"})", patch));
      set["keys"].back()["x"] = WebSafeBase64Escape(point);
    }
    const std::optional<WebToken> parsed = WebToken::Parse(token);
    if (!parsed) return "no token";
    const auto caller = parsed->Check(issuer_, WebKeys::Parse(set.dump()).value(), 1000);
    if (!caller.ok()) return caller.status().ToString();
    return caller->user + " " + absl::StrJoin(caller->outside_roles, ",");
  }

  static constexpr char kAccepted[] = "sso:id:root a,b";
  const rpc::OwnedKey key_{EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519")};
  IssuerSettings issuer_ = {.name = "id",
                            .url = "https://id",
                            .audiences = {"datum"},
                            .groups = {{"dev", {"b", "a"}}},
                            .subjects = {{"job", {"b", "c"}}}};
};

TEST_F(WebTokenTest, AcceptsEachFormOfItsClaims) {
  for (const char* claims : {"{}", R"({"aud":["x","datum"]})", R"({"groups":"dev"})",
                             R"({"groups":[1,"root","dev"]})", R"({"nbf":1060,"exp":1001.5})"}) {
    EXPECT_EQ(Judge(TokenWith(claims)), kAccepted) << claims;
  }
  EXPECT_EQ(Judge(TokenWith(R"({"sub":"job"})")), "sso:id:job a,b,c");
}

TEST_F(WebTokenTest, NamesTheWrongClaim) {
  const std::pair<std::string, const char*> cases[] = {
      {R"({"iss":"https://id/"})", "another issuer"},
      {R"({"aud":"datum2"})", "audience \"datum2\""},
      {R"({"aud":null})", "audience"},
      {R"({"aud":{"a":"datum"}})", "audience"},
      {R"({"exp":1000})", "has expired"},
      {R"({"exp":null})", "no expiry"},
      {R"({"exp":"2000"})", "no expiry"},
      {R"({"exp":1e300})", "no expiry"},
      {R"({"nbf":1061})", "not valid yet"},
      {R"({"nbf":"0"})", "not valid yet"},
      {R"({"sub":null})", "no subject"},
      {R"({"sub":"a\nb"})", "printable"},
      {R"({"sub":")" + std::string(256, 'a') + "\"}", "255 bytes"},
      {R"({"events":{}})", "an event"},
      {R"({"groups":["root","job"]})", "PERMISSION_DENIED"},
      {R"({"groups":null,"sub":"dev"})", "does not ask /userinfo"},
  };
  for (const auto& [claims, cause] : cases)
    EXPECT_THAT(Judge(TokenWith(claims)), HasSubstr(cause)) << claims;
}

TEST_F(WebTokenTest, ATokenCountsOnlyForItsParty) {
  issuer_.login_clients = {"datum"};
  for (const char* own :
       {"{}", R"({"aud":["datum","x"],"azp":"datum"})", R"({"client_id":"root"})"})
    EXPECT_EQ(Judge(TokenWith(own)), kAccepted) << own;
  for (const char* other :
       {R"({"azp":"wiki"})", R"({"cid":"wiki"})", R"({"aud":["datum","wiki"]})"}) {
    issuer_.parties = {};
    EXPECT_THAT(Judge(TokenWith(other)), HasSubstr("was given to")) << other;
    issuer_.parties = {"wiki"};
    EXPECT_EQ(Judge(TokenWith(other)), kAccepted) << other;
  }
  issuer_.login_clients = {};
  EXPECT_THAT(Judge(TokenWith(R"({"azp":"shop"})")), HasSubstr("was given to"));
}

TEST_F(WebTokenTest, TheKeyDecidesTheAlgorithm) {
  for (const char* header : {R"({"alg":"none"})", R"({"alg":"HS256"})", R"({"alg":null})"}) {
    EXPECT_THAT(Judge(TokenWith("{}", header)), HasSubstr("is not accepted")) << header;
  }
  EXPECT_THAT(Judge(TokenWith("{}", R"({"alg":"RS256"})")), HasSubstr("no key"));
  EXPECT_THAT(Judge(TokenWith("{}", R"({"crit":["b64"]})")), HasSubstr("critical"));
  for (const char* key : {R"({"kid":"other"})", R"({"use":"enc"})", R"({"alg":"ES256"})",
                          R"({"key_ops":["encrypt"]})"}) {
    EXPECT_THAT(Judge(TokenWith("{}"), {key}), HasSubstr("no key")) << key;
  }
}

TEST_F(WebTokenTest, NeedsAKeyIdOnlyAmongSeveralKeys) {
  const std::string token = TokenWith("{}", R"({"kid":null})");
  EXPECT_EQ(Judge(token), kAccepted);
  EXPECT_THAT(Judge(token, {"{}", R"({"kid":"other"})"}), HasSubstr("no key"));
}

TEST_F(WebTokenTest, NoByteCanBeChanged) {
  const std::string token = TokenWith("{}");
  for (size_t at = 0; at < token.size(); ++at) {
    std::string changed = token;
    changed[at] ^= 1;
    EXPECT_FALSE(Judge(changed).starts_with("sso:")) << at;
    EXPECT_FALSE(Judge(token.substr(0, at)).starts_with("sso:")) << at;
  }
  EXPECT_EQ(Judge(token + "=="), "no token");
}

TEST_F(WebTokenTest, AnAddressMustNotBeUnverifiedAndHasOneSpelling) {
  for (const char* claim : {"email", "/email"}) {
    issuer_.name_claim = claim;
    EXPECT_EQ(Judge(TokenWith(R"({"email":"A@b","email_verified":true})")), "sso:id:a@b a,b");
    EXPECT_EQ(Judge(TokenWith(R"({"email":"a@b"})")), "sso:id:a@b a,b");
    for (const char* claims :
         {R"({"email":"a@b","xms_edov":false})", R"({"email":"a@b","email_verified":false})"}) {
      EXPECT_THAT(Judge(TokenWith(claims)), HasSubstr("not verified"));
    }
  }
}

TEST_F(WebTokenTest, ReadsNestedAndRequiredClaims) {
  issuer_.groups_claim = "/kubernetes.io/namespace";
  issuer_.required_claims = {{"safe", "true"}};
  EXPECT_EQ(Judge(TokenWith(R"({"kubernetes.io":{"namespace":"dev"},"safe":true})")), kAccepted);
  EXPECT_THAT(Judge(TokenWith(R"({"safe":"true"})")), HasSubstr("has no role"));
  EXPECT_THAT(Judge(TokenWith("{}")), HasSubstr("claim safe lacks"));
}

TEST_F(WebTokenTest, BoundsSizeAndRoles) {
  const auto nested = [&](size_t depth) {
    return Sign(R"({"alg":)" + std::string(depth, '[') + std::string(depth, ']') + "}", "{}");
  };
  EXPECT_THAT(Judge(nested(6000)), HasSubstr("is not accepted"));
  EXPECT_EQ(Judge(nested(7000)), "no token");
  for (int i = 0; i < 63; ++i) issuer_.groups["dev"].push_back(std::to_string(i));
  EXPECT_THAT(Judge(TokenWith("{}")), HasSubstr("more than 64 roles"));
}

TEST(WebKeysTest, SkipsWeakAndUnknownKeys) {
  const auto count = [](const Json& key) {
    return WebKeys::Parse(R"({"keys":[)" + key.dump() + "]}").value().size();
  };
  const auto ones = [](size_t bytes) { return WebSafeBase64Escape(std::string(bytes, '\xff')); };
  EXPECT_EQ(count({{"kty", "RSA"}, {"n", ones(256)}, {"e", "AQAB"}}), 1);
  EXPECT_EQ(count({{"kty", "RSA"}, {"n", ones(128)}, {"e", "AQAB"}}), 0);
  EXPECT_EQ(count({{"kty", "RSA"}, {"n", ones(256)}, {"e", "AQ"}}), 0);
  EXPECT_EQ(count({{"kty", "EC"}, {"crv", "P-256"}, {"x", ones(32)}, {"y", ones(32)}}), 0);
  EXPECT_EQ(count({{"kty", "oct"}, {"k", ones(32)}}), 0);
  EXPECT_EQ(count(7), 0);
  EXPECT_FALSE(WebKeys::Parse("<html>").ok());
}

}  // namespace
}  // namespace server::oidc

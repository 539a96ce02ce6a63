// SPDX-License-Identifier: Apache-2.0

#include "server/auth/oidc/settings.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/auth/oidc/discovery.h"

namespace server::oidc {
namespace {

constexpr char kOneIssuer[] = R"(issuers:
- name: a
  url: https://a
  client-id: datum
  groups: {dev: [x, y]}
)";

TEST(SettingsTest, TheClientIsAnAudience) {
  const Settings settings = ParseSettings(std::string(kOneIssuer) + "  audiences: [api]").value();
  ASSERT_EQ(settings.size(), 1);
  EXPECT_THAT(settings[0].audiences, testing::ElementsAre("api", "datum"));
  EXPECT_EQ(settings[0].groups, (RolesByName{{"dev", {"x", "y"}}}));
}

TEST(SettingsTest, NamesLineAndCause) {
  const std::pair<std::string, const char*> cases[] = {
      {"  audience: [x]", "did you mean audiences"},
      {"  url: https://b", "url is given twice"},
      {"  subjects: {job: x}", "job must be a list"},
      {"  name-claim: ''", "not empty"},
      {"  keys-interval: 5", "from 2s to 24h"},
      {"- {name: 'b:c'}", "letters, digits and dashes"},
      {"- {name: b, url: 'http://b'}", "https://"},
      {"- {name: b, url: 'https://b'}", "needs audiences"},
      {"- {name: b, url: 'https://b', audiences: [x]}", "nobody gets a role"},
      {"- {name: a, url: 'https://b', audiences: [x], groups: {g: [r]}}", "have the name"},
      {"- {name: b, url: 'https://a', device-client-id: x}", "needs a client-id"},
      {"- {name: b, url: 'https://b', client-id: x, groups: {g: [r]}}", "only one issuer"},
  };
  for (const auto& [line, cause] : cases) {
    EXPECT_THAT(ParseSettings(kOneIssuer + line).status().ToString(),
                testing::AllOf(testing::HasSubstr("line 6: "), testing::HasSubstr(cause)));
  }
}

TEST(SettingsTest, PlainHttpIsOnlyForLoopback) {
  for (const char* url :
       {"https://a/b", "http://localhost", "http://127.0.0.1:8/a", "http://[::1]:8"})
    EXPECT_TRUE(IsProtectedUrl(url)) << url;
  for (const char* url : {"", "https://", "http://a", "http://localhost.a", "http://127.0.0.1:8@a",
                          "javascript:a", "https://a b"}) {
    EXPECT_FALSE(IsProtectedUrl(url)) << url;
  }
}

TEST(DiscoveryTest, TakesOnlyTheIssuersOwnDocumentAndProtectedUrls) {
  constexpr char kDocument[] = R"({"issuer":"https://a","jwks_uri":"https://k",
      "authorization_endpoint":"javascript:a","token_endpoint":"http://localhost/t"})";
  const Discovery found = ParseDiscovery(kDocument, "https://a").value();
  EXPECT_EQ(found.keys_url, "https://k");
  EXPECT_EQ(found.authorization_url, "");
  EXPECT_EQ(found.token_url, "");
  EXPECT_FALSE(ParseDiscovery(kDocument, "https://a/").ok());
  EXPECT_FALSE(ParseDiscovery(R"({"issuer":"https://a","jwks_uri":"http://k"})", "https://a").ok());
}

}  // namespace
}  // namespace server::oidc

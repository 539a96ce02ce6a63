// SPDX-License-Identifier: Apache-2.0

#include "rpc/http/http2_request_rules.h"

#include <string_view>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace rpc {
namespace {

using RuleFields = std::vector<std::pair<std::string_view, std::string_view>>;

Http2RequestRules AfterFields(const RuleFields& more) {
  Http2RequestRules rules;
  for (const RuleFields& fields :
       {{{":method", "POST"}, {":scheme", "http"}, {":path", "/a/b"}}, more}) {
    for (const auto& [name, value] : fields) rules.AddField(name, value);
  }
  return rules;
}

TEST(Http2RequestRules, OnlyGrpcCallsMayHaveAnyAuthority) {
  for (const char* odd : {"#initially=[http://a:1;b:2]", "/run/datum.sock", ""}) {
    EXPECT_TRUE(
        AfterFields({{":authority", odd}, {"content-type", "application/grpc"}}).EndFields(true));
    EXPECT_FALSE(AfterFields({{":authority", odd}, {"content-type", "application/grpc-web"}})
                     .EndFields(true));
  }
}

TEST(Http2RequestRules, AMalformedFieldSpoilsTheRequest) {
  EXPECT_TRUE(AfterFields({{":authority", "a"}}).EndFields(true));
  for (const auto& field : RuleFields{{":path", "/"},
                                      {":authority", "b"},
                                      {":status", "200"},
                                      {"Token", "a"},
                                      {"", "a"},
                                      {"a", "b\r\nc"},
                                      {"te", "gzip"},
                                      {"upgrade", "h2c"},
                                      {"content-length", "-0"},
                                      {"content-length", "1"}}) {
    EXPECT_FALSE(AfterFields({{":authority", "a"}, field}).EndFields(true)) << field.first;
  }
}

TEST(Http2RequestRules, TheBodyHasThePromisedLength) {
  for (const unsigned rest : {1, 2, 3}) {
    Http2RequestRules rules = AfterFields({{"host", "a"}, {"content-length", "5"}});
    ASSERT_TRUE(rules.EndFields(false) && rules.AddData(3, false));
    EXPECT_EQ(rules.AddData(rest, true), rest == 2);
  }
}

}  // namespace
}  // namespace rpc

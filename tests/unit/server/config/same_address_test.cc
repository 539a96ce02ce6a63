// SPDX-License-Identifier: Apache-2.0

#include "server/config/same_address.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/config.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Texts = std::vector<std::string>;

Texts Hosts(const std::string& name) {
  if (name == "kv-0" || name == "kv-0.kv") return {"2001:db8::1", "192.0.2.1"};
  return name == "myself" ? Texts{"127.0.0.1"} : Texts{};
}

Texts NoLookup(const std::string& name) {
  ADD_FAILURE() << name << " was resolved";
  return {};
}

TEST(SameAddressTest, SpellingsNeedNoLookup) {
  for (const auto& [a, b] : {std::pair("http://KV-0.kv.:2380/", "HTTP://kv-0.kv:02380"),
                             std::pair("http://[2001:DB8:0:0::01]:1", "http://[2001:db8::1]:1"),
                             std::pair("http://[::ffff:192.0.2.1]:1", "http://192.0.2.1:1"),
                             std::pair("http://localhost:1", "http://127.0.0.1:1"),
                             std::pair("unix:/run/s", "unix:///run/s")}) {
    EXPECT_TRUE(SameUrls({a}, {b}, NoLookup)) << a;
  }
  EXPECT_FALSE(SameUrls({"http://a:1"}, {"http://b:2"}, NoLookup));
  EXPECT_FALSE(SameUrls({"http://a:1"}, {"https://a:1"}, NoLookup));
  EXPECT_FALSE(SameUrls({"http://a:1"}, {"http://a:1", "http://a:2"}, NoLookup));
}

TEST(SameAddressTest, TheInitialClusterMayUseAnotherNameAndItsUrlCounts) {
  Config config;
  config.name = "a";
  config.initial_cluster = "a=http://kv-0.kv:2380";
  config.initial_advertise_peer_urls = {"http://kv-0.kv:2380"};
  const uint64_t id = ComputeInitialCluster(config, NoLookup)->self;
  for (const char* url : {"http://kv-0:2380", "http://192.0.2.1:2380"}) {
    config.initial_advertise_peer_urls = {url};
    const auto cluster = ComputeInitialCluster(config, Hosts);
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    EXPECT_EQ(cluster->self, id);
    EXPECT_THAT(cluster->members[0].peer_urls, ElementsAre("http://kv-0.kv:2380"));
  }
  for (const char* url : {"http://unknown:2380", "http://192.0.2.2:2380"}) {
    config.initial_advertise_peer_urls = {url};
    EXPECT_FALSE(ComputeInitialCluster(config, Hosts).ok()) << url;
  }
}

TEST(SameAddressTest, TwoMembersCannotShareAUrl) {
  Config config;
  config.initial_cluster = "default=http://localhost:2380,b=http://LOCALHOST:2380/";
  EXPECT_THAT(std::string(ComputeInitialCluster(config, NoLookup).status().message()),
              HasSubstr("is given twice, for default and for b"));
}

TEST(SameAddressTest, AMemberOnLoopbackThatAdvertisesAnotherAddressGetsAdvice) {
  const Texts loopback = {"http://127.0.0.1:2380"};
  for (const char* url : {"http://192.0.2.1:2380", "http://kv-0:2380", "http://127.0.0.2:2380"}) {
    EXPECT_THAT(LoopbackAdvice(loopback, {url}, Hosts), HasSubstr("--listen-peer-urls")) << url;
  }
  EXPECT_EQ(LoopbackAdvice(loopback, {"http://localhost:2380"}, NoLookup), "");
  EXPECT_EQ(LoopbackAdvice(loopback, {"http://myself:2380"}, Hosts), "");
  EXPECT_EQ(LoopbackAdvice({"http://0.0.0.0:2380"}, {"http://kv-0:2380"}, NoLookup), "");
}

}  // namespace
}  // namespace server

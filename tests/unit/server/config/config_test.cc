// SPDX-License-Identifier: Apache-2.0

#include "server/config/config.h"

#include "gtest/gtest.h"

namespace server {
namespace {

Config Three(const std::string& name, const std::string& url) {
  Config config;
  config.name = name;
  config.initial_advertise_peer_urls = {url};
  config.initial_cluster = "a=http://127.0.0.1:1,b=http://127.0.0.1:2,c=http://127.0.0.1:3";
  return config;
}

TEST(ConfigTest, TheDefaultMemberHasTheSameIdsAsInEtcd) {
  const auto cluster = ComputeInitialCluster(Config());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  EXPECT_EQ(cluster->self, 0x8e9e05c52164694dU);
  EXPECT_EQ(cluster->cluster_id, 0xcdf818194e3a8c32U);
}

TEST(ConfigTest, AllMembersComputeTheSameCluster) {
  const auto a = ComputeInitialCluster(Three("a", "http://127.0.0.1:1"));
  const auto b = ComputeInitialCluster(Three("b", "http://127.0.0.1:2"));
  ASSERT_TRUE(a.ok() && b.ok()) << a.status() << b.status();
  EXPECT_EQ(a->cluster_id, b->cluster_id);
  EXPECT_NE(a->self, b->self);
  EXPECT_EQ(a->members.size(), 3u);
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(a->members[i].id, b->members[i].id);

  Config other_token = Three("a", "http://127.0.0.1:1");
  other_token.initial_cluster_token = "another";
  EXPECT_NE(ComputeInitialCluster(other_token)->cluster_id, a->cluster_id);
}

TEST(ConfigTest, ErrorsNameTheFlag) {
  const auto why = [](const Config& config) { return std::string(config.Validate().message()); };
  EXPECT_TRUE(Config().Validate().ok());
  Config config;
  config.election_timeout = 4 * config.heartbeat_interval;
  EXPECT_EQ(why(config), "--election-timeout: it must be at least five heartbeat intervals");
  config = Config();
  config.listen_metrics_urls = {"ftp://h:1"};
  EXPECT_EQ(why(config),
            "--listen-metrics-urls: URL scheme must be http, https, unix, or unixs: ftp://h:1");
  config = Config();
  config.listen_client_http_urls = config.listen_client_urls;
  EXPECT_EQ(why(config),
            "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url "
            "http://127.0.0.1:2379");
  config = Config();
  config.cors = {"*", "example.com"};
  EXPECT_EQ(why(config), "--cors: 'example.com' is not an origin like http://host:port");
}

TEST(ConfigTest, TheInitialClusterIsCheckedOnlyWhenItIsUsed) {
  const auto why = [](const Config& config) {
    EXPECT_TRUE(config.Validate().ok())
        << "an existing data directory does not need --initial-cluster";
    return std::string(ComputeInitialCluster(config).status().message());
  };
  EXPECT_NE(why(Three("d", "http://127.0.0.1:4")).find("--initial-cluster: this member's name"),
            std::string::npos);
  EXPECT_NE(why(Three("a", "http://127.0.0.1:9")).find("--initial-advertise-peer-urls"),
            std::string::npos);
  Config config;
  config.initial_cluster = "default";
  EXPECT_EQ(why(config), "--initial-cluster: 'default' is not name=url");
}

TEST(ConfigTest, OnlyAJoiningMemberAcceptsOthersWithoutAName) {
  Config config = Three("a", "http://127.0.0.1:1");
  config.initial_cluster += ",=http://127.0.0.1:4,=http://127.0.0.1:5";
  EXPECT_FALSE(ComputeInitialCluster(config).ok());
  config.initial_cluster_state = "existing";
  EXPECT_TRUE(ComputeInitialCluster(config).ok());
}

TEST(ConfigTest, DiscoveryNeedsAnInitialCluster) {
  Config config;
  config.discovery_flag = "discovery-srv";
  EXPECT_TRUE(config.Validate().ok()) << "an existing data directory needs no discovery";
  EXPECT_EQ(
      ComputeInitialCluster(config).status().message(),
      "--discovery-srv: this kind of discovery is not supported; use --discovery-endpoints, or "
      "name all members with --initial-cluster");
  config.initial_cluster = "default=http://localhost:2380";
  EXPECT_TRUE(ComputeInitialCluster(config).ok());
}

}  // namespace
}  // namespace server

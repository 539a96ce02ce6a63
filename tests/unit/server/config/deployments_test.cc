// SPDX-License-Identifier: Apache-2.0
//
// Installers, operators, distributions and applications start etcd with these flags and variables.
// Datum must start with them too.

#include <fstream>
#include <map>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/flags.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

using Variables = std::map<std::string, std::string>;

// `line` has the arguments, separated by spaces.
CommandLine Start(const std::string& line, const Variables& variables = {}) {
  const std::vector<std::string> arguments = absl::StrSplit(line, ' ', absl::SkipEmpty());
  const auto started = ParseCommandLine(arguments, variables);
  EXPECT_TRUE(started.ok()) << started.status() << "\n" << line;
  return started.ok() ? *started : CommandLine();
}

constexpr char kKubeadm[] =
    "--advertise-client-urls=https://10.0.0.1:2379 --cert-file=/pki/server.crt "
    "--client-cert-auth=true --data-dir=/var/lib/etcd "
    "--initial-advertise-peer-urls=https://10.0.0.1:2380 "
    "--initial-cluster=n1=https://10.0.0.1:2380 "
    "--key-file=/pki/server.key --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 "
    "--listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://10.0.0.1:2380 "
    "--name=n1 --peer-cert-file=/pki/peer.crt --peer-client-cert-auth=true "
    "--peer-key-file=/pki/peer.key --peer-trusted-ca-file=/pki/ca.crt --snapshot-count=10000 "
    "--trusted-ca-file=/pki/ca.crt ";

TEST(DeploymentsTest, Kubeadm) {
  for (const std::string more :
       {"--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
        "--experimental-initial-corrupt-check=true "
        "--experimental-watch-progress-notify-interval=5s --initial-cluster-state=existing"}) {
    const Config config = Start(kKubeadm + more).config;
    EXPECT_EQ(config.watch_progress_notify_interval, std::chrono::seconds(5));
    EXPECT_THAT(config.listen_metrics_urls, ElementsAre("http://127.0.0.1:2381"));
    EXPECT_EQ(config.client_tls.trusted_ca_file, "/pki/ca.crt");
    EXPECT_EQ(config.peer_tls.cert_file, "/pki/peer.crt");
    EXPECT_TRUE(config.client_tls.client_cert_auth && config.peer_tls.client_cert_auth);
    EXPECT_THAT(TlsWarnings(config), IsEmpty());
  }
}

TEST(DeploymentsTest, Bitnami) {
  const Variables defaults = {
      {"ETCD_NAME", "etcd-0"},
      {"ETCD_DATA_DIR", "/bitnami/etcd/data"},
      {"ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379"},
      {"ETCD_ADVERTISE_CLIENT_URLS", "http://etcd-0.etcd:2379,http://etcd:2379"},
      {"ETCD_LISTEN_PEER_URLS", "http://0.0.0.0:2380"},
      {"ETCD_INITIAL_ADVERTISE_PEER_URLS", "http://etcd-0.etcd:2380"},
      {"ETCD_INITIAL_CLUSTER_TOKEN", "etcd-cluster-k8s"},
      {"ETCD_INITIAL_CLUSTER_STATE", "new"},
      {"ETCD_AUTO_TLS", "false"},
      {"ETCD_PEER_AUTO_TLS", "false"},
      {"ETCD_CLIENT_CERT_AUTH", "false"},
      {"ETCD_PEER_CLIENT_CERT_AUTH", "false"},
      {"ETCD_CERT_FILE", ""},
      {"ETCD_KEY_FILE", ""},
      {"ETCD_TRUSTED_CA_FILE", ""},
      {"ETCD_ON_K8S", "yes"},
      {"ETCD_AUTH_TOKEN",
       "jwt,priv-key=/opt/bitnami/etcd/certs/token/jwt-token.pem,sign-method=RS256,ttl=10m"}};
  EXPECT_EQ(Start("", defaults).config.auth_token, defaults.at("ETCD_AUTH_TOKEN"));

  Variables secure = defaults;
  secure["ETCD_LISTEN_CLIENT_URLS"] = "https://0.0.0.0:2379";
  secure["ETCD_AUTO_TLS"] = "true";
  EXPECT_TRUE(Start("", secure).config.client_tls.auto_tls);
}

TEST(DeploymentsTest, Operators) {
  const std::string plain =
      "--name=e-1 --listen-peer-urls=http://0.0.0.0:2380 --listen-client-urls=http://0.0.0.0:2379 "
      "--initial-advertise-peer-urls=http://e-1.e.default.svc.cluster.local:2380 "
      "--advertise-client-urls=http://e-1.e.default.svc.cluster.local:2379 ";
  const CommandLine etcd_io = Start(plain, {{"ETCD_INITIAL_CLUSTER", "e-1=http://e-1:2380"},
                                            {"ETCD_INITIAL_CLUSTER_STATE", "existing"},
                                            {"ETCD_DATA_DIR", "/var/lib/etcd"}});
  EXPECT_EQ(etcd_io.config.initial_cluster_state, "existing");
  EXPECT_THAT(etcd_io.without_effect, IsEmpty());
  const Config cozystack =
      Start(
          "--name=e-1 --listen-metrics-urls=http://0.0.0.0:2381 "
          "--listen-peer-urls=https://0.0.0.0:2380 --listen-client-urls=http://0.0.0.0:2379 "
          "--advertise-client-urls=http://e-1:2379 --data-dir=/var/run/etcd/default.etcd "
          "--peer-auto-tls --auto-compaction-mode=periodic --auto-compaction-retention=5m")
          .config;
  EXPECT_TRUE(cozystack.peer_tls.auto_tls);
}

constexpr char kRke2[] = R"(advertise-client-urls: https://10.0.0.1:2379
client-transport-security:
  cert-file: /tls/server-client.crt
  client-cert-auth: true
  key-file: /tls/server-client.key
  trusted-ca-file: /tls/server-ca.crt
data-dir: /var/lib/rancher/rke2/server/db/etcd
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
force-new-cluster: true
heartbeat-interval: 500
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: n1=https://10.0.0.1:2380
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:2382
listen-client-urls: https://127.0.0.1:2379,https://10.0.0.1:2379
listen-metrics-urls: http://127.0.0.1:2381
listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
log-outputs:
- stderr
logger: zap
name: n1
peer-transport-security:
  cert-file: /tls/peer-server-client.crt
  client-cert-auth: true
  key-file: /tls/peer-server-client.key
  trusted-ca-file: /tls/peer-ca.crt
snapshot-count: 10000
)";

TEST(DeploymentsTest, Rke2) {
  const std::string path = testing::TempDir() + "/config";
  std::ofstream(path) << kRke2;
  const CommandLine line = Start("--config-file=" + path);
  EXPECT_EQ(line.config.election_timeout, std::chrono::seconds(5));
  EXPECT_EQ(line.config.watch_progress_notify_interval, std::chrono::seconds(5));
  EXPECT_EQ(line.config.peer_tls.trusted_ca_file, "/tls/peer-ca.crt");
  EXPECT_THAT(line.config.listen_client_http_urls, ElementsAre("https://127.0.0.1:2382"));
  EXPECT_THAT(line.config.log.outputs, ElementsAre("stderr"));
}

TEST(DeploymentsTest, OtherDistributions) {
  const Config k0s =
      Start(std::string(kKubeadm) +
            "--auth-token=jwt,pub-key=/pki/jwt.pub,priv-key=/pki/jwt.key,sign-method=RS512,ttl=10m "
            "--tls-min-version=TLS1.2 --enable-pprof=false --log-level=info --cipher-suites="
            "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384")
          .config;
  EXPECT_EQ(k0s.tls_limits.cipher_suites.size(), 2u);
  const Config talos =
      Start(
          std::string(kKubeadm) +
          "--auto-tls=false --peer-auto-tls=false --listen-client-http-urls=https://10.0.0.1:2383 "
          "--tls-min-version=TLS1.3 --feature-gates=InitialCorruptCheck=true "
          "--feature-gates=CompactHashCheck=true")
          .config;
  EXPECT_EQ(talos.tls_limits.version_min, 0x0304);
  const Config openshift =
      Start(std::string(kKubeadm) +
                "--logger=zap --log-level=info --metrics=extensive --socket-reuse-address=true "
                "--experimental-warning-apply-duration=200ms "
                "--listen-client-http-urls=unixs://10.0.0.1:0",
            {{"ETCD_ELECTION_TIMEOUT", "1000"}, {"ETCD_HEARTBEAT_INTERVAL", "100"}})
          .config;
  EXPECT_EQ(openshift.metrics, "extensive");
  EXPECT_EQ(openshift.heartbeat_interval, std::chrono::milliseconds(100));
}

TEST(DeploymentsTest, Kubespray) {
  const CommandLine line = Start("", {{"ETCD_DATA_DIR", "/var/lib/etcd"},
                                      {"ETCD_ADVERTISE_CLIENT_URLS", "https://10.0.0.1:2379"},
                                      {"ETCD_LISTEN_CLIENT_URLS", "https://10.0.0.1:2379"},
                                      {"ETCD_LISTEN_PEER_URLS", "https://10.0.0.1:2380"},
                                      {"ETCD_METRICS", "basic"},
                                      {"ETCD_ELECTION_TIMEOUT", "5000"},
                                      {"ETCD_HEARTBEAT_INTERVAL", "250"},
                                      {"ETCD_AUTO_COMPACTION_RETENTION", "8"},
                                      {"ETCD_PROXY", "off"},
                                      {"ETCD_SNAPSHOT_COUNT", "100000"},
                                      {"ETCD_CERT_FILE", "/ssl/member.pem"},
                                      {"ETCD_KEY_FILE", "/ssl/member-key.pem"},
                                      {"ETCD_TRUSTED_CA_FILE", "/ssl/ca.pem"},
                                      {"ETCD_CLIENT_CERT_AUTH", "true"},
                                      {"ETCD_PEER_CERT_FILE", "/ssl/member.pem"},
                                      {"ETCD_PEER_KEY_FILE", "/ssl/member-key.pem"},
                                      {"ETCD_PEER_TRUSTED_CA_FILE", "/ssl/ca.pem"},
                                      {"ETCD_PEER_CLIENT_CERT_AUTH", "True"},
                                      {"ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK", "True"},
                                      {"ETCDCTL_ENDPOINTS", "https://127.0.0.1:2379"}});
  EXPECT_TRUE(line.config.peer_tls.client_cert_auth);
  EXPECT_EQ(line.config.auto_compaction_retention, "8");
}

// The unit of CentOS 7 gives the same settings as flags and as variables.
TEST(DeploymentsTest, Packages) {
  EXPECT_EQ(
      Start("", {{"ETCD_NAME", "host"}, {"ETCD_DATA_DIR", "/var/lib/etcd/default"}}).config.name,
      "host");
  const Config centos = Start(
                            "--name=default --data-dir=/var/lib/etcd/default.etcd "
                            "--listen-client-urls=http://localhost:2379",
                            {{"ETCD_NAME", "default"},
                             {"ETCD_DATA_DIR", "/var/lib/etcd/default.etcd"},
                             {"ETCD_LISTEN_CLIENT_URLS", "http://localhost:2379"},
                             {"ETCD_ADVERTISE_CLIENT_URLS", "http://localhost:2379"}})
                            .config;
  EXPECT_EQ(centos.data_dir, "/var/lib/etcd/default.etcd");
}

TEST(DeploymentsTest, Applications) {
  const CommandLine milvus = Start(
      "-advertise-client-urls=http://127.0.0.1:2379 -listen-client-urls http://0.0.0.0:2379 "
      "--data-dir /etcd",
      {{"ETCD_AUTO_COMPACTION_MODE", "revision"},
       {"ETCD_AUTO_COMPACTION_RETENTION", "1000"},
       {"ETCD_QUOTA_BACKEND_BYTES", "4294967296"},
       {"ETCD_SNAPSHOT_COUNT", "50000"}});
  EXPECT_EQ(milvus.config.data_dir, "/etcd");
  EXPECT_EQ(milvus.config.quota_backend_bytes, uint64_t{4} << 30);
  EXPECT_THAT(milvus.without_effect, ElementsAre("ETCD_SNAPSHOT_COUNT"));
  const CommandLine apisix = Start("", {{"ETCD_ENABLE_V2", "true"},
                                        {"ALLOW_NONE_AUTHENTICATION", "yes"},
                                        {"ETCD_ADVERTISE_CLIENT_URLS", "http://0.0.0.0:2379"},
                                        {"ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379"}});
  EXPECT_THAT(apisix.without_effect, ElementsAre("ETCD_ENABLE_V2"));
  const CommandLine patroni = Start("--name etcd1 --initial-advertise-peer-urls http://etcd1:2380",
                                    {{"ETCD_LISTEN_PEER_URLS", "http://0.0.0.0:2380"},
                                     {"ETCD_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379"},
                                     {"ETCD_INITIAL_CLUSTER", "etcd1=http://etcd1:2380"},
                                     {"ETCD_INITIAL_CLUSTER_STATE", "new"},
                                     {"ETCD_INITIAL_CLUSTER_TOKEN", "tutorial"},
                                     {"ETCD_UNSUPPORTED_ARCH", "arm64"}});
  EXPECT_THAT(patroni.without_effect, IsEmpty());
  const CommandLine vitess = Start(
      "--data-dir /vt/etcd/ --listen-client-urls http://localhost:2379 "
      "--advertise-client-urls http://localhost:2379");
  EXPECT_THAT(vitess.without_effect, IsEmpty());
}

}  // namespace
}  // namespace server

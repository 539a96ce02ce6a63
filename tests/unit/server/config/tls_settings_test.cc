// SPDX-License-Identifier: Apache-2.0

#include "server/config/tls_settings.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/config.h"

namespace server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Returns the configuration of a member with https on both ports.
Config Secure() {
  Config config;
  config.listen_client_urls = {"https://127.0.0.1:2379"};
  config.listen_peer_urls = {"https://127.0.0.1:2380"};
  for (TlsSettings* tls : {static_cast<TlsSettings*>(&config.client_tls),
                           static_cast<TlsSettings*>(&config.peer_tls)}) {
    tls->cert_file = "c.pem";
    tls->key_file = "k.pem";
    tls->trusted_ca_file = "ca.pem";
  }
  return config;
}

std::string Why(const Config& config) { return std::string(config.Validate().message()); }

TEST(TlsSettingsTest, HttpsNeedsACertificate) {
  EXPECT_EQ(Why(Secure()), "");
  Config config = Secure();
  config.client_tls = {};
  EXPECT_EQ(Why(config),
            "TLS key/cert (--cert-file, --key-file) must be provided for client url "
            "https://127.0.0.1:2379 with HTTPS scheme");
  config.client_tls.auto_tls = true;
  EXPECT_EQ(Why(config), "");
  config = Secure();
  config.peer_tls = {};
  EXPECT_THAT(Why(config), HasSubstr("cannot listen on TLS for 127.0.0.1:2380: KeyFile and "
                                     "CertFile are not presented"));
  config = Config();
  config.listen_metrics_urls = {"https://127.0.0.1:2381"};
  EXPECT_THAT(Why(config), HasSubstr("must be provided for metrics secure url"));
}

TEST(TlsSettingsTest, ACertificateAndItsKeyMustBothBeSet) {
  Config config = Secure();
  config.client_tls.key_file = "";
  EXPECT_EQ(Why(config),
            "--cert-file: KeyFile and CertFile must both be present[key: , cert: c.pem]");
  config = Secure();
  config.peer_tls.client_key_file = "k";
  EXPECT_THAT(Why(config), HasSubstr("--peer-client-cert-file: ClientKeyFile and ClientCertFile "
                                     "must both be present or both absent"));
}

TEST(TlsSettingsTest, CommonNamesAndHostnamesExcludeEachOther) {
  Config config = Secure();
  config.peer_tls.allowed_common_names = {"a"};
  EXPECT_EQ(Why(config), "");
  config.peer_tls.allowed_hostnames = {"b", "c"};
  EXPECT_THAT(Why(config), HasSubstr("AllowedCNs and AllowedHostnames are mutually exclusive "
                                     "(cns=[\"a\"], hostnames=[\"b\" \"c\"])"));
}

// With these flags, etcd checks no client certificates at all.
TEST(TlsSettingsTest, AutoTlsCannotRequireClientCertificates) {
  Config config = Secure();
  config.client_tls = {};
  config.client_tls.auto_tls = true;
  config.client_tls.client_cert_auth = true;
  EXPECT_THAT(Why(config), HasSubstr("--auto-tls: it cannot be combined with"));
  config.client_tls.client_cert_auth = false;
  config.tls_limits.self_signed_years = 0;
  EXPECT_THAT(Why(config), HasSubstr("selfSignedCertValidity is invalid"));
}

TEST(TlsSettingsTest, AnUnsafeCipherSuiteGetsAWarning) {
  Config config;
  config.tls_limits.cipher_suites = {"TLS_RSA_WITH_RC4_128_SHA"};
  EXPECT_THAT(TlsWarnings(config),
              testing::Contains(HasSubstr("is not offered suite=TLS_RSA_WITH_RC4_128_SHA")));
}

TEST(TlsSettingsTest, CipherSuitesMustFitTheTlsVersions) {
  const auto why = [](TlsLimits limits) {
    Config config;
    config.tls_limits = std::move(limits);
    return Why(config);
  };
  const std::string good = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
  EXPECT_EQ(why({.cipher_suites = {good, "TLS_AES_128_GCM_SHA256"}}), "");
  EXPECT_EQ(why({.cipher_suites = {good, "AES128-SHA"}}),
            "--cipher-suites: unexpected TLS cipher suite \"AES128-SHA\"");
  EXPECT_THAT(why({.cipher_suites = {"TLS_RSA_WITH_AES_128_GCM_SHA256"}}),
              HasSubstr("is missing an HTTP/2-required AES_128_GCM_SHA256 cipher"));
  EXPECT_THAT(why({.cipher_suites = {good}, .version_min = 0x0304}),
              HasSubstr("cipher suites cannot be configured when only TLS1.3 is enabled"));
  EXPECT_THAT(why({.version_min = 0x0304, .version_max = 0x0303}),
              HasSubstr("min version (TLS1.3) is greater than max version (TLS1.2)"));
}

TEST(TlsSettingsTest, WarnsAboutFilesThatAreNotUsed) {
  EXPECT_THAT(TlsWarnings(Secure()), IsEmpty());
  // kubeadm uses plain http for the metrics on purpose.
  Config config = Secure();
  config.listen_metrics_urls = {"http://127.0.0.1:2381"};
  EXPECT_THAT(TlsWarnings(config), IsEmpty());

  config.listen_client_urls.push_back("http://127.0.0.1:2379");
  config.client_tls.client_cert_auth = true;
  EXPECT_THAT(TlsWarnings(config),
              ElementsAre(HasSubstr("ignoring key and cert files url=http://127.0.0.1:2379"),
                          HasSubstr("ignoring client cert auth for this URL"),
                          HasSubstr("--client-cert-auth protects nothing")));
  config = Secure();
  config.peer_tls.auto_tls = true;
  EXPECT_THAT(TlsWarnings(config), ElementsAre("ignoring peer auto TLS since certs given"));
}

TEST(TlsSettingsTest, WarnsAboutRulesThatKeepNobodyOut) {
  Config config;
  config.peer_tls.trusted_ca_file = "ca.pem";
  EXPECT_THAT(TlsWarnings(config), ElementsAre(HasSubstr("no listen URL has TLS")));
  config = Config();
  config.listen_client_urls = {"https://127.0.0.1:2379"};
  config.client_tls.allowed_common_names = {"app"};
  EXPECT_THAT(TlsWarnings(config), ElementsAre(HasSubstr("use --trusted-ca-file")));
}

TEST(TlsSettingsTest, WarnsAboutPlainPortsThatOtherMachinesReach) {
  Config config;
  config.listen_client_urls = {"http://127.0.0.1:2379", "http://localhost:2379",
                               "http://[::1]:2379", "unix:///run/datum"};
  config.listen_peer_urls = {"http://127.0.0.2:2380"};
  EXPECT_THAT(TlsWarnings(config), IsEmpty());
  config.listen_client_urls = {"http://0.0.0.0:2379"};
  config.listen_peer_urls = {"http://10.0.0.1:2380"};
  EXPECT_THAT(TlsWarnings(config),
              ElementsAre(HasSubstr("can read and change all data url=http://0.0.0.0:2379"),
                          HasSubstr("help=\"use https and --peer-client-cert-auth\"")));
}

TEST(TlsSettingsTest, WarnsAboutMembersWhoseCertificatesAreNotChecked) {
  Config config;
  config.listen_peer_urls = {"https://10.0.0.1:2380"};
  config.peer_tls.auto_tls = true;
  EXPECT_THAT(TlsWarnings(config), ElementsAre(HasSubstr("can act as a member")));
  config.peer_tls.trusted_ca_file = "ca.pem";
  EXPECT_THAT(TlsWarnings(config), IsEmpty());
}

}  // namespace
}  // namespace server

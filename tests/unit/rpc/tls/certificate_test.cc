// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/certificate.h"

#include "gmock/gmock.h"
#include "tests/unit/rpc/tls/shapes.h"

namespace rpc {
namespace {

using namespace std::string_literals;

Certificate CertificateOf(const Shape& shape) {
  return Certificate(X509_dup(Make(shape).certificate.get()));
}

TEST(CertificateTest, TheCommonNameIsTheLastOneDecodedAndWhole) {
  EXPECT_EQ(CertificateOf({.names = {"root", "app"}}).common_name(), "app");
  EXPECT_EQ(CertificateOf({.names = {"root\0.ann"s}}).common_name(), "root\0.ann"s);
  EXPECT_EQ(CertificateOf({.names = {std::string(300, 'n')}}).common_name(), std::string(300, 'n'));
  EXPECT_EQ(CertificateOf({.names = {"\0b\0\xfc"s}, .name_type = V_ASN1_BMPSTRING}).common_name(),
            "bü");
  EXPECT_EQ(CertificateOf({.names = {"b\xfc"}, .name_type = V_ASN1_T61STRING}).common_name(), "bü");
  EXPECT_EQ(CertificateOf({.names = {}}).common_name(), "");
}

TEST(CertificateTest, TheAllowedNamesAreComparedWithThatName) {
  const Made ca = MakeCa("ca");
  const auto shake = [&](std::vector<std::string> names) {
    return Shake(
        {.files = FilesOf(ca, ca.pem()), .verify_peer = true, .allowed_common_names = {"root"}},
        {.files = FilesOf(Make({.names = std::move(names), .issuer = &ca}), ca.pem())});
  };
  EXPECT_EQ(shake({"Users", "root"}).user, "root");
  EXPECT_FALSE(shake({"root", "app"}).succeeded);
  EXPECT_THAT(shake({"root\0x"s}).server_says, testing::HasSubstr("common name is not allowed"));
}

TEST(CertificateTest, HostsMatchAsInGo) {
  const Certificate certificate = CertificateOf(
      {.names = {"common.example"},
       .extensions = {{"subjectAltName",
                       "DNS:Etcd.example.com,DNS:*.local,DNS:*.my_net.svc,DNS:etcd*.example.org,"
                       "IP:10.0.0.1,IP:fe80::1,IP:::ffff:10.0.0.2"}}});
  for (const char* host : {"etcd.example.com", "ETCD.example.com.", "a.local", "etcd_1.my_net.svc.",
                           "etcd-1.example.org", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2",
                           "[fe80:0::1]", "fe80::1%eth0"}) {
    EXPECT_TRUE(certificate.IsFor(host)) << host;
  }
  for (const char* host : {"common.example", "example.com", "local", "a.b.local", "a.local.x",
                           "my_net.svc", "10.0.0.3", "10.0.0.1.example", "", "."}) {
    EXPECT_FALSE(certificate.IsFor(host)) << host;
  }
}

TEST(CertificateTest, AWrongHostIsRefusedWithTheRightOnes) {
  const Made own = Make({.extensions = {{"subjectAltName", "DNS:a.example,IP:10.0.0.1"}}});
  const TlsOptions both = {.files = FilesOf(own, own.pem())};
  EXPECT_TRUE(Shake(both, both, "a.example.").succeeded);
  EXPECT_THAT(Shake(both, both, "b.example").client_says,
              testing::EndsWith("certificate is valid for a.example, 10.0.0.1, not b.example"));
}

}  // namespace
}  // namespace rpc

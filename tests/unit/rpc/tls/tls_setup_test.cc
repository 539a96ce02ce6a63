// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/tls_setup.h"

#include <sys/resource.h>

#include <fstream>

#include "gmock/gmock.h"
#include "tests/unit/rpc/tls/shapes.h"

namespace rpc {
namespace {

using testing::HasSubstr;
using Side = TlsContext::Side;

class TlsSetupTest : public testing::Test {
 protected:
  static std::string ErrorOf(const TlsFiles& files) {
    return std::string(TlsContext::Create(Side::kServer, {.files = files}).status().message());
  }
  // The names of the suites of TLS 1.2 that a server offers.
  static std::vector<std::string> Offered(std::vector<std::string> suites) {
    const auto setup =
        TlsSetup::Create(Side::kServer, {.cipher_suites = std::move(suites)}, {}, {});
    const STACK_OF(SSL_CIPHER)* const all = SSL_CTX_get_ciphers(setup.value()->context.get());
    std::vector<std::string> names;
    for (int i = 0; i < sk_SSL_CIPHER_num(all); ++i) {
      const SSL_CIPHER* const suite = sk_SSL_CIPHER_value(all, i);
      if (SSL_CIPHER_get_kx_nid(suite) != NID_kx_any)
        names.emplace_back(SSL_CIPHER_standard_name(suite));
    }
    return names;
  }

  const Made ca_ = MakeCa("ca");
  const Made leaf_ = Make({.issuer = &ca_});
  const Made weak_ = Make({.issuer = &ca_, .key = RsaKey(1024)});
  const TlsFiles files_ = FilesOf(leaf_, ca_.pem());
};

TEST_F(TlsSetupTest, AKeyMustFitItsCertificate) {
  const std::string rsa = FileWith(weak_.key_pem());
  EXPECT_EQ(
      ErrorOf({.certificate = files_.certificate, .key = rsa}),
      rsa +
          ": private key does not match public key: this key (RSA, 1024 bits) is not the one of " +
          files_.certificate + " (EC, 256 bits)");
  EXPECT_THAT(ErrorOf({.certificate = FileWith(ca_.pem() + leaf_.pem()), .key = files_.key}),
              HasSubstr("must be the first in the file, but is number 2"));
}

TEST_F(TlsSetupTest, HalfAPairIsIgnored) {
  EXPECT_EQ(ErrorOf({.certificate = files_.certificate}), "");
  EXPECT_EQ(ErrorOf({.key = files_.key}), "");
}

TEST_F(TlsSetupTest, AnUnsafeCertificateOfThisSideIsRefusedWithTheReason) {
  EXPECT_THAT(ErrorOf(FilesOf(weak_, ca_.pem())), HasSubstr("key is too small"));
  EXPECT_THAT(ErrorOf(FilesOf(Make({.issuer = &ca_, .hash = EVP_sha1()}), ca_.pem())),
              HasSubstr("SHA-1"));
}

TEST_F(TlsSetupTest, AReloadKeepsTheOldPairUntilTheNewOneFits) {
  const auto server = TlsContext::Create(Side::kServer, {.files = files_}).value();
  const auto client =
      TlsContext::Create(Side::kClient, {.files = {.trusted_ca = files_.trusted_ca}}).value();
  std::ofstream(files_.key) << weak_.key_pem();
  EXPECT_TRUE(Shake(server.get(), client.get()).succeeded);
  const Made next = Make({.issuer = &ca_, .extensions = {{"subjectAltName", "DNS:next"}}});
  std::ofstream(files_.certificate) << next.pem();
  EXPECT_TRUE(Shake(server.get(), client.get()).succeeded);
  EXPECT_FALSE(Shake(server.get(), client.get(), "next").succeeded);
  std::ofstream(files_.key) << next.key_pem();
  EXPECT_TRUE(Shake(server.get(), client.get(), "next").succeeded);
}

TEST_F(TlsSetupTest, AReloadThatHasFailedIsTriedAgain) {
  const auto server = TlsContext::Create(Side::kServer, {.files = files_}).value();
  const std::optional<int64_t> before = server->expiry();
  std::ofstream(files_.certificate)
      << Make({.issuer = &ca_, .key = leaf_.key, .is_expired = true}).pem() << "\n\n\n\n\n";
  rlimit usual = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none = {.rlim_cur = 0, .rlim_max = usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const std::optional<int64_t> without_descriptors = server->expiry();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(without_descriptors, before);
  EXPECT_LT(server->expiry(), before);
}

TEST_F(TlsSetupTest, TheDefaultSuitesHaveForwardSecrecy) {
  EXPECT_THAT(Offered({}), testing::Each(testing::StartsWith("TLS_ECDHE_")));
  EXPECT_THAT(Offered({}), testing::Contains("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"));
  const TlsOptions old = {.files = files_, .version_max = 0x0303};
  EXPECT_TRUE(Shake(old, old).succeeded);
}

TEST_F(TlsSetupTest, AListMayHaveSuitesThatAreNotOffered) {
  const std::string good = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
  EXPECT_THAT(Offered({"TLS_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", good,
                       "TLS_RSA_WITH_RC4_128_SHA"}),
              testing::ElementsAre(good));
}

}  // namespace
}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0
//
// Which chains get in. Each is shown by a client and by a server, as a member does.

#include "rpc/tls/chain.h"

#include "gmock/gmock.h"
#include "tests/unit/rpc/tls/shapes.h"

namespace rpc {
namespace {

using testing::HasSubstr;

class ChainTest : public testing::Test {
 protected:
  // Why the chain is refused if `trusted` and `revoked` are the files of the other side. Empty if
  // it gets in.
  std::string Refusal(const Made& leaf, const std::string& above, const std::string& trusted,
                      const std::string& revoked = "") {
    const Made other = MakeCa("other side");
    const TlsOptions showing = {.files = FilesOf(leaf, other.pem(), above), .verify_peer = true};
    TlsOptions judging = {.files = FilesOf(other, trusted), .verify_peer = true};
    if (!revoked.empty()) judging.files.revoked = FileWith(revoked);
    const Handshake as_client = Shake(judging, showing);
    const Handshake as_server = Shake(showing, judging);
    EXPECT_EQ(as_client.succeeded, as_server.succeeded) << as_server.client_says;
    EXPECT_EQ(as_client.succeeded, as_client.server_says.empty()) << as_client.client_says;
    return as_client.server_says;
  }
  std::string Refusal(const Shape& shape) { return Refusal(Make(shape), "", root_.pem()); }

  const Made root_ = MakeCa("root", {.extensions = {{"subjectKeyIdentifier", "hash"}}});
  const Made middle_ = MakeCa("middle", {.issuer = &root_});
  const Made lower_ = MakeCa("lower", {.issuer = &middle_});
};

TEST_F(ChainTest, TheRecipeOfKubernetesGetsIn) {
  EXPECT_EQ(Refusal({.issuer = &root_,
                     .extensions = {{"authorityKeyIdentifier", "keyid,issuer:always"},
                                    {"basicConstraints", "CA:FALSE"},
                                    {"keyUsage", "keyEncipherment,dataEncipherment"},
                                    {"extendedKeyUsage", "serverAuth,clientAuth"}},
                     .key = RsaKey(2048)}),
            "");
}

TEST_F(ChainTest, OnlyExtendedKeyUsageSaysWhatACertificateIsFor) {
  EXPECT_EQ(Refusal({.issuer = &root_, .extensions = {{"nsCertType", "email"}}}), "");
  EXPECT_EQ(
      Refusal({.issuer = &root_, .extensions = {{"extendedKeyUsage", "anyExtendedKeyUsage"}}}), "");
  EXPECT_THAT(Refusal({.issuer = &root_, .extensions = {{"extendedKeyUsage", "codeSigning"}}}),
              HasSubstr("extendedKeyUsage lacks clientAuth (subject /CN=leaf, issuer /CN=root)"));
  const Made for_mail =
      MakeCa("mail", {.issuer = &root_, .extensions = {{"extendedKeyUsage", "emailProtection"}}});
  EXPECT_THAT(Refusal(Make({.issuer = &for_mail}), for_mail.pem(), root_.pem()),
              HasSubstr("lacks clientAuth (subject /CN=mail"));
}

TEST_F(ChainTest, ACertificateForServersIsNoneForClients) {
  const Made leaf = Make({.issuer = &root_, .extensions = {{"extendedKeyUsage", "serverAuth"}}});
  TlsOptions both = {.files = FilesOf(leaf, root_.pem())};
  EXPECT_TRUE(Shake(both, both).succeeded);
  both.verify_peer = true;
  EXPECT_THAT(Shake(both, both).server_says, HasSubstr("lacks clientAuth"));
}

TEST_F(ChainTest, ACaMayBeRenewedWithItsKey) {
  const Made leaf =
      Make({.issuer = &root_, .extensions = {{"authorityKeyIdentifier", "keyid,issuer:always"}}});
  const Made renewed =
      MakeCa("root", {.extensions = {{"subjectKeyIdentifier", "0123"}}, .key = root_.key});
  const Made expired = MakeCa("root", {.key = root_.key, .is_expired = true});
  EXPECT_EQ(Refusal(leaf, "", renewed.pem()), "");
  EXPECT_EQ(Refusal(leaf, "", expired.pem() + renewed.pem()), "");
  EXPECT_THAT(Refusal(leaf, "", expired.pem()), HasSubstr("certificate has expired"));
}

TEST_F(ChainTest, CasMayHaveOneNameAndNoKeyIdentifiers) {
  const Made first = MakeCa("ca");
  const Made second = MakeCa("ca");
  for (const Made* ca : {&first, &second}) {
    EXPECT_EQ(Refusal(Make({.issuer = ca}), "", first.pem() + second.pem()), "");
  }
  EXPECT_NE(Refusal(Make({.issuer = &first}), first.pem(), second.pem()), "");
}

TEST_F(ChainTest, AnotherPathIsTriedIfOneFails) {
  const Made leaf = Make({.issuer = &lower_});
  const Made old_root = MakeCa("old root");
  const Made crossed = MakeCa("middle", {.issuer = &old_root, .key = middle_.key});
  const Made namesake = MakeCa("lower", {.issuer = &middle_});
  EXPECT_EQ(
      Refusal(leaf, lower_.pem() + crossed.pem() + old_root.pem() + middle_.pem(), root_.pem()),
      "");
  EXPECT_EQ(Refusal(leaf, middle_.pem() + namesake.pem() + lower_.pem(), root_.pem()), "");
  EXPECT_NE(Refusal(leaf, middle_.pem() + namesake.pem(), root_.pem()), "");
}

TEST_F(ChainTest, EachTrustedCertificateIsAnAnchor) {
  const Made leaf = Make({.issuer = &lower_});
  EXPECT_EQ(Refusal(leaf, "", lower_.pem()), "");
  EXPECT_EQ(Refusal(leaf, lower_.pem() + middle_.pem(), leaf.pem()), "");
  EXPECT_NE(Refusal(Make({.issuer = &middle_}), middle_.pem(), lower_.pem()), "");
}

TEST_F(ChainTest, NameConstraintsAreForHostsAndNotForUsers) {
  const Made limited = MakeCa(
      "limited", {.issuer = &root_,
                  .extensions = {{"nameConstraints", "critical,permitted;DNS:example.com"}}});
  const auto refusal = [&](Shape shape) {
    shape.issuer = &limited;
    return Refusal(Make(shape), limited.pem(), root_.pem());
  };
  EXPECT_EQ(refusal({.names = {"ann.smith"}}), "");
  EXPECT_THAT(refusal({.extensions = {{"subjectAltName", "DNS:example.org"}}}),
              HasSubstr("permitted subtree violation"));
}

TEST_F(ChainTest, WhatIsNotSafeIsRefusedWithTheReason) {
  EXPECT_THAT(Refusal({.issuer = &root_, .is_expired = true}), HasSubstr("has expired"));
  EXPECT_THAT(Refusal({.issuer = &root_, .extensions = {{"1.2.3.4", "critical,ASN1:NULL"}}}),
              HasSubstr("unhandled critical extension"));
  const Made user = Make({.names = {"user"}, .issuer = &root_});
  EXPECT_THAT(Refusal(Make({.issuer = &user}), user.pem(), root_.pem()),
              HasSubstr("invalid CA certificate"));
  const Made no_signer =
      MakeCa("no signer", {.issuer = &root_, .extensions = {{"keyUsage", "digitalSignature"}}});
  EXPECT_THAT(Refusal(Make({.issuer = &no_signer}), no_signer.pem(), root_.pem()),
              HasSubstr("invalid CA certificate"));
  const Made last = Make({.names = {"middle"},
                          .issuer = &root_,
                          .extensions = {{"basicConstraints", "CA:TRUE,pathlen:0"}},
                          .key = middle_.key});
  EXPECT_THAT(Refusal(Make({.issuer = &lower_}), lower_.pem() + last.pem(), root_.pem()),
              HasSubstr("path length constraint exceeded"));
  const Made weak = MakeCa("weak", {.key = RsaKey(1024)});
  EXPECT_THAT(Refusal(Make({.issuer = &weak}), "", weak.pem()), HasSubstr("key too weak"));
}

TEST_F(ChainTest, AKeyIdentifierIsNoSignature) {
  const Made impostor = MakeCa("root", {.extensions = {{"subjectKeyIdentifier", "0123"}}});
  const Made real = MakeCa("root", {.extensions = {{"subjectKeyIdentifier", "0123"}}});
  const Made forged =
      Make({.issuer = &impostor, .extensions = {{"authorityKeyIdentifier", "DER:300480020123"}}});
  EXPECT_THAT(Refusal(forged, impostor.pem(), real.pem()), HasSubstr("signature failure"));
}

TEST_F(ChainTest, ARevokedCaTakesAllBelowItAlong) {
  const Made leaf = Make({.issuer = &lower_});
  const std::string list = root_.Revoke({middle_});
  const std::string cas = lower_.pem() + middle_.pem();
  EXPECT_THAT(Refusal(leaf, cas, root_.pem(), list), HasSubstr("its CA middle is revoked"));
  EXPECT_THAT(Refusal(leaf, "", cas + root_.pem(), list), HasSubstr("its CA middle is revoked"));
  const Made namesake = Make({.names = {"middle"}, .issuer = &middle_});
  EXPECT_THAT(Refusal(namesake, "", cas + root_.pem(), list),
              HasSubstr("its CA middle is revoked"));
  EXPECT_EQ(Refusal(Make({.issuer = &root_}), "", cas + root_.pem(), list), "");
}

TEST_F(ChainTest, EachListOfAFileCountsForItsOwnCa) {
  const Made leaf = Make({.issuer = &middle_});
  EXPECT_THAT(Refusal(leaf, middle_.pem(), root_.pem(), root_.Revoke({}) + middle_.Revoke({leaf})),
              HasSubstr("for leaf: revoked"));
  EXPECT_EQ(Refusal(leaf, middle_.pem(), root_.pem(), root_.Revoke({leaf})), "");
}

}  // namespace
}  // namespace rpc

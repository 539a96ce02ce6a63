// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/pem_file.h"

#include <cstdlib>
#include <filesystem>
#include <map>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "rpc/tls/pem_blocks.h"
#include "tests/unit/rpc/tls/shapes.h"

namespace rpc {
namespace {

std::string Replaced(const std::string& text, const char* part, const char* by) {
  return absl::StrReplaceAll(text, {{part, by}});
}

std::string Utf16(const std::string& text) {
  std::string wide = "\xff\xfe";
  for (const char letter : text) wide += {letter, '\0'};
  return wide;
}

class PemFileTest : public testing::Test {
 protected:
  static PemFile With(std::string bytes) { return {.path = "f", .bytes = std::move(bytes)}; }
  static std::string DerOf(const std::string& pem) { return PemBlocksIn(pem).at(0).der; }

  const Made first_ = MakeCa("first");
  const Made second_ = MakeCa("second");
};

TEST_F(PemFileTest, EachBlockIsFoundHoweverTheFileWasSaved) {
  const std::string all = first_.pem() + first_.key_pem() + second_.pem() + first_.Revoke({});
  const std::map<std::string, std::string> forms = {
      {"plain", all},
      {"CRLF", Replaced(all, "\n", "\r\n")},
      {"CR", Replaced(all, "\n", "\r")},
      {"indented", "  " + Replaced(all, "\n", " \n  ")},
      {"empty lines", Replaced(all, "\n", "\n\n")},
      {"one line", Replaced(all, "\n", " ")},
      {"joined without line ends", Replaced(all, "-----\n-----", "----------")},
      {"byte order marks", Replaced(all, "-----BEGIN", "\xef\xbb\xbf-----BEGIN")},
      {"UTF-16", Utf16(all)},
      {"text between", Replaced(all, "-----BEGIN", "Bag Attributes\n  id: 1\n-----BEGIN")},
      {"another label", Replaced(all, "PRIVATE", "RSA PRIVATE")}};
  for (const auto& [form, bytes] : forms) {
    SCOPED_TRACE(form);
    const PemFile file = With(bytes);
    ASSERT_EQ(file.Certificates().value().size(), 2u);
    EXPECT_EQ(X509_cmp(file.Certificates()->back().get(), second_.certificate.get()), 0);
    EXPECT_EQ(EVP_PKEY_eq(file.PrivateKey().value().get(), first_.key.get()), 1);
    EXPECT_EQ(file.RevocationLists().value().size(), 1u);
    EXPECT_EQ(file.PublicKeys().value().size(), 2u);
  }
}

TEST_F(PemFileTest, AFileMayBeDer) {
  EXPECT_EQ(With(DerOf(first_.pem()) + DerOf(second_.pem())).Certificates().value().size(), 2u);
  EXPECT_TRUE(With(DerOf(first_.key_pem())).PrivateKey().ok());
  const std::string lists = DerOf(first_.Revoke({})) + DerOf(second_.Revoke({})) + "\n";
  EXPECT_EQ(With(lists).RevocationLists().value().size(), 2u);
}

TEST_F(PemFileTest, APublicKeyOfRsaHasTwoFormats) {
  const std::shared_ptr<EVP_PKEY> key = RsaKey(1024);
  for (const auto encode : {i2d_PUBKEY, i2d_PublicKey}) {
    std::string der(static_cast<size_t>(encode(key.get(), nullptr)), '\0');
    auto* out = reinterpret_cast<unsigned char*>(der.data());
    encode(key.get(), &out);
    EXPECT_EQ(EVP_PKEY_eq(With(der).PublicKeys().value().at(0).get(), key.get()), 1);
  }
}

TEST_F(PemFileTest, ACaThatIsCommentedOutIsNotTrusted) {
  EXPECT_EQ(With("# " + first_.pem() + second_.pem()).TrustedCertificates().value().size(), 1u);
}

TEST_F(PemFileTest, OnlyWhatTrustsLessMayBeSkipped) {
  const std::string list = first_.Revoke({});
  const PemFile file =
      With(first_.pem().substr(0, 200) + "\n" + second_.pem() + list + list.substr(0, 60));
  EXPECT_EQ(file.TrustedCertificates().value().size(), 1u);
  EXPECT_EQ(file.Certificates().status().message(), "f: the certificate in line 1 has no END line");
  EXPECT_FALSE(file.RevocationLists().ok());
}

TEST_F(PemFileTest, ErrorsNameTheFileAndTheCause) {
  const std::string key = first_.key_pem();
  const std::map<std::string, std::string> causes = {
      {"", "no private key: the file is empty"},
      {"hello", "no private key: no line begins with -----BEGIN"},
      {first_.pem(), "no private key: the file has a block \"CERTIFICATE\" instead"},
      {absl::Base64Escape(key), "no private key: the file must be decoded with base64 -d"},
      {Replaced(key, "PRIVATE", "ENCRYPTED PRIVATE"), "the private key in line 1 is encrypted"},
      {"\n" + Replaced(key, "KEY-----\nM", "KEY-----\nProc-Type: 4,ENCRYPTED\n\nM"),
       "the private key in line 2 is encrypted"},
      {Replaced(key, "-\nM", "-\n!"), "the private key in line 1 is not valid base64"},
      {Replaced(key, "-\nM", "-\nA"),
       "the private key in line 1 is damaged, or has an unknown format"},
      {DerOf(first_.pem()), "the file is not PEM, and no private key in DER"}};
  for (const auto& [bytes, cause] : causes) {
    EXPECT_EQ(With(bytes).PrivateKey().status(), absl::InvalidArgumentError("f: " + cause));
  }
  EXPECT_EQ(PemFile::Read("/").status().message(), "/: Is a directory");
}

TEST_F(PemFileTest, TheCasOfTheSystemMayHaveAnyFileName) {
  const std::string directory = testing::TempDir() + "/cas";
  std::filesystem::create_directory(directory);
  std::filesystem::rename(FileWith(first_.pem()), directory + "/company.crt");
  const auto trusts = [](const Made& ca) {
    return Shake({.files = FilesOf(Make({.issuer = &ca}), ca.pem())}, {}).succeeded;
  };
  setenv("SSL_CERT_DIR", ("/none:" + directory).c_str(), /*replace=*/1);
  setenv("SSL_CERT_FILE", FileWith(second_.pem()).c_str(), /*replace=*/1);
  EXPECT_TRUE(trusts(first_));
  EXPECT_TRUE(trusts(second_));
  EXPECT_FALSE(trusts(MakeCa("third")));
  unsetenv("SSL_CERT_DIR");
  unsetenv("SSL_CERT_FILE");
}

}  // namespace
}  // namespace rpc

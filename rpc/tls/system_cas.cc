// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/system_cas.h"

#include <cstdlib>
#include <filesystem>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_split.h"
#include "rpc/tls/pem_blocks.h"

namespace rpc {
namespace {

std::vector<std::string> Bundles() {
  const char* const named = getenv("SSL_CERT_FILE");
  if (named != nullptr && *named != '\0') return {named};
  // Debian, Fedora, SUSE, RHEL and Alpine.
  return {X509_get_default_cert_file(),
          "/etc/ssl/certs/ca-certificates.crt",
          "/etc/pki/tls/certs/ca-bundle.crt",
          "/etc/ssl/ca-bundle.pem",
          "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
          "/etc/ssl/cert.pem"};
}

std::vector<std::string> Directories() {
  const char* const named = getenv("SSL_CERT_DIR");
  if (named != nullptr && *named != '\0') return absl::StrSplit(named, ':', absl::SkipEmpty());
  return {X509_get_default_cert_dir(), "/etc/ssl/certs", "/etc/pki/tls/certs"};
}

// Most paths are links to the same files.
std::vector<std::string> DistinctFiles() {
  std::vector<std::string> paths = Bundles();
  for (const std::string& directory : Directories()) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
      paths.push_back(entry->path());
    }
  }
  std::set<std::string> stamps = {StampOfFile("")};
  std::erase_if(paths, [&](const auto& path) { return !stamps.insert(StampOfFile(path)).second; });
  return paths;
}

}  // namespace

std::vector<OwnedCertificate> ReadSystemCas() {
  // Most CAs are in several files, and decoding one is slow.
  std::set<std::string> distinct;
  for (const std::string& path : DistinctFiles()) {
    const auto file = PemFile::Read(path);
    if (!file.ok()) continue;
    for (PemBlock& block : PemBlocksIn(file->bytes)) {
      if (block.label.ends_with("CERTIFICATE")) distinct.insert(std::move(block.der));
    }
  }
  std::vector<OwnedCertificate> cas;
  for (const std::string& der : distinct) {
    auto decoded = PemFile{.bytes = der}.Certificates();
    if (decoded.ok()) cas.push_back(std::move(decoded->front()));
  }
  return cas;
}

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <array>
#include <string_view>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"

namespace rpc {
namespace {

std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) last = at;
  if (last < 0) return "";
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) {
    ERR_clear_error();
    return "";
  }
  std::string name(text, text + size);
  OPENSSL_free(text);
  return name;
}

using Names = OpensslPointer<GENERAL_NAMES, GENERAL_NAMES_free>;

Names NamesOf(const X509* certificate) {
  return Names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
}

std::string BytesOf(const ASN1_STRING* text) {
  const unsigned char* const bytes = ASN1_STRING_get0_data(text);
  return {bytes, bytes + ASN1_STRING_length(text)};
}

// One text for each address: an IPv4 address has its usual form also if it is mapped to IPv6.
std::string AddressText(std::string_view bytes) {
  constexpr std::string_view kMapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) {
    return "a malformed address";
  }
  if (bytes.starts_with(kMapped)) bytes.remove_prefix(kMapped.size());
  std::array<char, INET6_ADDRSTRLEN> text = {};
  inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), text.data(),
            text.size());
  return text.data();
}

// The AddressText of a host. Empty if it is a name.
std::string AddressIn(const std::string& host) {
  const absl::string_view bare = absl::StripSuffix(absl::StripPrefix(host, "["), "]");
  const OpensslPointer<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address(
      a2i_IPADDRESS(std::string(bare.substr(0, bare.find('%'))).c_str()));
  return address == nullptr ? "" : AddressText(BytesOf(address.get()));
}

// `type`: GEN_DNS or GEN_IPADD.
std::vector<std::string> HostsOf(const X509* certificate, int type) {
  std::vector<std::string> hosts;
  const Names names = NamesOf(certificate);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != type) continue;
    hosts.push_back(type == GEN_DNS ? BytesOf(name->d.dNSName)
                                    : AddressText(BytesOf(name->d.iPAddress)));
  }
  return hosts;
}

// Go's rule. OpenSSL takes no final dot, no underscore beside a wildcard, and no "*.local".
bool Matches(absl::string_view pattern, absl::string_view host) {
  host = absl::StripSuffix(host, ".");
  const size_t dot = host.find('.');
  if (absl::StartsWith(pattern, "*.") && dot != 0 && dot != absl::string_view::npos) {
    pattern.remove_prefix(1);
    host.remove_prefix(dot);
  }
  return !host.empty() && absl::EqualsIgnoreCase(pattern, host);
}

}  // namespace

Certificate::Certificate(X509* certificate)
    : certificate_(certificate), common_name_(CommonNameOf(certificate)) {}

bool Certificate::names_hosts() const { return !Hosts().empty(); }

std::vector<std::string> Certificate::Hosts() const {
  std::vector<std::string> hosts = HostsOf(get(), GEN_DNS);
  for (std::string& address : HostsOf(get(), GEN_IPADD)) hosts.push_back(std::move(address));
  return hosts;
}

std::vector<std::string> Certificate::OnlyAddresses() const {
  if (!HostsOf(get(), GEN_DNS).empty()) return {};
  return HostsOf(get(), GEN_IPADD);
}

bool Certificate::IsFor(const std::string& host) const {
  if (const std::string address = AddressIn(host); !address.empty()) {
    return absl::c_linear_search(HostsOf(get(), GEN_IPADD), address);
  }
  // OpenSSL also takes wildcards such as "etcd*.example.com".
  const bool is = X509_check_host(get(), host.c_str(), host.size(),
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
  ERR_clear_error();
  return is || absl::c_any_of(HostsOf(get(), GEN_DNS),
                              [&](const std::string& pattern) { return Matches(pattern, host); });
}

bool IsIpAddress(const std::string& host) { return !AddressIn(host).empty(); }

}  // namespace rpc

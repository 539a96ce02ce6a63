// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <array>

namespace rpc {
namespace {

std::string CommonNameOf(const X509* certificate) {
  std::array<char, 256> name = {};
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name.data(),
                            name.size());
  return name.data();
}

using Names = OpensslPointer<GENERAL_NAMES, GENERAL_NAMES_free>;

Names NamesOf(const X509* certificate) {
  return Names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
}

std::string TextOf(const ASN1_OCTET_STRING* address) {
  const auto bytes = static_cast<size_t>(ASN1_STRING_length(address));
  if (bytes != sizeof(in_addr) && bytes != sizeof(in6_addr)) return "a malformed address";
  std::array<char, INET6_ADDRSTRLEN> text = {};
  inet_ntop(bytes == sizeof(in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(address),
            text.data(), text.size());
  return text.data();
}

}  // namespace

Certificate::Certificate(X509* certificate)
    : certificate_(certificate), common_name_(CommonNameOf(certificate)) {}

bool Certificate::names_hosts() const {
  const Names names = NamesOf(certificate_.get());
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const int type = sk_GENERAL_NAME_value(names.get(), i)->type;
    if (type == GEN_DNS || type == GEN_IPADD) return true;
  }
  return false;
}

std::vector<std::string> Certificate::OnlyAddresses() const {
  std::vector<std::string> addresses;
  const Names names = NamesOf(certificate_.get());
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) return {};
    if (name->type == GEN_IPADD) addresses.push_back(TextOf(name->d.iPAddress));
  }
  return addresses;
}

bool Certificate::IsFor(const std::string& host) const {
  const bool is = X509_check_ip_asc(certificate_.get(), host.c_str(), 0) == 1 ||
                  X509_check_host(certificate_.get(), host.c_str(), host.size(),
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
  ERR_clear_error();
  return is;
}

}  // namespace rpc

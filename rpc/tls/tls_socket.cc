// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/tls_socket.h"

#include <openssl/err.h>
#include <unistd.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "glog/logging.h"
#include "rpc/tls/openssl_error.h"

namespace rpc {
namespace {

Certificate Shared(X509* certificate) {
  X509_up_ref(certificate);
  return Certificate(certificate);
}

std::string WhyRevoked(const TlsSetup& setup, const ChainVerdict& chain, X509_STORE_CTX* received) {
  if (setup.IsRevoked(X509_STORE_CTX_get0_cert(received))) return "revoked";
  std::vector<X509*> cas;
  cas.reserve(chain.path.size());
  for (const OwnedCertificate& ca : chain.path) cas.push_back(ca.get());
  const STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(received);
  for (int i = 0; i < sk_X509_num(sent); ++i) cas.push_back(sk_X509_value(sent, i));
  for (X509* const ca : cas) {
    if (setup.IsRevoked(ca))
      return absl::StrCat("its CA ", Shared(ca).common_name(), " is revoked");
  }
  return "";
}

std::string WhyNotAllowed(const TlsOptions& options, const Certificate& certificate) {
  const auto& names = options.allowed_common_names;
  if (!names.empty() && !std::ranges::contains(names, certificate.common_name())) {
    return "its common name is not allowed";
  }
  const auto& hosts = options.allowed_hostnames;
  const auto is_for = [&](const std::string& host) { return certificate.IsFor(host); };
  if (!hosts.empty() && std::none_of(hosts.begin(), hosts.end(), is_for)) {
    return "its host names are not allowed";
  }
  return "";
}

// Empty if a client with this certificate may call from `source`. A socket file has no source.
// The text is the error of Go, which operators of etcd search for.
std::string WhySourceIsRefused(const Certificate& certificate, const std::string& source) {
  const std::vector<std::string> addresses = certificate.OnlyAddresses();
  if (source.empty() || addresses.empty() || certificate.IsFor(source)) return "";
  return absl::StrCat("x509: certificate is valid for ", absl::StrJoin(addresses, ", "), ", not ",
                      source);
}

std::string HostMismatch(const Certificate& certificate, const std::string& host) {
  const std::vector<std::string> hosts = certificate.Hosts();
  if (hosts.empty()) {
    return absl::StrCat("hostname mismatch: certificate has no subjectAltName for ", host,
                        ", and its common name does not count");
  }
  return absl::StrCat("hostname mismatch: certificate is valid for ", absl::StrJoin(hosts, ", "),
                      ", not ", host);
}

}  // namespace

TlsSocket::TlsSocket(int descriptor, std::shared_ptr<const TlsSetup> setup, std::string host,
                     std::function<void()> on_refused)
    : descriptor_(descriptor),
      setup_(std::move(setup)),
      host_(std::move(host)),
      on_refused_(std::move(on_refused)),
      session_(SSL_new(setup_->context.get())) {
  CHECK(session_ != nullptr) << "no memory for TLS";
  SSL_set_app_data(session_.get(), this);
  SSL_set_fd(session_.get(), descriptor);
  if (setup_->side == TlsContext::Side::kServer) {
    SSL_set_accept_state(session_.get());
    return;
  }
  SSL_set_connect_state(session_.get());
  // RFC 6066, section 3: no address, and no final dot. Go's servers refuse the dot.
  if (!host_.empty() && !IsIpAddress(host_)) {
    SSL_set_tlsext_host_name(session_.get(), std::string(absl::StripSuffix(host_, ".")).c_str());
  }
}

TlsSocket::~TlsSocket() {
  session_.reset();
  close(descriptor_);
}

Socket::Result TlsSocket::Read(char* buffer, size_t size) {
  if (!FinishHandshake()) return {why_closed_ ? Outcome::kClosed : Outcome::kWait};
  size_t all = 0;
  // Each call returns bytes of one TLS record. If the buffer can hold a complete record, no bytes
  // remain in OpenSSL.
  while (size - all >= kReadBytesMin) {
    size_t count = 0;
    ERR_clear_error();
    const int result = SSL_read_ex(session_.get(), buffer + all, size - all, &count);
    if (result != 1) {
      const Outcome outcome = OutcomeOf(result);
      if (all > 0) break;
      return {outcome};
    }
    all += count;
  }
  return {Outcome::kDone, all};
}

Socket::Result TlsSocket::Write(std::string_view bytes) {
  if (!FinishHandshake()) return {why_closed_ ? Outcome::kClosed : Outcome::kWaitForInput};
  size_t all = 0;
  while (all < bytes.size()) {
    size_t count = 0;
    ERR_clear_error();
    const int result = SSL_write_ex(session_.get(), bytes.data() + all, bytes.size() - all, &count);
    if (result != 1) {
      const Outcome outcome = OutcomeOf(result);
      if (outcome == Outcome::kClosed) return {outcome};
      break;
    }
    all += count;
  }
  return {all > 0 ? Outcome::kDone : Outcome::kWait, all};
}

void TlsSocket::EndWrite() {
  ERR_clear_error();
  SSL_shutdown(session_.get());
  ERR_clear_error();
}

std::string TlsSocket::protocol() const {
  // OpenSSL knows the protocol before it has checked the client's certificate. So return it only
  // after the handshake.
  if (!handshake_done_) return "";
  const unsigned char* name = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(session_.get(), &name, &size);
  return std::string(reinterpret_cast<const char*>(name), size);
}

int TlsSocket::Verify(X509_STORE_CTX* received, void* /*unused*/) {
  const auto* const session = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(received, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const int error = static_cast<TlsSocket*>(SSL_get_app_data(session))->Judge(received);
  // OpenSSL would take an error of a path that was not used for one of the connection.
  ERR_clear_error();
  X509_STORE_CTX_set_error(received, error);
  return error == X509_V_OK;
}

int TlsSocket::Judge(X509_STORE_CTX* received) {
  const bool is_of_client = setup_->side == TlsContext::Side::kServer;
  const bool verifies = SSL_get_verify_mode(session_.get()) != SSL_VERIFY_NONE;
  X509* const leaf = X509_STORE_CTX_get0_cert(received);
  X509_up_ref(leaf);
  auto certificate = std::make_shared<const Certificate>(leaf);
  ChainVerdict chain;
  if (verifies) {
    chain = VerifyChain(received, is_of_client);
    if (chain.error == X509_V_OK && !host_.empty() && !certificate->IsFor(host_)) {
      chain = {.error = X509_V_ERR_HOSTNAME_MISMATCH, .why = HostMismatch(*certificate, host_)};
    }
  }
  if (chain.error != X509_V_OK) {
    refusal_ = absl::StrCat("certificate verify failed: ", chain.why);
    return chain.error;
  }
  if (const std::string why = WhyRefused(*certificate, chain, received); !why.empty()) {
    refusal_ =
        absl::StrCat(is_of_client ? "client" : "server", " certificate authentication failed for ",
                     certificate->common_name(), ": ", why);
    return X509_V_ERR_CERT_REJECTED;
  }
  // Without a check of the certificate, anyone can claim a name.
  if (verifies) certificate_ = std::move(certificate);
  return X509_V_OK;
}

std::string TlsSocket::WhyRefused(const Certificate& certificate, const ChainVerdict& chain,
                                  X509_STORE_CTX* received) const {
  std::string why = WhyRevoked(*setup_, chain, received);
  if (why.empty()) why = WhyNotAllowed(setup_->options, certificate);
  if (why.empty() && setup_->options.verify_source) {
    why = WhySourceIsRefused(certificate, PeerAddressOf(descriptor_));
  }
  return why;
}

bool TlsSocket::FinishHandshake() {
  if (handshake_done_) return true;
  if (why_closed_) return false;
  ERR_clear_error();
  const int result = SSL_do_handshake(session_.get());
  if (result != 1) {
    OutcomeOf(result);
  } else if (!refusal_.empty()) {
    // Without verification, OpenSSL ignores the result of Verify.
    why_closed_ = refusal_;
  } else {
    handshake_done_ = true;
  }
  return handshake_done_;
}

Socket::Outcome TlsSocket::OutcomeOf(int result) {
  const int error = SSL_get_error(session_.get(), result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return Outcome::kWait;
  if (!refusal_.empty()) {
    why_closed_ = refusal_;
  } else if (error == SSL_ERROR_ZERO_RETURN || error == SSL_ERROR_SYSCALL) {
    // The second: a close without a TLS message, as load balancer probes do it.
    why_closed_ = "";
  } else {
    if (on_refused_ && ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_SSLV3_ALERT_BAD_CERTIFICATE) {
      on_refused_();
    }
    why_closed_ = TakeOpensslError();
  }
  return Outcome::kClosed;
}

}  // namespace rpc

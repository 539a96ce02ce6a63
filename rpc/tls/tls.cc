// SPDX-License-Identifier: Apache-2.0

#include "rpc/tls/tls.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/status.h"
#include "glog/logging.h"
#include "rpc/tls/certificate.h"
#include "rpc/tls/openssl_pointer.h"

namespace rpc {
namespace {

constexpr int64_t kSecondsPerDay = 86'400;
constexpr int64_t kExpiryWarningDays = 30;

using Context = OpensslPointer<SSL_CTX, SSL_CTX_free>;
using Session = OpensslPointer<SSL, SSL_free>;
using RevocationList = OpensslPointer<X509_CRL, X509_CRL_free>;

// Returns the reason of OpenSSL's last error, and clears its error queue.
std::string Reason() {
  const unsigned long code = ERR_peek_last_error();  // NOLINT: OpenSSL's type
  const char* const reason = ERR_reason_error_string(code);
  ERR_clear_error();
  // OpenSSL's text for an alert ("sslv3 alert ...") does not say that the other side sent it.
  const int alert = ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET;
  if (ERR_GET_LIB(code) == ERR_LIB_SSL && alert >= 0 && alert <= UINT8_MAX && reason != nullptr) {
    constexpr std::string_view kAlert = " alert ";
    const char* const found = std::strstr(reason, kAlert.data());
    return absl::StrCat("remote error: tls: ", found == nullptr ? reason : found + kAlert.size());
  }
  return reason == nullptr ? "unknown error" : reason;
}

absl::Status Invalid(const std::string& file, const std::string& what) {
  return absl::InvalidArgumentError(absl::StrCat(file, ": ", what));
}

FileState StateOf(const std::string& path) {
  struct stat info = {};
  if (path.empty() || stat(path.c_str(), &info) != 0) return {};
  return {info.st_mtim.tv_sec, info.st_mtim.tv_nsec, info.st_size};
}

std::array<FileState, 4> StateOf(const TlsFiles& files) {
  return {StateOf(files.certificate), StateOf(files.key), StateOf(files.trusted_ca),
          StateOf(files.revoked)};
}

absl::StatusOr<RevocationList> ReadRevocationList(const std::string& path) {
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  if (file == nullptr) return Invalid(path, Reason());
  RevocationList list(PEM_read_bio_X509_CRL(file.get(), nullptr, nullptr, nullptr));
  if (list == nullptr) {
    ERR_clear_error();
    BIO_seek(file.get(), 0);
    list.reset(d2i_X509_CRL_bio(file.get(), nullptr));
  }
  if (list == nullptr)
    return Invalid(path, absl::StrCat("cannot use the revocation list: ", Reason()));
  return list;
}

// Chooses h2 if the client offers it. If the client offers only http/1.1, the server confirms no
// protocol, as etcd does.
int ChooseProtocol(SSL*, const unsigned char** chosen, unsigned char* size,
                   const unsigned char* offered, unsigned int offered_size, void*) {
  static constexpr unsigned char kHttp2[] = "\x02h2";
  static constexpr unsigned char kHttp1[] = "\x08http/1.1";
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, size, kHttp2, sizeof(kHttp2) - 1, offered, offered_size) ==
      OPENSSL_NPN_NEGOTIATED) {
    *chosen = found;
    return SSL_TLSEXT_ERR_OK;
  }
  const bool http1 = SSL_select_next_proto(&found, size, kHttp1, sizeof(kHttp1) - 1, offered,
                                           offered_size) == OPENSSL_NPN_NEGOTIATED;
  return http1 ? SSL_TLSEXT_ERR_NOACK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

// In Unix time. Empty if the context has no certificate.
std::optional<int64_t> ExpiryOf(const SSL_CTX* context) {
  const X509* const certificate = SSL_CTX_get0_certificate(context);
  tm end = {};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) {
    return std::nullopt;
  }
  return timegm(&end);
}

void WarnOfExpiry(const std::string& file, int64_t expiry) {
  const int64_t days = (expiry - time(nullptr)) / kSecondsPerDay;
  if (days >= kExpiryWarningDays) return;
  LOG(WARNING) << (days < 0 ? "certificate expired" : "certificate expires soon")
               << " file=" << file << " days=" << days
               << " help=\"replace the files, no restart is needed\"";
}

}  // namespace

// The content of the TLS files from one load. A connection keeps using the content with which it
// began.
struct TlsContext::Loaded {
  Context context;
  RevocationList revoked;
  std::array<FileState, 4> states;
  // A copy, because a socket may outlive the context that made it.
  TlsOptions options;
  // In Unix time.
  std::optional<int64_t> expiry;

  // Why this certificate is refused although its chain is valid. Empty if it is accepted.
  std::string WhyRefused(const Certificate& certificate) const {
    if (revoked != nullptr) {
      X509_REVOKED* found = nullptr;
      if (X509_CRL_get0_by_cert(revoked.get(), &found, certificate.get()) == 1) return "revoked";
    }
    if (!options.allowed_common_names.empty()) {
      const auto& allowed = options.allowed_common_names;
      if (std::find(allowed.begin(), allowed.end(), certificate.common_name()) == allowed.end()) {
        return "its common name is not allowed";
      }
    }
    if (!options.allowed_hostnames.empty()) {
      const auto& allowed = options.allowed_hostnames;
      if (std::none_of(allowed.begin(), allowed.end(),
                       [&](const std::string& host) { return certificate.IsFor(host); })) {
        return "its host names are not allowed";
      }
    }
    return "";
  }
};

namespace {

constexpr unsigned char kSessionContext[] = "datum";

absl::Status SetFiles(const TlsOptions& options, TlsContext::Side side, SSL_CTX* context) {
  const TlsFiles& files = options.files;
  if (!files.certificate.empty() &&
      SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
    return Invalid(files.certificate, absl::StrCat("cannot use the certificate: ", Reason()));
  }
  if (!files.key.empty() &&
      SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return Invalid(files.key,
                   absl::StrCat("cannot use the private key for this certificate: ", Reason()));
  }
  if (files.trusted_ca.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (SSL_CTX_load_verify_locations(context, files.trusted_ca.c_str(), nullptr) != 1) {
    return Invalid(files.trusted_ca, absl::StrCat("cannot use the CA certificates: ", Reason()));
  }
  // Some clients choose their certificate by the CAs that the server names.
  if (side == TlsContext::Side::kServer && options.verify_peer && !files.trusted_ca.empty()) {
    SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(files.trusted_ca.c_str()));
  }
  return absl::OkStatus();
}

absl::Status SetCipherSuites(const std::vector<std::string>& suites, SSL_CTX* context) {
  if (suites.empty()) return absl::OkStatus();
  std::vector<std::string> names;
  for (const std::string& suite : suites) {
    // The suites of TLS 1.3 are always on.
    if (!absl::StartsWith(suite, "TLS_") || OPENSSL_cipher_name(suite.c_str()) == nullptr ||
        std::strcmp(OPENSSL_cipher_name(suite.c_str()), "(NONE)") == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("unexpected TLS cipher suite \"", suite, "\""));
    }
    if (!absl::StartsWith(suite, "TLS_AES") && !absl::StartsWith(suite, "TLS_CHACHA20")) {
      names.emplace_back(OPENSSL_cipher_name(suite.c_str()));
    }
  }
  if (!names.empty() && SSL_CTX_set_cipher_list(context, absl::StrJoin(names, ":").c_str()) != 1) {
    return absl::InvalidArgumentError(absl::StrCat("TLS cipher suites: ", Reason()));
  }
  return absl::OkStatus();
}

absl::StatusOr<Context> NewContext(const TlsOptions& options, TlsContext::Side side) {
  const bool is_server = side == TlsContext::Side::kServer;
  ERR_clear_error();
  Context context(SSL_CTX_new(is_server ? TLS_server_method() : TLS_client_method()));
  if (context == nullptr) return absl::InternalError(absl::StrCat("TLS: ", Reason()));
  SSL_CTX_set_min_proto_version(context.get(), options.version_min);
  SSL_CTX_set_max_proto_version(context.get(), options.version_max);
  SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE |
                                      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                      SSL_MODE_RELEASE_BUFFERS);
  // A resumed session would skip the checks of the certificate.
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  // An end of the connection without a TLS message is not an error, because HTTP shows whether a
  // message is complete.
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_session_id_context(context.get(), kSessionContext, sizeof(kSessionContext));
  RETURN_IF_ERROR(SetFiles(options, side, context.get()));
  RETURN_IF_ERROR(SetCipherSuites(options.cipher_suites, context.get()));
  const bool verify = is_server ? options.verify_peer : !options.skip_verify;
  SSL_CTX_set_verify(context.get(),
                     verify ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE,
                     nullptr);
  // An intermediate CA in the file is a trust anchor too, as in Go.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  if (is_server) {
    SSL_CTX_set_alpn_select_cb(context.get(), ChooseProtocol, nullptr);
  } else {
    static constexpr unsigned char kHttp2[] = "\x02h2";
    SSL_CTX_set_alpn_protos(context.get(), kHttp2, sizeof(kHttp2) - 1);
  }
  return context;
}

// If a certificate has no key identifiers, and its issuer has the same name, OpenSSL takes it for a
// self-signed one and does not look for the issuer. Go's tools make such certificates.
bool HasTrustedIssuerOfSameName(X509_STORE_CTX* chain) {
  // As for other certificates. A signature with SHA-1 has fewer.
  constexpr int kSignatureBitsMin = 80;
  X509* const certificate = X509_STORE_CTX_get_current_cert(chain);
  int bits = 0;
  if (X509_get_signature_info(certificate, nullptr, nullptr, &bits, nullptr) != 1 ||
      bits < kSignatureBitsMin) {
    return false;
  }
  STACK_OF(X509)* const namesakes =
      X509_STORE_CTX_get1_certs(chain, X509_get_issuer_name(certificate));
  ERR_set_mark();
  bool found = false;
  for (int i = 0; i < sk_X509_num(namesakes); ++i) {
    X509* const issuer = sk_X509_value(namesakes, i);
    found = found ||
            (X509_check_ca(issuer) != 0 && X509_cmp_current_time(X509_get0_notBefore(issuer)) < 0 &&
             X509_cmp_current_time(X509_get0_notAfter(issuer)) > 0 &&
             // OpenSSL checks these only for the issuers that it has found.
             X509_get_ext_by_NID(issuer, NID_name_constraints, -1) < 0 &&
             X509_verify(certificate, X509_get0_pubkey(issuer)) == 1);
  }
  ERR_pop_to_mark();
  sk_X509_pop_free(namesakes, X509_free);
  return found;
}

// Empty if a client with this certificate may call from `source`. A socket file has no source.
// The text is the error of Go, which operators of etcd search for.
std::string WhySourceIsRefused(const Certificate& certificate, const std::string& source) {
  const std::vector<std::string> addresses = certificate.OnlyAddresses();
  if (source.empty() || addresses.empty() || certificate.IsFor(source)) return "";
  return absl::StrCat("x509: certificate is valid for ", absl::StrJoin(addresses, ", "), ", not ",
                      source);
}

}  // namespace

class TlsSocket final : public Socket {
 public:
  TlsSocket(int descriptor, Session session, std::shared_ptr<const TlsContext::Loaded> loaded,
            std::function<void()> on_refused)
      : descriptor_(descriptor),
        loaded_(std::move(loaded)),
        session_(std::move(session)),
        on_refused_(std::move(on_refused)) {
    SSL_set_app_data(session_.get(), this);
    SSL_set_verify(session_.get(), SSL_get_verify_mode(session_.get()), Verify);
  }
  ~TlsSocket() override {
    session_.reset();
    close(descriptor_);
  }

  Result Read(char* buffer, size_t size) override {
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

  Result Write(std::string_view bytes) override {
    if (!FinishHandshake()) return {why_closed_ ? Outcome::kClosed : Outcome::kWaitForInput};
    size_t all = 0;
    while (all < bytes.size()) {
      size_t count = 0;
      ERR_clear_error();
      const int result =
          SSL_write_ex(session_.get(), bytes.data() + all, bytes.size() - all, &count);
      if (result != 1) {
        const Outcome outcome = OutcomeOf(result);
        if (outcome == Outcome::kClosed) return {outcome};
        break;
      }
      all += count;
    }
    return {all > 0 ? Outcome::kDone : Outcome::kWait, all};
  }

  void EndWrite() override {
    ERR_clear_error();
    SSL_shutdown(session_.get());
    ERR_clear_error();
  }
  int descriptor() const override { return descriptor_; }
  std::string why_closed() const override { return why_closed_.value_or(""); }
  bool secure() const override { return true; }
  std::string protocol() const override {
    // OpenSSL knows the protocol before it has checked the client's certificate. So return it only
    // after the handshake.
    if (!handshake_done_) return "";
    const unsigned char* name = nullptr;
    unsigned int size = 0;
    SSL_get0_alpn_selected(session_.get(), &name, &size);
    return std::string(reinterpret_cast<const char*>(name), size);
  }
  std::shared_ptr<const Certificate> certificate() const override { return certificate_; }

 private:
  // OpenSSL calls this for each error, and for each valid certificate. If it returns 0, the other
  // side gets an alert with the reason.
  static int Verify(int valid, X509_STORE_CTX* chain) {
    if (valid != 1) {
      const bool is_mistaken =
          X509_STORE_CTX_get_error(chain) == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
          HasTrustedIssuerOfSameName(chain);
      if (is_mistaken) X509_STORE_CTX_set_error(chain, X509_V_OK);
      return is_mistaken;
    }
    if (X509_STORE_CTX_get_error_depth(chain) != 0) return 1;
    const auto* const session = static_cast<const SSL*>(
        X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto* const self = static_cast<TlsSocket*>(SSL_get_app_data(session));
    X509* const received = X509_STORE_CTX_get_current_cert(chain);
    X509_up_ref(received);
    self->refusal_ = self->WhyRefused(Certificate(received));
    if (self->refusal_.empty()) return 1;
    X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
    return 0;
  }

  std::string WhyRefused(const Certificate& certificate) const {
    std::string why = loaded_->WhyRefused(certificate);
    if (why.empty() && loaded_->options.verify_source) {
      why = WhySourceIsRefused(certificate, PeerAddressOf(descriptor_));
    }
    if (why.empty()) return "";
    return absl::StrCat(SSL_is_server(session_.get()) ? "client" : "server",
                        " certificate authentication failed for ", certificate.common_name(), ": ",
                        why);
  }

  // Returns false if the handshake is not complete or has failed.
  bool FinishHandshake() {
    if (handshake_done_) return true;
    if (why_closed_) return false;
    ERR_clear_error();
    const int result = SSL_do_handshake(session_.get());
    if (result != 1) {
      OutcomeOf(result);
      return false;
    }
    if (X509* const received = SSL_get1_peer_certificate(session_.get())) {
      auto certificate = std::make_shared<const Certificate>(received);
      // Without verification, OpenSSL ignores the result of Verify.
      const std::string refusal = WhyRefused(*certificate);
      if (!refusal.empty()) {
        why_closed_ = refusal;
        return false;
      }
      // Without a check of the certificate, anyone can claim a name.
      if (SSL_get_verify_mode(session_.get()) != SSL_VERIFY_NONE) {
        certificate_ = std::move(certificate);
      }
    }
    handshake_done_ = true;
    return true;
  }

  // Returns the outcome of an OpenSSL call. If the connection has ended, also sets why_closed_.
  Outcome OutcomeOf(int result) {
    const int error = SSL_get_error(session_.get(), result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return Outcome::kWait;
    if (error == SSL_ERROR_ZERO_RETURN) {
      why_closed_ = "";
    } else if (error == SSL_ERROR_SYSCALL) {
      // The other side closed the connection without a TLS message, as load balancer probes do.
      why_closed_ = "";
    } else if (!refusal_.empty()) {
      why_closed_ = refusal_;
    } else {
      const long verified = SSL_get_verify_result(session_.get());  // NOLINT: OpenSSL's type
      if (on_refused_ &&
          ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_SSLV3_ALERT_BAD_CERTIFICATE) {
        on_refused_();
      }
      why_closed_ = Reason();
      if (verified != X509_V_OK) {
        absl::StrAppend(&*why_closed_, ": ", X509_verify_cert_error_string(verified));
      }
    }
    return Outcome::kClosed;
  }

  const int descriptor_;
  const std::shared_ptr<const TlsContext::Loaded> loaded_;
  Session session_;
  const std::function<void()> on_refused_;
  bool handshake_done_ = false;
  std::optional<std::string> why_closed_;
  // Why the other side's certificate is refused although a trusted CA has signed it.
  std::string refusal_;
  std::shared_ptr<const Certificate> certificate_;
};

absl::StatusOr<std::shared_ptr<TlsContext>> TlsContext::Create(Side side, TlsOptions options) {
  // When OpenSSL writes to a closed connection, SIGPIPE would end the process.
  signal(SIGPIPE, SIG_IGN);
  std::shared_ptr<TlsContext> created(new TlsContext(side, std::move(options)));
  ASSIGN_OR_RETURN(created->loaded_, created->Load());
  return created;
}

TlsContext::~TlsContext() = default;

absl::StatusOr<std::shared_ptr<const TlsContext::Loaded>> TlsContext::Load() const {
  auto loaded = std::make_shared<Loaded>();
  // The state of the files is read first. So the next connection notices a change that happens
  // during the load.
  loaded->states = StateOf(options_.files);
  loaded->options = options_;
  ASSIGN_OR_RETURN(loaded->context, NewContext(options_, side_));
  if (!options_.files.revoked.empty()) {
    ASSIGN_OR_RETURN(loaded->revoked, ReadRevocationList(options_.files.revoked));
  }
  loaded->expiry = ExpiryOf(loaded->context.get());
  return std::shared_ptr<const Loaded>(std::move(loaded));
}

std::shared_ptr<const TlsContext::Loaded> TlsContext::Current() {
  std::lock_guard lock(mutex_);
  const int64_t today = time(nullptr) / kSecondsPerDay;
  if (loaded_->expiry && std::exchange(checked_on_, today) != today) {
    WarnOfExpiry(options_.files.certificate, *loaded_->expiry);
  }
  const std::array<FileState, 4> states = StateOf(options_.files);
  if (states == loaded_->states || states == refused_states_) return loaded_;
  absl::StatusOr<std::shared_ptr<const Loaded>> loaded = Load();
  if (loaded.ok()) {
    LOG(INFO) << "TLS files read again certificate=" << options_.files.certificate;
    loaded_ = *std::move(loaded);
  } else {
    // While an operator replaces the key and its certificate, the two files may not match.
    refused_states_ = states;
    LOG(WARNING) << "changed TLS files refused in_use=old error="
                 << base::Quoted(loaded.status().message());
  }
  return loaded_;
}

std::optional<int64_t> TlsContext::expiry() { return Current()->expiry; }

std::unique_ptr<Socket> TlsContext::Wrap(int descriptor, const std::string& host,
                                         std::function<void()> on_refused) {
  std::shared_ptr<const Loaded> loaded = Current();
  Session session(SSL_new(loaded->context.get()));
  CHECK(session != nullptr) << "no memory for TLS";
  SSL_set_fd(session.get(), descriptor);
  if (side_ == Side::kServer) {
    SSL_set_accept_state(session.get());
  } else {
    SSL_set_connect_state(session.get());
    X509_VERIFY_PARAM* const verify = SSL_get0_param(session.get());
    X509_VERIFY_PARAM_set_hostflags(verify, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (X509_VERIFY_PARAM_set1_ip_asc(verify, host.c_str()) != 1) {
      ERR_clear_error();
      X509_VERIFY_PARAM_set1_host(verify, host.c_str(), host.size());
      SSL_set_tlsext_host_name(session.get(), host.c_str());
    }
  }
  return std::make_unique<TlsSocket>(descriptor, std::move(session), std::move(loaded),
                                     std::move(on_refused));
}

}  // namespace rpc

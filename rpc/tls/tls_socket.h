// SPDX-License-Identifier: Apache-2.0
//
// tls_socket.h: one TLS connection. It decides in the handshake whether the other side gets in.
//
// Threads: one at a time.

#pragma once

#include <openssl/ssl.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "rpc/net/socket.h"
#include "rpc/tls/certificate.h"
#include "rpc/tls/chain.h"
#include "rpc/tls/openssl_pointer.h"
#include "rpc/tls/tls_setup.h"

namespace rpc {

class TlsSocket final : public Socket {
 public:
  // See TlsContext::Wrap.
  TlsSocket(int descriptor, std::shared_ptr<const TlsSetup> setup, std::string host,
            std::function<void()> on_refused);
  ~TlsSocket() override;
  TlsSocket(const TlsSocket&) = delete;
  TlsSocket& operator=(const TlsSocket&) = delete;

  Result Read(char* buffer, size_t size) override;
  Result Write(std::string_view bytes) override;
  void EndWrite() override;
  int descriptor() const override { return descriptor_; }
  std::string why_closed() const override { return why_closed_.value_or(""); }
  bool secure() const override { return true; }
  std::string protocol() const override;
  std::shared_ptr<const Certificate> certificate() const override {
    return handshake_done_ ? certificate_ : nullptr;
  }

  // For OpenSSL, which calls it with the other side's certificates. If it returns 0, the other side
  // gets an alert.
  static int Verify(X509_STORE_CTX* received, void* unused);

 private:
  // Returns X509_V_OK, or sets refusal_.
  int Judge(X509_STORE_CTX* received);
  // Why the certificate is refused although its chain is valid. Empty if it is accepted.
  std::string WhyRefused(const Certificate& certificate, const ChainVerdict& chain,
                         X509_STORE_CTX* received) const;
  // Returns false if the handshake is not complete or has failed.
  bool FinishHandshake();
  // Returns the outcome of an OpenSSL call. If the connection has ended, also sets why_closed_.
  Outcome OutcomeOf(int result);

  const int descriptor_;
  const std::shared_ptr<const TlsSetup> setup_;
  const std::string host_;
  const std::function<void()> on_refused_;
  OpensslPointer<SSL, SSL_free> session_;
  bool handshake_done_ = false;
  std::optional<std::string> why_closed_;
  // Why the other side's certificate is refused.
  std::string refusal_;
  // Only the end of the handshake proves that the other side has its key.
  std::shared_ptr<const Certificate> certificate_;
};

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0
//
// either_socket.h: a connection whose client may use TLS or not. Its first byte shows it.
//
// Threads: one at a time.

#pragma once

#include <memory>
#include <string>

#include "rpc/net/socket.h"
#include "rpc/tls/tls.h"

namespace rpc {

class EitherSocket final : public Socket {
 public:
  // Takes ownership of the non-blocking descriptor. `tls` is for servers.
  EitherSocket(int descriptor, std::shared_ptr<TlsContext> tls);
  ~EitherSocket() override;
  EitherSocket(const EitherSocket&) = delete;
  EitherSocket& operator=(const EitherSocket&) = delete;

  Result Read(char* buffer, size_t size) override;
  Result Write(std::string_view bytes) override;
  void EndWrite() override;
  int descriptor() const override { return descriptor_; }
  std::string why_closed() const override { return chosen_ ? chosen_->why_closed() : ""; }
  bool secure() const override { return chosen_ && chosen_->secure(); }
  std::string protocol() const override { return chosen_ ? chosen_->protocol() : ""; }
  std::shared_ptr<const Certificate> certificate() const override {
    return chosen_ ? chosen_->certificate() : nullptr;
  }

 private:
  const int descriptor_;
  const std::shared_ptr<TlsContext> tls_;
  // Null until the first byte has arrived. Then it owns the descriptor.
  std::unique_ptr<Socket> chosen_;
};

}  // namespace rpc

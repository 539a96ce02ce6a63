// SPDX-License-Identifier: Apache-2.0
//
// socket.h: the bytes of one connection. It never blocks.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace rpc {

class Certificate;

class Socket {
 public:
  enum class Outcome {
    kDone,          // some bytes were read or written
    kWait,          // nothing is possible now
    kWaitForInput,  // nothing can be written until something is received (TLS handshakes)
    kClosed,        // the other side sends nothing more, or the connection has failed
  };
  struct Result {
    Outcome outcome;
    size_t bytes = 0;
  };

  // The smallest buffer for Read: the size of the largest TLS record. With a smaller buffer, some
  // bytes of a record could remain in OpenSSL, where epoll does not see them.
  static constexpr size_t kReadBytesMin = 16 << 10;

  virtual ~Socket() = default;
  // Requires: size >= kReadBytesMin.
  virtual Result Read(char* buffer, size_t size) = 0;
  virtual Result Write(std::string_view bytes) = 0;
  // Tells the other side that nothing more is sent. What has been written still arrives.
  virtual void EndWrite() = 0;
  // The file descriptor, for epoll.
  virtual int descriptor() const = 0;

  // The functions below are for TLS (tls.h).

  // The reason for kClosed, if it is worth a line in the log. Else it is empty.
  virtual std::string why_closed() const { return ""; }
  virtual bool secure() const { return false; }
  // The application protocol (ALPN), such as "h2". Empty before the handshake has ended.
  virtual std::string protocol() const { return ""; }
  // The other side's certificate, if a trusted CA has signed it. Otherwise null.
  virtual std::shared_ptr<const Certificate> certificate() const { return nullptr; }
};

class PlainSocket final : public Socket {
 public:
  // Takes ownership of the non-blocking descriptor.
  explicit PlainSocket(int descriptor) : descriptor_(descriptor) {}
  ~PlainSocket() override;
  PlainSocket(const PlainSocket&) = delete;
  PlainSocket& operator=(const PlainSocket&) = delete;

  Result Read(char* buffer, size_t size) override;
  Result Write(std::string_view bytes) override;
  void EndWrite() override;
  int descriptor() const override { return descriptor_; }

 private:
  const int descriptor_;
};

// Makes the kernel probe a silent TCP connection. Otherwise firewalls and load balancers forget it,
// and neither side notices.
void KeepAlive(int descriptor);

// "10.0.0.1:2379" or "[::1]:2379". Empty if the connection has ended.
std::string PeerOf(int descriptor);
// Only its IP address. An IPv4 address has its usual form also on an IPv6 socket.
std::string PeerAddressOf(int descriptor);

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0
//
// acceptor.h: listens, and limits the number of open connections.
//
// If connections used up all descriptors, the Raft log could not open its next segment. The kernel
// always assigns the lowest free descriptor. So the number of a new connection's descriptor shows
// how many are in use, and a connection above the limit is closed at once.
//
// Threads: Start and Stop must be called from one thread. A thread of the acceptor calls Take.

#pragma once

#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "base/time.h"

namespace rpc {

struct AcceptorOptions {
  // A connection whose descriptor is not below this number is closed.
  int descriptors_max = 1 << 16;
  // A connection ends if sent data is not acknowledged for this long.
  base::Duration unacknowledged_max = std::chrono::seconds(20);
};

// The number of descriptors that is this percentage of the process's limit (ulimit -n).
int DescriptorsMax(int percent);

class Acceptor {
 public:
  // Takes ownership of the connection `fd`. `address`: 0 for the first call of Listen, and so on.
  using Take = std::function<void(size_t address, int fd)>;

  explicit Acceptor(const AcceptorOptions& options);
  // Calls Stop.
  ~Acceptor();
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;

  // Listens on all addresses of "host:port", or on the socket file of "unix:path". If the port is
  // 0, *port receives the port that the kernel chose. Call it before Start. Errors: InvalidArgument
  // for a malformed address, Unavailable for one that is in use or is not an address of this
  // machine.
  absl::Status Listen(const std::string& address, int* port);

  // The number of calls of Listen.
  size_t addresses() const { return addresses_; }

  void Start(Take take);
  // Stops listening. Take is not called after this returns. Idempotent.
  void Stop();

 private:
  absl::Status ListenOnFile(const std::string& path);
  void Run();
  // Accepts the waiting connections. Returns false if the system has no resources for more; the
  // caller must then try again later.
  bool AcceptAll(size_t address, int listener);
  void CloseListeners();

  const AcceptorOptions options_;
  struct Listener {
    size_t address;
    int fd;
  };
  std::vector<Listener> listeners_;
  size_t addresses_ = 0;
  // The socket files, which exist until Stop.
  std::vector<std::string> files_;
  int stop_event_ = -1;
  Take take_;
  std::thread thread_;
};

}  // namespace rpc

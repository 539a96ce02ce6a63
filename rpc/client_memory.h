// SPDX-License-Identifier: Apache-2.0
//
// client_memory.h: counts the memory that a server keeps for its clients (--rpc-memory-bytes).
//
// Each connection has an account. Whatever keeps bytes for the connection, in the transport or in a
// service, holds a claim on that account. The limit is shared so that no client can take it all:
//
//   connections themselves        up to 3/4 of the limit
//   one account                   up to 3/4
//   large claims, large accounts  while all together use at most 7/8
//   all others                    up to the limit
//
// A response cannot be refused once it exists. So above 15/16 the memory is tight, and the server
// closes the connections with the largest accounts.
//
// Threads: any, but each claim from one at a time.

#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/status/status.h"

namespace rpc {

class MemoryAccount;

// Must be owned by a shared_ptr, because claims may outlive their server.
class ClientMemory : public std::enable_shared_from_this<ClientMemory> {
 public:
  explicit ClientMemory(size_t bytes_max) : bytes_max_(bytes_max) {}

  // `connection_bytes`: what the connection needs while it is idle. Returns null if there is no
  // memory for another connection.
  std::shared_ptr<MemoryAccount> OpenAccount(size_t connection_bytes);

  size_t bytes() const { return bytes_; }
  // The server closes connections until they need no more than this.
  size_t comfortable_bytes() const { return bytes_max_ / 8 * 7; }
  // `on_tight` runs once, on any thread, when a claim grows while the memory is tight. It must not
  // use this object. It replaces the last function, and may be null.
  void WhenTight(std::function<void()> on_tight);

 private:
  friend class MemoryAccount;
  friend class MemoryClaim;

  size_t tight_bytes() const { return bytes_max_ / 16 * 15; }
  void Add(size_t bytes);

  const size_t bytes_max_;
  std::atomic<size_t> bytes_ = 0;
  std::atomic<size_t> connection_bytes_ = 0;
  std::mutex mutex_;
  std::function<void()> on_tight_;  // guarded by mutex_
};

class MemoryAccount {
 public:
  // Use ClientMemory::OpenAccount.
  MemoryAccount(std::shared_ptr<ClientMemory> memory, size_t connection_bytes);
  ~MemoryAccount();
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  size_t connection_bytes() const { return connection_bytes_; }
  size_t claimed_bytes() const { return claimed_bytes_; }

 private:
  friend class MemoryClaim;

  const std::shared_ptr<ClientMemory> memory_;
  const size_t connection_bytes_;
  std::atomic<size_t> claimed_bytes_ = 0;
};

// The destructor returns the memory.
class MemoryClaim {
 public:
  // Without an account, the claim counts nothing and always grows.
  explicit MemoryClaim(std::shared_ptr<MemoryAccount> account = nullptr)
      : account_(std::move(account)) {}
  ~MemoryClaim() { Set(0); }
  MemoryClaim(const MemoryClaim&) = delete;
  MemoryClaim& operator=(const MemoryClaim&) = delete;

  // For bytes that must be kept, such as a response.
  void Set(size_t bytes);
  // For bytes that can be refused, such as a request. A claim can always shrink.
  // `beside`: what the same request holds in other claims.
  // Errors: ResourceExhausted, with the limit. The claim then stays as it was. The text says "try
  //         again" only if the request would fit into an idle server.
  absl::Status TrySet(size_t bytes, size_t beside = 0);

  // What to claim for a request of this size while a handler works on it.
  size_t BytesOfRequest(size_t size) const;

  const std::shared_ptr<MemoryAccount>& account() const { return account_; }

 private:
  void Change(size_t bytes);

  const std::shared_ptr<MemoryAccount> account_;
  size_t bytes_ = 0;
};

}  // namespace rpc

// SPDX-License-Identifier: Apache-2.0

#include "rpc/client_memory.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace rpc {
namespace {

constexpr size_t kSmallClaimBytes = 64 << 10;

// Claims change in steps, so that small calls seldom write to the shared counters.
size_t Rounded(size_t bytes) {
  constexpr size_t kStep = 512;
  return (bytes + kStep - 1) / kStep * kStep;
}

}  // namespace

std::shared_ptr<MemoryAccount> ClientMemory::OpenAccount(size_t connection_bytes) {
  if (connection_bytes_ + connection_bytes > bytes_max_ / 4 * 3 ||
      bytes_ + connection_bytes > bytes_max_) {
    return nullptr;
  }
  return std::make_shared<MemoryAccount>(shared_from_this(), connection_bytes);
}

void ClientMemory::WhenTight(std::function<void()> on_tight) {
  const std::lock_guard lock(mutex_);
  on_tight_ = std::move(on_tight);
}

void ClientMemory::Add(size_t bytes) {
  if ((bytes_ += bytes) <= tight_bytes()) return;
  // With the lock, so that the function does not run after it was replaced.
  const std::lock_guard lock(mutex_);
  if (on_tight_) std::exchange(on_tight_, nullptr)();
}

MemoryAccount::MemoryAccount(std::shared_ptr<ClientMemory> memory, size_t connection_bytes)
    : memory_(std::move(memory)), connection_bytes_(connection_bytes) {
  memory_->connection_bytes_ += connection_bytes_;
  memory_->Add(connection_bytes_);
}

MemoryAccount::~MemoryAccount() {
  memory_->connection_bytes_ -= connection_bytes_;
  memory_->bytes_ -= connection_bytes_;
}

void MemoryClaim::Set(size_t bytes) {
  if (account_ == nullptr) return;
  // One response can be larger than the limit. Its client must still get it.
  Change(std::min(Rounded(bytes), std::max(bytes_, account_->memory_->bytes_max_ / 2)));
}

absl::Status MemoryClaim::TrySet(size_t bytes, size_t beside) {
  if (account_ == nullptr) return absl::OkStatus();
  bytes = Rounded(bytes);
  if (bytes > bytes_) {
    const ClientMemory& memory = *account_->memory_;
    const size_t limit = memory.bytes_max_;
    const size_t own = account_->claimed_bytes_ + (bytes - bytes_);
    const size_t all = memory.bytes_ + (bytes - bytes_);
    const bool is_small = bytes <= kSmallClaimBytes && own <= limit / 16;
    if (own > limit / 4 * 3 || all > (is_small ? limit : memory.comfortable_bytes())) {
      if (bytes + beside > limit / 4 * 3) {
        return absl::ResourceExhaustedError(absl::StrCat(
            "datum: the request needs more memory than one client may use; ask for less at once "
            "(--rpc-memory-bytes is ",
            limit, ")"));
      }
      return absl::ResourceExhaustedError(absl::StrCat(
          "datum: too many requests are being received; try again (--rpc-memory-bytes is ", limit,
          ")"));
    }
  }
  Change(bytes);
  return absl::OkStatus();
}

size_t MemoryClaim::BytesOfRequest(size_t size) const {
  // The request is kept decoded, as a command, and in the log. But one request of half the limit
  // must fit.
  constexpr size_t kCopies = 3;
  if (account_ == nullptr) return 0;
  return std::max(size, std::min(kCopies * size, account_->memory_->bytes_max_ / 2));
}

void MemoryClaim::Change(size_t bytes) {
  const size_t before = std::exchange(bytes_, bytes);
  if (bytes > before) {
    account_->claimed_bytes_ += bytes - before;
    account_->memory_->Add(bytes - before);
  } else if (bytes < before) {
    account_->claimed_bytes_ -= before - bytes;
    account_->memory_->bytes_ -= before - bytes;
  }
}

}  // namespace rpc

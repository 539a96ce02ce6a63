// SPDX-License-Identifier: Apache-2.0
//
// arena.h: memory that is allocated in small pieces and freed all at once.
//
// Threads: one at a time. Others may read pieces that were passed to them.

#pragma once

#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <vector>

namespace store {

class Arena {
 public:
  // Returns memory that is valid until Clear. It is aligned for pointers and 64-bit numbers.
  char* Allocate(size_t bytes) {
    bytes = (bytes + kAlignment - 1) & ~(kAlignment - 1);
    if (bytes <= left_) {
      char* const piece = at_;
      at_ += bytes;
      left_ -= bytes;
      return piece;
    }
    // A large piece gets a block of its own. The current block is still used for later ones.
    if (bytes > kBlockBytes / 4) return NewBlock(bytes);
    at_ = NewBlock(kBlockBytes);
    left_ = kBlockBytes;
    return Allocate(bytes);
  }

  std::string_view Copy(std::string_view bytes) {
    if (bytes.empty()) return {};
    char* const copy = Allocate(bytes.size());
    std::memcpy(copy, bytes.data(), bytes.size());
    return {copy, bytes.size()};
  }

  void Clear() {
    blocks_.clear();
    at_ = nullptr;
    left_ = 0;
    bytes_ = 0;
  }

  // The size of all blocks.
  size_t bytes() const { return bytes_; }

 private:
  static constexpr size_t kBlockBytes = 64 << 10;
  static constexpr size_t kAlignment = 8;

  char* NewBlock(size_t bytes) {
    blocks_.emplace_back(new char[bytes]);
    bytes_ += bytes;
    return blocks_.back().get();
  }

  std::vector<std::unique_ptr<char[]>> blocks_;
  char* at_ = nullptr;
  size_t left_ = 0;
  size_t bytes_ = 0;
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// state_hash.h: a 64-bit hash of everything that apply does, in order.
//
// Members that applied the same entries with the same results have equal hashes. Batches, restarts
// and background work do not matter. The hash detects accidental differences, not deliberate ones.
// Threads: one.

#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace store {

class StateHash {
 public:
  explicit StateHash(uint64_t value) : value_(value) {}

  void Fold(uint64_t number) {
    // A 64 x 64 bit multiplication. Using both halves of the product spreads each input bit over
    // the whole value.
    const unsigned __int128 product =
        static_cast<unsigned __int128>(value_ ^ 0x9E3779B97F4A7C15u) * (number ^ kOdd);
    value_ = static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64) ^
             (value_ << 1 | value_ >> 63);
  }
  void Fold(std::string_view bytes) {
    Fold(bytes.size());
    uint64_t word = 0;
    // A copy of constant size is one instruction.
    for (; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
      std::memcpy(&word, bytes.data(), sizeof word);
      Fold(word);
    }
    if (bytes.empty()) return;
    word = 0;
    std::memcpy(&word, bytes.data(), bytes.size());
    Fold(word);
  }

  uint64_t value() const { return value_; }

 private:
  static constexpr uint64_t kOdd = 0xD6E8FEB86659FD93u;

  uint64_t value_;
};

}  // namespace store

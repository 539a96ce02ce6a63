// SPDX-License-Identifier: Apache-2.0
//
// answer_budget.h: limits the size of a response while it is built.
//
// Protobuf cannot encode responses of 2 GiB or more, and a response is built in memory. So the size
// is counted while the response is built. Once it exceeds the budget, nothing more is added and the
// request ends with kAnswerTooLarge. The budget affects only the response. A write is applied in
// any case. Threads: one.

#pragma once

#include <cstdint>

namespace store {

class AnswerBudget {
 public:
  explicit AnswerBudget(uint64_t bytes_max) : bytes_max_(bytes_max), left_(bytes_max) {}

  // Starts a new response.
  void Reset() {
    left_ = bytes_max_;
    keys_read_ = 0;
    ranges_read_ = 0;
    exceeded_ = false;
  }
  void Take(uint64_t bytes) {
    if (bytes > left_) return Exceed();
    left_ -= bytes;
  }

  void Exceed() {
    exceeded_ = true;
    left_ = 0;
  }

  // A Range has read or counted so many keys for the response.
  void CountRange(int64_t keys) {
    keys_read_ += keys;
    ++ranges_read_;
  }
  int64_t keys_read() const { return keys_read_; }
  int ranges_read() const { return ranges_read_; }

  // Stays true until the next Reset.
  bool exceeded() const { return exceeded_; }
  uint64_t left() const { return left_; }
  uint64_t bytes_max() const { return bytes_max_; }

 private:
  const uint64_t bytes_max_;
  uint64_t left_;
  int64_t keys_read_ = 0;
  int ranges_read_ = 0;
  bool exceeded_ = false;
};

}  // namespace store

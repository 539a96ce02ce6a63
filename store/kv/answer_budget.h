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

#include "absl/functional/function_ref.h"

namespace store {

// Called before a response grows to `bytes`. If it returns false, encoding ends.
using Grows = absl::FunctionRef<bool(uint64_t bytes)>;

class AnswerBudget {
 public:
  explicit AnswerBudget(uint64_t bytes_max) : bytes_max_(bytes_max), left_(bytes_max) {}

  void Take(uint64_t bytes) {
    if (bytes > left_) return Exceed();
    left_ -= bytes;
  }

  void Exceed() {
    exceeded_ = true;
    left_ = 0;
  }

  bool exceeded() const { return exceeded_; }
  uint64_t left() const { return left_; }
  uint64_t bytes_max() const { return bytes_max_; }

 private:
  uint64_t bytes_max_;
  uint64_t left_;
  bool exceeded_ = false;
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// churn.h: adds up the bytes of old versions by owner, so that Trimmer can trim the busiest owner.
// An owner is one service or configuration, a group, a namespace, or all of one kind.
//
// Threads: one. Memory: bounded, because it forgets quiet owners.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace nacos {

class Churn {
 public:
  struct Owner {
    // A prefix, or the key of a configuration.
    std::string name;
    // About half of its bytes were replaced before this revision.
    int64_t middle = 0;
  };

  // A version of `bytes` was replaced at `revision`.
  void Add(std::string_view key, int64_t revision, int64_t bytes);

  int64_t bytes() const { return bytes_; }
  int64_t BytesOf(const std::string& owner) const;
  // Descends to the busiest part while that has over an eighth of all bytes. Empty without bytes.
  Owner Busiest() const;

 private:
  struct Sum {
    int depth = 0;
    int64_t bytes = 0;
    long double weighted = 0;
  };

  void ForgetQuiet();

  std::map<std::string, Sum, std::less<>> sums_;
  int64_t bytes_ = 0;
  size_t memory_ = 0;
};

}  // namespace nacos

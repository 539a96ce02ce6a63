// SPDX-License-Identifier: Apache-2.0
//
// json_values.h: cuts the body of a request into JSON objects, as its bytes come.
//
// It finds only where an object ends. json_messages.h checks the rest.
//
// Threads: one at a time.

#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace server {

class JsonValues {
 public:
  // Protobuf reads deeper requests, but cannot convert the response of such a Txn to JSON.
  static constexpr int kNestingMax = 90;

  // Calls `take` for each object that `bytes` complete, in order. Blanks between objects are
  // skipped.
  // Errors: InvalidArgument if something else than an object begins, or if an object is nested more
  // than kNestingMax levels deep. Do not call Add after an error.
  absl::Status Add(std::string_view bytes, const std::function<void(std::string)>& take);

  // Call it at the end of the body.
  // Errors: InvalidArgument if the last object is incomplete.
  absl::Status End() const;

  // Forgets the incomplete object, and frees its memory.
  void Clear() {
    std::string().swap(object_);
    *this = JsonValues();
  }

  // The size of the incomplete object.
  size_t bytes() const { return object_.size(); }
  size_t memory_bytes() const;

 private:
  // Returns how many of these bytes belong to the object that has begun.
  size_t Scan(std::string_view bytes);
  void Append(std::string_view bytes);

  // The object that has begun. Otherwise empty.
  std::string object_;
  // Brackets that are open. 0 if no object has begun.
  int depth_ = 0;
  // The quote that has opened the current string, or 0. Protobuf also takes single quotes.
  char quote_ = 0;
  // The last character was a backslash in a string.
  bool escaped_ = false;
};

}  // namespace server

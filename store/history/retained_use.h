// SPDX-License-Identifier: Apache-2.0
//
// retained_use.h: counts the bytes of retained versions towards each limit of bytes.
//
// Applying a write only estimates them, because it neither scans nor knows the time. A version
// counts with its key, its value, and its share of the messages of its put and of its deletion.
//
// Threads: one. Errors: those of the engine's reads; DataLoss.

#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "store/kv/limit_table.h"
#include "store/kv/view.h"

namespace store {

class RetainedUse {
 public:
  // `view` must outlive this.
  explicit RetainedUse(const View* view) : view_(*view) {}

  absl::Status LoadLimits();
  bool IsLimited(std::string_view key) const;
  // Counts the version of this put.
  absl::Status Add(Revision put, std::optional<Revision> deletion);
  // Adds the differences from what the limits have in the view.
  void AddRecounts(datum::retention::Step* step) const;

 private:
  struct Row {
    LimitState state;
    Use counted;
  };

  const View& view_;
  std::vector<Row> rows_;
};

}  // namespace store

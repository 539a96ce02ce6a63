// SPDX-License-Identifier: Apache-2.0
//
// page.h: one page of a list for operators.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/features/nacos/http_routes.h"

namespace nacos {

// Errors: InvalidArgument unless the parameter is a number above 0.
absl::StatusOr<int64_t> PositiveNumber(std::string_view parameter, const std::string& text);

struct Page {
  static absl::StatusOr<Page> Of(const HttpRequest& request);

  size_t skip() const { return (number - 1) * size; }
  bool Has(size_t index) const { return index >= skip() && index - skip() < size; }
  // `items` are JSON.
  std::string ToJson(size_t total, const std::vector<std::string>& items) const;

  size_t number = 1;
  size_t size = 100;
};

}  // namespace nacos

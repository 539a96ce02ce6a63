// SPDX-License-Identifier: Apache-2.0
//
// scalars.h: gives a type to text without quotes, as the Go and Java libraries do.
//
// Threads: any.

#pragma once

#include <string_view>

#include "base/values/tree.h"

namespace values {

TreeNode PlainYamlScalar(std::string_view text);

// Always a string, and also a number or a boolean if it reads as one.
TreeNode PropertyScalar(std::string_view text);

}  // namespace values

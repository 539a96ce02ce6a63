// SPDX-License-Identifier: Apache-2.0
//
// properties_reader.h: reads the format of java.util.Properties.
//
// Threads: any.

#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/values/mistake.h"

namespace values {

struct PropertyLine {
  std::string name;
  std::string value;
  size_t line = 0;
  // It begins a document, but Spring ignores that separator because of a comment beside it.
  bool follows_void_separator = false;
};

using PropertyLines = std::vector<PropertyLine>;

// As in Spring, a line "#---" begins a new document. Leaves out empty documents.
std::optional<Mistake> ReadProperties(std::string_view text, std::vector<PropertyLines>* documents);

}  // namespace values

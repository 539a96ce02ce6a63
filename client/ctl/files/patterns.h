// SPDX-License-Identifier: Apache-2.0
//
// patterns.h: chooses files by patterns, with the rules of .gitignore.
//
// Threads: one for each object.

#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace client {

class Patterns {
 public:
  Patterns() = default;
  explicit Patterns(const std::vector<std::string>& patterns);

  // Adds the lines of a file. They concern the names that begin with `folder`, which is empty or
  // ends with a slash. Errors: InvalidArgument if it is no text, or has more than 64 KiB.
  absl::Status AddFile(const std::string& folder, std::string_view content);

  // True if the last pattern that fits the name has no "!", or if that holds for a folder above it.
  bool Match(const std::string& name, bool is_folder = false) const;
  // The same, but a name with a slash at its end matches only if all names in that folder do.
  bool MatchAllOf(const std::string& name) const;

 private:
  struct Pattern {
    std::string folder;
    std::vector<std::string> parts;
    bool is_negated = false;
    bool needs_folder = false;
  };

  void Add(const std::string& folder, std::string line);
  bool MatchItself(const std::string& name, bool is_folder) const;

  std::vector<Pattern> patterns_;
};

}  // namespace client

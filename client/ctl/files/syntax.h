// SPDX-License-Identifier: Apache-2.0
//
// syntax.h: checks a file's syntax as a policy would, and decides whether `apply` must refuse it.
//
// Threads: any.

#pragma once

#include <string>

namespace client {

struct SyntaxVerdict {
  // "PATH:LINE: cause", or empty for a valid file. It quotes no value, which may be a secret.
  std::string problem;
  // False if some parsers read the file. Earlier releases have applied such files.
  bool is_fatal = false;
};

// The end of `path` gives the language.
SyntaxVerdict CheckSyntax(const std::string& path, const std::string& content);

}  // namespace client

// SPDX-License-Identifier: Apache-2.0
//
// masked_lines.h: the lines of a file as a job's log may show them.
//
// Threads: any.

#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace client {

// Keeps each line's indentation and its setting's name. Of the value, it keeps only a switch or a
// short number. A line that is no setting for certain may be a part of a secret, and becomes ***.
std::vector<std::string> MaskedLines(std::string_view file_name,
                                     const std::vector<std::string_view>& lines);

}  // namespace client

// SPDX-License-Identifier: Apache-2.0
//
// table.h: draws tables as etcdctl does with -w table. Cells are text of users, so their control
// characters and invalid bytes are escaped.
//
// Threads: any.

#pragma once

#include <ostream>
#include <string>
#include <vector>

namespace client {

using Rows = std::vector<std::vector<std::string>>;

// Each row must have as many cells as there are titles.
void PrintTable(const std::vector<std::string>& titles, const Rows& rows, std::ostream* out);

// Prints one line per row, without titles.
void PrintLines(const Rows& rows, std::ostream* out);

}  // namespace client

// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/table.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/utf8.h"

namespace client {
namespace {

using Widths = std::vector<size_t>;

void Rule(const Widths& widths, const char* left, const char* between, const char* right,
          std::ostream* out) {
  std::vector<std::string> lines;
  for (const size_t width : widths) {
    std::string line;
    for (size_t i = 0; i < width + 2; ++i) line += "─";
    lines.push_back(std::move(line));
  }
  *out << left << absl::StrJoin(lines, between) << right << "\n";
}

void Row(const std::vector<std::string>& cells, const Widths& widths, std::ostream* out) {
  *out << "│";
  for (size_t column = 0; column < cells.size(); ++column) {
    const size_t padding = widths[column] - base::TerminalColumns(cells[column]);
    *out << std::string(padding + 1, ' ') << cells[column] << " │";
  }
  *out << "\n";
}

Rows Printable(Rows rows) {
  for (std::vector<std::string>& row : rows) {
    for (std::string& cell : row) cell = base::Printable(cell);
  }
  return rows;
}

}  // namespace

// Titles are centered, and cells are aligned to the right.
void PrintTable(const std::vector<std::string>& titles, const Rows& rows, std::ostream* out) {
  const Rows shown = Printable(rows);
  Widths widths;
  std::vector<std::string> centred;
  for (size_t column = 0; column < titles.size(); ++column) {
    const std::string& title = titles[column];
    const size_t title_width = base::TerminalColumns(title);
    size_t width = title_width;
    for (const auto& row : shown) width = std::max(width, base::TerminalColumns(row[column]));
    widths.push_back(width);
    const size_t right = width - title_width - (width - title_width) / 2;
    centred.push_back(title + std::string(right, ' '));
  }
  Rule(widths, "┌", "┬", "┐", out);
  Row(centred, widths, out);
  Rule(widths, "├", "┼", "┤", out);
  for (const auto& row : shown) Row(row, widths, out);
  Rule(widths, "└", "┴", "┘", out);
}

void PrintLines(const Rows& rows, std::ostream* out) {
  for (const std::vector<std::string>& row : Printable(rows))
    *out << absl::StrJoin(row, ", ") << "\n";
}

}  // namespace client

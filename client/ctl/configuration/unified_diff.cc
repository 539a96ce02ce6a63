// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/configuration/unified_diff.h"

#include <algorithm>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "base/age/sealed.h"
#include "base/utf8.h"
#include "client/ctl/configuration/masked_lines.h"
#include "client/ctl/text.h"
#include "dtl/dtl.hpp"

namespace client {
namespace {

using Lines = std::vector<std::string_view>;

constexpr size_t kContextLines = 3;

// A line of the whole difference. `sign` is ' ', '-' or '+'.
struct Row {
  char sign = ' ';
  std::string_view line;
};

// Each line keeps its newline.
Lines LinesOf(std::string_view text) {
  Lines lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

// Keeps the lines that `other` has too. So the diff of very different texts is not quadratic.
Lines AlsoIn(Lines lines, const Lines& other) {
  const absl::flat_hash_set<std::string_view> known(other.begin(), other.end());
  std::erase_if(lines, [&](std::string_view line) { return !known.contains(line); });
  return lines;
}

std::vector<Row> RowsOf(const Lines& before, const Lines& after) {
  dtl::Diff<std::string_view, Lines> diff(AlsoIn(before, after), AlsoIn(after, before));
  diff.compose();
  std::vector<Row> rows;
  auto old_line = before.begin();
  auto new_line = after.begin();
  for (const std::string_view common : diff.getLcsVec()) {
    while (*old_line != common) rows.push_back({'-', *old_line++});
    while (*new_line != common) rows.push_back({'+', *new_line++});
    rows.push_back({' ', common});
    ++old_line;
    ++new_line;
  }
  while (old_line != before.end()) rows.push_back({'-', *old_line++});
  while (new_line != after.end()) rows.push_back({'+', *new_line++});
  return rows;
}

std::string Hunks(const std::vector<Row>& rows) {
  std::string hunks;
  // The lines of both sides before row `counted`.
  size_t counted = 0;
  size_t old_lines = 0;
  size_t new_lines = 0;
  const auto count_to = [&](size_t end) {
    for (; counted < end; ++counted) {
      old_lines += rows[counted].sign != '+' ? 1 : 0;
      new_lines += rows[counted].sign != '-' ? 1 : 0;
    }
  };
  const auto span = [](size_t from, size_t to) {
    return absl::StrCat(from + (to > from ? 1 : 0),
                        to == from + 1 ? "" : absl::StrCat(",", to - from));
  };
  for (size_t at = 0; at < rows.size(); ++at) {
    if (rows[at].sign == ' ') continue;
    const size_t begin = at - std::min(at, kContextLines);
    for (size_t next = at; next < rows.size() && next <= at + 2 * kContextLines + 1; ++next) {
      if (rows[next].sign != ' ') at = next;
    }
    const size_t end = std::min(rows.size(), at + kContextLines + 1);
    count_to(begin);
    const auto [old_from, new_from] = std::pair(old_lines, new_lines);
    count_to(end);
    absl::StrAppend(&hunks, "@@ -", span(old_from, old_lines), " +", span(new_from, new_lines),
                    " @@\n");
    for (size_t row = begin; row < end; ++row) {
      (hunks += rows[row].sign) += rows[row].line;
      if (!hunks.ends_with('\n')) hunks += "\n\\ No newline at end of file\n";
    }
  }
  return hunks;
}

std::string PathOf(char side, std::string_view name, bool exists) {
  if (!exists) return "/dev/null";
  const std::string path =
      std::string(1, side).append(name.starts_with('/') ? "" : "/").append(name);
  const bool is_plain =
      path.find_first_of(" \"\\") == std::string::npos && base::Printable(path) == path;
  return is_plain ? path : GoQuoted(path);
}

bool IsText(std::string_view value) { return !value.contains('\0') && base::IsUtf8(value); }

}  // namespace

std::string UnifiedDiff(std::string_view name, std::optional<std::string_view> before,
                        std::optional<std::string_view> after, DiffShows shows) {
  const std::string old_path = PathOf('a', name, before.has_value());
  const std::string new_path = PathOf('b', name, after.has_value());
  if (shows == DiffShows::kNothing || age::IsSealed(before.value_or("")) ||
      age::IsSealed(after.value_or(""))) {
    return absl::StrCat("Secrets ", old_path, " and ", new_path, " differ\n");
  }
  if (!IsText(before.value_or("")) || !IsText(after.value_or(""))) {
    return absl::StrCat("Binary files ", old_path, " and ", new_path, " differ\n");
  }
  const Lines old_lines = LinesOf(before.value_or(""));
  const Lines new_lines = LinesOf(after.value_or(""));
  std::vector<Row> rows = RowsOf(old_lines, new_lines);
  const auto hunks = [&] {
    return absl::StrCat("--- ", old_path, "\n+++ ", new_path, "\n", Hunks(rows));
  };
  if (shows == DiffShows::kAll) return hunks();
  const std::vector<std::string> old_masked = MaskedLines(name, old_lines);
  const std::vector<std::string> new_masked = MaskedLines(name, new_lines);
  auto old_line = old_masked.begin();
  auto new_line = new_masked.begin();
  for (Row& row : rows) {
    if (row.sign != '+') row.line = *old_line++;
    if (row.sign != '-') row.line = *new_line++;
  }
  return hunks();
}

std::string ForTerminal(const std::string& diff) {
  std::string shown;
  for (std::string_view rest = diff; !rest.empty();) {
    const size_t end = rest.find_first_of("\t\n");
    (shown += base::Printable(rest.substr(0, end))) += rest[end];
    rest.remove_prefix(end + 1);
  }
  return shown;
}

}  // namespace client

// SPDX-License-Identifier: Apache-2.0
//
// Checks that docs/ lists all present flags and errors, and no others.

#include <fstream>
#include <iterator>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gtest/gtest.h"
#include "server/config/flags.h"
#include "server/replica/errors.h"
#include "store/format/errors.h"

namespace server {
namespace {

std::vector<std::string> LinesOf(const std::string& path) {
  std::ifstream file(path);
  EXPECT_TRUE(file.good()) << path;
  std::string all((std::istreambuf_iterator<char>(file)), {});
  return absl::StrSplit(all, '\n');
}

// Turns "  --name <takes>  (default: text)" into a row of the table: | `--name` | takes | text |
std::set<std::string> FlagsOfHelp() {
  std::set<std::string> rows;
  const std::vector<std::string> lines = absl::StrSplit(HelpText(), '\n');
  for (const std::string& line : lines) {
    const size_t takes = line.find(" <");
    const size_t text = line.find(">  (default: ");
    if (line.rfind("  --", 0) != 0 || takes == std::string::npos || text == std::string::npos) {
      continue;
    }
    const size_t value = text + std::string_view(">  (default: ").size();
    std::string kind = line.substr(takes + 2, text - takes - 2);
    // A bar would end the table cell, so it is escaped.
    for (size_t at = 0; (at = kind.find('|', at)) != std::string::npos; at += 2) {
      kind.insert(at, 1, '\\');
    }
    rows.insert(absl::StrCat("| `", line.substr(2, takes - 2), "` | ", kind, " | ",
                             line.substr(value, line.size() - value - 1), " |"));
  }
  return rows;
}

TEST(DocsTest, EveryFlagIsDocumented) {
  std::set<std::string> listed;
  for (const std::string& line : LinesOf("docs/operations/flags.md")) {
    if (line.rfind("| `--", 0) == 0) listed.insert(line);
  }
  const std::set<std::string> flags = FlagsOfHelp();
  EXPECT_GT(flags.size(), 20u);
  for (const std::string& row : flags) {
    EXPECT_TRUE(listed.contains(row)) << "docs/operations/flags.md lacks the line\n" << row;
  }
  for (const std::string& row : listed) {
    EXPECT_TRUE(flags.contains(row)) << "--help lacks this line of docs/operations/flags.md\n"
                                     << row;
  }
}

TEST(DocsTest, EveryErrorIsDocumented) {
  std::set<std::string> listed;
  for (const std::string& line : LinesOf("docs/api/errors.md")) {
    if (line.rfind("| `", 0) == 0) listed.insert(line);
  }
  std::set<std::string> errors;
  const auto add = [&](const absl::Status& status) {
    errors.insert(absl::StrCat("| `", std::string(status.message()), "` | ",
                               static_cast<int>(status.code()), " |"));
  };
  for (int i = 0; i < kWireErrorCount; ++i) add(ErrorStatus(static_cast<WireError>(i)));
  // Clients get these errors of the store as they are.
  for (int i = static_cast<int>(store::Error::kUserEmpty); i < store::kErrorCount; ++i) {
    add(store::ErrorStatus(static_cast<store::Error>(i)));
  }
  for (const std::string& row : errors) {
    EXPECT_TRUE(listed.contains(row)) << "docs/api/errors.md lacks the line\n" << row;
  }
  for (const std::string& row : listed) {
    EXPECT_TRUE(errors.contains(row)) << "the server lacks this line of docs/api/errors.md\n"
                                      << row;
  }
}

}  // namespace
}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include <iostream>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/command_line/caution.h"
#include "client/ctl/commands.h"
#include "client/ctl/json.h"
#include "client/ctl/progress.h"
#include "client/ctl/table.h"

namespace client {
namespace {

struct SearchArguments {
  std::string text;
  std::string prefix;
  bool names = false;
  bool values = false;
  bool ignore_case = false;
  int limit = 100;
  std::string page;
};

using datum::config::SearchRequest;
using datum::config::SearchResponse;

absl::StatusOr<SearchResponse> FindHits(const Client& client, const SearchArguments& wanted) {
  SearchRequest request;
  request.set_prefix(wanted.prefix);
  request.set_text(wanted.text);
  if (wanted.names) request.set_scope(SearchRequest::ONLY_NAMES);
  if (wanted.values) request.set_scope(SearchRequest::ONLY_VALUES);
  request.set_ignore_case(wanted.ignore_case);
  request.set_page(wanted.page);
  SearchResponse all;
  LateProgress progress("Searched", 0, "keys");
  do {
    request.set_limit(wanted.limit - all.hits_size());
    ASSIGN_OR_RETURN(const SearchResponse page, client.Search(request));
    const int64_t searched = all.keys_searched() + page.keys_searched();
    all.MergeFrom(page);
    all.set_keys_searched(searched);
    all.set_next(page.next());
    request.set_page(page.next());
    progress.Add(static_cast<uint64_t>(page.keys_searched()));
  } while (!all.next().empty() && all.hits_size() < wanted.limit);
  return all;
}

Exit RunSearch(Command* command, const SearchArguments& wanted) {
  ASSIGN_OR_RETURN(const auto found, FindHits(*command->client, wanted));
  if (found.keys_searched() == 0) {
    const Surprises unused = IfUnused(*command->client, wanted.prefix);
    RETURN_IF_ERROR(Confirm(command->arguments, unused, Asks::kNever));
  }
  const OutputFormat format = command->arguments.format;
  Rows rows;
  for (const datum::config::Hit& hit : found.hits()) {
    const std::string line = hit.line() == 0 ? "" : absl::StrCat(hit.line());
    rows.push_back({hit.key(), absl::StrCat(hit.mod_revision()), line, hit.excerpt()});
    if (format != OutputFormat::kSimple) continue;
    const std::string place = line.empty() ? "" : absl::StrCat(":", line, ": ", hit.excerpt());
    std::cout << base::Printable(hit.key() + place) << "\n";
  }
  if (format == OutputFormat::kJson) std::cout << GoJson(found) << "\n";
  if (format == OutputFormat::kTable)
    PrintTable({"KEY", "REVISION", "LINE", "TEXT"}, rows, &std::cout);
  if (!found.next().empty()) {
    std::cerr << "There may be more keys. --limit=N shows more, and --page="
              << absl::WebSafeBase64Escape(found.next()) << " continues here.\n";
  }
  return kDone;
}

}  // namespace

void AddSearch(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<SearchArguments>();
  CLI::App* const app =
      AddVerb(parent, "search", "Finds a text in names and values. Only for Datum",
              {With(RunSearch, wanted), kNoFields | kCautious}, arguments);
  app->add_option("text", wanted->text, "the text. It is no pattern")->required();
  app->add_option("--prefix", wanted->prefix, "only keys with this prefix");
  CLI::Option* const names = app->add_flag("--names", wanted->names, "search only the names");
  app->add_flag("--values", wanted->values, "search only the values")->excludes(names);
  app->add_flag("-i,--ignore-case", wanted->ignore_case, "take A to Z for a to z");
  AddPaging(app, "keys", &wanted->limit, &wanted->page);
  AddNote(app, "Prints each key that you may read, with the first line that has the text.");
  AddExamples(app, {"search db1.example.com --prefix /shop/"});
}

}  // namespace client

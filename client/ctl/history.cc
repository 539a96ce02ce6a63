// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/age/sealed.h"
#include "base/status.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/past.h"
#include "client/ctl/history.h"
#include "client/ctl/json.h"
#include "client/ctl/table.h"
#include "client/ctl/text.h"
#include "client/request.h"

namespace client {
namespace {

using datum::config::Change;
using datum::config::HistoryResponse;

// etcd does not know when and by whom a value was written. Datum does not know it for values from
// before it stored this, and for those of restored backups.
constexpr char kNotKnown[] = "-";

std::string TimeOf(const Change& datum) {
  if (datum.written_at_ms() == 0) return kNotKnown;
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(datum.written_at_ms()),
                          absl::UTCTimeZone());
}

// It shares the cell of the user, because the message is the client's text and could imitate it.
std::string WritersOf(const Change& change) {
  std::string user = change.written_by().empty() ? kNotKnown : change.written_by();
  const datum::config::Review& review = change.review();
  if (!change.has_review()) return user;
  // A comma would end the cell.
  if (review.proposal() == 0) {
    return absl::StrCat(user, " (bypassed the review: ",
                        absl::StrReplaceAll(review.bypass_reason(), {{",", ";"}}), ")");
  }
  absl::StrAppend(&user, " (proposal ", review.proposal());
  if (!review.approvers().empty())
    absl::StrAppend(&user, " approved by ", absl::StrJoin(review.approvers(), " and "));
  if (!review.stages().empty()) {
    absl::StrAppend(&user, "; stages ", absl::StrJoin(review.stages(), " then "), "; bake time ",
                    absl::FormatDuration(absl::Milliseconds(review.bake_ms())), "; tried by ",
                    review.canaries());
  }
  if (review.promoted_stages() > 0)
    absl::StrAppend(&user, "; ", review.promoted_stages(), " promoted early");
  return user + ")";
}

// Scripts read these cells by their place, so the key and the message come last.
void PrintRows(const HistoryResponse& history, const Arguments& arguments) {
  const HistoryArguments& wanted = arguments.history;
  const bool is_table = arguments.format == OutputFormat::kTable;
  std::vector<const Change*> changes;
  for (const auto* list : {&history.changes(), &history.compacted_reviews()})
    changes.insert(changes.end(), list->pointer_begin(), list->pointer_end());
  const bool has_message =
      std::ranges::any_of(changes, [](const Change* change) { return !change->message().empty(); });
  Rows rows;
  for (const Change* one : changes) {
    const Change& change = *one;
    const bool is_compacted = std::ssize(rows) >= history.changes_size();
    rows.push_back({absl::StrCat(change.mod_revision()), absl::StrCat(change.version()),
                    TimeOf(change), WritersOf(change), absl::StrCat(absl::Hex(change.lease())),
                    change.deleted() ? "deleted"
                    : is_compacted   ? "compacted"
                                     : absl::StrCat(change.value_size())});
    std::vector<std::string>& row = rows.back();
    std::string value = arguments.hex ? HexEscaped(change.value()) : GoQuoted(change.value());
    if (age::IsSealed(change.value())) value = "sealed";
    if (wanted.values) row.push_back(change.deleted() || is_compacted ? kNotKnown : value);
    if (wanted.prefix) row.push_back(change.key());
    if (is_table ? has_message : !change.message().empty()) row.push_back(change.message());
  }
  if (!is_table) return PrintLines(rows, &std::cout);
  std::vector<std::string> titles = {"REVISION", "VERSION", "TIME", "USER", "LEASE", "VALUE SIZE"};
  if (wanted.values) titles.push_back("VALUE");
  if (wanted.prefix) titles.push_back("KEY");
  if (has_message) titles.push_back("MESSAGE");
  PrintTable(titles, rows, &std::cout);
}

// JSON and fields have the shape of a response to `get`.
void Print(const HistoryResponse& history, bool more, Command* command) {
  const OutputFormat format = command->arguments.format;
  if (format == OutputFormat::kJson) {
    const auto add = [](std::string* json, const Change& change) { *json += GoJson(change); };
    std::cout << R"({"header":)" << GoJson(history.header()) << R"(,"kvs":[)"
              << absl::StrJoin(history.changes(), ",", add) << "]"
              << (more ? R"(,"more":true)" : "") << R"(,"count":)" << history.changes_size();
    if (!history.compacted_reviews().empty())
      std::cout << R"(,"compacted_reviews":[)"
                << absl::StrJoin(history.compacted_reviews(), ",", add) << "]";
    if (!history.next().empty()) {
      std::cout << R"(,"page":")" << absl::WebSafeBase64Escape(history.next()) << "\"";
    }
    std::cout << "}\n";
  } else if (format == OutputFormat::kFields) {
    etcdserverpb::RangeResponse range;
    *range.mutable_header() = HeaderOf(history.header());
    for (const Change& change : history.changes()) *range.add_kvs() = KeyValueOf(change);
    range.set_more(more);
    range.set_count(range.kvs_size());
    command->printer->Get(range);
  } else {
    PrintRows(history, command->arguments);
  }
}

absl::StatusOr<HistoryResponse> ReadChanges(const Client& client, const HistoryArguments& wanted,
                                            bool with_values) {
  const etcdserverpb::RangeRequest range =
      wanted.prefix ? PrefixOf(wanted.key) : RangeOf(wanted.key);
  datum::config::HistoryRequest request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  request.mutable_at()->set_revision(std::max<int64_t>(wanted.revision, 0));
  if (wanted.at.has_value()) *request.mutable_at() = *wanted.at;
  request.set_with_values(with_values);
  request.set_page(wanted.page);
  HistoryResponse all;
  do {
    request.set_limit(wanted.limit - all.changes_size() - all.compacted_reviews_size());
    ASSIGN_OR_RETURN(const HistoryResponse page, client.History(request));
    all.MergeFrom(page);
    all.set_next(page.next());
    request.set_page(page.next());
  } while (!all.next().empty() && all.changes_size() + all.compacted_reviews_size() < wanted.limit);
  return all;
}

HistoryResponse ChangesOf(const etcdserverpb::RangeResponse& versions) {
  HistoryResponse history;
  // Both headers have the same fields.
  history.mutable_header()->ParseFromString(versions.header().SerializeAsString());
  for (const mvccpb::KeyValue& datum : versions.kvs()) {
    Change* const change = history.add_changes();
    change->set_key(datum.key());
    change->set_create_revision(datum.create_revision());
    change->set_mod_revision(datum.mod_revision());
    change->set_version(datum.version());
    change->set_value(datum.value());
    change->set_value_size(std::ssize(datum.value()));
    change->set_lease(datum.lease());
    change->set_written_at_ms(datum.written_at_ms());
    change->set_written_by(datum.written_by());
  }
  return history;
}

}  // namespace

absl::StatusOr<etcdserverpb::RangeResponse> ReadHistory(const Client& client,
                                                        const HistoryArguments& wanted) {
  etcdserverpb::RangeResponse history;
  etcdserverpb::RangeRequest request = RangeOf(wanted.key);
  request.set_revision(wanted.revision);
  request.set_with_writer(true);
  while (true) {
    auto response = client.Range(request);
    const bool first = history.kvs().empty();
    // The older versions are compacted.
    if (absl::IsOutOfRange(response.status()) && !first) break;
    if (!response.ok()) return response.status();
    if (first) *history.mutable_header() = response->header();
    if (response->kvs().empty()) break;
    const mvccpb::KeyValue& datum = *history.add_kvs() = std::move(*response->mutable_kvs(0));
    // Version 1 created the key.
    if (datum.version() <= 1) break;
    if (history.kvs_size() >= wanted.limit) {
      history.set_more(true);
      break;
    }
    request.set_revision(datum.mod_revision() - 1);
  }
  history.set_count(history.kvs_size());
  return history;
}

int RunHistory(Command* command) {
  const HistoryArguments& wanted = command->arguments.history;
  const OutputFormat format = command->arguments.format;
  const bool with_values =
      wanted.values || format == OutputFormat::kJson || format == OutputFormat::kFields;
  auto history = ReadChanges(*command->client, wanted, with_values);
  bool more = history.ok() && !history->next().empty();
  if (absl::IsUnimplemented(history.status()) && !wanted.prefix && !wanted.at.has_value()) {
    const auto versions = ReadHistory(*command->client, wanted);
    if (!versions.ok()) return Fail(versions.status(), kFailed);
    history = ChangesOf(*versions);
    more = versions->more();
  }
  if (!history.ok()) return Fail(history.status(), kFailed);
  if (history->changes().empty() && history->compacted_reviews().empty() && wanted.page.empty()) {
    return Fail(
        absl::NotFoundError(absl::StrCat(
            wanted.prefix ? "no change of a key with the prefix " : "no key ", GoQuoted(wanted.key),
            history->compact_revision() <= 0
                ? ""
                : absl::StrCat(" since the compaction at revision ", history->compact_revision()),
            wanted.prefix || !wanted.key.ends_with('/') ? ""
                                                        : ". --prefix shows the keys below it")),
        kFailed);
  }
  Print(*history, more, command);
  if (more) {
    const std::string flag =
        history->next().empty()
            ? absl::StrCat("--rev=", history->changes().rbegin()->mod_revision() - 1)
            : "--page=" + absl::WebSafeBase64Escape(history->next());
    std::cerr << "Older changes are left out. --limit=N shows more, and " << flag
              << " continues here.\n";
  }
  return kDone;
}

void AddHistory(CLI::App* parent, Arguments* arguments) {
  HistoryArguments* const history = &arguments->history;
  CLI::App* const app =
      AddVerb(parent, "history", "Lists the changes of a key or prefix", {RunHistory}, arguments);
  app->add_option("key", history->key, "the key")->required();
  app->add_flag("--prefix", history->prefix, "all keys with this prefix");
  AddPaging(app, "changes", &history->limit, &history->page);
  AddRevisionOrTime(app, "start", &history->revision, &history->at);
  app->add_flag("--values", history->values, "print the values too");
  AddNote(
      app,
      "Prints the revision, version, time, user, lease, value size and message of each change,\n"
      "newest first. The list ends at the last compaction, unless a retention rule keeps more.\n"
      "Of older changes with a review, it has all but the value.\n"
      "A time or user that is not known is \"-\".");
  AddExamples(app, {"history /shop/ --prefix --values"});
}

}  // namespace client

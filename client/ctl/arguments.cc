// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/arguments.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <map>
#include <sstream>
#include <utility>

#include "CLI/CLI.hpp"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/did_you_mean.h"
#include "client/ctl/command_line/completion.h"
#include "client/ctl/command_line/flag_values.h"
#include "client/ctl/commands.h"
#include "client/ctl/flags.h"

namespace client {
namespace {

constexpr char kFooter[] =
    "\"datumctl --help\" lists the global flags. They can come before or after the command.\n"
    "Exit codes: 0 success; 1 failure, with the reason on stderr; 2 wrong usage.";

void AddGet(CLI::App* app, GetArguments* get) {
  app->add_option("key", get->key, "the key, or the first key of a range")->required();
  AddGiven(app, "range_end", &get->range_end, &get->has_range_end,
           "the end of the range (exclusive)");
  app->add_option("--consistency", get->consistency, "l (linearizable) or s (serializable)")
      ->capture_default_str();
  app->add_option("--order", get->order, "ASCEND or DESCEND");
  app->add_option("--sort-by", get->sort_by,
                  "CREATE, KEY, MODIFY, VALUE or VERSION (default: KEY)");
  app->add_option("--limit", get->limit, "the maximum number of keys; 0: no limit")
      ->capture_default_str();
  app->add_flag("--prefix", get->prefix, "all keys with this prefix");
  app->add_flag("--from-key", get->from_key, "all keys greater than or equal to this key");
  AddRevisionOrTime(app, "read", &get->revision, &get->at);
  app->add_flag("--keys-only", get->keys_only, "print only the keys");
  app->add_flag("--count-only", get->count_only,
                "print only the number of keys; needs -w fields or -w json");
  app->add_flag("--print-value-only", get->print_value_only,
                "print only the values; needs -w simple");
  app->add_flag("--with-writer", get->with_writer,
                "also print when and by whom each key was written. Only for Datum");
  app->add_option("--min-create-rev", get->min_create_revision,
                  "only keys with at least this create revision");
  app->add_option("--max-create-rev", get->max_create_revision,
                  "only keys with at most this create revision");
  app->add_option("--min-mod-rev", get->min_mod_revision,
                  "only keys with at least this modification revision");
  app->add_option("--max-mod-rev", get->max_mod_revision,
                  "only keys with at most this modification revision");
  AddExamples(app, {"get /shop/ --prefix", "get /shop/db.yaml --with-writer",
                    "get /shop/db.yaml --at '1h ago'"});
}

void AddPut(CLI::App* app, PutArguments* put) {
  app->add_option("key", put->key, "the key")->required();
  AddGiven(app, "value", &put->value, &put->has_value,
           "the value (default: all of stdin, which must not be empty)");
  app->add_option("--lease", put->lease, "attach the key to this lease (hexadecimal); 0: no lease")
      ->capture_default_str();
  app->add_flag("--prev-kv", put->prev_kv, "print the key and its value before the write");
  app->add_flag("--ignore-value", put->ignore_value, "keep the current value");
  app->add_flag("--ignore-lease", put->ignore_lease, "keep the current lease");
  AddNote(app, "Write -- before a value that begins with '-': datumctl put KEY -- VALUE");
}

void AddDelete(CLI::App* app, DeleteArguments* del) {
  app->add_option("key", del->key, "the key, or the first key of a range")->required();
  AddGiven(app, "range_end", &del->range_end, &del->has_range_end,
           "the end of the range (exclusive)");
  app->add_flag("--prefix", del->prefix, "all keys with this prefix");
  app->add_flag("--from-key", del->from_key, "all keys greater than or equal to this key");
  app->add_flag("--prev-kv", del->prev_kv, "print the deleted keys and their values");
  app->add_flag("--range", del->range, "delete a range at once, without a pause of 2 s for ctrl-C");
}

void AddGlobal(CLI::App* app, Arguments* arguments) {
  Options* options = &arguments->options;
  app->add_option("--endpoints", options->endpoints,
                  "the members to connect to, separated by commas")
      ->delimiter(',')
      // Without this, the words after "--endpoints a,b" would count as endpoints too.
      ->allow_extra_args(false)
      ->envname("ETCDCTL_ENDPOINTS")
      ->default_str("127.0.0.1:2379");
  static const std::map<std::string, OutputFormat> kFormats = {{"simple", OutputFormat::kSimple},
                                                               {"json", OutputFormat::kJson},
                                                               {"fields", OutputFormat::kFields},
                                                               {"table", OutputFormat::kTable}};
  app->add_option_function<std::string>(
         "-w,--write-out",
         [arguments](const std::string& name) {
           const auto found = kFormats.find(name);
           if (found == kFormats.end()) {
             throw CLI::ValidationError("--write-out",
                                        "'" + name + "' is not simple, json, fields or table");
           }
           arguments->format = found->second;
         },
         "simple, json, fields or table")
      ->envname("ETCDCTL_WRITE_OUT")
      ->default_str("simple");
  app->add_flag("--hex", arguments->hex, "print keys, values and ids in hexadecimal")
      ->envname("ETCDCTL_HEX");
  AddDuration(app, "--dial-timeout", &options->dial_timeout, "the time limit for a connection")
      ->envname("ETCDCTL_DIAL_TIMEOUT");
  AddDuration(app, "--command-timeout", &options->call_timeout, "the time limit for a request")
      ->envname("ETCDCTL_COMMAND_TIMEOUT");
  AddDuration(app, "--keepalive-time", &options->keepalive_time,
              "ping a connection that is silent for this time; 0: never", /*takes_zero=*/true);
  AddDuration(app, "--keepalive-timeout", &options->keepalive_timeout,
              "close a connection if a ping gets no response in this time");
  app->add_option("--max-request-bytes", options->request_bytes_max,
                  "the maximum size of a request")
      ->transform(SizeInBytes)
      ->capture_default_str();
  app->add_option("--max-recv-bytes", options->response_bytes_max, "the maximum size of a response")
      ->transform(SizeInBytes)
      ->capture_default_str();
  app->add_option("--cacert", options->tls.ca_file, "the CA that signed the members' certificates")
      ->envname("ETCDCTL_CACERT");
  app->add_option("--cert", options->tls.certificate_file, "this client's certificate")
      ->envname("ETCDCTL_CERT");
  app->add_option("--key", options->tls.key_file, "the key of this client's certificate")
      ->envname("ETCDCTL_KEY");
  app->add_flag("--insecure-skip-tls-verify", options->tls.skip_verify,
                "accept every server certificate")
      ->envname("ETCDCTL_INSECURE_SKIP_TLS_VERIFY");
  app->add_flag(
      "--insecure-transport", [options](int64_t insecure) { options->tls.wanted = insecure <= 0; },
      "connect without TLS, unless an endpoint begins with https://. This is the default");
  app->add_flag("--strict", arguments->strict,
                "Datum's own commands fail at a warning, unless --yes is given")
      ->envname("DATUMCTL_STRICT");
  AddUserFlags(app, arguments);
}


absl::Status BadUsage(const std::string& text) { return absl::InvalidArgumentError(text); }

template <typename Id>
absl::StatusOr<Id> ParseId(const std::string& hex, const char* kind) {
  Id id = 0;
  const char* end = hex.data() + hex.size();
  const auto [rest, failure] = std::from_chars(hex.data(), end, id, 16);
  if (failure == std::errc() && rest == end) return id;
  return BadUsage(absl::StrCat("'", hex, "' is not a ", kind, " id in hexadecimal"));
}

absl::StatusOr<bool> IsSerializable(const std::string& consistency) {
  if (consistency == "s") return true;
  if (consistency == "l") return false;
  return BadUsage(absl::StrCat("--consistency is '", consistency, "'; it must be l or s"));
}

absl::Status SetSort(const GetArguments& get, etcdserverpb::RangeRequest* request) {
  using etcdserverpb::RangeRequest;
  static const std::map<std::string, RangeRequest::SortOrder> kOrders = {
      {"", RangeRequest::NONE},
      {"ASCEND", RangeRequest::ASCEND},
      {"DESCEND", RangeRequest::DESCEND}};
  static const std::map<std::string, RangeRequest::SortTarget> kTargets = {
      {"", RangeRequest::KEY},          {"KEY", RangeRequest::KEY},
      {"CREATE", RangeRequest::CREATE}, {"MODIFY", RangeRequest::MOD},
      {"VALUE", RangeRequest::VALUE},   {"VERSION", RangeRequest::VERSION}};
  const auto order = kOrders.find(absl::AsciiStrToUpper(get.order));
  if (order == kOrders.end()) return BadUsage(absl::StrCat("bad sort order ", get.order));
  const auto target = kTargets.find(absl::AsciiStrToUpper(get.sort_by));
  if (target == kTargets.end()) return BadUsage(absl::StrCat("bad sort target ", get.sort_by));
  request->set_sort_target(target->second);
  // Like clientv3, does not ask for ascending order by key. Responses have that order anyway, and a
  // sort order would make the server read the whole range before it applies the limit.
  if (target->second == RangeRequest::KEY && order->second == RangeRequest::ASCEND) {
    request->set_sort_order(RangeRequest::NONE);
  } else {
    request->set_sort_order(order->second);
  }
  return absl::OkStatus();
}

// Sets the range for get and del.
template <typename GetOrDelete, typename Request>
absl::Status SetRange(const GetOrDelete& arguments, Request* request) {
  if (arguments.prefix && arguments.from_key) {
    return BadUsage("--prefix and --from-key cannot be given together");
  }
  if (arguments.has_range_end && (arguments.prefix || arguments.from_key)) {
    return BadUsage("range_end cannot be given together with --prefix or --from-key");
  }
  request->set_key(arguments.key);
  if (arguments.has_range_end) request->set_range_end(arguments.range_end);
  if (arguments.prefix || arguments.from_key) {
    if (arguments.key.empty()) request->set_key(std::string(kNoEnd));
    request->set_range_end(arguments.from_key || arguments.key.empty() ? std::string(kNoEnd)
                                                                       : PrefixEnd(arguments.key));
  }
  return absl::OkStatus();
}

// Why CLI11 did not accept a line. CLI11 itself reports a missing command or argument before an
// unknown one, and does not suggest another name.
std::string ReasonOf(const CLI::App& app, const CLI::ParseError& error) {
  const std::vector<std::string> unknown = app.remaining(/*recurse=*/true);
  if (unknown.empty()) return error.what();
  const std::string word = unknown.front();
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  std::vector<std::string> names;
  if (absl::StartsWith(word, "-")) {
    const std::string flag = word.substr(0, word.find('='));
    return absl::StrCat("unknown flag ", flag, base::DidYouMean(flag, LongFlagsOf(command)));
  }
  const auto any = [](const CLI::App* /*subcommand*/) { return true; };
  for (const CLI::App* each : command->get_subcommands(any)) names.push_back(each->get_name());
  if (names.empty()) {
    const CLI::Option* const prefix = command->get_option_no_throw("--prefix");
    const bool lacks_prefix =
        prefix != nullptr && prefix->get_items_expected_min() > 0 && prefix->empty();
    return absl::StrCat("unexpected argument ", word,
                        lacks_prefix ? "; write --prefix before a prefix" : "");
  }
  // The words of other stores and of the shell.
  static const base::Synonyms kSynonyms = {
      {"set", "put"},         {"write", "put"},       {"create", "put"}, {"update", "put"},
      {"cat", "get"},         {"read", "get"},        {"rm", "del"},     {"delete", "del"},
      {"remove", "del"},      {"list", "ls"},         {"keys", "ls"},    {"undo", "rollback"},
      {"backup", "snapshot"}, {"restore", "snapshot"}};
  return absl::StrCat("unknown command ", word, base::DidYouMean(word, names, kSynonyms));
}

ParsedLine BadLine(const std::string& why) {
  ParsedLine parsed;
  parsed.error = absl::StrCat("Error: ", why, "\nRun with --help for more information.\n");
  parsed.exit_code = 2;
  return parsed;
}


ParsedLine ParseWords(const std::vector<std::string>& line, bool allows_space = true) {
  ParsedLine parsed;
  // CLI11's callbacks use this pointer during parse().
  Arguments* arguments = &parsed.arguments;
  CLI::App app("Reads and writes a Datum or etcd cluster, with most commands and flags of etcdctl.",
               "datumctl");
  app.require_subcommand(1);
  app.footer(kFooter);
  AddGlobal(&app, arguments);
  AddCommands(&app, arguments);
  if (!line.empty() && line.front() == kCompleteWord) {
    parsed.out = Complete(app, {line.begin() + 1, line.end()});
    return parsed;
  }
  const absl::StatusOr<PairedLine> paired = PairFlagsWithValues(app, line, allows_space);
  if (!paired.ok()) return BadLine(std::string(paired.status().message()));
  arguments->connection_flags = paired->connection_flags;
  try {
    // CLI11 expects the arguments in reverse order.
    app.parse(std::vector<std::string>(paired->words.rbegin(), paired->words.rend()));
  } catch (const CLI::ParseError& error) {
    if (!paired->spaced_flag.empty()) return ParseWords(line, /*allows_space=*/false);
    if (app.get_subcommands().empty() && app.remaining() == std::vector<std::string>{"--version"})
      return ParseWords({"version"});
    if (error.get_exit_code() != 0) return BadLine(ReasonOf(app, error));
    std::ostringstream help;
    app.exit(error, help, help);
    parsed.out = help.str();
    return parsed;
  }
  for (const auto& [format, trait] : {std::pair(OutputFormat::kTable, kNoTable),
                                      {OutputFormat::kFields, kNoFields},
                                      {OutputFormat::kJson, kNoJson}}) {
    if (arguments->format == format && arguments->Has(trait))
      return BadLine(app["--write-out"]->results().back() + " not supported as output format");
  }
  absl::Status chosen = ChoosePassword(paired->global_flags, &arguments->login);
  chosen.Update(ChooseTokenFile(paired->global_flags, arguments));
  if (!chosen.ok()) return BadLine(std::string(chosen.message()));
  if (const std::string& flag = paired->spaced_flag; !flag.empty()) {
    parsed.error =
        absl::StrCat("Warning: the word after ", flag,
                     "= is taken as its value. For an empty value, write ", flag, " ''\n");
  }
  if (!paired->odd_message.empty()) {
    const std::string warning = "the message " + paired->odd_message + " looks like a flag";
    if (arguments->strict && !arguments->yes) return BadLine(warning);
    parsed.error = "Warning: " + warning + "\n";
  }
  arguments->has_call_timeout = app.count("--command-timeout") > 0;
  parsed.run = true;
  return parsed;
}

}  // namespace

void AddKeyVerbs(CLI::App* app, Arguments* arguments) {
  const auto add = [app, arguments](const std::string& name, const std::string& help,
                                    const Handler& handler) {
    return AddVerb(app, name, help, handler, arguments);
  };
  AddGet(add("get", "Reads a key or a range of keys", {kPlain, kNoTable, Verb::kGet}),
         &arguments->get);
  CLI::App* const put = add("put", "Writes a key", {kPlain, kNoTable, Verb::kPut});
  AddPut(put, &arguments->put);
  CLI::App* const del =
      add("del", "Deletes a key or a range of keys", {kPlain, kNoTable, Verb::kDelete});
  AddDelete(del, &arguments->del);
  for (CLI::App* const write : {put, del}) AddReviewFlags(write, &arguments->keys);
  CLI::App* txn =
      add("txn", "Runs a transaction that is read from stdin", {kPlain, kNoTable, Verb::kTxn});
  txn->add_flag("-i,--interactive", arguments->txn_interactive, "print what to enter next");
  AddNote(
      txn,
      "The input has three lists, each followed by an empty line: comparisons, requests to run\n"
      "if all comparisons are true, and requests to run otherwise. For example:\n\n"
      "  mod(\"key1\") > \"0\"\n\n  put key1 \"overwritten\"\n\n  put key1 \"created\"\n\n"
      "A comparison is TARGET(\"KEY\") RELATION \"OPERAND\". TARGET is version, create, mod,\n"
      "value or lease. RELATION is =, !=, > or <. The requests are get, put and del.");
  CLI::App* compaction =
      add("compaction", "Deletes the history before a revision", {kPlain, 0, Verb::kCompaction});
  compaction->alias("compact");
  compaction
      ->add_option("revision", arguments->compaction_revision,
                   "the oldest revision that stays readable")
      ->required();
  compaction->add_flag("--physical", arguments->compaction_physical,
                       "wait until the space is freed");
}

ParsedLine ParseCommandLine(const std::vector<std::string>& line) {
  // For watch and lock, the words after "--" are a command to run. For all other verbs they are
  // arguments that may begin with '-'. The words before "--" tell which verb it is.
  const auto separator = std::find(line.begin(), line.end(), "--");
  if (separator != line.end() && line.front() != kCompleteWord) {
    ParsedLine parsed = ParseWords({line.begin(), separator});
    const Verb verb = parsed.arguments.verb;
    if (parsed.run && (verb == Verb::kWatch || verb == Verb::kLock)) {
      if (separator + 1 == line.end()) return BadLine("there is no command after --");
      std::vector<std::string>& command = parsed.arguments.command;
      command.insert(command.end(), separator + 1, line.end());
      return parsed;
    }
  }
  return ParseWords(line);
}

absl::StatusOr<etcdserverpb::RequestOp> ParseTxnOperation(const std::vector<std::string>& words) {
  Arguments arguments;
  CLI::App app;
  app.require_subcommand(1);
  CLI::App* put = app.add_subcommand("put");
  CLI::App* get = app.add_subcommand("get");
  CLI::App* del = app.add_subcommand("del");
  AddPut(put, &arguments.put);
  AddGet(get, &arguments.get);
  AddDelete(del, &arguments.del);
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const CLI::ParseError& error) {
    return BadUsage(ReasonOf(app, error));
  }
  etcdserverpb::RequestOp op;
  if (put->parsed()) {
    if (!arguments.put.has_value && !arguments.put.ignore_value)
      return BadUsage("put needs a value");
    absl::StatusOr<etcdserverpb::PutRequest> request = RequestOf(arguments.put, "");
    if (!request.ok()) return request.status();
    *op.mutable_request_put() = *std::move(request);
  } else if (get->parsed()) {
    if (arguments.get.at.has_value())
      return BadUsage("in a txn, get takes only --rev with a number");
    absl::StatusOr<etcdserverpb::RangeRequest> request = RequestOf(arguments.get);
    if (!request.ok()) return request.status();
    *op.mutable_request_range() = *std::move(request);
  } else {
    absl::StatusOr<etcdserverpb::DeleteRangeRequest> request = RequestOf(arguments.del);
    if (!request.ok()) return request.status();
    *op.mutable_request_delete_range() = *std::move(request);
  }
  return op;
}

absl::StatusOr<etcdserverpb::RangeRequest> RequestOf(const GetArguments& get) {
  if (get.keys_only && get.count_only) {
    return BadUsage("--keys-only and --count-only cannot be given together");
  }
  if (get.max_create_revision > 0 && get.min_create_revision > get.max_create_revision) {
    return BadUsage("--min-create-rev is greater than --max-create-rev");
  }
  if (get.max_mod_revision > 0 && get.min_mod_revision > get.max_mod_revision) {
    return BadUsage("--min-mod-rev is greater than --max-mod-rev");
  }
  etcdserverpb::RangeRequest request;
  const absl::StatusOr<bool> serializable = IsSerializable(get.consistency);
  if (!serializable.ok()) return serializable.status();
  request.set_serializable(*serializable);
  absl::Status status = SetRange(get, &request);
  if (status.ok()) status = SetSort(get, &request);
  if (!status.ok()) return status;
  request.set_limit(get.limit);
  request.set_revision(std::max<int64_t>(get.revision, 0));
  request.set_keys_only(get.keys_only);
  request.set_count_only(get.count_only);
  request.set_with_writer(get.with_writer);
  request.set_min_create_revision(get.min_create_revision);
  request.set_max_create_revision(get.max_create_revision);
  request.set_min_mod_revision(get.min_mod_revision);
  request.set_max_mod_revision(get.max_mod_revision);
  return request;
}

absl::StatusOr<etcdserverpb::PutRequest> RequestOf(const PutArguments& put,
                                                   const std::string& stdin_value) {
  if (put.ignore_value && put.has_value)
    return BadUsage("a value cannot be given together with --ignore-value");
  // Like etcdctl, refuses an empty stdin. A program that fails before the pipe must not empty a
  // key.
  if (!put.ignore_value && !put.has_value && stdin_value.empty()) {
    return BadUsage("put command needs 1 argument and input from stdin or 2 arguments");
  }
  const absl::StatusOr<int64_t> lease = ParseLeaseId(put.lease);
  if (!lease.ok()) return lease.status();
  etcdserverpb::PutRequest request;
  request.set_key(put.key);
  if (!put.ignore_value) request.set_value(put.has_value ? put.value : stdin_value);
  request.set_lease(*lease);
  request.set_prev_kv(put.prev_kv);
  request.set_ignore_value(put.ignore_value);
  request.set_ignore_lease(put.ignore_lease);
  return request;
}

absl::StatusOr<etcdserverpb::DeleteRangeRequest> RequestOf(const DeleteArguments& del) {
  etcdserverpb::DeleteRangeRequest request;
  const absl::Status status = SetRange(del, &request);
  if (!status.ok()) return status;
  request.set_prev_kv(del.prev_kv);
  return request;
}

absl::StatusOr<etcdserverpb::WatchCreateRequest> RequestOf(const WatchArguments& watch) {
  if (!watch.has_key) return BadUsage("watch: the key is missing");
  etcdserverpb::WatchCreateRequest request;
  const absl::Status status = SetRange(watch, &request);
  if (!status.ok()) return status;
  request.set_start_revision(watch.revision);
  request.set_prev_kv(watch.prev_kv);
  request.set_progress_notify(watch.progress_notify);
  return request;
}

absl::StatusOr<WatchLine> ParseWatchLine(const std::vector<std::string>& words) {
  WatchLine line;
  const auto separator = std::find(words.begin(), words.end(), "--");
  if (separator != words.end()) {
    line.command.assign(separator + 1, words.end());
    if (line.command.empty()) return BadUsage("there is no command after --");
  }
  CLI::App app;
  app.require_subcommand(1);
  AddWatchFlags(app.add_subcommand("watch"), &line.watch);
  try {
    app.parse(std::vector<std::string>(std::reverse_iterator(separator), words.rend()));
  } catch (const CLI::ParseError& error) {
    return BadUsage(ReasonOf(app, error));
  }
  return line;
}

absl::StatusOr<int64_t> ParseLeaseId(const std::string& hex) {
  return ParseId<int64_t>(hex, "lease");
}

absl::StatusOr<uint64_t> ParseMemberId(const std::string& hex) {
  return ParseId<uint64_t>(hex, "member");
}

}  // namespace client

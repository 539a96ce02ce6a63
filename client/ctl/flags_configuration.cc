// SPDX-License-Identifier: Apache-2.0

#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "client/ctl/flags.h"
#include "server/moments/when.h"

namespace client {
namespace {

constexpr char kWhenNote[] =
    "WHEN is a revision, a time such as \"10m ago\" or \"2d ago\", or a date and time such as\n"
    "\"2026-03-01 14:30\" (local) or 2026-03-01T14:30:00Z.";
constexpr char kFolderNote[] =
    "The key of a file is the prefix, a slash if the prefix has none at its end, and the file's\n"
    "path in the folder. Folders named .git are left out, and so is what a file .datumignore\n"
    "names. Patterns are as in .gitignore.";

template <typename Value>
Value OrThrow(const std::string& flag, absl::StatusOr<Value> parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(flag, std::string(parsed.status().message()));
  return *std::move(parsed);
}

CLI::Option* AddWhen(CLI::App* app, const std::string& names, std::optional<Moment>* when,
                     const std::string& help) {
  const auto parse = [names, when](const std::string& text) {
    *when = OrThrow(names, server::ParseLocalMoment(text));
  };
  return app->add_option_function<std::string>(names, parse, help)->type_name("WHEN");
}

// CLI11 would take an empty text for no value.
CLI::Option* AddText(CLI::App* app, const std::string& name, std::optional<std::string>* text,
                     const std::string& help) {
  return app->add_option_function<std::string>(
      name, [text](const std::string& given) { *text = given; }, help);
}

void AddPaging(CLI::App* app, const std::string& what, int* limit, std::string* page) {
  app->add_option("--limit", *limit, "the maximum number of " + what)
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  const auto decode = [page](const std::string& text) {
    if (!absl::WebSafeBase64Unescape(text, page)) {
      throw CLI::ValidationError("--page", "it is not what an earlier run has printed");
    }
  };
  app->add_option_function<std::string>("--page", decode,
                                        "continue where an earlier run has ended");
}

void AddWriteFlags(CLI::App* app, PrefixArguments* keys) {
  AddReviewFlags(app, keys);
  app->add_flag("--dry-run", keys->dry_run, "only print the plan");
}

void AddPatterns(CLI::App* app, const std::string& name, std::vector<std::string>* patterns,
                 const std::string& help) {
  // As a list, CLI11 would split "[a,b]", and take the words that follow.
  app->add_option(name)
      ->description(help + "; can be repeated")
      ->type_name("PATTERN")
      ->take_all()
      ->each([patterns](const std::string& pattern) { patterns->push_back(pattern); });
}

void AddWaitFlags(CLI::App* app, PrefixArguments* keys) {
  app->add_flag("--wait", keys->wait,
                "end when all connected applications have accepted the change, or else fail");
  AddDuration(app, "--wait-timeout", &keys->wait_timeout, "the time limit of --wait")
      ->each([keys](const std::string& /*text*/) { keys->wait = true; });
  app->add_flag("--rollback-on-refusal", keys->rollback_on_refusal,
                "wait, and undo the change if an application refuses it");
  app->get_option("--propose")->excludes("--wait", "--wait-timeout", "--rollback-on-refusal");
}

void AddHistory(CLI::App* app, HistoryArguments* history) {
  app->add_option("key", history->key, "the key")->required();
  app->add_flag("--prefix", history->prefix, "all keys with this prefix");
  AddPaging(app, "changes", &history->limit, &history->page);
  AddRevisionOrTime(app, "start", &history->revision, &history->at);
  app->add_flag("--values", history->values, "print the values too");
  AddNote(
      app,
      "Prints the revision, version, time, user, lease, value size and message of each change,\n"
      "newest first. The list ends at the last compaction, unless a retention rule keeps more.\n"
      "A time or user that is not known is \"-\".");
}

void AddApply(CLI::App* app, PrefixArguments* keys) {
  AddText(app, "folder", &keys->folder, "the folder with the files")->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  app->add_flag("--prune", keys->prune, "delete the keys of the prefix that have no file");
  AddWriteFlags(app, keys);
  app->add_flag("--no-check", keys->no_check, "do not check the syntax of .json, .yaml and .yml");
  AddPatterns(app, "--no-check-for", &keys->unchecked, "do not check the syntax of these files");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these files and their keys alone");
  AddWaitFlags(app, keys);
  AddNote(app, kFolderNote);
}

void AddRollback(CLI::App* app, PrefixArguments* keys) {
  AddText(app, "prefix", &keys->prefix, "the prefix of the keys")->required();
  CLI::Option* const to = AddWhen(app, "--to", &keys->to, "the moment to go back to");
  app->add_option("--undo", keys->undo, "in place of --to: take back only this revision's changes")
      ->check(CLI::PositiveNumber)
      ->excludes(to);
  AddWriteFlags(app, keys);
  AddWaitFlags(app, keys);
  app->add_flag("--without-lease", keys->without_lease,
                "restore keys whose lease has ended, as keys without a lease");
  app->add_flag("--partial", keys->partial,
                "go on if the old state of some keys is not retained, and leave them as they are");
  AddNote(app, kWhenNote);
}

void AddCopy(CLI::App* app, PrefixArguments* keys) {
  app->add_option("source", keys->source, "the prefix to read, such as /staging/")->required();
  AddText(app, "target", &keys->prefix, "the prefix to write, such as /production/")->required();
  app->add_flag("--prune", keys->prune, "delete the keys of the target that the source lacks");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these keys alone");
  AddWriteFlags(app, keys);
  AddWaitFlags(app, keys);
  AddNote(app,
          "Both prefixes get a slash if they have none at their end. Keys with a lease are left "
          "alone.");
}

void AddExport(CLI::App* app, PrefixArguments* keys) {
  AddText(app, "folder", &keys->folder, "the folder for the files")->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  AddWhen(app, "--at", &keys->from, "export the keys as they were then");
  AddNote(app,
          "Replaces files with the same names, and leaves all others. Keys that cannot be file\n"
          "names are reported, and the exit code is 1.");
}

void AddDiff(CLI::App* app, PrefixArguments* keys) {
  AddText(app, "folder", &keys->folder, "a folder. Without --prefix, this is the prefix");
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys");
  AddWhen(app, "--from,--at", &keys->from, "the old side (with a folder, default: now)");
  AddWhen(app, "--to", &keys->to, "the new side (default: the folder, or now)");
  AddPatterns(app, "--exclude", &keys->excluded, "leave these files and their keys out");
  app->add_flag("--exit-code", keys->exit_code, "exit with 3 if there is a difference");
  AddNote(app, std::string("  datumctl diff /app/ --from \"1h ago\"\n"
                           "  datumctl diff ./config --prefix /app/\n\n") +
                   kWhenNote);
}

void AddSync(CLI::App* app, PrefixArguments* keys, SyncArguments* sync) {
  AddText(app, "folder", &keys->folder, "becomes a link to the files. It must be new or empty")
      ->required();
  AddText(app, "--prefix", &keys->prefix, "the prefix of the keys")->required();
  app->add_option("--check", sync->check, "a shell command that must accept the new files");
  app->add_option("--reload", sync->reload, "a shell command that runs after each switch");
  AddDuration(app, "--exec-timeout", &sync->timeout, "the time limit of each of these commands");
  app->add_option("--name", sync->name, "the name in reports (default: sync@HOST)");
  app->add_flag("--once", sync->once, "end after the present revision");
  AddNote(app,
          "Both commands get the folder with the new files in DATUM_DIR, and their revision in\n"
          "DATUM_REVISION. If one fails, the last good files stay, and its output is reported.");
}

void AddSearch(CLI::App* app, SearchArguments* search) {
  app->add_option("text", search->text, "the text. It is no pattern")->required();
  app->add_option("--prefix", search->prefix, "only keys with this prefix");
  CLI::Option* const names = app->add_flag("--names", search->names, "search only the names");
  app->add_flag("--values", search->values, "search only the values")->excludes(names);
  app->add_flag("-i,--ignore-case", search->ignore_case, "take A to Z for a to z");
  AddPaging(app, "keys", &search->limit, &search->page);
  AddNote(app, "Prints each key that you may read, with the first line that has the text.");
}

void AddRetention(CLI::App* app, Arguments* arguments) {
  RetentionArguments* const retention = &arguments->retention;
  CLI::App* group = AddGroup(app, "retention", "Keeps history past compactions. Only for Datum");
  CLI::App* set = AddCautiousVerb(group, "set", "Adds a rule, or replaces the one with this prefix",
                                  Verb::kRetentionSet, arguments);
  set->add_option("prefix", retention->key, "the prefix of the keys")->required();
  set->add_option("--versions", retention->versions, "keep so many newest values of each key")
      ->check(CLI::PositiveNumber);
  const auto parse_age = [retention](const std::string& text) {
    retention->age = OrThrow("--age", server::ParseAge(text));
  };
  set->add_option_function<std::string>("--age", parse_age,
                                        "keep a value so long after it was replaced, such as 30d")
      ->type_name("DURATION");
  AddNote(set,
          "With both flags, a version stays while either one keeps it. A deleted key loses all\n"
          "versions after --age. A key follows the rule with the longest prefix.");
  CLI::App* remove =
      AddCautiousVerb(group, "remove", "Removes a rule, and the history that only it keeps",
                      Verb::kRetentionRemove, arguments);
  remove->add_option("prefix", retention->key, "the prefix of the rule")->required();
  AddVerb(group, "list", "Lists the rules", Verb::kRetentionList, arguments);
  CLI::App* purge =
      AddCautiousVerb(group, "purge", "Drops the old versions of a key, such as a leaked secret",
                      Verb::kRetentionPurge, arguments);
  purge->add_option("key", retention->key, "the key")->required();
  purge->add_flag("--prefix", retention->prefix, "all keys with this prefix");
  purge->add_flag("--compact", retention->compact,
                  "first compact the whole store, because only compacted versions can be dropped");
}

// An unset variable in a script must not mean all.
CLI::Option* AddNacosName(CLI::App* app, const std::string& flag, std::string* name,
                          const std::string& help) {
  return app->add_option(flag, *name, help)->check([](const std::string& text) {
    return text.empty() ? "it must not be empty" : "";
  });
}

void AddNacosRights(CLI::App* group, Arguments* arguments) {
  NacosArguments* const nacos = &arguments->nacos;
  CLI::App* const grant = AddVerb(
      group, "grant", "Gives a role a right on a namespace, group, configuration or service",
      Verb::kNacosGrant, arguments);
  CLI::App* const revoke = AddVerb(group, "revoke", "Takes back the grant with the same flags",
                                   Verb::kNacosRevoke, arguments);
  for (CLI::App* const verb : {grant, revoke}) {
    verb->add_option("role", arguments->role.name, "the role")->required();
    AddNacosName(verb, "--namespace", &nacos->namespace_id,
                 "the id of the namespace, such as public")
        ->required();
    AddNacosName(verb, "--group", &nacos->group,
                 "one group (default: all, or DEFAULT_GROUP with --data-id or --service)");
    CLI::Option* const config =
        AddNacosName(verb, "--data-id", &nacos->data_id, "one configuration");
    CLI::Option* const service =
        AddNacosName(verb, "--service", &nacos->service, "one service")->excludes(config);
    verb->add_option("--only", nacos->only, "one kind in the namespace or group (default: both)")
        ->check(CLI::IsMember({"configs", "services"}))
        ->excludes(config, service);
  }
  grant->add_option("right", nacos->right, "to publish or register, a client needs readwrite")
      ->check(CLI::IsMember({"read", "readwrite"}))
      ->required();
}

void AddNacosMirror(CLI::App* group, Arguments* arguments) {
  NacosArguments* const nacos = &arguments->nacos;
  CLI::App* const mirror =
      AddVerb(group, "mirror", "Shows Nacos and Datum each other's instances, until it is stopped",
              Verb::kNacosMirror, arguments);
  const auto check_url = [](const std::string& url) {
    const bool is_http = url.starts_with("http://") || url.starts_with("https://");
    return is_http && url.find_first_of("@?#, ") == std::string::npos
               ? ""
               : "it must be like http://host:8848";
  };
  mirror->add_option("source", nacos->source, "the URL of Nacos, such as http://host:8848")
      ->check(check_url)
      ->required();
  mirror->add_option("--datum", nacos->datum_urls, "the members' URLs for Nacos's clients")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(check_url)
      ->required();
  AddNacosName(mirror, "--namespace", &nacos->namespace_id, "the id of the namespace")
      ->capture_default_str();
  mirror->add_option("--group", nacos->groups, "the groups (default: DEFAULT_GROUP)")
      ->delimiter(',')
      ->allow_extra_args(false);
  mirror->add_option("--nacos-user", nacos->user,
                     "NAME[:PASSWORD] in Nacos. A missing password is asked for");
  mirror->add_option("--nacos-cacert", nacos->ca_file, "the CA of Nacos's certificate, for https");
  AddNote(mirror,
          "Compares both sides every half second. --user and --cacert are for Datum.\nExits with 1 "
          "if its first round is refused. Later failures are printed, and tried again.");
}

void AddNacos(CLI::App* app, Arguments* arguments) {
  NacosArguments* const nacos = &arguments->nacos;
  CLI::App* group =
      AddGroup(app, "nacos", "Moves configurations and services from Nacos. Only for Datum");
  AddNacosRights(group, arguments);
  AddNacosMirror(group, arguments);
  CLI::App* in = AddCautiousVerb(group, "import", "Writes Nacos's configurations as one revision",
                                 Verb::kNacosImport, arguments);
  in->add_option("source", nacos->source, "an export file, or a URL such as http://host:8848")
      ->required();
  CLI::Option* const one =
      in->add_option("--namespace", nacos->namespace_id, "the id of the namespace")
          ->capture_default_str();
  in->add_flag("--all-namespaces", nacos->all_namespaces, "with a URL, all that Nacos lists")
      ->excludes(one);
  AddNacosName(in, "--group", &nacos->group, "only this group");
  AddNacosName(in, "--data-id", &nacos->data_id, "only names that match, such as '[a-m]*'");
  in->add_option("--policy", nacos->policy, "what to do if Datum has a configuration that differs")
      ->check(CLI::IsMember({"abort", "skip", "overwrite"}))
      ->capture_default_str();
  in->add_option("--nacos-user", nacos->user,
                 "NAME[:PASSWORD] in Nacos. A missing password is asked for");
  in->add_option("--nacos-cacert", nacos->ca_file, "the CA of Nacos's certificate, for https");
  AddDuration(in, "--nacos-timeout", &nacos->timeout, "the time limit of each call to Nacos");
  AddWriteFlags(in, &arguments->keys);
  AddNote(
      in,
      "Writes all or nothing, up to 20 MiB. Beyond that, use --namespace, --group or --data-id.\n"
      "Ends by comparing both sides, and lists what it did not copy. The exit code is 1 if a\n"
      "configuration is then missing or differs, unless --policy skip has kept it.");
}

}  // namespace

void AddRevisionOrTime(CLI::App* app, const std::string& verb, int64_t* revision,
                       std::optional<Moment>* at) {
  const auto parse = [revision, at](const std::string& text) {
    if (CLI::detail::lexical_cast(text, *revision)) return;
    *revision = 0;
    *at = OrThrow("--rev", server::ParseLocalMoment(text));
  };
  CLI::Option* const rev = app->add_option_function<std::string>(
                                  "--rev", parse, verb + " at this revision; 0: the latest")
                               ->type_name("INT")
                               ->default_str("0");
  AddWhen(app, "--at", at, verb + " at this moment, also in retained history. Only for Datum")
      ->excludes(rev);
  AddNote(app, kWhenNote);
}

void AddConfigurationVerbs(CLI::App* app, Arguments* arguments) {
  const auto add = [app, arguments](const std::string& name, const std::string& help, Verb verb) {
    return AddCautiousVerb(app, name, help, verb, arguments);
  };
  PrefixArguments* const keys = &arguments->keys;
  AddHistory(
      AddVerb(app, "history", "Lists the changes of a key or prefix", Verb::kHistory, arguments),
      &arguments->history);
  AddApply(
      add("apply", "Writes the files of a folder as one revision. Only for Datum", Verb::kApply),
      keys);
  AddExport(add("export", "Writes the keys of a prefix as files. Only for Datum", Verb::kExport),
            keys);
  AddDiff(add("diff", "Compares a prefix with its past or a folder. Only for Datum", Verb::kDiff),
          keys);
  AddRollback(
      add("rollback", "Writes an old state of a prefix again. Only for Datum", Verb::kRollback),
      keys);
  AddCopy(add("copy", "Writes one prefix onto another. Only for Datum", Verb::kCopy), keys);
  AddSearch(add("search", "Finds a text in names and values. Only for Datum", Verb::kSearch),
            &arguments->search);
  AddSync(add("sync", "Keeps a folder at the newest good revision. Only for Datum", Verb::kSync),
          keys, &arguments->sync);
  AddText(add("applications", "Lists who has accepted or refused a prefix. Only for Datum",
              Verb::kApplications),
          "prefix", &keys->prefix, "the prefix of the keys (default: all)");
  AddRetention(app, arguments);
  AddPolicyVerbs(app, arguments);
  AddNacos(app, arguments);
  CLI::App* completion =
      AddVerb(app, "completion", "Prints a script for the Tab key", Verb::kCompletion, arguments);
  completion->add_option("shell", arguments->shell, "the shell")
      ->check(CLI::IsMember({"bash", "zsh", "fish"}))
      ->required();
  AddNote(completion,
          "For bash and zsh: source <(datumctl completion bash)\n"
          "For fish: datumctl completion fish | source");
}

}  // namespace client

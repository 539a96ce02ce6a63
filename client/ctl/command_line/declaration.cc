// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/command_line/declaration.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/units.h"
#include "base/utf8.h"
#include "common/when.h"

namespace client {
namespace {

constexpr char kWhenNote[] =
    "WHEN is a revision, a time such as \"10m ago\" or \"2d ago\", or a date and time such as\n"
    "\"2026-03-01 14:30\" (local) or 2026-03-01T14:30:00Z.";

template <typename Value>
Value OrThrow(const std::string& flag, absl::StatusOr<Value> parsed) {
  if (!parsed.ok()) throw CLI::ValidationError(flag, std::string(parsed.status().message()));
  return *std::move(parsed);
}

}  // namespace

CLI::App* AddVerb(CLI::App* parent, const std::string& name, const std::string& help,
                  const Handler& handler, Arguments* arguments) {
  CLI::App* added = parent->add_subcommand(name, help)->fallthrough();
  added->preparse_callback([=](size_t /*words*/) { *static_cast<Handler*>(arguments) = handler; });
  if (handler.Has(kCautious))
    added->add_flag("-y,--yes", arguments->yes, "do not ask, and go on after a warning");
  return added;
}

void AddExamples(CLI::App* app, const std::vector<std::string>& lines) {
  AddNote(app, "Examples:\n  datumctl " + absl::StrJoin(lines, "\n  datumctl "));
}

CLI::Option* AddDuration(CLI::App* app, const std::string& name, absl::Duration* target,
                         const std::string& help, bool takes_zero) {
  const absl::Duration shortest = absl::Nanoseconds(takes_zero ? 0 : 1);
  return app
      ->add_option_function<std::string>(
          name,
          [name, target, shortest](const std::string& text) {
            absl::Duration parsed;
            if (!base::ParseDuration(text, &parsed) || parsed < shortest) {
              throw CLI::ValidationError(name, "'" + text + "' is not a duration like 5s or 300ms");
            }
            *target = parsed;
          },
          help)
      ->type_name("DURATION")
      ->default_str(absl::FormatDuration(*target));
}

void AddNote(CLI::App* app, const std::string& text) {
  app->footer(absl::StrCat(text, "\n\n", app->get_footer()));
}

CLI::App* AddGroup(CLI::App* app, const std::string& name, const std::string& help) {
  CLI::App* group = app->add_subcommand(name, help);
  group->require_subcommand(1);
  group->fallthrough();
  return group;
}

CLI::Option* AddAge(CLI::App* app, const std::string& name, absl::Duration* age,
                    const std::string& help) {
  const auto parse = [=](const std::string& text) { *age = OrThrow(name, common::ParseAge(text)); };
  return app->add_option_function<std::string>(name, parse, help)->type_name("DURATION");
}

CLI::Option* AddWhen(CLI::App* app, const std::string& names, std::optional<Moment>* when,
                     const std::string& help) {
  const auto parse = [names, when](const std::string& text) {
    *when = OrThrow(names, common::ParseLocalMoment(text));
  };
  if (!app->get_footer().contains(kWhenNote)) AddNote(app, kWhenNote);
  return app->add_option_function<std::string>(names, parse, help)->type_name("WHEN");
}

void AddRevisionOrTime(CLI::App* app, const std::string& verb, int64_t* revision,
                       std::optional<Moment>* at) {
  const auto parse = [revision, at](const std::string& text) {
    if (CLI::detail::lexical_cast(text, *revision)) return;
    *revision = 0;
    *at = OrThrow("--rev", common::ParseLocalMoment(text));
  };
  CLI::Option* const rev = app->add_option_function<std::string>(
                                  "--rev", parse, verb + " at this revision; 0: the latest")
                               ->type_name("INT")
                               ->default_str("0");
  AddWhen(app, "--at", at, verb + " at this moment, also in retained history. Only for Datum")
      ->excludes(rev);
}

// CLI11 would take an empty text for no value.
CLI::Option* AddText(CLI::App* app, const std::string& name, std::optional<std::string>* text,
                     const std::string& help) {
  return app->add_option_function<std::string>(
      name, [text](const std::string& given) { *text = given; }, help);
}

void AddGiven(CLI::App* app, const char* name, std::string* text, bool* given, const char* help) {
  const auto take = [=](const std::string& word) {
    *text = word;
    *given = true;
  };
  app->add_option_function<std::string>(name, take, help);
}

void AddMask(CLI::App* app, PrefixArguments* keys) {
  app->add_flag("--mask", keys->masks, "print *** for each value that may be a secret")
      ->envname("DATUMCTL_MASK");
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

void AddPaging(CLI::App* app, const std::string& what, int* limit, std::string* page) {
  app->add_option("--limit", *limit, "the maximum number of " + what)
      ->check(CheckAboveZero, "POSITIVE")
      ->capture_default_str();
  const auto decode = [page](const std::string& text) {
    if (!absl::WebSafeBase64Unescape(text, page)) {
      throw CLI::ValidationError("--page", "it is not what an earlier run has printed");
    }
  };
  app->add_option_function<std::string>("--page", decode,
                                        "continue where an earlier run has ended");
}

void AddNacosLogin(CLI::App* app, std::string* user, std::string* ca_file) {
  app->add_option("--nacos-user", *user,
                  "NAME[:PASSWORD] in Nacos. A missing password is asked for");
  app->add_option("--nacos-cacert", *ca_file, "the CA of Nacos's certificate, for https");
}

CLI::Option* AddStages(CLI::App* app, datum::policy::Strategy* strategy, const std::string& help) {
  const auto set_stages = [strategy](const std::string& text) {
    for (const auto stage : absl::StrSplit(text, ','))
      strategy->add_stages(std::string(absl::StripAsciiWhitespace(stage)));
  };
  CLI::Option* const stages = app->add_option_function<std::string>("--rollout", set_stages,
                                                                    help + ", such as 1,zone=a,25%")
                                  ->type_name("STAGES")
                                  ->multi_option_policy(CLI::MultiOptionPolicy::Throw)
                                  ->check(CheckNotBlank)
                                  ->check(CheckShortText);
  const auto add_time = [&](const std::string& name, auto set, const char* text) {
    const auto parse = [=](const std::string& given) {
      absl::Duration time;
      if (!base::ParseDuration(given, &time) || time < absl::ZeroDuration())
        throw CLI::ValidationError(name, "'" + given + "' is not a duration like 30s or 2m");
      (strategy->*set)(std::max<int64_t>(absl::ToInt64Milliseconds(time), 1));
    };
    app->add_option_function<std::string>(name, parse, text)->type_name("DURATION")->needs(stages);
  };
  add_time("--bake", &datum::policy::Strategy::set_bake_ms,
           "how long each stage must stay healthy (default: 1m)");
  add_time("--health-timeout", &datum::policy::Strategy::set_timeout_ms,
           "a stage fails if an application gives no sign of health for so long (default: 1m)");
  return stages;
}

void AddReviewFlags(CLI::App* app, PrefixArguments* keys) {
  app->add_option("-m,--message", keys->message, "the reason, for the history")
      ->check(CheckShortText);
  CLI::Option* const propose =
      app->add_flag("--propose", keys->propose, "write nothing, but ask other users to approve it");
  AddAge(app, "--expires-in", &keys->proposal_ttl, "how long the proposal stays open (default: 7d)")
      ->needs(propose);
  CLI::Option* const stages =
      AddStages(app, &keys->strategy, "applications try it before the write, in stages");
  AddDuration(app, "--rollout-timeout", &keys->rollout_timeout,
              "abort the rollout if it is not written by then, and fail (default: no limit)");
  app->add_option("--bypass", keys->bypass_reason,
                  "as an administrator, write without a review or stages")
      ->type_name("REASON")
      ->check(CheckNotBlank)
      ->check(CheckShortText)
      ->excludes(propose, stages);
}

void AddWriteFlags(CLI::App* app, PrefixArguments* keys) {
  AddReviewFlags(app, keys);
  app->add_flag("--dry-run", keys->dry_run, "only print the plan");
}

void AddRolloutFlags(CLI::App* app, PrefixArguments* keys) {
  AddWriteFlags(app, keys);
  AddWaitFlags(app, keys);
}

void AddWaitFlags(CLI::App* app, PrefixArguments* keys) {
  app->add_flag("--wait", keys->wait,
                "end when all connected applications have accepted the change, or else fail");
  AddDuration(app, "--wait-timeout", &keys->wait_timeout, "the time limit of --wait")
      ->each([keys](const std::string& /*text*/) { keys->wait = true; });
  app->add_flag("--rollback-on-refusal", keys->rollback_on_refusal,
                "wait, and undo the change if an application refuses it");
}

std::string CheckShortText(const std::string& text) {
  return base::IsUtf8(text) && text.size() <= 1024 ? "" : "it must be UTF-8, of up to 1024 bytes";
}

// An unset variable in a script must not switch a flag off.
std::string CheckNotBlank(const std::string& text) {
  return absl::StripAsciiWhitespace(text).empty() ? "it must not be empty" : "";
}

std::string CheckAboveZero(const std::string& text) {
  double number = 0;
  return CLI::detail::lexical_cast(text, number) && number > 0 ? "" : "it must be a number above 0";
}

std::string SizeInBytes(const std::string& text) {
  std::string bytes = base::InBytes(text);
  if (double number = 0; CLI::detail::lexical_cast(bytes, number)) return bytes;
  throw CLI::ValidationError("'" + text + "' is not a size like 1000, 8GB or 8GiB");
}

std::string InSeconds(const std::string& text) { return base::InUnitsOf(absl::Seconds(1), text); }

}  // namespace client

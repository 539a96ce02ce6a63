// SPDX-License-Identifier: Apache-2.0

#include "server/config/flags.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/did_you_mean.h"
#include "base/log_values.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "server/config/config_file.h"
#include "server/config/flag.h"
#include "server/config/secrets.h"
#include "server/config/settings.h"
#include "server/config/yaml_tree.h"

namespace server {
namespace {

std::string EnvironmentName(const std::string& flag_name) {
  return absl::StrCat("ETCD_", absl::AsciiStrToUpper(absl::StrReplaceAll(flag_name, {{"-", "_"}})));
}

std::string UnknownFlag(const std::string& given) {
  std::vector<std::string> known;
  for (const Flag& flag : AllFlags()) {
    if (flag.has_effect) known.push_back("--" + flag.name);
  }
  // The words of other servers.
  static const base::Synonyms kSynonyms = {{"--port", "--listen-client-urls"},
                                           {"--host", "--listen-client-urls"},
                                           {"--bind", "--listen-client-urls"},
                                           {"--listen", "--listen-client-urls"},
                                           {"--dir", "--data-dir"},
                                           {"--data", "--data-dir"},
                                           {"--peers", "--initial-cluster"},
                                           {"--join", "--initial-cluster"},
                                           {"--conf", "--config-file"},
                                           {"--verbose", "--log-level"}};
  return absl::StrCat("unknown flag ", given, base::DidYouMean(given, known, kSynonyms));
}

bool IsFile(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored) && !std::filesystem::is_directory(path, ignored);
}

// Reads the command line up to --help or --version.
absl::StatusOr<std::vector<Setting>> ReadArguments(const std::vector<std::string>& arguments,
                                                   CommandLine::Action* action) {
  std::vector<Setting> all;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (argument.size() < 2 || argument[0] != '-' || argument == "--") {
      // A password with a space may have become two arguments.
      const std::string shown = !all.empty() && IsSecret(*all.back().flag)
                                    ? "after " + all.back().shown_name
                                    : WithoutUrlPasswords(argument);
      return absl::InvalidArgumentError(
          absl::StrCat("unexpected argument ", shown, "; the server takes only flags"));
    }
    const size_t dashes = argument[1] == '-' ? 2 : 1;
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(dashes, equals - dashes);
    if (name == "help" || name == "h" || name == "version") {
      *action = name == "version" ? CommandLine::Action::kVersion : CommandLine::Action::kHelp;
      return all;
    }
    Setting given = {"--" + name, FindFlag(name), ""};
    if (given.flag == nullptr)
      return absl::InvalidArgumentError(UnknownFlag("--" + name.substr(0, name.find(' '))));
    // etcd accepts --config and ignores it. Nobody who names a file means that.
    const std::string next = i + 1 < arguments.size() ? arguments[i + 1] : "";
    if (name == "config" &&
        IsFile(equals != std::string::npos ? argument.substr(equals + 1) : next))
      given.flag = FindFlag("config-file");
    if (equals != std::string::npos) {
      given.value = argument.substr(equals + 1);
    } else if (given.flag->value.kind == FlagKind::kBool) {
      given.value = "true";
    } else if (i + 1 < arguments.size()) {
      given.value = arguments[++i];
    } else {
      return absl::InvalidArgumentError(absl::StrCat(given.shown_name, " needs a value"));
    }
    all.push_back(std::move(given));
  }
  return all;
}

bool IsBlank(const std::string& value) { return absl::StripAsciiWhitespace(value).empty(); }

// Empty variables do not count, as in etcd.
std::vector<Setting> ReadEnvironment(const Environment& environment) {
  std::vector<Setting> all;
  const auto add = [&](const std::string& name) {
    const auto found = environment.find(EnvironmentName(name));
    if (found == environment.end() || IsBlank(found->second)) return;
    all.push_back({found->first, FindFlag(name), found->second});
  };
  // Old names come first, so that the new ones override them.
  for (const auto& [old_name, name] : OldFlagNames()) add(old_name);
  for (const Flag& flag : AllFlags()) add(flag.name);
  return all;
}

// Values are never shown, because scripts keep passwords in variables such as ETCD_ROOT_PASSWORD.
void ReportUnknownVariables(const Environment& environment, std::vector<std::string>* warnings) {
  std::vector<std::string> flags;
  for (const Flag& flag : AllFlags()) flags.push_back(flag.name);
  for (const auto& [variable, value] : environment) {
    const std::string lower = absl::StrReplaceAll(absl::AsciiStrToLower(variable), {{"_", "-"}});
    if (IsBlank(value) || !(lower.starts_with("etcd-") || lower.starts_with("datum-"))) continue;
    const std::string name = lower.substr(lower.find('-') + 1);
    const bool is_flag = FindFlag(name) != nullptr;
    if (is_flag ? variable == EnvironmentName(name) : !variable.starts_with("ETCD_")) continue;
    const std::string likely = is_flag ? name : base::MostSimilar(name, flags);
    warnings->push_back(absl::StrCat(
        "unknown variable ignored variable=", base::Quoted(variable),
        likely.empty() ? ""
                       : absl::StrCat(" help=\"did you mean ", EnvironmentName(likely), "?\"")));
  }
}

absl::StatusOr<CommandLine> Validated(const std::vector<Setting>& settings) {
  ASSIGN_OR_RETURN(CommandLine line, ApplySettings(settings));
  RETURN_IF_ERROR(line.config.Validate());
  return line;
}

// `modes` override the file.
absl::StatusOr<CommandLine> ParseText(const std::string& text, const std::vector<Setting>& modes) {
  ASSIGN_OR_RETURN(ConfigFile file, ReadConfigFile(text));
  file.settings.insert(file.settings.end(), modes.begin(), modes.end());
  absl::StatusOr<CommandLine> line = Validated(file.settings);
  if (line.ok()) {
    line->warnings.insert(line->warnings.begin(), file.warnings.begin(), file.warnings.end());
  } else if (!file.warnings.empty()) {
    // A misplaced key is a likely cause.
    return absl::InvalidArgumentError(
        absl::StrCat(line.status().message(), "\nwarning: ", file.warnings.front()));
  }
  return line;
}

// Reads no more than it takes to see that the file is too large.
absl::StatusOr<CommandLine> ParseFileAt(const std::string& path,
                                        const std::vector<Setting>& modes) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kYamlBytesMax + 1, '\0');
  if (!file.is_open() || file.read(text.data(), std::ssize(text)).bad()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--config-file: ", path, " cannot be read: ", strerror(errno)));
  }
  text.resize(static_cast<size_t>(file.gcount()));
  absl::StatusOr<CommandLine> line = ParseText(text, modes);
  if (line.ok()) return line;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", line.status().message()));
}

// A forgotten variable may keep a server from starting, but must not change its data.
bool AsksForMode(const Setting& setting, bool restores) {
  const std::string& name = setting.flag->name;
  if (name == "dry-run") return true;
  return setting.shown_name.starts_with("--") &&
         (name == "force-new-cluster" || name == "remove-unlisted-members" ||
          name.starts_with("restore-") ||
          (restores && (name == "initial-cluster" || name == "initial-cluster-token")));
}

// As in etcd, only the file has the settings.
absl::StatusOr<CommandLine> ParseFileInstead(const std::string& path,
                                             const std::vector<Setting>& others) {
  std::vector<Setting> modes;
  std::vector<std::string> ignored;
  const bool restores = std::ranges::count(others, "--restore-id", &Setting::shown_name) > 0;
  for (const Setting& setting : others) {
    if (AsksForMode(setting, restores)) {
      modes.push_back(setting);
    } else if (setting.flag->name != "config-file") {
      ignored.push_back(setting.shown_name);
    }
  }
  ASSIGN_OR_RETURN(CommandLine line, ParseFileAt(path, modes));
  if (ignored.empty()) return line;
  line.warnings.push_back(absl::StrCat("settings ignored settings=", absl::StrJoin(ignored, ","),
                                       " cause=\"with --config-file, only that file counts\""));
  return line;
}

// Breaks a text into indented lines that fit a terminal.
std::string Indented(const std::string& text) {
  constexpr size_t kColumns = 90;
  const std::string kIndent = "     ";
  std::string lines;
  std::string line = kIndent;
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  for (const std::string& word : words) {
    if (line.size() + 1 + word.size() > kColumns) {
      absl::StrAppend(&lines, line, "\n");
      line = kIndent;
    }
    absl::StrAppend(&line, " ", word);
  }
  return absl::StrCat(lines, line, "\n");
}

void AddFlagsOfHelp(std::string* text) {
  std::string group;
  for (const Flag& flag : AllFlags()) {
    if (!flag.has_effect) continue;
    if (flag.group != group) {
      absl::StrAppend(text, "\n", flag.group, IsUsed(flag) ? "" : " (not in use yet)", ":\n");
    }
    group = flag.group;
    absl::StrAppend(text, "  --", flag.name, " <", flag.takes, ">  (default: ", flag.default_text,
                    ")\n", Indented(flag.help));
  }
}

}  // namespace

absl::StatusOr<CommandLine> ParseCommandLine(const std::vector<std::string>& arguments,
                                             const Environment& environment) {
  CommandLine::Action action = CommandLine::Action::kServe;
  ASSIGN_OR_RETURN(const std::vector<Setting> from_arguments, ReadArguments(arguments, &action));
  if (action != CommandLine::Action::kServe) return CommandLine{.action = action};
  std::vector<Setting> settings = ReadEnvironment(environment);
  settings.insert(settings.end(), from_arguments.begin(), from_arguments.end());
  std::string path;
  // Flags beside --config have always counted, so they override its file.
  std::string defaults;
  for (const Setting& setting : settings) {
    if (setting.flag->name != "config-file") continue;
    (setting.shown_name == "--config" ? defaults : path) = TrimmedValue(setting);
  }
  // With --config-file, the other flags are not used, but they must be valid.
  if (!path.empty()) RETURN_IF_ERROR(ApplySettings(from_arguments).status());
  ASSIGN_OR_RETURN(CommandLine line, !path.empty()       ? ParseFileInstead(path, settings)
                                     : !defaults.empty() ? ParseFileAt(defaults, settings)
                                                         : Validated(settings));
  ReportUnknownVariables(environment, &line.warnings);
  if (const auto release = environment.find("DATUM_HELM_RELEASE"); release != environment.end())
    line.config.helm_release = release->second;
  return line;
}

absl::StatusOr<CommandLine> ParseConfigFile(const std::string& text) { return ParseText(text, {}); }

std::string HelpText() {
  std::string text = absl::StrCat(
      "Datum is a replicated key-value store that speaks etcd's v3 API.\n\n",
      "Examples:\n"
      "  datum-server\n",
      Indented("Runs one member for clients on 127.0.0.1:2379, with its data in default.datum."),
      "  datum-server --data-dir=/var/lib/datum --listen-client-urls=http://127.0.0.1:3379\n",
      Indented("Keeps the data elsewhere, and serves another port."),
      "  datum-server --config-file=datum.yaml --dry-run\n",
      Indented("Says what a start with that file's settings would do."),
      "\nUsage: datum-server [--NAME=VALUE]...\n\n"
      "In a checkout, write `./bazelw run //server --` for datum-server. An environment variable\n"
      "such as ETCD_DATA_DIR also sets a flag. The command line overrides the environment.\n\n",
      "  --help\n", Indented("Prints this text."), "  --version\n",
      Indented("Prints the versions of the API and of Datum."));
  AddFlagsOfHelp(&text);
  std::vector<std::string> without_effect, old_names;
  for (const Flag& flag : AllFlags()) {
    if (!flag.has_effect) without_effect.push_back("--" + flag.name);
  }
  for (const auto& [old_name, name] : OldFlagNames()) old_names.push_back("--" + old_name);
  absl::StrAppend(&text, "\nAccepted, without effect:\n",
                  Indented(absl::StrJoin(without_effect, " ")),
                  "\nOld names of etcd, accepted too:\n", Indented(absl::StrJoin(old_names, " ")));
  return text;
}

std::string VersionText(std::string_view commit) {
  return absl::StrCat("etcd Version: ", kApiVersion, "\n", base::VersionLines(commit));
}

void SetLogLevel(const std::string& level) {
  FLAGS_v = level == "debug" ? 1 : 0;
  FLAGS_minloglevel = level == "warn"                        ? google::GLOG_WARNING
                      : level == "error"                     ? google::GLOG_ERROR
                      : level == "panic" || level == "fatal" ? google::GLOG_FATAL
                                                             : google::GLOG_INFO;
}

void StartLog(const char* program, const std::string& level) {
  // glog must not write to stderr, because it would block if no process reads stderr. The Logger
  // writes the lines instead.
  FLAGS_logtostderr = FLAGS_alsologtostderr = FLAGS_logtostdout = false;
  FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  SetLogLevel(level);
  google::InitGoogleLogging(program);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0

#include "server/config/flags.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/did_you_mean.h"
#include "base/status.h"
#include "base/version.h"
#include "glog/logging.h"
#include "server/config/config_file.h"
#include "server/config/flag.h"

namespace server {
namespace {

// By default, the election timeout is at least this many heartbeat intervals, but not longer than
// kElectionTimeoutMax.
constexpr int kHeartbeatsPerElection = 8;
constexpr base::Duration kElectionTimeoutMax = std::chrono::seconds(50);

// One flag with its value.
struct Given {
  // The name that the user has written: --data-dir, or ETCD_DATA_DIR.
  std::string shown_name;
  const Flag* flag = nullptr;
  std::string value;
};

// Puts values into a command line, and notes which flags were given.
class Setter {
 public:
  explicit Setter(CommandLine* line) : line_(line) {}

  absl::Status Set(const Given& given) {
    const Flag& flag = *given.flag;
    const absl::Status status = flag.value.set(given.value, &line_->config);
    if (!status.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(given.shown_name, ": ", std::string(status.message())));
    }
    names_.insert(flag.name);
    auto& without_effect = line_->without_effect;
    std::erase(without_effect, given.shown_name);
    if (!IsUsed(flag) && !AsksForNothing(flag, given.value)) {
      without_effect.push_back(given.shown_name);
    }
    return absl::OkStatus();
  }

  // Sets values that depend on other flags, unless they were given.
  void FillDefaults() {
    Config& config = line_->config;
    if (config.data_dir.empty()) {
      config.data_dir = config.name + ".datum";
      config.data_dir_is_default = true;
    }
    if (Has("listen-client-urls") && !Has("advertise-client-urls")) {
      config.advertise_client_urls = config.listen_client_urls;
    }
    if (Has("heartbeat-interval") && !Has("election-timeout")) {
      config.election_timeout = std::max(
          config.election_timeout,
          std::min(kHeartbeatsPerElection * config.heartbeat_interval, kElectionTimeoutMax));
    }
  }

 private:
  bool Has(const std::string& name) const { return names_.count(name) > 0; }

  CommandLine* const line_;
  std::set<std::string> names_;
};

std::string EnvironmentName(const std::string& flag_name) {
  return absl::StrCat("ETCD_", absl::AsciiStrToUpper(absl::StrReplaceAll(flag_name, {{"-", "_"}})));
}

std::string UnknownFlag(const std::string& given) {
  std::vector<std::string> known;
  for (const Flag& flag : AllFlags()) {
    if (flag.has_effect) known.push_back("--" + flag.name);
  }
  return absl::StrCat("unknown flag ", given, base::DidYouMean(given, known));
}

// Reads the command line up to --help or --version.
absl::StatusOr<std::vector<Given>> ReadArguments(const std::vector<std::string>& arguments,
                                                 CommandLine::Action* action) {
  std::vector<Given> all;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (argument.size() < 2 || argument[0] != '-' || argument == "--") {
      return absl::InvalidArgumentError(
          absl::StrCat("unexpected argument ", argument, "; the server takes only flags"));
    }
    const size_t dashes = argument[1] == '-' ? 2 : 1;
    const size_t equals = argument.find('=');
    const std::string name = argument.substr(dashes, equals - dashes);
    if (name == "help" || name == "h" || name == "version") {
      *action = name == "version" ? CommandLine::Action::kVersion : CommandLine::Action::kHelp;
      return all;
    }
    Given given = {"--" + name, FindFlag(name), ""};
    if (given.flag == nullptr) return absl::InvalidArgumentError(UnknownFlag(given.shown_name));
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

// Empty variables do not count, as in etcd.
std::vector<Given> ReadEnvironment(const Environment& environment) {
  std::vector<Given> all;
  const auto add = [&](const std::string& name) {
    const std::string variable = EnvironmentName(name);
    std::optional<std::string> value = environment(variable);
    if (value.has_value() && !value->empty()) all.push_back({variable, FindFlag(name), *value});
  };
  // Old names come first, so that the new ones override them.
  for (const auto& [old_name, name] : OldFlagNames()) add(old_name);
  for (const Flag& flag : AllFlags()) add(flag.name);
  return all;
}

// The last value counts, and the command line overrides the environment.
std::string ConfigFileOf(const std::vector<Given>& from_environment,
                         const std::vector<Given>& from_arguments) {
  std::string path;
  for (const auto* all : {&from_environment, &from_arguments}) {
    for (const Given& given : *all) {
      if (given.flag->name == "config-file") path = given.value;
    }
  }
  return path;
}

absl::Status ReadFile(const std::string& path, Setter* setter) {
  std::ifstream file(path);
  std::error_code error;
  if (!file.good() || std::filesystem::is_directory(path, error)) {
    return absl::InvalidArgumentError(absl::StrCat("--config-file: ", path, " cannot be read"));
  }
  const std::string text((std::istreambuf_iterator<char>(file)), {});
  const absl::Status status =
      ReadConfigFile(text, [setter](const std::string& name, const std::string& value) {
        return setter->Set({name, FindFlag(name), value});
      });
  if (status.ok()) return status;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", std::string(status.message())));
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
  CommandLine line;
  ASSIGN_OR_RETURN(const std::vector<Given> from_arguments, ReadArguments(arguments, &line.action));
  if (line.action != CommandLine::Action::kServe) return line;
  const std::vector<Given> from_environment = ReadEnvironment(environment);
  const std::string path = ConfigFileOf(from_environment, from_arguments);
  Setter setter(&line);
  if (!path.empty()) {
    // With --config-file, the other flags are not used, but they must be valid.
    CommandLine unused;
    Setter checker(&unused);
    for (const Given& given : from_arguments) RETURN_IF_ERROR(checker.Set(given));
    RETURN_IF_ERROR(ReadFile(path, &setter));
  } else {
    for (const Given& given : from_environment) RETURN_IF_ERROR(setter.Set(given));
    for (const Given& given : from_arguments) RETURN_IF_ERROR(setter.Set(given));
  }
  setter.FillDefaults();
  RETURN_IF_ERROR(line.config.Validate());
  return line;
}

std::string HelpText() {
  std::string text = absl::StrCat(
      "Datum is a replicated key-value store that speaks etcd's v3 API.\n\n",
      "Usage: server [--NAME=VALUE]...\n\n",
      "Without flags, the server is a cluster of one member. It accepts clients on\n"
      "127.0.0.1:2379 and stores its data in default.datum. An environment variable such as\n"
      "ETCD_DATA_DIR also sets a flag. The command line overrides the environment.\n\n",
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
  FLAGS_logtostderr = false;
  FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  SetLogLevel(level);
  google::InitGoogleLogging(program);
}

}  // namespace server

// SPDX-License-Identifier: Apache-2.0
//
// flag.h: the table of all flags. flags.h reads the command line with it, config_file.h the file.
//
// Threads: any.

#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/config.h"

namespace server {

enum class FlagKind {
  kText,
  kTexts,  // separated by commas
  kBool,
  kNumber,  // also milliseconds
  kDuration,
};

// Checks a value and puts it into the configuration.
struct FlagValue {
  FlagKind kind = FlagKind::kText;
  std::function<absl::Status(const std::string& value, Config* config)> set;
  // For lists. Null if the items may as well be joined by commas.
  std::function<absl::Status(const std::vector<std::string>& items, Config* config)> set_items;
};

struct Flag {
  std::string name;
  // The heading in --help.
  std::string group;
  // The kind of value and its unit, for --help.
  std::string takes;
  std::string default_text;
  std::string help;
  FlagValue value;
  // False if the flag is accepted only because etcd has it.
  bool has_effect = true;
};

// A flag with the value that the command line, a variable or the configuration file gives it.
struct Setting {
  // What the user has written: "--data-dir", "ETCD_DATA_DIR" or "line 3: data-dir".
  std::string shown_name;
  const Flag* flag = nullptr;
  std::string value;
  // A list of the configuration file. Its items may contain commas.
  std::optional<std::vector<std::string>> items;
};

// All flags, in the order of --help.
const std::vector<Flag>& AllFlags();

// Finds a flag by its name without dashes, which may also be an old name of etcd. Returns null if
// there is none.
const Flag* FindFlag(const std::string& name);

// Old names, each with the name that etcd 3.7 has.
const std::map<std::string, std::string>& OldFlagNames();

// False for flags without effect, and for flags that are checked and put into the configuration,
// but whose feature does not exist yet.
bool IsUsed(const Flag& flag);

// True if the value asks for what Datum does anyway, so that no warning is needed.
bool AsksForNothing(const Flag& flag, const std::string& value);

// Reads a boolean like Go: 1 t T TRUE true True 0 f F FALSE false False. Errors: InvalidArgument.
absl::StatusOr<bool> ParseBool(const std::string& text);

// The parts of AllFlags, each in a file of its own.
std::vector<Flag> MemberFlags();
std::vector<Flag> ClusterFlags();
std::vector<Flag> DiscoveryFlags();
std::vector<Flag> HttpFlags();
std::vector<Flag> TlsFlags();
std::vector<Flag> AuthFlags();
std::vector<Flag> AuditFlags();
std::vector<Flag> BackupFlags();
std::vector<Flag> LimitFlags();
std::vector<Flag> MemoryFlags();
std::vector<Flag> LogFlags();
std::vector<Flag> FlagsWithoutEffect();

}  // namespace server

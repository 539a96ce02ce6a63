// SPDX-License-Identifier: Apache-2.0

#include "server/config/config_file.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/log_values.h"
#include "base/status.h"
#include "server/config/config_keys.h"
#include "server/config/flag_value.h"
#include "server/config/yaml_tree.h"

namespace server {
namespace {

using Kind = YamlNode::Kind;

// The search for a similar key takes much longer than the rest.
constexpr size_t kSuggestionsMax = 20;
constexpr size_t kKeyBytesShown = 100;

struct Entry {
  // In lower case.
  std::string key;
  int line = 0;
  const YamlNode* value = nullptr;
};

absl::Status Wrong(int line, const std::string& key, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", key, ": ", why));
}

// Without a space after the colon, the value is a part of the key. It may be a secret.
std::string ShownKey(const std::string& key) {
  return key.substr(0, std::min(key.find_first_of(":= "), kKeyBytesShown));
}

// True for a value that is only there for its anchors, like that of `x-tls: &tls`.
bool IsUsedElsewhere(const YamlNode& node) {
  if (node.has_alias) return true;
  if (node.kind != Kind::kMap || node.children.empty()) return false;
  for (size_t i = 1; i < node.children.size(); i += 2) {
    if (!IsUsedElsewhere(*node.children[i])) return false;
  }
  return true;
}

// Turns the booleans of YAML 1.1 into those of the command line.
std::string BoolText(const std::string& text) {
  const std::string word = absl::AsciiStrToLower(text);
  if (word == "y" || word == "yes" || word == "on") return "true";
  if (word == "n" || word == "no" || word == "off") return "false";
  return text;
}

class Reader {
 public:
  explicit Reader(ConfigFile* file) : file_(*file) {}

  // `section` is empty, or ends with a dot.
  absl::Status ReadMap(const std::string& section, const YamlNode& map) {
    ASSIGN_OR_RETURN(const std::vector<Entry> entries, EntriesOf(map));
    for (const Entry& entry : entries) {
      const std::string key = section + entry.key;
      if (const Flag* flag = FlagOfKey(key)) {
        RETURN_IF_ERROR(ReadValue(key, flag, entry));
      } else if (!IsSection(key)) {
        if (!IsUsedElsewhere(*entry.value)) ReportUnknown(key, entry.line);
      } else if (entry.value->kind == Kind::kMap) {
        RETURN_IF_ERROR(ReadMap(key + ".", *entry.value));
      } else if (entry.value->kind != Kind::kNull) {
        return Wrong(entry.line, key, "it is not a section of keys with values");
      }
    }
    return absl::OkStatus();
  }

 private:
  // Resolves merge keys (yaml.org/type/merge): a map's own keys come first, then those of the first
  // merged map, and so on.
  absl::StatusOr<std::vector<Entry>> EntriesOf(const YamlNode& map) {
    std::vector<Entry> entries;
    std::vector<std::pair<int, const YamlNode*>> merged;
    for (size_t i = 0; i + 1 < map.children.size(); i += 2) {
      const YamlNode& key = *map.children[i];
      const YamlNode& value = *map.children[i + 1];
      if (!key.is_merge_key) {
        entries.push_back({absl::AsciiStrToLower(key.text), key.line, &value});
      } else if (value.kind == Kind::kList) {
        for (const auto& one : value.children) merged.emplace_back(key.line, one.get());
      } else {
        merged.emplace_back(key.line, &value);
      }
    }
    std::map<std::string, Entry> own;
    std::set<std::string> taken;
    for (const Entry& entry : entries) own[*taken.insert(entry.key).first] = entry;
    for (const auto& [line, source] : merged) {
      if (source->kind != Kind::kMap) {
        return Wrong(line, "<<", "it takes a map such as *name, or a list of maps");
      }
      ASSIGN_OR_RETURN(const std::vector<Entry> more, EntriesOf(*source));
      for (const Entry& entry : more) {
        if (!taken.contains(entry.key)) entries.push_back(entry);
        const auto hiding = own.find(entry.key);
        if (hiding != own.end() && hiding->second.line < line) ReportHidden(entry, hiding->second);
      }
      for (const Entry& entry : more) taken.insert(entry.key);
    }
    return entries;
  }

  absl::Status ReadValue(const std::string& key, const Flag* flag, const Entry& entry) {
    const YamlNode& node = *entry.value;
    Setting setting = {absl::StrCat("line ", entry.line, ": ", key), flag, node.text};
    if (node.kind == Kind::kList && flag->value.kind == FlagKind::kTexts) {
      setting.items.emplace();
      for (const auto& item : node.children) {
        if (!item->children.empty()) return Wrong(item->line, key, "an item is not a text");
        setting.items->push_back(item->text);
      }
      setting.value = absl::StrJoin(*setting.items, ",");
    } else if (node.kind == Kind::kList || node.kind == Kind::kMap) {
      return Wrong(entry.line, key, "the value is a list or a section");
    }
    if (absl::StripAsciiWhitespace(setting.value).empty()) return absl::OkStatus();
    if (flag->value.kind == FlagKind::kBool) setting.value = BoolText(setting.value);
    if (flag->value.kind == FlagKind::kDuration) AddUnit(key, entry.line, &setting.value);
    file_.settings.push_back(std::move(setting));
    return absl::OkStatus();
  }

  // As in etcd, a number without a unit counts nanoseconds.
  void AddUnit(const std::string& key, int line, std::string* value) {
    const absl::StatusOr<WholeNumber> number = ParseWholeNumber(*value);
    if (!number.ok()) return;
    *value = absl::StrCat(number->negative ? "-" : "", number->size, "ns");
    if (number->negative || number->size == 0 || number->size >= 1'000'000) return;
    file_.warnings.push_back(absl::StrCat("duration is in nanoseconds key=", key, " line=", line,
                                          " help=\"for seconds, write ", number->size, "s\""));
  }

  void ReportUnknown(const std::string& key, int line) {
    const std::string shown = ShownKey(key);
    const std::string likely = file_.warnings.size() < kSuggestionsMax ? LikelyKey(shown) : "";
    file_.warnings.push_back(
        absl::StrCat("unknown key ignored key=", base::Quoted(shown), " line=", line,
                     likely.empty() ? "" : absl::StrCat(" help=\"did you mean ", likely, "?\"")));
  }

  // etcd lets a merge key override the keys above it, against YAML's rule.
  void ReportHidden(const Entry& merged, const Entry& own) {
    if (merged.value->kind == Kind::kScalar && merged.value->text == own.value->text) return;
    if (!hidden_.insert(merged.value).second) return;
    file_.warnings.push_back(absl::StrCat(
        "merged key ignored key=", base::Quoted(ShownKey(merged.key)), " line=", merged.line,
        " cause=\"line ", own.line, " overrides it, unlike in etcd\" help=\"put << first\""));
  }

  ConfigFile& file_;
  std::set<const YamlNode*> hidden_;
};

}  // namespace

absl::StatusOr<ConfigFile> ReadConfigFile(const std::string& text) {
  ASSIGN_OR_RETURN(const YamlFile yaml, ParseYaml(text));
  ConfigFile file;
  if (yaml.root->kind == Kind::kMap) {
    RETURN_IF_ERROR(Reader(&file).ReadMap("", *yaml.root));
  } else if (yaml.root->kind == Kind::kNull) {
    file.warnings.emplace_back("configuration file is empty action=\"uses the defaults\"");
  } else {
    return absl::InvalidArgumentError("it is not a list of keys with values, like 'name: a'");
  }
  if (yaml.has_more) {
    file.warnings.emplace_back(
        "rest of the configuration file ignored cause=\"only its first YAML document counts\"");
  }
  return file;
}

}  // namespace server

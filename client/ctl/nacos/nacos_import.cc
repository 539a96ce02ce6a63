// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/md5.h"
#include "base/status.h"
#include "base/utf8.h"
#include "client/ctl/commands.h"
#include "client/ctl/configuration/plan.h"
#include "client/ctl/nacos/nacos_source.h"
#include "common/nacos/exports/archive.h"
#include "common/nacos/layout.h"

namespace client {
namespace {

using datum::config::Change;

// Reads group by group, because the user's rights may end there.
absl::StatusOr<KeysAtMoment> ReadPresent(const Client& client, NacosSource* import) {
  std::set<std::string> keys;
  std::set<std::string> prefixes;
  for (const nacos::ArchivedConfig& config : import->configs) {
    const std::string key = config.id.Key();
    keys.insert({key, key + nacos::kMetaSuffix});
    prefixes.insert(key.substr(0, key.rfind('/') + 1));
  }
  for (const auto& [key, value] : import->namespaces) {
    keys.insert(key);
    prefixes.insert(nacos::kNamespacePrefix);
  }
  KeysAtMoment present;
  for (const std::string& prefix : prefixes) {
    RETURN_IF_ERROR(FindClusterInCharge(client, prefix));
    auto part = ReadPrefix(client, prefix, std::nullopt,
                           [&](const Change& datum) { return keys.contains(datum.key()); });
    // Configurations work without the key of their namespace.
    if (prefix == nacos::kNamespacePrefix && absl::IsPermissionDenied(part.status())) {
      import->namespaces.clear();
      continue;
    }
    RETURN_IF_ERROR(part.status());
    present.revision = part->revision;
    present.datums.merge(part->datums);
  }
  return present;
}

// Returns the keys that --policy skip keeps.
absl::StatusOr<std::set<std::string>> AddToPlan(NacosSource* import, const std::string& policy,
                                                const KeysAtMoment& present, Plan* plan) {
  std::vector<std::string> conflicts;
  for (const nacos::ArchivedConfig& config : import->configs) {
    const std::string key = config.id.Key();
    const std::string meta_key = key + nacos::kMetaSuffix;
    const Change* const content = present.Find(key);
    const Change* const meta = present.Find(meta_key);
    const std::string old_meta = meta == nullptr ? "" : meta->value();
    const bool is_same_content = content != nullptr && content->value() == config.content;
    std::string new_meta = nacos::MetaAfterImport(config.meta, old_meta, is_same_content);
    const bool differs = content != nullptr && (!is_same_content || old_meta != new_meta);
    if (differs && policy != "overwrite") {
      plan->Skip(key, "it exists, and differs");
      conflicts.push_back(key);
      continue;
    }
    if (nacos::IsEncrypted(config.id) && !import->shown.contains(key) &&
        nacos::Meta::Decode(new_meta).encrypted_data_key.empty()) {
      import->gaps.push_back(key +
                             ": its encryptedDataKey, without which clients cannot decrypt it. An "
                             "export lacks it, so import by URL");
    }
    plan->Put(key, config.content, content == nullptr ? 0 : content->lease());
    if (!new_meta.empty()) {
      plan->Put(meta_key, std::move(new_meta), 0);
    } else if (meta != nullptr) {
      plan->Delete(meta_key);
    }
  }
  for (auto& [key, value] : import->namespaces) {
    if (present.Find(key) == nullptr) plan->Put(key, std::move(value), 0);
  }
  if (conflicts.empty() || policy == "skip") return std::set(conflicts.begin(), conflicts.end());
  constexpr size_t kNamedMax = 20;
  const size_t count = conflicts.size();
  conflicts.resize(std::min(count, kNamedMax));
  return absl::AlreadyExistsError(
      absl::StrCat("these configurations exist, and differ:\n  ", absl::StrJoin(conflicts, "\n  "),
                   count > kNamedMax ? absl::StrCat("\n  and ", count - kNamedMax, " more") : "",
                   "\nChoose --policy skip or --policy overwrite"));
}

// Reads both sides again. It prints to stderr, because stdout may be JSON.
absl::Status CompareWithSource(const Command& command, const NacosArguments& wanted,
                               const NacosSource& source, const std::set<std::string>& kept) {
  for (const std::string& gap : source.gaps) std::cerr << "Not copied: " << gap << "\n";
  std::cerr << (source.running ? "Never copied: history, tag releases, users, and namespaces that "
                                 "Nacos does not list\n"
                               : "Not in an export: history, beta and tag releases, config_tags, "
                                 "use, effect, schema\n");
  const auto theirs = source.Md5sNow(wanted);
  if (!theirs.ok()) {
    std::cerr << "Warning: both sides were not compared: " << theirs.status().message() << "\n";
    return command.arguments.strict ? theirs.status() : absl::OkStatus();
  }
  std::set<std::string> groups;
  for (const auto& [key, md5] : *theirs) groups.insert(key.substr(0, key.rfind('/') + 1));
  std::map<std::string, std::string> ours;
  for (const std::string& group : groups) {
    const auto note = [&](const Change& datum) {
      if (theirs->contains(datum.key())) ours[datum.key()] = base::Md5Hex(datum.value());
      return false;
    };
    RETURN_IF_ERROR(ReadPrefix(*command.client, group, std::nullopt, note).status());
  }
  size_t equal = 0;
  bool is_complete = true;
  for (const auto& [key, md5] : *theirs) {
    if (kept.contains(key)) {
      std::cerr << "Not copied: " << key << ": --policy skip keeps Datum's\n";
    } else if (ours[key] == md5) {
      ++equal;
    } else {
      is_complete = false;
      std::cerr << (ours[key].empty() ? "Missing in Datum: " : "Differs: ") << base::Printable(key)
                << "\n";
    }
  }
  for (const nacos::ArchivedConfig& config : source.configs) {
    if (theirs->contains(config.id.Key())) continue;
    is_complete = false;
    std::cerr << "No longer in Nacos: " << config.id.Key() << "\n";
  }
  std::cerr << "Compared: " << equal << " of " << theirs->size() << " configurations are equal\n";
  return is_complete ? absl::OkStatus() : absl::AbortedError("both sides differ after the import");
}

int Refuse(const absl::Status& reason) {
  return Fail(absl::Status(reason.code(), absl::StrCat(reason.message(), ". Nothing was written")),
              kFailed);
}

Exit RunNacos(Command* command, const NacosArguments& wanted) {
  if (const absl::Status legal = CheckNacosNamespace(wanted.namespace_id); !legal.ok()) {
    return Fail(legal, kBadUsage);
  }
  absl::StatusOr<NacosSource> import = NacosSource::Read(wanted);
  if (!import.ok()) return Refuse(import.status());
  ASSIGN_OR_RETURN(const KeysAtMoment present, ReadPresent(*command->client, &*import));
  Plan plan("", &present, /*owns_prefix=*/false);
  const auto kept = AddToPlan(&*import, wanted.policy, present, &plan);
  if (!kept.ok()) return Refuse(kept.status());
  for (const std::string& gap : import->gaps) plan.Warn("this will not be copied: " + gap);
  const PrefixArguments& keys = command->arguments.keys;
  RETURN_IF_ERROR(
      plan.Run(*command, keys.message.empty() ? "import from Nacos" : keys.message, Asks::kAlways)
          .status());
  if (keys.dry_run || keys.makes_proposal()) return kDone;
  const absl::Status compared = CompareWithSource(*command, wanted, *import, *kept);
  return compared.ok() ? kDone : Fail(compared, kFailed);
}

}  // namespace

void AddNacos(CLI::App* parent, Arguments* arguments) {
  const auto wanted = std::make_shared<NacosArguments>();
  CLI::App* group =
      AddGroup(parent, "nacos", "Moves configurations and services from Nacos. Only for Datum");
  AddNacosRights(group, arguments);
  AddNacosMirror(group, arguments);
  CLI::App* in =
      AddVerb(group, "import", "Writes Nacos's configurations as one revision",
              {With(RunNacos, wanted), kSimpleOrJson | kWritesMuch | kCautious}, arguments);
  in->add_option("source", wanted->source, "an export file, or a URL such as http://host:8848")
      ->required();
  CLI::Option* const one =
      in->add_option("--namespace", wanted->namespace_id, "the id of the namespace")
          ->capture_default_str();
  in->add_flag("--all-namespaces", wanted->all_namespaces, "with a URL, all that Nacos lists")
      ->excludes(one);
  in->add_option("--group", wanted->group, "only this group")->check(CheckNotBlank);
  in->add_option("--data-id", wanted->data_id, "only names that match, such as '[a-m]*'")
      ->check(CheckNotBlank);
  in->add_option("--policy", wanted->policy, "what to do if Datum has a configuration that differs")
      ->check(CLI::IsMember({"abort", "skip", "overwrite"}))
      ->capture_default_str();
  AddNacosLogin(in, &wanted->nacos.user, &wanted->nacos.ca_file);
  AddDuration(in, "--nacos-timeout", &wanted->nacos.timeout, "how long Nacos may send nothing");
  AddWriteFlags(in, &arguments->keys);
  AddNote(
      in,
      "Writes all or nothing, up to 20 MiB. Beyond that, use --namespace, --group or --data-id.\n"
      "Ends by comparing both sides, and lists what it did not copy. The exit code is 1 if a\n"
      "configuration is then missing or differs, unless --policy skip has kept it.");
  AddExamples(in, {"nacos import http://nacos:8848 --all-namespaces --nacos-user nacos"});
}

}  // namespace client

// SPDX-License-Identifier: Apache-2.0
//
// Exports, imports and clones configurations. An import or a clone is one revision, or nothing.

#include <iterator>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "common/nacos/exports/archive.h"
#include "server/features/nacos/admin/handlers.h"

namespace nacos::admin {
namespace {

namespace config = datum::config;

constexpr int kNoSuchNamespace = 100'001;
constexpr int kNothingToWrite = 100'005;

enum class Policy { kAbort, kSkip, kOverwrite };

absl::StatusOr<Policy> PolicyOf(const HttpRequest& request) {
  const std::string policy = absl::AsciiStrToUpper(request["policy"]);
  if (policy.empty() || policy == "ABORT") return Policy::kAbort;
  if (policy == "SKIP") return Policy::kSkip;
  if (policy == "OVERWRITE") return Policy::kOverwrite;
  return absl::InvalidArgumentError("Param 'policy' is illegal, it needs ABORT, SKIP or OVERWRITE");
}

struct Target {
  std::string value;
  // 0 if the key does not exist.
  int64_t mod_revision = 0;
  bool differs = true;
  // Only for the key of the metadata.
  const Meta* imported = nullptr;
};
using Targets = std::map<std::string, Target>;

// The keys of the contents and the metadata, with their new values.
absl::StatusOr<Targets> TargetsOf(Catalog* catalog, std::vector<ArchivedConfig>* configs) {
  Targets targets;
  for (ArchivedConfig& config : *configs) {
    const std::string key = config.id.Key();
    if (!catalog->MayRead(Keys::OfConfig(key))) return NoRight();
    if (!targets.emplace(key, Target{std::move(config.content)}).second) {
      return absl::InvalidArgumentError(absl::StrCat("datum: ", key, " would be written twice"));
    }
    std::string meta = config.meta.Encode();
    const bool has_meta = !meta.empty();
    targets[key + kMetaSuffix] = {
        .value = std::move(meta), .differs = has_meta, .imported = &config.meta};
  }
  const Keys span = {targets.begin()->first, Keys::Only(targets.rbegin()->first).end};
  RETURN_IF_ERROR(catalog->Scan(span, /*with_values=*/true, [&](config::Change& datum) {
    const auto found = targets.find(datum.key());
    if (found == targets.end()) return absl::OkStatus();
    Target& target = found->second;
    if (target.imported != nullptr) {
      // The scan has seen the content before.
      const Target& content = targets.at(std::string(ContentKeyOf(datum.key())));
      target.value = MetaAfterImport(*target.imported, datum.value(), !content.differs);
    }
    target.mod_revision = datum.mod_revision();
    target.differs = target.value != datum.value();
    return absl::OkStatus();
  }));
  return targets;
}

void AddEdit(const std::string& key, Target target, config::ApplyRequest* apply) {
  config::Edit* const edit = apply->add_edits();
  edit->set_key(key);
  edit->set_mod_revision(target.mod_revision);
  if (!target.differs) {
    edit->set_action(config::Edit::CHECK);
  } else if (target.value.empty() && key.ends_with(kMetaSuffix)) {
    edit->set_action(config::Edit::DELETE);
  } else {
    edit->set_value(std::move(target.value));
  }
}

// `verb` is "import" or "clone". All of `configs` are in the namespace `tenant`.
absl::StatusOr<HttpAnswer> WriteAll(const HttpRequest& request, const std::string& verb,
                                    Catalog* catalog, const std::string& tenant,
                                    std::vector<ArchivedConfig> configs) {
  ASSIGN_OR_RETURN(const Policy policy, PolicyOf(request));
  ASSIGN_OR_RETURN(const bool has_namespace, HasNamespace(catalog, tenant));
  // A user with rights only on configurations cannot see the namespace's key, and is not refused.
  if (!has_namespace && catalog->MayRead(Keys::Only(kNamespacePrefix + tenant))) {
    return Wrapped(request, R"({"succCount":0})", "the namespace does not exist", kNoSuchNamespace);
  }
  if (configs.empty())
    return Wrapped(request, "null", "there is nothing to " + verb, kNothingToWrite);
  ASSIGN_OR_RETURN(Targets targets, TargetsOf(catalog, &configs));
  config::ApplyRequest apply;
  apply.set_message(verb + " by Nacos's API");
  std::vector<std::string> kept;
  bool writes = false;
  size_t keyless = 0;
  for (const ArchivedConfig& config : configs) {
    const std::string key = config.id.Key();
    Target& content = targets[key];
    Target& meta = targets[key + kMetaSuffix];
    const bool differs = content.differs || meta.differs;
    if (content.mod_revision != 0 &&
        (policy == Policy::kSkip || (policy == Policy::kAbort && differs))) {
      kept.push_back(
          JsonObject().Text("dataId", config.id.data_id).Text("group", config.id.group).Finish());
      continue;
    }
    writes = writes || differs;
    if (IsEncrypted(config.id) && Meta::Decode(meta.value).encrypted_data_key.empty()) ++keyless;
    AddEdit(key, std::move(content), &apply);
    AddEdit(key + kMetaSuffix, std::move(meta), &apply);
  }
  JsonObject counts;
  if (policy == Policy::kAbort && !kept.empty()) {
    counts.Number("succCount", 0).Number("skipCount", std::ssize(configs) - std::ssize(kept));
    return Wrapped(request, counts.Raw("failData", JsonList(kept)).Finish(),
                   "nothing was written, because configurations exist and differ");
  }
  if (writes) {
    RETURN_IF_ERROR(request.client().Ask<config::ApplyResponse>(kApplyMethod, apply).status());
  }
  counts.Number("succCount", std::ssize(configs) - std::ssize(kept));
  counts.Number("skipCount", std::ssize(kept));
  if (!kept.empty()) counts.Raw("skipData", JsonList(kept));
  if (keyless > 0) {
    counts.Text("warning",
                absl::StrCat(keyless, " cipher- configurations have no encryptedDataKey"));
  }
  return Wrapped(request, counts.Finish(), verb + " success");
}

}  // namespace

absl::StatusOr<HttpAnswer> ExportConfigs(const HttpRequest& request) {
  ASSIGN_OR_RETURN(Selection selection, SelectionOf(request, /*has_wildcards=*/true));
  ASSIGN_OR_RETURN(const std::set<int64_t> numbers, NumbersIn(request));
  if (!numbers.empty()) {
    selection.matches = [&](const Entry& entry) {
      return numbers.contains(NumberOf(entry.content.key()));
    };
  }
  // An export must not be larger than an import can write.
  selection.bytes_max = config::ApplyRequest::BYTES_MAX;
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(Selected found, catalog.Select(selection));
  if (found.entries.size() < numbers.size()) {
    return absl::InvalidArgumentError("an id names no configuration here that you may read");
  }
  std::vector<ArchivedConfig> configs;
  configs.reserve(found.entries.size());
  for (Entry& entry : found.entries) {
    configs.push_back(
        {std::move(entry.id), std::move(*entry.content.mutable_value()), std::move(entry.meta)});
  }
  const ArchiveForm form =
      FlagOf(request["exportV2"], false) ? ArchiveForm::kV2 : ArchiveForm::kOld;
  ASSIGN_OR_RETURN(std::string zip, WriteArchive(std::move(configs), form));
  return HttpAnswer{
      .fields = {{"content-type", "application/zip"},
                 {"content-disposition", "attachment;filename=nacos_config_export.zip"}},
      .body = std::move(zip)};
}

absl::StatusOr<HttpAnswer> ImportConfigs(const HttpRequest& request) {
  ASSIGN_OR_RETURN(
      const std::string tenant,
      LegalNamespace(request["namespace"].empty() ? request.Tenant() : request["namespace"]));
  // This comes first, so that an unknown client cannot make the server unpack anything.
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  if (!request.Has("file")) return MissingParameter("file");
  ASSIGN_OR_RETURN(std::vector<ArchivedConfig> configs, ReadArchive(request["file"], tenant));
  return WriteAll(request, "import", &catalog, tenant, std::move(configs));
}

absl::StatusOr<HttpAnswer> CloneConfigs(const HttpRequest& request) {
  ASSIGN_OR_RETURN(const std::string tenant, LegalNamespace(request.Tenant()));
  ASSIGN_OR_RETURN(Catalog catalog, Catalog::Open(request.client()));
  ASSIGN_OR_RETURN(const Json wanted, Json::Parse(request.body()));
  // The new names, by the source's id. An empty name means the source's name.
  std::map<int64_t, ConfigId> copies;
  for (const Json& copy : wanted.children) {
    ASSIGN_OR_RETURN(const int64_t number, PositiveNumber("cfgId", copy["cfgId"].text));
    if (!copies.emplace(number, ConfigId{tenant, copy["group"].text, copy["dataId"].text}).second) {
      return absl::InvalidArgumentError(absl::StrCat("the cfgId ", number, " is given twice"));
    }
  }
  const auto is_wanted = [&](const Entry& entry) {
    return copies.contains(NumberOf(entry.content.key()));
  };
  ASSIGN_OR_RETURN(Selected found, catalog.Select({.keys = Keys::Below(kConfigPrefix),
                                                   .matches = is_wanted,
                                                   .bytes_max = config::ApplyRequest::BYTES_MAX}));
  if (found.entries.size() != copies.size()) {
    return absl::InvalidArgumentError("a cfgId names no configuration that you may read");
  }
  std::vector<ArchivedConfig> configs;
  for (Entry& entry : found.entries) {
    ConfigId id = copies[NumberOf(entry.content.key())];
    if (id.group.empty()) id.group = entry.id.group;
    if (id.data_id.empty()) id.data_id = entry.id.data_id;
    RETURN_IF_ERROR(id.Check());
    // An empty type would keep the type of the configuration that the clone replaces.
    entry.meta.type = entry.meta.Type();
    configs.push_back(
        {std::move(id), std::move(*entry.content.mutable_value()), std::move(entry.meta)});
  }
  return WriteAll(request, "clone", &catalog, tenant, std::move(configs));
}

}  // namespace nacos::admin

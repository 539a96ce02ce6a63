// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "client/ctl/command.h"
#include "client/ctl/password.h"
#include "client/ctl/plan.h"
#include "client/ctl/progress.h"
#include "client/ctl/running_nacos.h"
#include "server/nacos/archive/archive.h"
#include "server/nacos/archive/zip_file.h"
#include "server/nacos/json.h"
#include "server/nacos/layout.h"

namespace client {
namespace {

namespace nacos = server::nacos;
using datum::config::ApplyRequest;
using datum::config::Change;

struct Import {
  std::vector<nacos::ArchivedConfig> configs;
  // Their values by key. The default namespace has no key.
  std::map<std::string, std::string> namespaces;
  size_t content_bytes = 0;
};

absl::Status CheckNamespace(const std::string& id) {
  return nacos::CheckName("namespace", nacos::NamespaceOf(id), nacos::kNamespaceBytesMax);
}

// `source` names the archive in errors.
absl::Status AddArchive(const std::string& source, const std::string& zip,
                        const RunningNacos::Namespace& into, Import* import) {
  auto configs = nacos::ReadArchive(zip, into.id);
  if (!configs.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(source, ": ", configs.status().message()));
  }
  for (nacos::ArchivedConfig& config : *configs) {
    import->content_bytes += config.content.size() + config.meta.Encode().size();
    import->configs.push_back(std::move(config));
  }
  if (nacos::NamespaceOf(into.id) != nacos::kDefaultNamespace) {
    import->namespaces[nacos::kNamespacePrefix + into.id] =
        nacos::JsonObject().Text("name", into.name).Text("description", into.description).Finish();
  }
  // The plan has the exact check. This one keeps many namespaces from filling the memory.
  if (import->content_bytes <= ApplyRequest::BYTES_MAX &&
      import->configs.size() <= ApplyRequest::EDITS_MAX) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat(
      source, ": one revision takes at most ", int{ApplyRequest::EDITS_MAX}, " keys and ",
      int{ApplyRequest::BYTES_MAX}, " bytes. Import one namespace or group at a time"));
}

absl::StatusOr<Import> ReadExportFile(const NacosArguments& wanted) {
  if (wanted.all_namespaces) {
    return absl::InvalidArgumentError("--all-namespaces needs a URL: a file has one namespace");
  }
  std::ifstream file(wanted.source, std::ios::binary);
  // One byte more, so that ReadArchive refuses a file that is too large.
  std::string zip(nacos::kZipBytesMax + 1, '\0');
  file.read(zip.data(), static_cast<std::streamsize>(zip.size()));
  if (file.fail() && !file.eof()) {
    return absl::InvalidArgumentError(absl::StrCat(wanted.source, ": ", std::strerror(errno)));
  }
  zip.resize(static_cast<size_t>(file.gcount()));
  Import import;
  RETURN_IF_ERROR(
      AddArchive(wanted.source, zip, {wanted.namespace_id, wanted.namespace_id}, &import));
  if (!import.configs.empty()) return import;
  return absl::InvalidArgumentError(wanted.source + " has no configurations");
}

absl::Status LogInToNacos(const std::string& user, RunningNacos* server) {
  const size_t colon = user.find(':');
  if (colon != user.npos) return server->LogIn(user.substr(0, colon), user.substr(colon + 1));
  ASSIGN_OR_RETURN(const std::string password, AskPassword(user + " in Nacos"));
  return server->LogIn(user, password);
}

absl::StatusOr<Import> ReadRunningNacos(const NacosArguments& wanted) {
  ASSIGN_OR_RETURN(const auto server,
                   RunningNacos::Create(wanted.source, wanted.ca_file, wanted.timeout));
  if (!wanted.user.empty()) RETURN_IF_ERROR(LogInToNacos(wanted.user, server.get()));
  ASSIGN_OR_RETURN(auto namespaces, server->Namespaces());
  bool is_listed = true;
  if (!wanted.all_namespaces) {
    std::erase_if(namespaces, [&](const RunningNacos::Namespace& listed) {
      return nacos::NamespaceOf(listed.id) != nacos::NamespaceOf(wanted.namespace_id);
    });
    // Nacos keeps configurations also in a namespace that was never created.
    is_listed = !namespaces.empty();
    if (!is_listed) namespaces.push_back({wanted.namespace_id, wanted.namespace_id});
  }
  Import import;
  std::set<std::string> read;
  LateProgress progress("Read", namespaces.size(), "namespaces");
  for (const RunningNacos::Namespace& from : namespaces) {
    RETURN_IF_ERROR(CheckNamespace(from.id));
    const std::string id = nacos::NamespaceOf(from.id);
    if (read.insert(id).second) {
      const absl::StatusOr<std::string> zip = server->Export(id);
      if (zip.ok()) {
        RETURN_IF_ERROR(AddArchive("the export of " + id, *zip, from, &import));
      } else if (wanted.all_namespaces && from.looks_empty &&
                 absl::IsPermissionDenied(zip.status())) {
        // The default namespace is listed also for a user without rights there.
        std::cerr << "Warning: the namespace " << id
                  << " is left out, because the user may not read it\n";
      } else {
        return absl::Status(zip.status().code(),
                            absl::StrCat("the export of ", id, ": ", zip.status().message()));
      }
    }
    progress.Add(1);
  }
  if (is_listed || !import.configs.empty()) return import;
  return absl::NotFoundError(
      absl::StrCat("Nacos has no namespace with the id ", wanted.namespace_id));
}

// Reads group by group, because the user's rights may end there.
absl::StatusOr<KeysAtMoment> ReadPresent(const Client& client, Import* import) {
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

absl::Status AddToPlan(Import import, const std::string& policy, const KeysAtMoment& present,
                       Plan* plan) {
  std::vector<std::string> conflicts;
  for (nacos::ArchivedConfig& config : import.configs) {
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
    plan->Put(key, std::move(config.content), content == nullptr ? 0 : content->lease());
    if (!new_meta.empty()) {
      plan->Put(meta_key, std::move(new_meta), 0);
    } else if (meta != nullptr) {
      plan->Delete(meta_key);
    }
  }
  for (auto& [key, value] : import.namespaces) {
    if (present.Find(key) == nullptr) plan->Put(key, std::move(value), 0);
  }
  if (conflicts.empty() || policy == "skip") return absl::OkStatus();
  constexpr size_t kNamedMax = 20;
  const size_t count = conflicts.size();
  conflicts.resize(std::min(count, kNamedMax));
  return absl::AlreadyExistsError(
      absl::StrCat("these configurations exist, and differ:\n  ", absl::StrJoin(conflicts, "\n  "),
                   count > kNamedMax ? absl::StrCat("\n  and ", count - kNamedMax, " more") : "",
                   "\nChoose --policy skip or --policy overwrite"));
}

int Refuse(const absl::Status& reason) {
  return Fail(absl::Status(reason.code(), absl::StrCat(reason.message(), ". Nothing was written")),
              kFailed);
}

}  // namespace

int RunNacos(Command* command) {
  const NacosArguments& wanted = command->arguments.nacos;
  if (const absl::Status legal = CheckNamespace(wanted.namespace_id); !legal.ok()) {
    return Fail(legal, kBadUsage);
  }
  const bool is_url = wanted.source.starts_with("http://") || wanted.source.starts_with("https://");
  absl::StatusOr<Import> import = is_url ? ReadRunningNacos(wanted) : ReadExportFile(wanted);
  if (!import.ok()) return Refuse(import.status());
  const absl::StatusOr<KeysAtMoment> present = ReadPresent(*command->client, &*import);
  if (!present.ok()) return Fail(present.status(), kFailed);
  Plan plan("", &*present, /*owns_prefix=*/false);
  const absl::Status planned = AddToPlan(*std::move(import), wanted.policy, *present, &plan);
  if (!planned.ok()) return Refuse(planned);
  const PrefixArguments& keys = command->arguments.keys;
  const auto written =
      plan.Run(*command, keys.message.empty() ? "import from Nacos" : keys.message, Asks::kAlways);
  return written.ok() ? kDone : Fail(written.status(), kFailed);
}

}  // namespace client

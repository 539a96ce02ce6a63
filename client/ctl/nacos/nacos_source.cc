// SPDX-License-Identifier: Apache-2.0

#include "client/ctl/nacos/nacos_source.h"

#include <fnmatch.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/md5.h"
#include "base/status.h"
#include "client/ctl/progress.h"
#include "common/nacos/exports/zip_file.h"
#include "common/nacos/json.h"

namespace client {
namespace {

using datum::config::ApplyRequest;

constexpr char kImportLess[] = ". Import a part at a time, with --namespace, --group or --data-id";

bool IsChosen(const NacosArguments& wanted, const nacos::ConfigId& id) {
  return (wanted.group.empty() || wanted.group == id.group) &&
         (wanted.data_id.empty() || fnmatch(wanted.data_id.c_str(), id.data_id.c_str(), 0) == 0);
}

absl::Status AddArchive(const NacosArguments& wanted, const std::string& zip,
                        const RunningNacos::Namespace& into, NacosSource* import) {
  // An illegal name is an error in a file, which the user can mend. From a running Nacos it is only
  // reported, because Nacos refuses to delete such a configuration.
  ASSIGN_OR_RETURN(auto configs,
                   nacos::ReadArchive(zip, into.id, import->running ? &import->gaps : nullptr));
  for (nacos::ArchivedConfig& config : configs) {
    if (!IsChosen(wanted, config.id)) continue;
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
  return absl::InvalidArgumentError(
      absl::StrCat("one revision takes at most ", int{ApplyRequest::EDITS_MAX}, " keys and ",
                   int{ApplyRequest::BYTES_MAX}, " bytes", kImportLess));
}

absl::StatusOr<NacosSource> ReadExportFile(const NacosArguments& wanted) {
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
  NacosSource import;
  const absl::Status added =
      AddArchive(wanted, zip, {wanted.namespace_id, wanted.namespace_id}, &import);
  if (added.ok()) return import;
  return absl::InvalidArgumentError(absl::StrCat(wanted.source, ": ", added.message()));
}

absl::Status AddExport(const NacosArguments& wanted, const RunningNacos::Namespace& from,
                       NacosSource* import) {
  const auto add = [&](const std::string& numbers) -> absl::Status {
    const auto zip = import->running->Export(from.id, wanted.group, numbers);
    absl::Status added = zip.ok() ? AddArchive(wanted, *zip, from, import) : zip.status();
    const bool is_too_much = absl::StrContains(added.message(), "more than") ||
                             absl::StrContains(added.message(), "archive takes at most");
    return is_too_much ? absl::Status(added.code(), absl::StrCat(added.message(), kImportLess))
                       : added;
  };
  if (wanted.data_id.empty()) return add("");
  // The export takes no pattern. This many bytes of ids fit into any URL.
  constexpr size_t kNumbersBytes = 2000;
  ASSIGN_OR_RETURN(const auto listed, import->running->List(from.id, wanted.group));
  std::string numbers;
  for (const RunningNacos::Config& config : listed) {
    if (IsChosen(wanted, config.id))
      absl::StrAppend(&numbers, numbers.empty() ? "" : ",", config.number);
    if (numbers.size() > kNumbersBytes) RETURN_IF_ERROR(add(std::exchange(numbers, {})));
  }
  return numbers.empty() ? absl::OkStatus() : add(numbers);
}

// The export lacks most metadata, and the key of an encrypted content.
absl::Status AddWithDetails(nacos::ArchivedConfig config, NacosSource* import) {
  const std::string key = config.id.Key();
  const absl::StatusOr<RunningNacos::Config> details = import->running->Show(config.id);
  // Nacos exports names that it does not show any more, such as Chinese ones.
  if (absl::IsFailedPrecondition(details.status())) {
    import->gaps.push_back(
        absl::StrCat(key, ": metadata beyond the export, because ", details.status().message()));
    import->configs.push_back(std::move(config));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(details.status());
  // An encryption key fits only the content that it came with.
  if (details->md5 != base::Md5Hex(config.content))
    return absl::AbortedError(key + " has changed in Nacos during the import");
  if (!details->meta.encrypted_data_key.empty() && !details->stored_md5.empty() &&
      details->stored_md5 != details->md5) {
    import->gaps.push_back(
        key + ": Nacos gives it out only decrypted. Publish it with a client that encrypts");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const bool has_beta, import->running->HasBeta(config.id));
  if (has_beta) import->gaps.push_back(key + ": its beta release");
  config.meta = details->meta;
  import->shown.insert(key);
  import->configs.push_back(std::move(config));
  return absl::OkStatus();
}

absl::StatusOr<NacosSource> ReadRunningNacos(const NacosArguments& wanted) {
  if (const std::string problem = ProblemOfNacosUrl(wanted.source); !problem.empty())
    return absl::InvalidArgumentError(problem);
  NacosServer address = wanted.nacos;
  address.urls = {wanted.source};
  RETURN_IF_ERROR(address.CompleteUser());
  auto server = std::make_unique<RunningNacos>(std::move(address));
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
  NacosSource import;
  import.running = std::move(server);
  std::set<std::string> read;
  LateProgress progress("Read", namespaces.size(), "namespaces");
  for (const RunningNacos::Namespace& from : namespaces) {
    RETURN_IF_ERROR(CheckNacosNamespace(from.id));
    const std::string id = nacos::NamespaceOf(from.id);
    if (read.insert(id).second) {
      const absl::Status added = AddExport(wanted, from, &import);
      if (added.ok()) {
        import.exported_namespaces.insert(id);
      } else if (wanted.all_namespaces && from.looks_empty && absl::IsPermissionDenied(added)) {
        // The default namespace is listed also for a user without rights there.
        std::cerr << "Warning: the namespace " << id
                  << " is left out, because the user may not read it\n";
      } else {
        return absl::Status(added.code(),
                            absl::StrCat("the export of ", id, ": ", added.message()));
      }
    } else if (!from.looks_empty) {
      import.gaps.push_back("a second namespace with the id " + id);
    }
    progress.Add(1);
  }
  if (is_listed || !import.configs.empty()) return import;
  return absl::NotFoundError(
      absl::StrCat("Nacos has no namespace with the id ", wanted.namespace_id));
}

}  // namespace

absl::Status CheckNacosNamespace(const std::string& id) {
  return nacos::CheckName("namespace", nacos::NamespaceOf(id), nacos::kNamespaceBytesMax);
}

absl::StatusOr<NacosSource> NacosSource::Read(const NacosArguments& wanted) {
  const bool is_url = wanted.source.starts_with("http://") || wanted.source.starts_with("https://");
  ASSIGN_OR_RETURN(NacosSource source, is_url ? ReadRunningNacos(wanted) : ReadExportFile(wanted));
  if (source.configs.empty() && !(wanted.group + wanted.data_id).empty())
    return absl::NotFoundError("no configuration matches --group and --data-id");
  if (source.configs.empty() && !is_url)
    return absl::InvalidArgumentError(wanted.source + " has no configurations");
  if (!is_url) return source;
  LateProgress progress("Read", source.configs.size(), "configurations");
  for (nacos::ArchivedConfig& config : std::exchange(source.configs, {})) {
    RETURN_IF_ERROR(AddWithDetails(std::move(config), &source));
    progress.Add(1);
  }
  return source;
}

absl::StatusOr<std::map<std::string, std::string>> NacosSource::Md5sNow(
    const NacosArguments& wanted) const {
  std::map<std::string, std::string> md5s;
  if (running == nullptr) {
    for (const auto& config : configs) md5s[config.id.Key()] = base::Md5Hex(config.content);
  }
  for (const std::string& id : exported_namespaces) {
    ASSIGN_OR_RETURN(auto listed, running->List(id, wanted.group));
    for (RunningNacos::Config& config : listed) {
      if (!IsChosen(wanted, config.id)) continue;
      // The list of Nacos 3 has no contents.
      if (config.md5.empty()) {
        ASSIGN_OR_RETURN(config, running->Show(config.id));
      }
      md5s[config.id.Key()] = config.md5;
    }
  }
  return md5s;
}

}  // namespace client

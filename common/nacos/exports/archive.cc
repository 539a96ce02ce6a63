// SPDX-License-Identifier: Apache-2.0

#include "common/nacos/exports/archive.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/status.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "common/nacos/exports/metadata.h"
#include "common/nacos/exports/zip_file.h"

namespace nacos {
namespace {

// Despite its name, it has lines like GROUP.name~yaml.app=APPLICATION.
constexpr char kOldMetadataFile[] = ".meta.yml";

std::string OldNameOf(const ConfigId& id) {
  std::string data_id = id.data_id;
  if (const size_t dot = data_id.rfind('.'); dot != data_id.npos) data_id[dot] = '~';
  return absl::StrCat(id.group, ".", data_id, ".app");
}

// Parses kOldMetadataFile. The map's keys are results of OldNameOf.
absl::StatusOr<std::map<std::string, std::string>> ReadApplications(const std::string& text) {
  std::map<std::string, std::string> applications;
  for (const absl::string_view line :
       absl::StrSplit(text, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    const size_t equals = line.find('=');
    if (equals == line.npos || applications.size() == kArchivedConfigsMax) {
      return absl::InvalidArgumentError(absl::StrCat(
          kOldMetadataFile, " must have up to ", kArchivedConfigsMax, " lines like NAME=VALUE"));
    }
    applications.emplace(line.substr(0, equals), line.substr(equals + 1));
  }
  return applications;
}

// Guesses a type, which the old form lacks, from the file's extension. Empty if that is unknown.
std::string TypeByEnding(const std::string& data_id) {
  const size_t dot = data_id.rfind('.');
  const std::string ending = dot == data_id.npos ? "" : data_id.substr(dot + 1);
  const std::string type = Meta{.type = ending == "yml" ? "yaml" : ending}.Type();
  return type == "text" ? "" : type;
}

std::string_view LastPart(std::string_view path) { return path.substr(path.rfind('/') + 1); }

bool IsMetadata(std::string_view name) { return name == kMetadataFile || name == kOldMetadataFile; }

// What the Finder and the Explorer leave in folders.
bool IsSystemFile(std::string_view path) {
  const std::string_view name = LastPart(path);
  return path.starts_with("__MACOSX/") || name.starts_with("._") || name == ".DS_Store" ||
         name == "Thumbs.db" || name == "desktop.ini";
}

// A zip of a whole folder has the folder's name before each path. Returns that name, or "".
std::string EnclosingFolder(const ZipFiles& files) {
  std::string folder;
  for (const auto& [path, content] : files) {
    if (IsSystemFile(path)) continue;
    if (std::ranges::count(path, '/') != (IsMetadata(LastPart(path)) ? 1 : 2)) return "";
    if (folder.empty()) folder = path.substr(0, path.find('/') + 1);
    if (!path.starts_with(folder)) return "";
  }
  return folder;
}

absl::Status BadFile(const std::string& path, absl::string_view reason) {
  return absl::InvalidArgumentError(
      absl::StrCat("the file \"", base::Printable(path), "\" ", reason));
}

absl::StatusOr<ArchivedConfig> ConfigOf(const std::string& tenant, const std::string& path,
                                        std::string content) {
  if (std::ranges::count(path, '/') != 1) return BadFile(path, "is not named GROUP/DATA_ID");
  ConfigId id = {tenant, path.substr(0, path.find('/')), std::string(LastPart(path))};
  if (const absl::Status legal = id.Check(); !legal.ok()) {
    return BadFile(path, absl::StrCat("has an illegal name: ", legal.message()));
  }
  // Nacos's clients would get other bytes, and so never the md5 that they wait for.
  if (!base::IsUtf8(content)) return BadFile(path, "is not UTF-8");
  return ArchivedConfig{.id = std::move(id), .content = std::move(content)};
}

absl::Status CheckCount(size_t configs) {
  if (configs <= kArchivedConfigsMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("an archive takes at most ", kArchivedConfigsMax, " configurations"));
}

}  // namespace

absl::StatusOr<std::vector<ArchivedConfig>> ReadArchive(std::string_view zip,
                                                        const std::string& tenant,
                                                        std::vector<std::string>* left_out) {
  ASSIGN_OR_RETURN(ZipFiles files, Unzip(zip));
  const std::string folder = EnclosingFolder(files);
  const auto v2 = files.extract(folder + kMetadataFile);
  const auto old = files.extract(folder + kOldMetadataFile);
  ASSIGN_OR_RETURN(MetaByPath listed,
                   v2.empty() ? MetaByPath() : ReadMetadata(v2.mapped(), kArchivedConfigsMax));
  ASSIGN_OR_RETURN(auto applications,
                   ReadApplications(old.empty() ? "" : base::PlainText(old.mapped())));
  std::vector<ArchivedConfig> configs;
  for (auto& [whole_path, content] : files) {
    const std::string path = whole_path.substr(whole_path.starts_with(folder) ? folder.size() : 0);
    auto entry = listed.extract(path);
    if (entry.empty() && IsSystemFile(whole_path)) continue;
    absl::StatusOr<ArchivedConfig> read = ConfigOf(tenant, path, std::move(content));
    if (!read.ok() && left_out != nullptr) {
      left_out->emplace_back(read.status().message());
      continue;
    }
    ASSIGN_OR_RETURN(ArchivedConfig config, std::move(read));
    if (v2.empty()) {
      config.meta.type = TypeByEnding(config.id.data_id);
      config.meta.app_name = base::AsUtf8(applications[OldNameOf(config.id)]);
    } else if (entry.empty()) {
      return BadFile(path, absl::StrCat("is not listed in ", kMetadataFile));
    } else {
      config.meta = std::move(entry.mapped());
    }
    configs.push_back(std::move(config));
    RETURN_IF_ERROR(CheckCount(configs.size()));
  }
  if (listed.empty()) return configs;
  return BadFile(listed.begin()->first,
                 absl::StrCat("is listed in ", kMetadataFile, ", but missing"));
}

absl::StatusOr<std::string> WriteArchive(std::vector<ArchivedConfig> configs, ArchiveForm form) {
  RETURN_IF_ERROR(CheckCount(configs.size()));
  ZipFiles files;
  MetaByPath metadata;
  std::string applications;
  for (ArchivedConfig& config : configs) {
    const std::string path = config.id.group + "/" + config.id.data_id;
    if (form == ArchiveForm::kOld && IsSystemFile(path)) {
      return BadFile(path, "would be left out by an import. Use exportV2");
    }
    const std::string& application = config.meta.app_name;
    if (!application.empty()) {
      absl::StrAppend(&applications, OldNameOf(config.id), "=", base::Printable(application),
                      "\r\n");
    }
    files[path] = std::move(config.content);
    metadata[path] = std::move(config.meta);
  }
  if (form == ArchiveForm::kV2) {
    files[kMetadataFile] = WriteMetadata(metadata);
  } else if (!applications.empty()) {
    files[kOldMetadataFile] = std::move(applications);
  }
  return Zip(files);
}

std::string MetaAfterImport(const Meta& imported, std::string_view present_value,
                            bool is_same_content) {
  Meta present = Meta::Decode(present_value);
  if (!is_same_content) present.encrypted_data_key.clear();
  Meta merged = imported;
  for (const auto field : {&Meta::type, &Meta::app_name, &Meta::description, &Meta::tags,
                           &Meta::use, &Meta::effect, &Meta::schema, &Meta::encrypted_data_key}) {
    if ((merged.*field).empty()) merged.*field = present.*field;
  }
  return merged.Encode();
}

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0
//
// archive.h: Nacos's export file. It is a zip with one file GROUP/DATA_ID for each configuration of
// a namespace, and their metadata in one more file.
//
// Threads: any.
// Errors:  InvalidArgument, with the reason. zip_file.h has the limits.

#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/nacos/layout.h"

namespace nacos {

// This many configurations fit into one revision, together with their metadata.
inline constexpr size_t kArchivedConfigsMax = 20'000;

struct ArchivedConfig {
  // An archive does not name its namespace.
  ConfigId id;
  std::string content;
  // An archive has the type, the application, the description and the encrypted key.
  Meta meta;
};

enum class ArchiveForm {
  // With .meta.yml, which has only the applications.
  kOld,
  // With .metadata.yml.
  kV2,
};

// Reads both forms, also after they were unpacked and packed again on macOS or Windows. The result
// is sorted by key. With `left_out`, a file with an illegal name or content is no error, and the
// reason is added there.
absl::StatusOr<std::vector<ArchivedConfig>> ReadArchive(
    std::string_view zip, const std::string& tenant, std::vector<std::string>* left_out = nullptr);

absl::StatusOr<std::string> WriteArchive(std::vector<ArchivedConfig> configs, ArchiveForm form);

// Clients encrypt such a configuration. Nacos's export lacks the key that they need to decrypt it.
inline bool IsEncrypted(const ConfigId& id) { return id.data_id.starts_with("cipher-"); }

// The value of the key "+meta" after an import. Fields that the archive lacks keep their values,
// except that a new content drops the old encryption key.
std::string MetaAfterImport(const Meta& imported, std::string_view present_value,
                            bool is_same_content);

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0
//
// metadata.h: the file .metadata.yml of an archive.
//
//   metadata:
//   - group: DEFAULT_GROUP
//     dataId: app.yaml
//     type: yaml
//
// Threads: any.
// Errors:  InvalidArgument, with the line and the reason.

#pragma once

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/nacos/layout.h"

namespace nacos {

inline constexpr char kMetadataFile[] = ".metadata.yml";

// By GROUP/DATA_ID.
using MetaByPath = std::map<std::string, Meta>;

absl::StatusOr<MetaByPath> ReadMetadata(std::string_view yaml, size_t entries_max);
std::string WriteMetadata(const MetaByPath& metadata);

}  // namespace nacos

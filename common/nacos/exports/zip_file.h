// SPDX-License-Identifier: Apache-2.0
//
// zip_file.h: unpacks and packs a zip file in memory, with libzip.
//
// Threads: any.
// Errors:  InvalidArgument, with the reason.

#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace nacos {

inline constexpr size_t kZipBytesMax = size_t{32} << 20;
inline constexpr size_t kUnpackedBytesMax = size_t{24} << 20;
// Folders count too, and macOS adds a second entry for each file.
inline constexpr size_t kZipEntriesMax = 50'000;
// Unpacked bytes for each byte of the zip file. It does not apply to the first MiB.
inline constexpr size_t kZipRatioMax = 200;

// Contents by path. The parts of a path are separated by slashes, and none is empty or "..".
using ZipFiles = std::map<std::string, std::string>;

// Checks each CRC, and leaves out the entries of folders.
absl::StatusOr<ZipFiles> Unzip(std::string_view zip);

// The result is within the limits of Unzip.
absl::StatusOr<std::string> Zip(const ZipFiles& files);

}  // namespace nacos

// SPDX-License-Identifier: Apache-2.0
//
// file_damage.h: finds files of RocksDB, and damages them.

#pragma once

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace store {

// The paths of the files whose names contain `part`, sorted. For table files, older ones are first.
inline std::vector<std::string> FilesNamed(const std::string& directory, const std::string& part) {
  std::vector<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (!entry.path().filename().string().contains(part)) continue;
    paths.push_back(entry.path());
  }
  std::sort(paths.begin(), paths.end());
  return paths;
}

// False if there is no such byte.
inline bool FlipBit(const std::string& path, uint64_t offset, int bit = 0) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  char byte = 0;
  if (!file.seekg(static_cast<std::streamoff>(offset)).get(byte)) return false;
  file.seekp(static_cast<std::streamoff>(offset)).put(static_cast<char>(byte ^ (1 << bit)));
  return file.flush().good();
}

}  // namespace store

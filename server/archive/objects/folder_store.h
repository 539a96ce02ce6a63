// SPDX-License-Identifier: Apache-2.0
//
// folder_store.h: the ObjectStore for file://. It runs ObjectFiles in short steps on other threads,
// so that a disk that hangs holds no caller.

#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/time.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

struct FolderOptions {
  // Absolute, and without '/' at its end.
  std::string path;
  uint64_t min_free_bytes = 0;
  // For each step.
  base::Duration patience = std::chrono::seconds(30);
};

std::unique_ptr<ObjectStore> OpenFolderStore(const FolderOptions& options);

}  // namespace server::archive

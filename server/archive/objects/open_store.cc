// SPDX-License-Identifier: Apache-2.0

#include "server/archive/objects/open_store.h"

#include <filesystem>

#include "server/archive/objects/folder_store.h"

namespace server::archive {

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenStore(const StoreOptions& options) {
  if (!options.url.starts_with("file:///")) {
    return absl::InvalidArgumentError("the URL of an archive must be file:///PATH");
  }
  const std::filesystem::path path = options.url.substr(std::string_view("file://").size());
  return OpenFolderStore({(path / "").parent_path(), options.min_free_bytes});
}

}  // namespace server::archive

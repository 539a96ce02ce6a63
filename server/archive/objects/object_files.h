// SPDX-License-Identifier: Apache-2.0
//
// object_files.h: objects as files below a folder. Each is written as a draft, and then renamed.
//
// Threads: any, also of several hosts. Each function may hang with the disk.
// Errors:  those of the disk. NotFound from Read means that the object is missing.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

class ObjectFiles {
 public:
  ObjectFiles(std::string root, uint64_t min_free_bytes)
      : root_(std::move(root)), min_free_bytes_(min_free_bytes) {}

  // A path that no other writer has. Does not use the disk.
  std::string NewDraft() const;
  // Writes durably, if there is also room for `left` more bytes. Offset 0 creates the draft.
  absl::Status Write(const std::string& draft, uint64_t offset, std::string_view bytes,
                     uint64_t left) const;
  // Errors: AlreadyExists.
  absl::Status Publish(const std::string& draft, const std::string& name) const;
  absl::Status DeleteDrafts(base::Duration idle) const;

  // Returns fewer bytes only at the end of the object.
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t offset, size_t bytes) const;
  // Like ObjectStore::List. Appends to `found` until that has `count_max` objects.
  absl::Status List(const std::string& folder, const std::string& after, size_t count_max,
                    std::vector<ListedObject>* found) const;
  // Also removes the folders that become empty.
  absl::Status Delete(const std::string& name) const;
  // The inode of the root, or 0. Hosts may mount a share at different paths.
  absl::StatusOr<uint64_t> LocationId() const;

 private:
  std::string PathOf(const std::string& name) const { return root_ + "/" + name; }
  absl::Status CheckParent() const;
  absl::Status MakeRoot() const;
  std::string FolderOfWriter() const;
  // The full names in `folder` that are or may have objects after `after`, sorted. Those of folders
  // end with '/'.
  absl::StatusOr<std::vector<std::string>> NamesAfter(const std::string& folder,
                                                      const std::string& after) const;

  std::string root_;
  uint64_t min_free_bytes_;
};

}  // namespace server::archive

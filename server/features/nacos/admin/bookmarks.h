// SPDX-License-Identifier: Apache-2.0
//
// bookmarks.h: remembers where the pages of recent lists begin. Nacos's API names a page by its
// number and wants the total with it, so each page would otherwise read the whole namespace.
//
// Threads: any that may block.
// Errors:  those of Catalog.

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/features/nacos/admin/catalog.h"

namespace nacos::admin {

class Bookmarks {
 public:
  // Catalog::Select, for a catalog that has not read yet.
  absl::StatusOr<Selected> Select(const Backend& backend, Catalog* catalog,
                                  const Selection& selection);

 private:
  static constexpr size_t kListsMax = 16;

  struct List {
    // A hash of the filters and of the client's rights.
    std::string name;
    // Backend::config_changes before the list was read.
    uint64_t changes = 0;
    size_t matches = 0;
    std::vector<std::string> marks;
  };

  std::shared_ptr<const List> Find(const std::string& name, uint64_t changes);

  std::mutex mutex_;
  // Newest first. Guarded by mutex_.
  std::deque<std::shared_ptr<const List>> lists_;
};

}  // namespace nacos::admin

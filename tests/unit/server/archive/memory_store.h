// SPDX-License-Identifier: Apache-2.0
//
// memory_store.h: an ObjectStore in memory, in which a test can make writes fail.
//
// Threads: several may read, while none writes.

#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/status.h"
#include "server/archive/objects/object_store.h"

namespace server::archive {

class MemoryStore final : public ObjectStore {
 public:
  absl::Status Create(const std::string& name, std::string bytes) override {
    RETURN_IF_ERROR(before_write());
    if (!objects.emplace(name, std::move(bytes)).second) return absl::AlreadyExistsError(name);
    return after_write();
  }

  absl::StatusOr<std::unique_ptr<Upload>> BeginUpload(const std::string& name,
                                                      uint64_t /*expected_bytes*/) override {
    return std::make_unique<Buffer>(this, name);
  }

  absl::Status Read(const std::string& name, uint64_t bytes_max,
                    const base::BytesSink& sink) override {
    const auto found = objects.find(name);
    if (found == objects.end()) return absl::NotFoundError(name);
    if (unreadable.contains(name)) return unreadable.at(name);
    const std::string bytes = found->second.substr(0, bytes_max);
    for (size_t at = 0, piece = 1; at < bytes.size(); at += piece, piece *= 2)
      RETURN_IF_ERROR(sink(bytes.substr(at, piece)));
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<ListedObject>> List(const std::string& folder,
                                                 const std::string& after,
                                                 size_t count_max) override {
    std::vector<ListedObject> page;
    for (auto at = objects.upper_bound(std::max(folder, after));
         at != objects.end() && at->first.starts_with(folder) && page.size() < count_max; ++at) {
      page.push_back({at->first, at->second.size()});
    }
    listed += page.size();
    return page;
  }

  absl::Status Delete(std::span<const std::string> names) override {
    for (const std::string& name : names) objects.erase(name);
    return absl::OkStatus();
  }

  absl::Status DeleteUnfinished(base::Duration /*idle*/) override { return absl::OkStatus(); }
  absl::StatusOr<uint64_t> LocationId() override { return location_id; }
  void Cancel() override {}

  std::map<std::string, std::string> objects;
  std::map<std::string, absl::Status> unreadable;
  uint64_t location_id = 1;
  size_t listed = 0;
  std::function<absl::Status()> before_write = absl::OkStatus;
  std::function<absl::Status()> after_write = absl::OkStatus;

 private:
  struct Buffer final : Upload {
    Buffer(MemoryStore* into, std::string as) : store(into), name(std::move(as)) {}
    absl::Status Add(std::string_view more) override {
      bytes.append(more);
      return absl::OkStatus();
    }
    absl::Status Complete() override { return store->Create(name, bytes); }

    MemoryStore* store;
    std::string name;
    std::string bytes;
  };
};

}  // namespace server::archive

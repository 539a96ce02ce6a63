// SPDX-License-Identifier: Apache-2.0
//
// watched_store.h: counts the activity of an ObjectStore, to tell a slow store from a dead one.

#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/archive/objects/object_store.h"

namespace server::archive {

class WatchedStore final : public ObjectStore {
 public:
  explicit WatchedStore(std::unique_ptr<ObjectStore> store) : store_(std::move(store)) {}

  // Grows with each answer, and with each piece of an object.
  uint64_t activity() const { return activity_; }

  absl::Status Create(const std::string& name, std::string bytes) override {
    return Counted(store_->Create(name, std::move(bytes)));
  }
  absl::Status Read(const std::string& name, uint64_t bytes_max,
                    const base::BytesSink& sink) override {
    const auto take = [&](std::string_view bytes) { return Counted(sink(bytes)); };
    return Counted(store_->Read(name, bytes_max, take));
  }
  absl::StatusOr<std::vector<ListedObject>> List(const std::string& folder,
                                                 const std::string& after,
                                                 size_t count_max) override {
    auto listed = store_->List(folder, after, count_max);
    activity_ += listed.ok() ? 1 : 0;
    return listed;
  }
  absl::StatusOr<std::unique_ptr<Upload>> BeginUpload(const std::string& name,
                                                      uint64_t expected_bytes) override {
    return store_->BeginUpload(name, expected_bytes);
  }
  absl::Status Delete(std::span<const std::string> names) override {
    return Counted(store_->Delete(names));
  }
  absl::Status DeleteUnfinished(base::Duration idle) override {
    return store_->DeleteUnfinished(idle);
  }
  absl::StatusOr<uint64_t> LocationId() override { return store_->LocationId(); }
  void Cancel() override { store_->Cancel(); }

 private:
  absl::Status Counted(absl::Status status) {
    if (!absl::IsUnavailable(status)) ++activity_;
    return status;
  }

  const std::unique_ptr<ObjectStore> store_;
  std::atomic<uint64_t> activity_ = 0;
};

}  // namespace server::archive

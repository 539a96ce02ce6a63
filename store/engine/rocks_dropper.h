// SPDX-License-Identifier: Apache-2.0
//
// rocks_dropper.h: the compaction filter that removes the unwanted records of one family.
//
// Threads: any. A compaction uses the settings that it finds when it begins.

#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "rocksdb/compaction_filter.h"

namespace store {

class Dropper final : public rocksdb::CompactionFilterFactory {
 public:
  struct Erasure {
    // Ascending.
    std::vector<std::string> keys;
    // How many of them compactions have met.
    std::atomic<size_t> met = 0;
  };
  struct Unwanted {
    std::string keys_below;
    std::string values_below;
    // May be null.
    std::shared_ptr<Erasure> erasure;
  };

  Unwanted unwanted() const;
  void RaiseKeys(std::string_view bound);
  void RaiseValues(std::string_view bound);
  void SetErasure(std::shared_ptr<Erasure> erasure);

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;
  const char* Name() const override { return "datum.DropperFactory"; }

 private:
  mutable std::mutex mutex_;
  Unwanted unwanted_;
};

}  // namespace store

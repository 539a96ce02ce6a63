// SPDX-License-Identifier: Apache-2.0
//
// meta_store.h: a few small records, each durable when its write returns.
//
// Implementations: a RocksDB (rocks_meta.h), a file (file_meta.h), and two copies, each in a store
// of its own (twin_meta.h).

#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace store {

// The values of all records, by name.
using MetaRecords = std::map<std::string, std::string>;

class MetaStore {
 public:
  virtual ~MetaStore() = default;

  // Errors: DataLoss if any record is damaged.
  virtual absl::StatusOr<MetaRecords> ReadAll() = 0;

  // Promises: durable when it returns. After a crash, all of the records are there or none.
  // Errors: if the disk refuses the write, the process ends.
  virtual void PutAllDurably(const MetaRecords& records) = 0;
  void PutDurably(const std::string& name, const std::string& value) {
    PutAllDurably({{name, value}});
  }
};

class MemoryMetaStore final : public MetaStore {
 public:
  absl::StatusOr<MetaRecords> ReadAll() override { return records_; }
  void PutAllDurably(const MetaRecords& records) override {
    for (const auto& [name, value] : records) records_[name] = value;
  }

 private:
  MetaRecords records_;
};

}  // namespace store

// SPDX-License-Identifier: Apache-2.0
//
// twin_meta.h: a meta store with two copies, so that damage to one of them loses no vote.
//
// A write is durable in both copies before it returns. Records are numbered, because an outdated
// copy would let a member vote twice in a term. Open uses the newer copy of each record and repairs
// the other copy. Threads: PutAllDurably from any; only one writes at a time.

#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "store/log/meta_store.h"

namespace store {

class TwinMeta final : public MetaStore {
 public:
  struct Place {
    // The name of the copy in log lines.
    std::string name;
    // Errors: DataLoss if it is damaged.
    std::function<absl::StatusOr<std::unique_ptr<MetaStore>>()> open;
    // Moves a damaged copy away, so that `open` then creates an empty one.
    std::function<absl::Status()> set_aside;
  };

  // Errors: DataLoss if both copies are damaged, or one is damaged and the other is empty. Nothing
  //         is changed then. Also any other error of `open`.
  static absl::StatusOr<std::unique_ptr<MetaStore>> Open(const Place& first, const Place& second);

  absl::StatusOr<MetaRecords> ReadAll() override;
  void PutAllDurably(const MetaRecords& records) override;

 private:
  struct Copy {
    std::unique_ptr<MetaStore> store;
    MetaRecords records;
  };
  TwinMeta() = default;
  static absl::StatusOr<Copy> Read(const Place& place);
  void TakeNewest();

  // Protects the members below and the writes to both copies.
  std::mutex mutex_;
  Copy copies_[2];
  MetaRecords records_;
  uint64_t last_write_ = 0;
};

}  // namespace store

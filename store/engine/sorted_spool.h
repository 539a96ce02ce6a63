// SPDX-License-Identifier: Apache-2.0
//
// sorted_spool.h: sorts any number of items by their keys, with bounded memory and a temporary
// file.
//
// Keys are ordered by revision in some families and by text in others. A job on the whole store
// reads one order and sorts, because a lookup for each key would wait for the disk each time.
//
// Threads: one.
// Errors:  those of the disk. None is DataLoss, because the file is not part of the state.

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/file.h"

namespace store {

class SortedSpool {
 public:
  // Items with equal keys keep their order. Heads must be small, and bodies may have any size.
  struct Item {
    std::string_view key;
    std::string_view head;
    std::string_view body;
  };
  enum class Bodies { kRead, kSkip };
  class Reader;

  // The file gets a name that begins with `path`, and loses it at once. So it disappears with this
  // object. With an empty path, everything stays in memory.
  explicit SortedSpool(std::string path, size_t run_bytes = 16 << 20)
      : path_(std::move(path)), run_bytes_(run_bytes) {}

  absl::Status Add(const Item& item);
  // No items may be added after this.
  absl::Status Finish();

  // Calls `visit` for each item in order, until it fails. Requires: Finish.
  absl::Status ForEach(Bodies bodies, absl::FunctionRef<absl::Status(const Item&)> visit) const;

  // False when the file has half of the space that the disk can spare.
  bool HasRoom();

  uint64_t items() const { return items_; }

 private:
  class SectionReader;
  struct RunReader;
  struct Section {
    uint64_t begin = 0;
    uint64_t end = 0;
    uint32_t crc = 0;
  };
  // Sorted items: their keys and heads, and then their bodies.
  struct Run {
    Section heads;
    Section bodies;
  };
  // An item in unsorted_.
  struct ItemRef {
    uint64_t rank = 0;
    size_t at = 0;
  };

  // The first bytes in which keys differ. They decide most comparisons.
  uint64_t RankOf(std::string_view key) const;
  absl::Status Spill();
  absl::StatusOr<Section> WriteSection(bool of_bodies);

  const std::string path_;
  const size_t run_bytes_;
  uint64_t items_ = 0;
  // All keys begin with this.
  std::string common_;
  std::string unsorted_;
  std::vector<ItemRef> places_;
  std::vector<Run> runs_;
  // The runs are in the file if there is one, and otherwise in memory_.
  std::unique_ptr<base::File> file_;
  std::string memory_;
  uint64_t written_ = 0;
  // Caches the result of HasRoom until the next run is written.
  std::optional<bool> has_room_;
};

// ForEach in steps. A changed byte in the file is found before the end.
class SortedSpool::Reader {
 public:
  // `spool` must be finished, and outlive this.
  Reader(const SortedSpool* spool, Bodies bodies);
  ~Reader();

  // Null at the end. The item is valid until the next call.
  absl::StatusOr<const Item*> Next();

 private:
  struct Candidate {
    uint64_t rank = 0;
    RunReader* run = nullptr;

    // The top of a heap is its largest element, so this says that the item comes later.
    bool operator<(const Candidate& other) const;
  };

  // Puts the next item of `run` on the heap, if it has one.
  absl::Status Advance(RunReader* run);

  const SortedSpool& spool_;
  const Bodies bodies_;
  std::vector<RunReader> runs_;
  std::vector<Candidate> heap_;
  // The runs whose next item is not on the heap yet.
  std::span<RunReader> taken_;
};

}  // namespace store

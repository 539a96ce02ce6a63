// SPDX-License-Identifier: Apache-2.0
//
// bolt_writer.h: writes a bbolt file sequentially, from sorted data.
//
// The first pages contain the positions of the last ones. So the data is read twice: first only the
// sizes, to plan the layout, and then the data itself. Only one page for each level of the tree is
// in memory.
// Threads: one.
// Errors:  if the data differs between the two rounds, that is a bug (CHECK).

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace store::bolt {

// Receives the bytes of the file. Returns false to stop.
using Sink = std::function<bool(std::string_view)>;

// Writes the tree of one bucket, page by page. While planning, there are no values and no output.
class TreeWriter {
 public:
  // `*next_page` is the number of the next free page of the file. If `sink` is null, this only
  // plans.
  TreeWriter(uint64_t* next_page, const Sink* sink) : next_page_(next_page), sink_(sink) {}

  // Requires: ascending keys. While planning, only `value_bytes` is used and not `value`. False if
  // the sink has stopped.
  bool Add(std::string_view key, size_t value_bytes, std::string_view value, uint32_t flags = 0);
  // Writes the unfinished pages. Returns the number of the root page.
  uint64_t Finish();

 private:
  struct Element {
    uint32_t flags = 0;
    // The root page of the subtree. Used only in branches.
    uint64_t child = 0;
    size_t key_bytes = 0;
    size_t value_bytes = 0;
  };
  struct Level {
    std::vector<Element> elements;
    // Their keys and values.
    std::string data;
    // The size of the page with these elements.
    size_t bytes = kFirstBytes;
    uint64_t pages = 0;
  };
  static constexpr size_t kFirstBytes = 16;

  void Append(size_t level, const Element& element, std::string_view key, std::string_view value);
  // Writes the unfinished page of that level and adds it to the level above.
  void Close(size_t level);
  void Emit(const Level& level, bool leaf, uint64_t page, uint64_t pages);

  uint64_t* const next_page_;
  const Sink* const sink_;
  bool wanted_ = true;
  std::vector<Level> levels_{1};
};

class FileWriter {
 public:
  // Adds the data of a bucket to a tree. It must add the same data each time. Returns false to
  // stop.
  using Fill = std::function<bool(TreeWriter*, bool planning)>;

  // Fills several buckets in one pass over their data. Their pages alternate in the file.
  using FillAll = std::function<bool(std::span<TreeWriter> trees, bool planning)>;

  // Requires: Plan was not called yet, and the names are new.
  void AddBucket(std::string name, Fill fill);
  void AddBuckets(std::vector<std::string> names, FillAll fill) {
    groups_.push_back({std::move(names), std::move(fill)});
  }

  // The first round. Returns the size of the file.
  uint64_t Plan();
  // The second round. False if the sink has stopped, a Fill has returned false, or a bucket differs
  // from its plan.
  bool Write(const Sink& sink);
  bool differs_from_plan() const { return differs_from_plan_; }

 private:
  struct Group {
    std::vector<std::string> names;
    FillAll fill;
  };

  // False if a Fill has returned false, or a bucket differs from its plan.
  bool WriteBuckets(const Sink* sink, uint64_t* next_page);
  uint64_t WriteRoot(const Sink* sink, uint64_t* next_page) const;
  std::string Meta(uint64_t page) const;

  std::vector<Group> groups_;
  // The root page of each bucket. Sorted by name, as in the root's leaf.
  std::map<std::string, uint64_t> roots_;
  uint64_t root_ = 0;
  bool differs_from_plan_ = false;
  uint64_t pages_ = 0;
};

}  // namespace store::bolt

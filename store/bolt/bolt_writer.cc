// SPDX-License-Identifier: Apache-2.0

#include "store/bolt/bolt_writer.h"

#include <utility>

#include "glog/logging.h"
#include "store/bolt/bolt_file.h"

namespace store::bolt {
namespace {

// Pages 0 and 1 are the meta pages.
constexpr uint64_t kFirstPage = 2;
constexpr size_t kElementsMax = 65'535;
// A page goes on in overflow pages until at most this part of it is padding. Otherwise each value
// of 4 KiB would take 8.
constexpr size_t kBytesPerPadding = 16;

uint64_t PagesFor(size_t bytes) { return (bytes + kPageBytes - 1) / kPageBytes; }

std::string PageHead(uint64_t page, uint16_t flags, size_t count, uint64_t pages) {
  std::string head;
  bolt::Append<uint64_t>(&head, page);
  bolt::Append<uint16_t>(&head, flags);
  bolt::Append<uint16_t>(&head, static_cast<uint16_t>(count));
  bolt::Append<uint32_t>(&head, static_cast<uint32_t>(pages - 1));
  return head;
}

}  // namespace

bool TreeWriter::Add(std::string_view key, size_t value_bytes, std::string_view value,
                     uint32_t flags) {
  if (sink_ != nullptr) CHECK_EQ(value.size(), value_bytes);
  Append(0, {flags, 0, key.size(), value_bytes}, key, sink_ != nullptr ? value : "");
  return wanted_;
}

void TreeWriter::Append(size_t level, const Element& element, std::string_view key,
                        std::string_view value) {
  if (levels_.size() == level) levels_.emplace_back();
  const size_t bytes = kElementBytes + element.key_bytes + element.value_bytes;
  // A branch page has two children even if their keys are long. Otherwise the tree would have no
  // top.
  const size_t elements_min = level == 0 ? 1 : 2;
  // Use indexes, not references: Close may add a level.
  const size_t count = levels_[level].elements.size();
  const size_t padding = PagesFor(levels_[level].bytes) * kPageBytes - levels_[level].bytes;
  const bool is_full = bytes > padding && padding * kBytesPerPadding <= levels_[level].bytes;
  if (count >= elements_min && (is_full || count == kElementsMax)) Close(level);
  levels_[level].bytes += bytes;
  levels_[level].elements.push_back(element);
  levels_[level].data.append(key).append(value);
}

void TreeWriter::Close(size_t level) {
  Level& closing = levels_[level];
  const uint64_t page = *next_page_;
  const uint64_t pages = PagesFor(closing.bytes);
  *next_page_ += pages;
  if (sink_ != nullptr) Emit(closing, level == 0, page, pages);
  const std::string first_key =
      closing.data.substr(0, closing.elements.empty() ? 0 : closing.elements.front().key_bytes);
  closing.elements.clear();
  closing.data.clear();
  closing.bytes = kFirstBytes;
  ++closing.pages;
  Append(level + 1, {.child = page, .key_bytes = first_key.size()}, first_key, {});
}

void TreeWriter::Emit(const Level& level, bool leaf, uint64_t page, uint64_t pages) {
  if (!wanted_) return;
  const size_t count = level.elements.size();
  std::string bytes = PageHead(page, leaf ? kLeafPage : kBranchPage, count, pages);
  size_t data_at = kPageHeadBytes + count * kElementBytes;
  for (size_t i = 0; i < count; ++i) {
    const Element& element = level.elements[i];
    const size_t own_at = kPageHeadBytes + i * kElementBytes;
    if (leaf) bolt::Append<uint32_t>(&bytes, element.flags);
    bolt::Append<uint32_t>(&bytes, static_cast<uint32_t>(data_at - own_at));
    bolt::Append<uint32_t>(&bytes, static_cast<uint32_t>(element.key_bytes));
    if (leaf) {
      bolt::Append<uint32_t>(&bytes, static_cast<uint32_t>(element.value_bytes));
    } else {
      bolt::Append<uint64_t>(&bytes, element.child);
    }
    data_at += element.key_bytes + element.value_bytes;
  }
  CHECK_EQ(bytes.size() + level.data.size(), level.bytes);
  static constexpr char kZeros[kPageBytes] = {};
  wanted_ = (*sink_)(bytes) && (*sink_)(level.data) &&
            (*sink_)({kZeros, pages * kPageBytes - level.bytes});
}

uint64_t TreeWriter::Finish() {
  if (levels_[0].elements.empty() && levels_[0].pages == 0) {
    // An empty bucket has one empty leaf page.
    Close(0);
  }
  for (size_t level = 0;; ++level) {
    const Level& top = levels_[level];
    // If a level has only one page, that page is the root.
    const bool alone =
        level > 0 && level + 1 == levels_.size() && top.pages == 0 && top.elements.size() == 1;
    if (alone) return top.elements.front().child;
    if (!top.elements.empty()) Close(level);
  }
}

void FileWriter::AddBucket(std::string name, Fill fill) {
  AddBuckets({std::move(name)},
             [fill = std::move(fill)](std::span<TreeWriter> trees, bool planning) {
               return fill(trees.data(), planning);
             });
}

bool FileWriter::WriteBuckets(const Sink* sink, uint64_t* next_page) {
  for (const auto& [names, fill] : groups_) {
    std::vector<TreeWriter> trees(names.size(), TreeWriter(next_page, sink));
    if (!fill(trees, /*planning=*/sink == nullptr)) return false;
    for (size_t i = 0; i < names.size(); ++i) {
      const uint64_t root = trees[i].Finish();
      if (roots_.try_emplace(names[i], root).first->second == root) continue;
      differs_from_plan_ = true;
      return false;
    }
  }
  return true;
}

uint64_t FileWriter::Plan() {
  uint64_t next_page = kFirstPage;
  WriteBuckets(nullptr, &next_page);
  root_ = WriteRoot(nullptr, &next_page);
  pages_ = next_page;
  return pages_ * kPageBytes;
}

bool FileWriter::Write(const Sink& sink) {
  if (!sink(Meta(0)) || !sink(Meta(1))) return false;
  uint64_t next_page = kFirstPage;
  bool wanted = true;
  const Sink until_stopped = [&](std::string_view bytes) { return wanted = wanted && sink(bytes); };
  if (!WriteBuckets(&until_stopped, &next_page)) return false;
  CHECK_EQ(WriteRoot(&until_stopped, &next_page), root_);
  return wanted;
}

uint64_t FileWriter::WriteRoot(const Sink* sink, uint64_t* next_page) const {
  TreeWriter tree(next_page, sink);
  for (const auto& [name, root] : roots_) {
    std::string value;
    bolt::Append<uint64_t>(&value, root);
    bolt::Append<uint64_t>(&value, 0);
    tree.Add(name, value.size(), value, kIsBucket);
  }
  return tree.Finish();
}

std::string FileWriter::Meta(uint64_t page) const {
  std::string bytes = PageHead(page, kMetaPage, 0, 1);
  std::string body;
  bolt::Append<uint32_t>(&body, kMagic);
  bolt::Append<uint32_t>(&body, kVersion);
  bolt::Append<uint32_t>(&body, kPageBytes);
  bolt::Append<uint32_t>(&body, 0);
  bolt::Append<uint64_t>(&body, root_);
  bolt::Append<uint64_t>(&body, 0);
  bolt::Append<uint64_t>(&body, kNoFreelist);
  bolt::Append<uint64_t>(&body, pages_);
  bolt::Append<uint64_t>(&body, page);
  bolt::Append<uint64_t>(&body, Fnv1a(body));
  bytes += body;
  bytes.resize(kPageBytes);
  return bytes;
}

}  // namespace store::bolt

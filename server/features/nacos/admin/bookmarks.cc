// SPDX-License-Identifier: Apache-2.0

#include "server/features/nacos/admin/bookmarks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/sha256.h"
#include "base/status.h"

namespace nacos::admin {

std::shared_ptr<const Bookmarks::List> Bookmarks::Find(const std::string& name, uint64_t changes) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(
      lists_, [&](const auto& list) { return list->name == name && list->changes == changes; });
  return found == lists_.end() ? nullptr : *found;
}

absl::StatusOr<Selected> Bookmarks::Select(const Backend& backend, Catalog* catalog,
                                           const Selection& selection) {
  base::Sha256 hash;
  hash.Add(selection.filters);
  for (const Keys& keys : catalog->readable())
    hash.Add(absl::StrCat(",", keys.from.size(), ",", keys.end.size(), ",", keys.from, keys.end));
  const std::string name = hash.Finish();
  const uint64_t changes = backend.config_changes();
  if (const std::shared_ptr<const List> list = Find(name, changes)) {
    const size_t first = std::min(selection.skip / Selected::kMarkEvery, list->marks.size() - 1);
    const size_t end = (selection.skip + selection.take - 1) / Selected::kMarkEvery + 1;
    Selection part = selection;
    part.skip -= first * Selected::kMarkEvery;
    part.keys.from = list->marks[first];
    if (end < list->marks.size()) part.keys.end = list->marks[end];
    ASSIGN_OR_RETURN(Selected page, catalog->Select(part));
    page.matches = list->matches;
    // Only after the read, which waits for all committed changes, is config_changes current.
    if (backend.config_changes() == changes) return page;
  }
  ASSIGN_OR_RETURN(Selected page, catalog->Select(selection));
  if (page.marks.size() > 1) {
    const std::lock_guard lock(mutex_);
    lists_.push_front(
        std::make_shared<const List>(List{name, changes, page.matches, std::move(page.marks)}));
    if (lists_.size() > kListsMax) lists_.pop_back();
  }
  return page;
}

}  // namespace nacos::admin

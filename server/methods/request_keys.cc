// SPDX-License-Identifier: Apache-2.0

#include "server/methods/request_keys.h"

#include <algorithm>
#include <iterator>

#include "rpc/typed.h"

namespace server {

RequestKeys::RequestKeys(const KeyFinder& finder, const google::protobuf::Message& request) {
  if (finder.find != nullptr) finder.find(request, this);
  Sort();
}

RequestKeys::RequestKeys(const KeyFinder& finder, const std::string& encoded) {
  if (finder.find == nullptr) return;
  google::protobuf::Message* const request = finder.empty_request().New(&arena_);
  if (rpc::Parse(encoded, request)) finder.find(*request, this);
  Sort();
}

void RequestKeys::AddRange(std::string_view key, std::string_view range_end) {
  if (key.empty() && range_end.empty()) return;
  ranges_.push_back(store::KeyRangeOf(Keep(key), Keep(range_end)));
}

void RequestKeys::AddPrefix(std::string_view prefix) {
  ranges_.push_back({Keep(prefix), Keep(store::EndOfPrefix(prefix))});
}

std::string_view RequestKeys::Keep(std::string_view text) {
  if (text.empty()) return {};
  char* const kept = google::protobuf::Arena::CreateArray<char>(&arena_, text.size());
  return {kept, text.copy(kept, text.size())};
}

void RequestKeys::Sort() {
  std::sort(ranges_.begin(), ranges_.end(),
            [](const store::KeyRange& a, const store::KeyRange& b) { return a.begin < b.begin; });
  for (size_t i = 1; i < ranges_.size(); ++i) {
    const store::KeyRange& before = ranges_[i - 1];
    store::KeyRange& range = ranges_[i];
    if (before.single || (!range.single && range.end.empty())) continue;
    if (range.single || before.end.empty() || before.end > range.end) {
      range = {.begin = range.begin, .end = before.end};
    }
  }
}

bool RequestKeys::Touch(std::string_view prefix) const {
  const auto next =
      std::partition_point(ranges_.begin(), ranges_.end(),
                           [&](const store::KeyRange& range) { return range.begin < prefix; });
  if (next != ranges_.end() && next->begin.starts_with(prefix)) return true;
  if (next == ranges_.begin()) return false;
  // It begins before the prefix. Does it end behind the first key with it?
  const store::KeyRange& last = *std::prev(next);
  return !last.single && (last.end.empty() || last.end > prefix);
}

}  // namespace server

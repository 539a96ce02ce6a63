// SPDX-License-Identifier: Apache-2.0

#include "store/kv/range_pages.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "store/kv/range.h"

namespace store {

RangePages::RangePages(std::shared_ptr<const View> view, etcdserverpb::RangeRequest request)
    : view_(std::move(view)),
      request_(std::move(request)),
      // Do not use the cache: a long scan would evict what others need.
      keys_(view_->reader.get(),
            {view_->backing->engine.get(), view_->backing->compaction.dropped_to()},
            view_->backing->engine->counts(), view_->numbers.revision),
      at_(std::max<int64_t>(request_.revision(), kNewest)),
      next_key_(request_.key()) {}

int64_t RangePages::revision() const { return view_->numbers.revision; }

absl::StatusOr<bool> RangePages::Next(int64_t keys_max, uint64_t bytes_max,
                                      etcdserverpb::RangeResponse* page) {
  const KeyRange range = KeyRangeOf(request_.key(), request_.range_end());
  const KeyRange rest{next_key_, range.end, range.single};
  const int64_t limit = request_.limit() > 0 ? request_.limit() : INT64_MAX;
  uint64_t bytes = 0;
  bool more = false;
  if (!request_.count_only()) {
    const KeySpace read = keys_.WithoutValues(request_.keys_only());
    RETURN_IF_ERROR(read.Scan(rest, at_, [&](std::string_view key, const Datum& datum) {
      if (sent_ == limit || page->kvs_size() == keys_max || bytes >= bytes_max) {
        next_key_ = key;
        more = true;
        return false;
      }
      Datum wanted = datum;
      if (request_.keys_only()) wanted.value = {};
      mvccpb::KeyValue* const kv = page->add_kvs();
      FillKeyValue(key, wanted, kv);
      if (request_.with_writer()) FillOrigin(datum.origin, kv);
      bytes += AnswerBytes(*kv);
      ++sent_;
      return true;
    }));
  }
  if (more && sent_ < limit) return true;
  int64_t count = sent_;
  if (more || request_.count_only()) {
    ASSIGN_OR_RETURN(const int64_t behind, keys_.Count({next_key_, range.end, range.single}, at_));
    count += behind;
  }
  page->set_count(count);
  page->set_more(more);
  return false;
}

}  // namespace store
